// What `anel erase` asks of the ring and of the signer: to store its records, to rotate, and to prove those records.
//
// All functions fail with `unreadable`. Those that use the ring leave the data folder meanwhile (privilege.hpp).
#pragma once

#include <string>

#include "common/reading/source.hpp"
#include "programs/anel/support/rotation.hpp"
#include "store/read/folder_reader.hpp"

namespace anel::command {

/// Fails unless a node of the folder accepts a session from us.
ReadResult<void> check_ring_accepts(const RotateOptions& ring);
/// Stores the record in the log, and adds it to the folder's list.
/// @return its sequences. A large erasure needs several records
ReadResult<SequenceSet> store_record(const RotateOptions& ring, const FolderReader& folder, const Erasure& erasure);
ReadResult<void> rotate_for_erasure(const RotateOptions& ring);

/// Whether the record is a message of this log. That of an erased backup is not, if the log was restored from it.
[[nodiscard]] bool is_in_log(const StoredRecord& record, const FolderReader& folder);

/// Waits briefly for the signer, and adds a proof to each of the folder's records that lacks one.
/// @param heads  may be empty
/// @return whether the newest record has a proof now
ReadResult<bool> prove_records(FolderReader& folder, const std::string& heads, double timeout_s);

}  // namespace anel::command
