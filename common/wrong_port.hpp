// The errors for a client at a feed port, and for a reader at a client port. Nodes send them. The libraries also derive
// them from the shape of the rejection, because neither protocol can parse the other's answers.
#pragma once

namespace anel {

inline constexpr auto is_a_feed_port = "this is a feed port, which only serves readers; use the node's client port";
inline constexpr auto is_a_client_port = "this is a client port; readers need the node's ANEL_FEED_PORT";

}  // namespace anel
