// The interface between a Producer and its session (docs/decisions/0051).
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "anel/error.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

/// A claim pins a session to one instance and one session epoch. Its Nth message has client sequence `last` + N, where
/// `last` comes from the first welcome. The session fails rather than skip a message or switch to a new instance.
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
    bool welcomed = false;  ///< the next three fields are only confirmed by the ring once this is true
    Round session_epoch{};
    ClientSequence durable{};       ///< the `last` of the first welcome, or of the last ack
    std::size_t message_bytes = 0;  ///< the maximum message size that both the client and its node allow
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
    std::optional<ClientError> ended{};  ///< why the session has ended
};

}  // namespace anel::client
