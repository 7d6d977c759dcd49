// Makes a record of the bids of an elected round: which messages are written, in which order, as which text.
#pragma once

#include <optional>
#include <vector>

#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Chooses the messages of a round and puts them in order (docs/DESIGN.md, section 4). It is a pure function, so the
/// result does not depend on the node that calls it.
///
/// A message is taken only if its session still has the session epoch under which it was accepted, and only if its
/// client sequence follows the last one of that session. If several members bid the same message, the copy of the
/// member with the lowest id stays. The order is by (timestamp, node, client id, client sequence). But the messages of
/// one client always stay in their own order: a message whose (timestamp, node) is below that of the client's message
/// before it gets the latter.
///
/// For example, "tea" has messages 4 (time 100) and 5 (time 90), and "rum" has message 1 (time 95), all bid by node 0.
/// By time alone 5 would come first. But 5 counts as time 100, because 4 comes before it. So the order is: rum 1, tea
/// 4, tea 5.
///
/// What is not taken leaves no trace. Its bidder sees that the session table does not cover it, and tells its client
/// why.
/// @param view  if a member has restarted, the round ends the session of its earlier own client (own_client.hpp)
/// @param bids  of all members that had one
/// @return none if nothing in the bids is new. Such a round is not decided, unless the ring needs one for itself
///         (Context::round_is_due).
[[nodiscard]] std::optional<RoundRecord> build_round(const Context& context, const View& view, std::vector<Bid> bids);

}  // namespace anel
