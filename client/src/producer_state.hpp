// What is inside the state that a program stores for its Producer. The Python library writes the same text.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "anel/error.hpp"
#include "common/reading/cursor.hpp"
#include "common/result.hpp"

namespace anel::client {

struct ProducerState {
    std::uint64_t count = 0;  ///< at least this many of the program's messages are durable
    ClientSequence last{};    ///< the client sequence of the last of them
    Instance instance{};      ///< the last one that was welcomed; 0: none, so nothing was pushed
    Round session_epoch{};
    bool is_reset = false;  ///< `count` is what a person has decided, whatever the ring has
    Cursor cursor{};
    std::vector<Instance> tried{};  ///< those that may have taken the session over, and have pushed nothing
    std::set<LedgerId> former_ledgers{};

    /// resume() has failed with `state_stale`, and has left only the ring's count. No other state has a count without an
    /// instance or a reset. To release 1.0 it is the state of a first run, which fails with `conflict`.
    [[nodiscard]] bool is_stale() const { return count > 0 && instance == Instance{} && !is_reset; }
};

/// The text, a blank, and its CRC-32. It is zlib's, because Python has that one without a further package.
[[nodiscard]] std::string with_crc(std::string_view text);
/// Decimal numbers with blanks between them: the version, the fields in their order (`tried` after its length), and the
/// CRC-32 of all text before it. Every later version must begin and end in the same way.
[[nodiscard]] std::string to_text(const ProducerState& state);
/// @return `state_damaged` or `state_newer`. The empty text is the state of a first run.
[[nodiscard]] tl::expected<ProducerState, ClientError> parse_producer_state(std::string_view text);

}  // namespace anel::client
