#include "programs/aneld/progress_watch.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "programs/aneld/monitoring/observer.hpp"

namespace anel {
namespace {

// An episode ends if no wait is slow for this long after a quick ack, or after the last slow one.
constexpr std::chrono::seconds after_quick_ack{3};
constexpr std::chrono::seconds after_slow_ack{40};

}  // namespace

void SlowAcks::update(std::optional<Cause> waiting, Round durable, Instant now) {
    const auto elapsed = now - std::exchange(updated_, now);
    const bool has_progressed = std::exchange(durable_, durable) != durable;
    if (episode_ && now >= episode_->expires) episode_.reset();
    if (elapsed >= warn_after) waiting_.reset();  // this node was frozen, and the others have gone on without it
    if (waiting_ && now - waiting_since_ > limit_) {
        if (!episode_) episode_ = Episode{waiting_since_};
        episode_->last_slow = now;
        episode_->expires = now + after_slow_ack;
    } else if (waiting_ && has_progressed && episode_) {
        episode_->expires = std::min<Instant>(episode_->expires, now + after_quick_ack);
    }
    if (waiting_ && episode_) {
        episode_->spent.at(static_cast<std::size_t>(elapsed >= Observer::stall ? Cause::process : *waiting_)) +=
            elapsed;
    }
    if (!waiting_ || has_progressed) waiting_since_ = now;
    waiting_ = waiting;
}

std::optional<SlowAcks::Cause> SlowAcks::cause() const {
    if (!episode_ || episode_->last_slow - episode_->begin < warn_after) return std::nullopt;
    return static_cast<Cause>(std::ranges::max_element(episode_->spent) - episode_->spent.begin());
}

void ProgressWatch::update(Instant now) {
    const auto waits = node_.waits();
    std::optional<SlowAcks::Cause> waiting;
    if (waits.for_ledger) waiting = SlowAcks::Cause::storage;
    else if (waits.has_clients) waiting = SlowAcks::Cause::ring;
    acks_.update(waiting, waits.durable, now);
}

void ProgressWatch::poll(const std::optional<ReplicaProgress>& replica) {
    const auto before = std::exchange(warnings_, {});
    const auto status = node_.status();
    // An election takes up to two laps, and its result may travel with the next one.
    if (status.view) acks_.allow(3 * std::ssize(status.view->members) * hop_delay_);
    if (replica) check_lag(*replica);
    if (const auto cause = acks_.cause()) {
        warnings_.push_back(
            std::format("acks have been taking over {} ms, because {}", SlowAcks::slow_from.count(), explain(*cause)));
    }
    if (5 * status.resumable_sessions >= 4 * sessions_max_) {
        warnings_.push_back(std::format(
            "resumable sessions take up 80% or more of the limit of {}, so new clients may soon be refused. Raise "
            "ANEL_SESSIONS on all nodes, and have short-lived clients end their sessions or declare them ephemeral",
            sessions_max_));
    }
    if (status.early_eviction_at && steady_now() < *status.early_eviction_at + std::chrono::minutes{1}) {
        warnings_.emplace_back(
            "sessions that were used within the last hour are being evicted, so their clients may lose a message in a "
            "failover. "
            "Raise ANEL_SESSIONS on all nodes, and have short-lived clients end their sessions");
    }
    if (status.refuses_keys) {
        warnings_.push_back(
            std::format("messages with new idempotency keys get busy, because the table has room for {} keys in two "
                        "minutes. Send bulk loads in a session{}",
                        std::min(keys_.keys_max, keys_.keys_affordable),
                        keys_.keys_affordable < keys_.keys_max ? ", or raise ANEL_MEMORY_BYTES on all nodes" : ""));
    }
    log_new_warnings(before, warnings_);
    if (warnings_.empty() && !before.empty()) log_info("all warnings about slowness and sessions have cleared");
}

void ProgressWatch::check_lag(const ReplicaProgress& replica) {
    constexpr std::size_t lag_seconds_max = 8;
    const Round received_earlier = std::exchange(received_, replica.received);
    known_rounds_.push_back(std::max(replica.received, node_.waits().durable));
    if (known_rounds_.size() <= lag_seconds_max) return;
    const Round due = known_rounds_.front();
    known_rounds_.pop_front();
    // A slow disk catches up in steps, so keep the warning between them.
    if (replica.stored < due) {
        lag_polls_left_ = lag_seconds_max;
        disk_lags_ = replica.stored < received_earlier;
    } else if (lag_polls_left_ > 0) {
        --lag_polls_left_;
    } else {
        disk_lags_ = false;
        return;
    }
    warnings_.push_back(std::format("the folder of node {} is more than {} s behind the ring, because {}", self_.value,
                                    lag_seconds_max,
                                    disk_lags_ ? "its disk is slow or hung. Check that disk"
                                               : "rounds are arriving late from the servers. Check its network"));
}

std::string ProgressWatch::explain(SlowAcks::Cause cause) const {
    switch (cause) {
        case SlowAcks::Cause::storage:
            if (slow_servers_ && !disk_lags_) return slow_servers_();
            return std::format("node {} is slow to write and sync. Check its disk and its I/O limits", self_.value);
        case SlowAcks::Cause::process:
            return std::format("node {} keeps being paused. Check its CPU limit, its memory and its disk", self_.value);
        case SlowAcks::Cause::ring: break;
    }
    const auto holder = node_.holder_hint();
    return std::format(
        "node {} is waiting for {}. If no other warning says why, check the nodes' CPU load and the network between "
        "them",
        self_.value, holder ? std::format("node {}, the token holder", holder->value) : "the token");
}

}  // namespace anel
