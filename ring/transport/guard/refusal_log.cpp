#include "ring/transport/guard/refusal_log.hpp"

#include <format>
#include <utility>

#include "common/os/address.hpp"
#include "common/text/plural.hpp"

namespace anel {

void RefusalLog::add(Reason reason, std::string_view address, std::string_view why, Instant now) {
    address = without_ipv4_mapping(address);
    const std::lock_guard lock{mutex_};
    ++(counters_.*reason);
    const auto others = refusal_limit_.may_log(now, std::string{address});
    if (!others) return;
    auto line = std::format("refused {}: {}", address, why);
    if (*others > 0) line += std::format("; {} since this was last logged", plural(*others, "other refusal"));
    lines_.put(std::move(line));
}

void RefusalLog::add_hint(std::string_view address, std::string_view hint, Instant now) {
    auto line = std::format("{}: {}", without_ipv4_mapping(address), hint);
    const std::lock_guard lock{mutex_};
    if (hint_limit_.may_log(now, line)) lines_.put(std::move(line));
}

RefusalCounters RefusalLog::counters() const {
    const std::lock_guard lock{mutex_};
    return counters_;
}

}  // namespace anel
