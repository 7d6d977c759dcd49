// The `hop_delay_ms` setting, which slows the token down so that people can watch it. To the core, it is a slow link.
#pragma once

#include <algorithm>
#include <optional>
#include <utility>

#include "ring/core/config.hpp"
#include "ring/core/io.hpp"

namespace anel {

/// Delays only tokens that carry messages, so view changes are as quick as ever. A hello or a result is quick too, unless
/// it must wait for such a token or share it.
class HopDelay {
public:
    explicit HopDelay(Duration delay) : delay_{delay} {}

    /// Returns `config` with enough time for a delayed hop to be acked.
    [[nodiscard]] NodeConfig allowed_in(NodeConfig config) const {
        config.timing.silence = std::max(config.timing.silence, config.timing.token_timeout) + delay_;
        return config;
    }

    /// Returns true if the caller must not send this now.
    [[nodiscard]] bool holds_back(const SendLink& send, Instant now) {
        const auto* token = std::get_if<Token>(&send.message);
        if (delay_ == Duration::zero() || token == nullptr || !token->open) return false;
        if (std::ranges::none_of(token->open->bids, [](const Bid& bid) { return bid.earliest.has_value(); }))
            return false;
        waiting_ = send;
        since_ = now;
        return true;
    }
    [[nodiscard]] std::optional<Instant> due() const {
        return waiting_ ? std::optional{since_ + delay_} : std::nullopt;
    }
    /// Returns the waiting token once it is due.
    [[nodiscard]] std::optional<SendLink> take(Instant now) {
        return now >= since_ + delay_ ? std::exchange(waiting_, std::nullopt) : std::nullopt;
    }
    void turn_off() { delay_ = {}; }

private:
    Duration delay_;
    std::optional<SendLink> waiting_;
    Instant since_;
};

}  // namespace anel
