// The inputs that a session receives, and the actions that it asks its shell to perform.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "anel/outcome.hpp"
#include "common/base/blob.hpp"
#include "common/protocol/client_protocol.hpp"

namespace anel::client {

/// Identifies a connection to a node. Numbers start at 1 and are never reused; 0 means no link.
using LinkNumber = std::uint64_t;

// --- inputs --------------------------------------------------------------------------------------
struct LookingUp {  ///< the node's host name is being resolved
    std::string name;
};
struct LookedUp {};    ///< the address is resolved, and the link is connecting
struct Accepted {};    ///< the TCP connection is established, which a frozen node allows too
struct Connected {};   ///< the handshake is complete
struct Disconnected {  ///< the link dropped, was refused, or could not be made
    std::string why;
    Code code = Code::unreachable;  ///< `unreachable`, `handshake` or `unsupported`
    bool is_in_handshake = false;   ///< the node accepted the TCP connection, but the handshake failed
};
struct Replied {
    ClientReply reply;
};
struct Ticked {};          ///< time has passed, or a message was added
struct LeaveRequested {};  ///< send `bye` once the outcome of every message is known
using Input = std::variant<LookingUp, LookedUp, Accepted, Connected, Disconnected, Replied, Ticked, LeaveRequested>;

/// Decodes a frame from a node. Returns nullopt for an unknown kind of reply, which a newer node may send.
[[nodiscard]] std::optional<Input> decode_input(BytesView frame);

// --- actions, to be performed in order -----------------------------------------------------------
struct OpenLink {  ///< opens a new socket to the given node
    LinkNumber link;
    std::string node;
};
struct CloseLink {
    LinkNumber link;
};
struct SendFrame {
    LinkNumber link;
    Blob frame;
};
/// Tells a Producer that a node has accepted its session for the first time.
struct Welcomed {};
/// The session's final action. Either the `bye` is durable, or the session has failed.
struct Ended {
    bool bye_is_durable = false;
};
using Action = std::variant<OpenLink, CloseLink, SendFrame, Welcomed, Settled, Lost, Ended>;
using Actions = std::vector<Action>;

}  // namespace anel::client
