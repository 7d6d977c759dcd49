// Turns a round's bids into a record by selecting, sorting and formatting their messages.
#pragma once

#include <optional>
#include <vector>

#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Selects and sorts the messages of a round (docs/internals/design.md, section 4). This is a pure function, so every node would
/// produce the same result.
///
/// A message is included only if its session epoch is still current and its client sequence is the next one in that
/// session. If several members submit the same message, the member with the lowest id wins. Messages are sorted by
/// (timestamp, node, client id, client sequence). If a message would sort before an earlier message from the same
/// client, it is given that message's timestamp and node for sorting. This keeps each client's messages in order.
///
/// For example, node 0 submits messages 4 (time 100) and 5 (time 90) from client A, and message 1 (time 95) from client
/// B. Message 5 must follow message 4, so it sorts as time 100. The order is: B1, A4, A5.
///
/// A keyed push needs no session. It is included unless the ledger or this round already has its idempotency key, or
/// the table has no room for it. Nodes submit plain text in this form too. Keyed pushes with equal timestamps keep
/// their order in the bid.
///
/// The record does not list the requests that were left out. The node that submitted them detects this from the session
/// table, and notifies the client.
/// @return nullopt if the bids contain nothing new and the ring does not need an empty round (Context::round_is_due)
[[nodiscard]] std::optional<RoundRecord> build_round(Context& context, std::vector<Bid> bids);

}  // namespace anel
