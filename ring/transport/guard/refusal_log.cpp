#include "ring/transport/guard/refusal_log.hpp"

#include <format>
#include <utility>

#include "common/os/address.hpp"
#include "common/text/plural.hpp"

namespace anel {
namespace {

constexpr std::chrono::minutes period{1};
constexpr std::size_t lines_per_period = 10;

}  // namespace

void RefusalLog::add(Reason reason, std::string_view address, std::string_view why, Clock::time_point now) {
    address = without_ipv4_mapping(address);
    const std::lock_guard lock{mutex_};
    ++(counters_.*reason);
    std::erase_if(logged_, [now](const auto& one) { return now - one.second >= period; });
    if (logged_.size() == lines_per_period || !logged_.try_emplace(std::string{address}, now).second) {
        ++left_out_;
        return;
    }
    auto line = std::format("refused {}: {}", address, why);
    if (left_out_ > 0)
        line += std::format("; {} since this was last logged", plural(std::exchange(left_out_, 0), "other refusal"));
    lines_.put(std::move(line));
}

void RefusalLog::add_hint(std::string_view address, std::string_view hint, Clock::time_point now) {
    constexpr std::size_t hinted_max = 64;
    auto line = std::format("{}: {}", without_ipv4_mapping(address), hint);
    const std::lock_guard lock{mutex_};
    std::erase_if(hinted_, [now](const auto& one) { return now - one.second >= 10 * period; });
    if (hinted_.size() < hinted_max && hinted_.emplace(line, now).second) lines_.put(std::move(line));
}

RefusalCounters RefusalLog::counters() const {
    const std::lock_guard lock{mutex_};
    return counters_;
}

}  // namespace anel
