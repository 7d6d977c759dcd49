#include "ring/core/token/shortcuts/gathering.hpp"

#include <algorithm>
#include <variant>
#include <vector>

namespace anel {

void Gathering::append_took(Duration took) {
    // Limit the new estimate to twice the old one, so that one stalled append does not cause a long wait.
    append_ = std::clamp(took, remote_wait_min, 2 * append_.value_or(remote_wait_min));
    if (took < remote_wait_min) is_log_near_ = true;
}

void Gathering::acks_sent(const Actions& actions, Instant now) {
    if (returning_ > 0) are_clients_near_ = false;
    acked_at_ = now;
    expected_ = returning_ = 0;
    if (actions.size() < 2) return;
    // Count each client once, although it may get several acks if the sync covered several rounds.
    std::vector<const Connection*> acked;
    acked.reserve(actions.size());
    for (const auto& action : actions) {
        const auto* answer = std::get_if<ReplyClient>(&action);
        if (answer && is_one_of<Ack, TextOk>(answer->reply)) acked.push_back(&answer->connection);
    }
    std::sort(acked.begin(), acked.end(), [](const auto* left, const auto* right) { return *left < *right; });
    const auto same = [](const auto* left, const auto* right) { return *left == *right; };
    acked.erase(std::unique(acked.begin(), acked.end(), same), acked.end());
    if (acked.size() > 1) expected_ = returning_ = acked.size();
}

void Gathering::request_came(Instant now) {
    if (expected_ > 0) --expected_;
    if (returning_ == 1) are_clients_near_ = append_ && now < acked_at_ + *append_;
    if (returning_ > 0) --returning_;
}

Duration Gathering::wait_limit() const {
    if (!append_) return wait_max;
    if (are_clients_near_) return *append_;
    return is_log_near_ ? remote_wait_min : Duration{0};
}

bool Gathering::waits(std::size_t bytes, Instant now) {
    const Duration limit = wait_limit();
    if (expected_ == 0 || limit == Duration{0} || bytes >= enough_bytes) return false;
    if (!until_ && now < acked_at_ + std::max(expected_for, limit)) until_ = now + limit;
    return until_ && now < *until_;
}

}  // namespace anel
