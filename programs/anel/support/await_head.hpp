// Messages are signed shortly after they are acked, so a command that proves one may have to wait.
#pragma once

#include <format>
#include <string>

#include "common/base/try.hpp"
#include "common/reading/tailer.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/signing/head_list.hpp"
#include "store/signing/proof.hpp"
#include "store/signing/restored.hpp"

namespace anel::command {

/// How long a command waits for a message to be signed.
inline constexpr double head_timeout_s = 5;

struct CoveredHeads {
    signing::HeadList list;
    signing::Head covering;
};

/// If the signer has yet to follow a restore of this log, the last restored message. Heads past it are of lost messages.
inline std::optional<Sequence> end_of_pending_restore(MessageSource& log, const std::string& heads) {
    const auto restored = signing::read_restored(heads, nullptr).value_or(std::nullopt);
    if (!restored) return std::nullopt;
    const auto bounds = log.find({}, std::chrono::seconds{1}).value_or(std::nullopt);
    return !bounds || bounds->ledger == restored->ledger ? std::optional{restored->end} : std::nullopt;
}

/// Fails with `malformed` if no head covers the message in time, or like HeadList.
inline Result<CoveredHeads> await_head(MessageSource& log, const std::string& heads, Sequence wanted,
                                       double timeout_s) {
    constexpr double polls_per_second = 10;
    for (int polls = 0;; ++polls) {
        const auto restored = end_of_pending_restore(log, heads);
        auto list = ANEL_TRY(signing::HeadList::open(heads));
        if (auto head = ANEL_TRY(list.covering(wanted)); head && (!restored || head->last() <= *restored))
            return CoveredHeads{std::move(list), std::move(*head)};
        if (!(polls / polls_per_second < timeout_s) || signalled()) break;
        sleep_for(std::chrono::duration<double>{1.0 / polls_per_second});
    }
    return failure(
        ErrorCode::malformed,
        std::format(
            "no signed head in {} covers sequence {}: there is no such message, or anel sign has not reached it yet",
            heads, wanted.value));
}

/// Fails like MessageSource::read() or Prover.
inline ReadResult<signing::Proof> make_proof(MessageSource& source, signing::Prover prover) {
    while (const auto range = prover.next_range()) {
        for (Tailer tailer{source, {.start = range->first, .last = range->last}}; !tailer.is_done();) {
            const auto rounds = ANEL_TRY(tailer.next(std::chrono::seconds{1}));
            for (const auto& round : rounds) ANEL_TRY(prover.take(round));
        }
    }
    return prover.finish();
}

}  // namespace anel::command
