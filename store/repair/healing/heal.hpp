// `anel repair --from` replaces damaged text and index entries with those of a backup or another replica.
//
// The ring may be running. The source is never trusted: its text must match this ledger's checksums, and its index
// entries must belong to this ledger's history. An adoption keeps the checksums of the rounds that it gives up, so
// they can be healed at any later time. A round that matches its checksum is never overwritten.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "common/base/progress.hpp"
#include "ring/ledger/opened_ledger.hpp"

namespace anel {

struct HealOptions {
    std::filesystem::path folder;
    std::filesystem::path source;
    bool dry_run = false;
    MissingOutput missing_output = MissingOutput::refuse;  ///< only an adoption can accept a recreated output.txt
    Progress progress = no_progress;
};

/// The names are relative to the data folder.
struct HealReport {
    std::vector<std::string> healed{};      ///< the files that were healed (in a dry run: would be), wholly or in part
    std::vector<std::string> deleted{};     ///< damaged word indexes, which a node rebuilds
    std::vector<std::string> saved_text{};  ///< the paths of the copies of text that was overwritten in place
    std::vector<std::string> left{};        ///< a line for each file that is still damaged, with the reason

    bool lacks_space = false;         ///< some of those files could be healed if the disk had more free space
    std::optional<Error> obstacle{};  ///< the ledger is too damaged to be healed, so nothing was done
};

[[nodiscard]] inline auto too_full_to_heal() {
    return failure(ErrorCode::disk_full, "the disk is too full to heal every file");
}

/// Heals everything up to the newest checkpoint. A missing rotated file is restored only if an older one exists, because
/// retention and operators delete the oldest files on purpose.
///
/// Fails with `folder_unusable` if a folder has no ledger, the two belong to different rings, or a repair is running.
/// Also fails with `io_failed` or `unsupported`. Damage, and an error in a single file, are recorded in the report.
Result<HealReport> heal(const HealOptions& options);

/// Like heal(), for the ledger that an adoption is about to put in place. Adds to `report`, and returns the source's
/// idempotency keys. Also fails with `disk_full` if a file lacks space, so that the adoption can be repeated.
Result<std::vector<StoredKey>> heal_new_ledger(const LedgerView& view, const CheckpointMark& mark,
                                               const HealOptions& options, HealReport& report);

}  // namespace anel
