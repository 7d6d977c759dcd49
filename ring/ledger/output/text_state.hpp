// Decides whether a mismatch between the output and the journal is an unfinished write or an external change. Readers,
// backups and verification share this rule.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/base/blob.hpp"

namespace anel {

enum class TextState {
    intact,     ///< the output matches the journal
    unwritten,  ///< the ring's write is incomplete or was lost, so use the journal's text
    foreign,    ///< something other than the ring changed the output
};

/// Cases in which recovery will overwrite the text when the next epoch starts, so a mismatch is harmless.
struct PendingRewrite {
    /// Recovery always repairs the last round, because the token holder may have died before writing its text.
    bool is_last_round = false;
    /// After a power cut, the unsynced part of a file may contain arbitrary bytes.
    bool is_after_reboot = false;
};

/// Compares the bytes in the output (`found`) with the round's expected `text`. Missing or zeroed bytes indicate an
/// unfinished write. Any other difference counts as an external change, unless a flag in `pending` is set.
[[nodiscard]] inline TextState classify_text(BytesView found, std::string_view text, PendingRewrite pending = {}) {
    if (as_text(found) == text) return TextState::intact;
    if (pending.is_last_round || pending.is_after_reboot) return TextState::unwritten;
    const auto matches_or_is_zero = [](std::byte actual, char expected) {
        return actual == static_cast<std::byte>(expected) || actual == std::byte{0};
    };
    const bool is_torn =
        found.size() <= text.size() && std::equal(found.begin(), found.end(), text.begin(), matches_or_is_zero);
    return is_torn ? TextState::unwritten : TextState::foreign;
}

}  // namespace anel
