// A client for a program that counts its messages itself, as `anel send --resume` does (decision 0047).
#pragma once

#include <cstddef>
#include <optional>
#include <set>

#include "client/outcome.hpp"
#include "common/reading/cursor.hpp"

namespace anel::client {

/// A pinned client has one instance and one session for all its life, and its Nth message has the Nth client sequence
/// after the count of its first welcome. Where another client would leave a message out, or would continue as a new
/// instance, this one ends.
struct Pinned {
    enum class Purpose {
        ask,   ///< finds out whether the session still has this instance, and ends. It changes nothing in the ledger
        take,  ///< makes the session or takes it over, and pushes. The instance must never have been used
    };
    Purpose purpose = Purpose::ask;
    Instance instance{};
    Round birth{};  ///< of the session that is asked for; 0: any
    Cursor place{};
    std::set<LedgerId> former_ledgers{};
};

/// Where the session of a pinned client stands.
struct Standing {
    bool welcomed = false;  ///< until then, the three numbers are not those of the ledger
    Round birth{};
    ClientSequence durable{};       ///< the count of the first welcome, or of the last ack
    std::size_t message_bytes = 0;  ///< the largest message that the client and its node take
    Cursor place{};
    std::set<LedgerId> former_ledgers{};
    std::optional<Refused> ended{};  ///< why the client has ended
};

}  // namespace anel::client
