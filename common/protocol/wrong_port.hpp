// Error messages for a client that connects to a feed port, or a reader that connects to a client port. Nodes send
// these messages, but the recipient cannot parse a reply in the other protocol. The libraries therefore recognize such
// a reply by its field types and generate the message themselves.
#pragma once

namespace anel {

inline constexpr auto feed_port_error_text =
    "this is a feed port, which only serves readers; use the node's client port";
inline constexpr auto client_port_error_text = "this is a client port; readers need the node's ANEL_FEED_PORT";

}  // namespace anel
