// How long this node has waited for a remote ledger. While the ledger is unreachable, clients are told so.
#pragma once

#include <algorithm>
#include <optional>

#include "ring/core/io.hpp"

namespace anel {

class LedgerWait {
public:
    void asked(const Actions& actions, Instant now) {
        if (open_ == 0) since_ = now;
        open_ += std::ranges::count_if(actions, asks_ledger);
    }
    void answered(const Input& input, Instant now) {
        if (!is_ledger_answer(input)) return;
        --open_;
        since_ = answered_at_ = now;
    }
    /// When the ledger last answered, or was asked after a pause; none: no request is outstanding.
    [[nodiscard]] std::optional<Instant> since() const { return open_ > 0 ? std::optional{since_} : std::nullopt; }

    /// When the ledger last answered; the beginning of time if it never did.
    [[nodiscard]] Instant answered_at() const { return answered_at_; }

private:
    std::ptrdiff_t open_ = 0;
    Instant since_;
    Instant answered_at_;
};

}  // namespace anel
