#include "ring/core/token/gathering.hpp"

#include <algorithm>
#include <variant>
#include <vector>

namespace anel {

void Gathering::acks_sent(const Actions& actions, Instant now) {
    acked_at_ = now;
    expected_ = 0;
    if (actions.size() < 2) return;
    // A sync of several rounds may ack one client several times.
    std::vector<const Connection*> acked;
    acked.reserve(actions.size());
    for (const auto& action : actions) {
        const auto* answer = std::get_if<ReplyClient>(&action);
        if (answer && is_one_of<Ack, TextOk>(answer->reply)) acked.push_back(&answer->connection);
    }
    std::sort(acked.begin(), acked.end(), [](const auto* left, const auto* right) { return *left < *right; });
    const auto same = [](const auto* left, const auto* right) { return *left == *right; };
    acked.erase(std::unique(acked.begin(), acked.end(), same), acked.end());
    if (acked.size() > 1) expected_ = acked.size();
}

bool Gathering::waits(std::size_t bytes, Instant now) {
    if (expected_ == 0 || wait_max_ == Duration{0} || bytes >= enough_bytes) return false;
    if (!until_ && now < acked_at_ + expected_for) until_ = now + wait_max_;
    return until_ && now < *until_;
}

}  // namespace anel
