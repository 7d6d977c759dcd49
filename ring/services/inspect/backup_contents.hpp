// What a backup says that it contains. The list is the text of the marker `.anel/backup`, which is written last of all.
//
// Without it, a missing oldest file would pass for one that retention has removed, and a missing key for a revoked one. The
// journal, the checkpoint and the index are not listed: they check each other, and have to reach the listed last round.
// Releases 1.0 and 1.1 write the marker without a list, also when they update a backup that had one.
#pragma once

#include <map>

#include "ring/services/inspect/audit.hpp"

namespace anel {

struct BackupContents {
    struct File {
        std::uint64_t bytes = 0;
        std::uint32_t crc = 0;  ///< CRC32C; 0 for text, whose checksums are in the index
        friend bool operator==(const File&, const File&) = default;
    };
    using Files = std::map<std::string, File>;

    bool is_of_replica = true;  ///< or may be
    std::uint64_t series = 0;   ///< random, and kept by updates. It tells off-site snapshots of different backups apart
    Sequence first;             ///< 0: the backup has no list
    TextEnd end;
    Files text;        ///< the rotated files and archives
    Files side_files;  ///< keys and settings, by their paths below `.anel`

    [[nodiscard]] bool is_listed() const { return first.value != 0; }
    [[nodiscard]] bool has_file(std::uint64_t number) const {
        return text.contains(rotated_name(number)) || text.contains(archive_name(number));
    }
};

/// In `.anel`: all text of this backup was found sound when it was last checked. Only `anel backup --update` writes it.
inline constexpr const char* verified_sign = "verified";

/// None: the folder is not a backup. `ledger_damaged`: its list cannot be read.
[[nodiscard]] Result<std::optional<BackupContents>> read_contents(FileSystem& files, const Folders& backup);

/// Marks a ledger as a complete backup, durably.
/// @param contents  gets its side files from `backup`, and the text in the folder `text` on top of what it has
[[nodiscard]] Result<void> write_contents(FileSystem& files, const Folders& backup, int text, BackupContents contents);

/// Adds an `incomplete` finding for each listed part that the backup lacks. A file that `anel prune` has dropped is not
/// missed. @param report  has the last round of the journal
[[nodiscard]] Result<void> audit_contents(const LedgerView& view, const OutputReader& output, AuditReport& report);

/// For example, "output.000002.txt (sequences 51 to 100)".
[[nodiscard]] std::string describe_rotated(const Manifest& manifest, std::uint64_t number);

inline constexpr const char* accept_loss_hint =
    "replace the bad files and run this again, or restore without them with --accept-loss";
/// `modified_externally`, with the first few faults, if a ring on this backup would lack something. Other folders pass.
[[nodiscard]] Result<void> check_restorable(const AuditReport& report);

}  // namespace anel
