#include "ring/core/token/shortcuts/gathering.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace anel {

void Gathering::append_took(Duration took) {
    // Limit the new estimate to twice the old one, so that one stalled append does not cause a long wait.
    window_ = std::clamp(took, remote_wait_min, 2 * std::max(window_, remote_wait_min));
    if (short_wait_ != remote_wait_min) short_wait_ = took < remote_wait_min ? remote_wait_min : Duration{0};
}

void Gathering::sync_took(Duration took) {
    // A wait in vain adds to the two syncs that a message may need anyway, so keep it shorter than one.
    window_ = std::min({took * 2 / 3, 2 * std::max(window_, wait_max), local_window_max});
}

void Gathering::acks_sent(const Actions& actions, Instant now) {
    const auto before = std::exchange(acked_, {});
    for (const auto& action : actions) {
        const auto* answer = std::get_if<ReplyClient>(&action);
        if (answer && is_one_of<Ack, KeyedAck, TextOk>(answer->reply)) acked_.push_back(answer->connection);
    }
    // Count each client once, although it may get several acks if the sync covered several rounds.
    std::ranges::sort(acked_);
    acked_.erase(std::unique(acked_.begin(), acked_.end()), acked_.end());
    const bool is_alone = acked_.size() == 1 && (before.empty() || before == acked_);
    if (returning_ > 0) group_was_late();
    if (is_alone) score_ = 0;
    acked_at_ = now;
    has_returned_.assign(acked_.size(), false);
    returning_ = is_alone ? 0 : acked_.size();
    expected_ = are_prompt() || acked_.size() > 1 ? returning_ : 0;
}

void Gathering::request_came(Instant now, const Connection* from) {
    if (expected_ > 0) --expected_;
    if (returning_ == 0 || from == nullptr) return;
    const auto at = static_cast<std::size_t>(std::ranges::lower_bound(acked_, *from) - acked_.begin());
    if (at == acked_.size() || acked_[at] != *from || has_returned_[at]) return;
    has_returned_[at] = true;
    if (--returning_ > 0) return;
    if (now < acked_at_ + window_) score_ = std::min(score_ + 1, 4 * prompt_score);
    else group_was_late();
}

bool Gathering::waits(std::size_t bytes, Instant now) {
    const Duration limit = are_prompt() ? std::max(window_, short_wait_) : short_wait_;
    if (expected_ == 0 || limit == Duration{0} || bytes >= enough_bytes) return false;
    if (!until_ && now < acked_at_ + std::max(expected_for, limit)) until_ = now + limit;
    return until_ && now < *until_;
}

}  // namespace anel
