// Stores the record of an erasure through the ring, and has the ring rotate its output.
#pragma once

#include "common/reading/source.hpp"
#include "programs/anel/erase/options.hpp"
#include "store/read/erased_list.hpp"

namespace anel::command {

/// Fails with `unreadable` unless a node of the folder accepts a session from us.
ReadResult<void> check_ring_accepts(const EraseFlags& flags);
/// Fails with `unreadable`.
/// @param records  receives the sequences of the records. A large erasure needs several
ReadResult<void> record_and_rotate(const EraseFlags& flags, const Erasure& erasure, SequenceSet& records);

}  // namespace anel::command
