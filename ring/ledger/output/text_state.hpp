// Decides when the journal's text may replace the bytes in the output. Readers, backups and audits share this rule.
#pragma once

#include <algorithm>
#include <string_view>

#include "common/blob.hpp"

namespace anel {

enum class TextState {
    intact,     ///< the output matches the journal
    unwritten,  ///< the ring's write is incomplete or was lost, so use the journal's text
    foreign,    ///< something other than the ring changed the output
};

/// Situations in which the next grant will overwrite the text, whatever the output contains now.
struct PendingRewrite {
    /// Every grant rewrites the last round, because its holder may have stopped before writing the text.
    bool is_last_round = false;
    /// After a power cut, the unsynced part of a file may contain arbitrary bytes.
    bool is_after_reboot = false;
};

/// Compares `found`, read from the output, with a round's `text`. An incomplete or lost write may end early and may
/// leave zeros. Any other difference is foreign, unless a rewrite is pending.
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
