// Compresses rotated output files into archives. Any number of processes may do so in one folder at once, alongside
// retention and readers, and each may freeze or die at any point (docs/internals/decisions/0045).
#pragma once

#include <functional>
#include <map>
#include <vector>

#include "common/files/io/folder.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/retention/inventory.hpp"
#include "store/retention/removed_files.hpp"

namespace anel {

/// Maps file numbers to the time of the next attempt after a failure.
using Backoff = std::map<std::uint64_t, Env::Time>;

struct CompressReport {
    std::vector<std::uint64_t> archived;    ///< file numbers
    std::map<std::uint64_t, Error> failed;  ///< files that remain uncompressed, with the reason
};

/// Compresses the rotated files whose rounds have all been checkpointed and are no longer in the journal. Starts with
/// the newest file, because it will be retained longest, and skips files that another process is compressing.
/// Fails like open_to_read(). An error in a single file is recorded in the report instead.
/// @param backoff  the retry times of files that have failed. Pass the same map to every call.
/// @param should_continue  called every few milliseconds; return false to cancel and leave the file unchanged
/// @param removed  if set, tracks the plain files that are deleted
/// @param expected  if set, the numbers of the uncompressed files. This saves listing the folder until a sweep is due
Result<CompressReport> compress_rotated(
    const KnownLedger& known, Backoff& backoff, const std::function<bool()>& should_continue = [] { return true; },
    RemovedFiles* removed = nullptr, const FileNumbers* expected = nullptr);

}  // namespace anel
