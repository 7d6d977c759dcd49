#include "ring/node/progress_watch.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "ring/os/log.hpp"

namespace anel {

void ProgressWatch::update(Instant now) {
    const auto waits = node_.waits();
    std::optional<SlowAcks::Cause> waiting;
    if (waits.for_ledger) waiting = SlowAcks::Cause::storage;
    else if (waits.has_clients) waiting = SlowAcks::Cause::ring;
    acks_.update(waiting, waits.durable, now);
}

void ProgressWatch::poll() {
    const auto before = std::exchange(warnings_, {});
    if (const auto cause = acks_.cause()) {
        warnings_.push_back(
            fmt::format("acks have been taking over {} ms, because {}", SlowAcks::slow_from.count(), explain(*cause)));
    }
    for (const auto& line : warnings_) {
        if (std::ranges::count(before, line) == 0) log_warning("{}", line);
    }
    if (warnings_.empty() && !before.empty()) log_info("all warnings about slowness have cleared");
}

std::string ProgressWatch::explain(SlowAcks::Cause cause) const {
    switch (cause) {
        case SlowAcks::Cause::storage:
            if (slow_servers_) return slow_servers_();
            return fmt::format("node {} is slow to write and sync. Check its disk and its I/O limits", self_.value);
        case SlowAcks::Cause::process:
            return fmt::format("node {} keeps being paused. Check its CPU limit, its memory and its disk", self_.value);
        case SlowAcks::Cause::ring: break;
    }
    const auto holder = node_.holder_hint();
    return fmt::format(
        "node {} is waiting for {}. If no other warning says why, check the nodes' CPU load and the network between "
        "them",
        self_.value, holder ? fmt::format("node {}, the token holder", holder->value) : "the token");
}

}  // namespace anel
