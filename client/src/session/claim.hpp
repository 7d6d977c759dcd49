// What a Producer asks of a session, and what it learns from it (docs/decisions/0051).
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "anel/error.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

/// A session with a claim has one instance and one session epoch for all its life, and its Nth message has the Nth
/// client sequence after the `last` of its first welcome. Where another session would skip a message, or would continue
/// as a new instance, this one ends.
struct Claim {
    enum class Purpose {
        probe,  ///< finds out whether the session still has this instance, and ends. It changes nothing in the ledger
        take_over,  ///< creates the session or takes it over, and pushes. The instance must never have been used
    };
    Purpose purpose = Purpose::probe;
    Instance instance{};
    Round session_epoch{};  ///< of the session that is probed; 0: any
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
};

struct SessionState {
    bool welcomed = false;  ///< until then, the three numbers are not those of the ledger
    Round session_epoch{};
    ClientSequence durable{};       ///< the `last` of the first welcome, or of the last ack
    std::size_t message_bytes = 0;  ///< the largest message that the client and its node take
    Cursor cursor{};
    std::set<LedgerId> former_ledgers{};
    std::optional<ClientError> ended{};  ///< why the session has ended
};

}  // namespace anel::client
