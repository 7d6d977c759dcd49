// The sinks that count matches instead of printing them.
#pragma once

#include <format>
#include <memory_resource>
#include <optional>
#include <span>
#include <string>
#include <unordered_map>

#include "programs/anel/read/saved_position.hpp"
#include "programs/anel/read/sink.hpp"
#include "programs/anel/read/stopping.hpp"
#include "store/export/field_rows.hpp"
#include "store/export/rows.hpp"

namespace anel::command {

// Formats the result of `--count-by`.

struct ValueCount {
    std::optional<std::string_view> value{};  ///< unset for the messages that have none
    std::uint64_t messages = 0;
    std::uint64_t bytes = 0;  ///< of their lines in the output
    Sequence last{};          ///< the last of them
    bool is_string = false;   ///< in at least one of them
};

inline constexpr std::size_t counted_values_max = 2'000'000;
inline constexpr std::size_t counted_bytes_max = 256 << 20;  ///< the size of all distinct values

// `--count-by`: counts the matches for each value of a field.

/// A message counts once for each of its distinct values, so a row has what `--where FIELD=VALUE -c` prints. The position
/// moves only once the rows have been printed.
class FieldCounter final : public Sink {
public:
    /// @param format  `json`, `csv`, or `text` for a table
    /// @param position  must outlive this object
    FieldCounter(const std::string& field, TimeZone zone, RowFormat format, SavedPosition& position)
        : field_{field}, fields_{{&field, 1}, std::move(zone)}, format_{format}, position_{position} {}

    /// Fails with `unreadable` beyond the limits above.
    ReadResult<void> add(const Match& match) override;
    ReadResult<void> flush(const Cursor& /*examined*/, Flush /*what*/) override { return {}; }
    ReadResult<void> finish(const Cursor& examined, Sequence last) override;

private:
    /// Returns null beyond the limits.
    [[nodiscard]] ValueCount* count_of(std::string_view value);

    std::string field_;
    MessageFields fields_;
    RowFormat format_;
    SavedPosition& position_;
    std::pmr::monotonic_buffer_resource memory_;  ///< of `counts_` and its values
    std::pmr::unordered_map<std::string_view, ValueCount> counts_{&memory_};
    std::size_t value_bytes_ = 0;
    ValueCount without_value_;
    std::string buffer_;
};

// `-c`: prints only the number of matches.

/// The position moves only once the total has been printed, so that no message goes uncounted.
class Counter final : public Sink {
public:
    /// @param quota  counts the matches; both arguments must outlive this object
    Counter(const Quota& quota, SavedPosition& position) : quota_{quota}, position_{position} {}

    ReadResult<void> add(const Match& /*match*/) override { return {}; }
    ReadResult<bool> add_whole(const RoundText& round) override { return round.count_erased() == 0; }
    ReadResult<void> flush(const Cursor& /*examined*/, Flush /*what*/) override { return {}; }
    ReadResult<void> finish(const Cursor& examined, Sequence /*last*/) override {
        if (!write_out(std::format("{}\n", quota_.messages()))) return output_cut_off();
        return position_.advance(examined);
    }

private:
    const Quota& quota_;
    SavedPosition& position_;
};

}  // namespace anel::command
