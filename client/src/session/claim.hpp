// The interface between a Producer and its session (docs/internals/decisions/0051).
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "anel/error.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

/// A Claim restricts a Session to a single instance and session epoch, so that a Producer can count its messages
/// exactly. The Nth message gets client sequence `last` + N, where `last` is the last written sequence reported in the
/// first welcome. The session fails rather than skip a message or switch to a new instance.
struct Claim {
    enum class Purpose {
        probe,      ///< check whether this instance still owns the session, without changing the ledger
        take_over,  ///< create or take over the session in order to push; requires an unused instance
    };
    Purpose purpose = Purpose::probe;
    Instance instance{};
    Round session_epoch{};  ///< the session to probe, or 0 for any
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
};

struct SessionState {
    bool welcomed = false;  ///< a node has accepted the session; until then, the next three fields are unconfirmed
    Round session_epoch{};
    ClientSequence durable{};       ///< the last client sequence that the ring has confirmed as stored
    std::size_t message_bytes = 0;  ///< the maximum message size that both the client and its node allow
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
    std::optional<ClientError> ended{};  ///< why the session has ended
};

}  // namespace anel::client
