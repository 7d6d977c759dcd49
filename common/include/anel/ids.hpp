// Identifiers and counters. They are defined in docs/internals/design.md, section 1, and docs/reference/protocol.md, section 1.2.
#pragma once

#include <string>

#include <anel/strong.hpp>

namespace anel {

using NodeId = Strong<struct NodeIdTag>;            ///< 0 to 63; node 2 is "Container 2" in the output
using Incarnation = Strong<struct IncarnationTag>;  ///< a random, nonzero id for one run of a node's process
using Epoch = Strong<struct EpochTag>;              ///< numbers the ring's configurations, starting at 1
using Hop = Strong<struct HopTag>;            ///< counts the token's moves between nodes, starting at 1 in each epoch
using Round = Strong<struct RoundTag>;        ///< numbers the ledger's decided rounds consecutively, starting at 1
using Sequence = Strong<struct SequenceTag>;  ///< numbers the ledger's messages consecutively, starting at 1
using SegmentNumber = Strong<struct SegmentNumberTag>;    ///< numbers the journal's segments, starting at 1
using ClientSequence = Strong<struct ClientSequenceTag>;  ///< numbers one client's messages, starting at 1
using Instance = Strong<struct InstanceTag>;  ///< a random, nonzero id for the process that uses a client id
using LedgerId = Strong<struct LedgerIdTag>;  ///< chosen at random when the ledger is created
using CallId = Strong<struct CallIdTag>;      ///< a random id for one attempt to form a ring

/// A client-supplied time, by convention in microseconds since 1970. The ring uses it only to sort messages.
using Timestamp = std::int64_t;

/// Microseconds since 1970, according to the node that wrote the round. It is shown to users, and determines how long a
/// session has been idle.
using WallTime = std::int64_t;

}  // namespace anel
