// Erases messages from a data folder beside its running ring (docs/internals/decisions/0068).
//
// All functions can be interrupted and called again. They fail like FolderReader::read(), or with `unreadable`.
#pragma once

#include <chrono>
#include <filesystem>
#include <functional>
#include <set>
#include <string>
#include <vector>

#include "common/base/progress.hpp"
#include "common/reading/source.hpp"
#include "ring/ledger/data_folder.hpp"
#include "store/read/erased_list.hpp"

namespace anel {

struct EraseOptions {
    std::function<ReadResult<void>(const Erasure&)> record;  ///< stores the record of the erasure in the log
    std::function<ReadResult<void>()> rotate;
    std::chrono::milliseconds timeout;  ///< for the ring to trim its journal, or for a backup to be free
    Progress progress = no_progress;
};

/// Notes the erasure in `.anel/erasing`, and carries it out. The caller must hold lock_out_rewrites().
/// @param postponed  an unfinished erasure, which stays noted
ReadResult<void> erase_in_folder(const Folders& folders, const Erasure& erasure, const EraseOptions& options,
                                 const Erasure& postponed = {});

/// Records the erasure, and gets all earlier text out of the journal and its spares. Without sequences, it uses the ring
/// only if the journal may have any text, and stores a record only if there is nothing else to rotate.
ReadResult<void> clear_journal(const Folders& folders, const Erasure& erasure, const EraseOptions& options);

/// Returns the listed messages that are in the journal or in output.txt.
Result<SequenceSet> listed_at_end(const std::filesystem::path& folder, const SequenceSet& listed);
/// Durably adds messages to `.anel/erased`.
Result<void> add_to_erased(const Folders& folders, const SequenceSet& sequences);

/// Returns those of the client ids that the ring's table of sessions has.
Result<std::vector<std::string>> with_sessions(const std::filesystem::path& folder,
                                               const std::set<std::string, std::less<>>& client_ids);

}  // namespace anel
