// `anel restore` creates a data folder from a backup, or replaces the log of a stopped one.
//
// The backup is copied file by file, and the remaining steps work on the copy: finishing or rolling back an interrupted
// update, verifying all text, adopting the ledger, and applying later decisions. The `unfinished` marker prevents nodes
// from starting until these steps are done. If the restore into an empty folder fails, the marker is left in place so that
// a node does not start a new, empty log there. An existing log stays untouched until the copy is ready (set_aside.hpp).
#pragma once

#include <sys/types.h>

#include "store/backup/decisions.hpp"
#include "store/read/sequence_set.hpp"
#include "store/repair/repair.hpp"
#include "store/signing/restored.hpp"

namespace anel {

struct RestoreOptions {
    std::filesystem::path backup;
    std::filesystem::path folder;
    bool replaces = false;  ///< if `folder` has a log, set it aside
    /// Erases messages in the restored copy. Without it, no decision from after the backup is kept.
    std::function<ReadResult<void>(const std::filesystem::path&, const SequenceSet&)> erase{};
    /// Is called once the folder has its owner. If it returns nothing, no signer is told.
    std::function<std::optional<signing::RestoreAudit>()> find_signer = [] { return std::nullopt; };
    bool accept_loss = false;
    bool as_replica = false;  ///< keep the existing ledger, so that the node can rejoin its replicated log
    /// If not 0, the oldest files are left out until the output and its index fit in this size.
    std::uint64_t retention_bytes = 0;
    std::optional<mode_t> mode{};  ///< the mode of `folder` if it is new; defaults to that of the backup
    Progress progress = no_progress;
    /// A hook for changing the owner of the copied files. It runs with the permissions of the user who started the
    /// restore.
    std::function<void()> copied = [] {};
};

struct RestoreReport : RepairReport {
    explicit RestoreReport(RepairReport adoption) : RepairReport{std::move(adoption)} {}

    std::uint64_t files_left_out = 0;  ///< because of `retention_bytes`
    SequenceSet unerased;              ///< messages that were erased in the original, but not in the backup
    Sequence first_sequence;           ///< the oldest message in the restored folder
    std::optional<KeptDecisions> kept;
    std::optional<signing::Continuation> signer;
    std::filesystem::path earlier;  ///< where the folder's earlier log is, if it had one
    bool was_other_log = false;
    SequenceSet lost;  ///< the messages of that log that the restored one lacks, as far as known
    /// Where incremental backups are now that had such messages. Their next update begins a new backup.
    std::vector<std::filesystem::path> earlier_backups;
    std::vector<std::string> problems;  ///< what is left for the operator, although the folder is restored
};

/// Returns the findings for the restored folder. Fails with `folder_unusable` if there is no backup, or if the folder
/// is in use or cannot be replaced. Fails with `modified_externally` or `ledger_damaged` if the backup is incomplete. May also
/// fail with `disk_full`, `io_failed` or `sync_failed`.
/// Also fails with `unsupported` for another format version, or with `bad_configuration` if the size limit would leave
/// out messages that a named reader has yet to process.
Result<RestoreReport> restore(const RestoreOptions& options);

}  // namespace anel
