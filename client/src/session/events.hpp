// The inputs that a session receives, and the actions that it asks its shell to perform.
#pragma once

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "anel/outcome.hpp"
#include "common/blob.hpp"
#include "common/client_protocol.hpp"

namespace anel::client {

/// Names one connection to one node. Numbers start at 1 and are never reused; 0 stands for no link.
using LinkNumber = std::uint64_t;

// --- inputs --------------------------------------------------------------------------------------
struct LookingUp {  ///< the name of the link's node is being looked up
    std::string name;
};
struct LookedUp {};    ///< its address is known, and the link is being made
struct Connected {};   ///< the handshake is complete
struct Disconnected {  ///< the link dropped, was refused, or could not be made
    std::string why;
    Code code = Code::unreachable;  ///< or `handshake`, or `unsupported`
};
struct Replied {
    ClientReply reply;
};
struct Ticked {};          ///< time has passed, or a message was added
struct LeaveRequested {};  ///< say `bye` when the outcome of all messages is known
using Input = std::variant<LookingUp, LookedUp, Connected, Disconnected, Replied, Ticked, LeaveRequested>;

/// The input for a frame from a node. None for a reply of an unknown kind, which a newer node may send.
[[nodiscard]] std::optional<Input> decode_input(BytesView frame);

// --- actions, to be performed in order -----------------------------------------------------------
struct OpenLink {  ///< a new socket to the node at this address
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
/// The first welcome of a session with a claim has come.
struct Welcomed {};
/// The `bye` is durable, or the session cannot continue. Nothing follows.
struct Ended {
    bool bye_is_durable = false;
};
using Action = std::variant<OpenLink, CloseLink, SendFrame, Welcomed, Settled, Lost, Ended>;
using Actions = std::vector<Action>;

}  // namespace anel::client
