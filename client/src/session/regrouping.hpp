// Keeps the threads that share a client in one batch.
//
// Without it, they split into two groups: one sends while the other's batch is in flight, so every message waits for
// two round trips. After an ack, the session therefore holds its next batch until the acked callers have sent again. It
// only waits for *prompt* callers, who last sent immediately after their previous ack, and backs off if they stay away.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>

#include "common/base/instant.hpp"

namespace anel::client {

class Regrouping {
public:
    /// A caller is prompt if it sends within this time after its previous send() has returned.
    static constexpr std::chrono::microseconds prompt_within{200};

    void added(bool is_prompt) {
        ++added_;
        if (is_prompt) prompt_.push_back(added_);
        if (awaited_ == 0) return;
        has_moved_ = true;
        if (--awaited_ == 0 && backoff_ > 0) --backoff_;
    }

    /// @param unsettled  the number of messages that remain after this ack
    void acked(std::size_t unsettled, Instant now) {
        for (awaited_ = 0; !prompt_.empty() && prompt_.front() + unsettled <= added_; prompt_.pop_front()) ++awaited_;
        if (awaited_ + unsettled == 1 || skips_ > 0) awaited_ = 0;  // a lone caller has nobody to wait for
        if (skips_ > 0) --skips_;
        until_ = now + timeout;
        has_moved_ = false;
    }

    /// Returns true if the next batch should wait. Gives up once a whole timeout has passed without a new message.
    [[nodiscard]] bool holds(Instant now) {
        if (awaited_ == 0 || now < until_) return awaited_ > 0;
        until_ = now + timeout;
        if (std::exchange(has_moved_, false)) return true;
        awaited_ = 0;
        skips_ = backoff_ = std::min(2 * backoff_ + 1, skips_max);
        return false;
    }

    /// Returns when to call holds() again, or nullopt if no caller is awaited.
    [[nodiscard]] std::optional<Instant> due() const { return awaited_ > 0 ? std::optional{until_} : std::nullopt; }

private:
    static constexpr std::chrono::milliseconds timeout{2};
    static constexpr unsigned skips_max = 255;

    std::uint64_t added_ = 0;
    std::deque<std::uint64_t> prompt_;  ///< the ordinals of the unacked messages of prompt callers
    std::size_t awaited_ = 0;
    Instant until_{};
    bool has_moved_ = false;  ///< a message has arrived since `until_` was set
    unsigned skips_ = 0;      ///< how many more acks to let pass without waiting
    unsigned backoff_ = 0;
};

}  // namespace anel::client
