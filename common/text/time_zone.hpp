// A time zone as the list of its offsets, so that a node or an auditor needs no zone database to apply it.
#pragma once

#include <algorithm>
#include <cstdint>
#include <ctime>
#include <iterator>
#include <map>
#include <optional>
#include <sstream>
#include <string>
#include <string_view>

namespace anel {

/// Times are in seconds since 1970, and offsets in seconds east of UTC. The default is UTC.
class TimeZone {
public:
    /// Returns this process's zone, for the years 2000 to 2099.
    [[nodiscard]] static TimeZone local() {
        constexpr std::time_t first = 946'684'800;
        constexpr std::time_t end = 4'102'444'800;
        constexpr std::time_t step = 6L * 86'400;  // no zone has kept an offset for less
        const auto offset_at = [](std::time_t time) {
            std::tm fields{};
            return ::localtime_r(&time, &fields) != nullptr ? fields.tm_gmtoff : 0;
        };
        TimeZone zone;
        auto offset = zone.first_offset_ = offset_at(first);
        for (std::time_t time = first; time < end;) {
            auto later = time + step;
            if (offset_at(later) != offset) {
                while (later - time > 1) {
                    const auto middle = time + (later - time) / 2;
                    (offset_at(middle) == offset ? time : later) = middle;
                }
                offset = zone.changes_[later] = offset_at(later);
            }
            time = later;
        }
        return zone;
    }

    /// The inverse of text(). It accepts any blank space between the numbers.
    [[nodiscard]] static std::optional<TimeZone> parse(std::string_view text) {
        std::istringstream numbers{std::string{text}};
        const auto take_offset = [&](std::int64_t& offset) {
            return numbers >> offset && offset >= -offset_max && offset <= offset_max;
        };
        TimeZone zone;
        if (!take_offset(zone.first_offset_)) return std::nullopt;
        for (std::int64_t time = 0, before = 0; !numbers.eof() && !(numbers >> std::ws).eof(); before = time) {
            if (!(numbers >> time) || time <= before || !take_offset(zone.changes_[time])) return std::nullopt;
        }
        return zone;
    }
    /// The first offset, and then the time and the new offset of each change. Reports store this.
    [[nodiscard]] std::string text() const {
        auto text = std::to_string(first_offset_);
        for (const auto& [time, offset] : changes_) text += ' ' + std::to_string(time) + ' ' + std::to_string(offset);
        return text;
    }

    [[nodiscard]] std::int64_t offset_at(std::int64_t time) const {
        const auto later = changes_.upper_bound(time);
        return later == changes_.begin() ? first_offset_ : std::prev(later)->second;
    }
    [[nodiscard]] bool is_utc() const { return first_offset_ == 0 && changes_.empty(); }
    friend bool operator==(const TimeZone&, const TimeZone&) = default;

private:
    static constexpr std::int64_t offset_max = 26L * 3600;  ///< more than TZ can express

    std::int64_t first_offset_ = 0;
    std::map<std::int64_t, std::int64_t> changes_;
};

}  // namespace anel
