// The contents of a Producer's saved state. The Python library uses the same format.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "anel/error.hpp"
#include "common/base/result.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

struct ProducerState {
    std::uint64_t count = 0;  ///< at least this many of the program's messages are durable
    ClientSequence last{};    ///< the client sequence of message number `count`
    Instance instance{};      ///< the last instance that owned the session, or 0 if nothing has been pushed
    Round session_epoch{};
    bool is_reset = false;  ///< `count` was set manually with state_at(), and overrides the ring's count
    Cursor cursor{};
    std::vector<Instance> tried{};  ///< instances that may have taken over the session, but never pushed
    std::set<LedgerId> former_ledgers{};

    /// Returns true if this state records a `state_stale` failure. The failure is stored as an otherwise impossible
    /// combination: `count` is nonzero, but neither `instance` nor `is_reset` is set.
    [[nodiscard]] bool is_stale() const { return count > 0 && instance == Instance{} && !is_reset; }
};

class Producer;
/// Lets resume() return the ring's count, without comparing any messages. This is only safe for a program that durably
/// records each message before it posts it, and passes that count as `max_count`.
void trust_count(Producer& producer);

/// Appends a space and the text's CRC-32. We use zlib's variant, because it is in Python's standard library.
[[nodiscard]] std::string with_crc(std::string_view text);
/// Serializes the state as space-separated decimal numbers: the version, the fields in order (`tried` has a length
/// prefix), and a CRC-32 of the preceding text. Future formats must also start with the version and end with the CRC.
[[nodiscard]] std::string to_text(const ProducerState& state);
/// Fails with `state_damaged` or `state_newer`. An empty string is the initial state.
std::expected<ProducerState, ClientError> parse_producer_state(std::string_view text);

}  // namespace anel::client
