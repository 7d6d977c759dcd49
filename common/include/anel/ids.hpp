// The numbers of the ring. They are defined in docs/DESIGN.md, section 1, and docs/PROTOCOL.md, section 1.2.
#pragma once

#include <string>

#include <anel/strong.hpp>

namespace anel {

using NodeId = Strong<struct NodeIdTag>;            ///< 0 to 63; node 2 is "Container 2" in the output
using Incarnation = Strong<struct IncarnationTag>;  ///< one life of a node's process; random, not 0
using Epoch = Strong<struct EpochTag>;              ///< the number of a ring configuration, from 1
using Hop = Strong<struct HopTag>;      ///< one step of the token from a node to the next, from 1 in each epoch
using Round = Strong<struct RoundTag>;  ///< the number of a decided round in the whole ledger, from 1, without gaps
using Sequence = Strong<struct SequenceTag>;  ///< a message's number in the whole ledger, from 1, without gaps
using SegmentNumber = Strong<struct SegmentNumberTag>;    ///< the number of a piece of the journal, from 1
using ClientSequence = Strong<struct ClientSequenceTag>;  ///< a message's number among those of its client, from 1
using Instance = Strong<struct InstanceTag>;  ///< one user of a client id, which is one process; random, not 0
using LedgerId = Strong<struct LedgerIdTag>;  ///< random, made once with the ledger
using CallId = Strong<struct CallIdTag>;      ///< random, names one call of a candidate

/// The time that a client gives its message: microseconds since 1970, unless the client means something else. It is
/// only compared with others, never trusted.
using Timestamp = std::int64_t;

/// Microseconds since 1970 by the clock of the node that wrote the round. People read it, and it says how long a
/// session was idle.
using WallTime = std::int64_t;

}  // namespace anel
