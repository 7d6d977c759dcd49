#include "programs/aneld/slow_acks.hpp"

#include <algorithm>
#include <utility>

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

}  // namespace anel
