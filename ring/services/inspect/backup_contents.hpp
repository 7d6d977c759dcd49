// A backup's list of contents. It is stored in the `.anel/backup` marker, which is written last.
//
// Without the list, a missing oldest file would look like normal retention, and a missing key would look revoked. The
// journal, checkpoint and index are not listed, because they validate each other and must reach the listed last round.
// Versions 1.0 and 1.1 write the marker without a list, even when updating a backup that had one.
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

    bool is_of_replica = true;  ///< true if the source was a replica, or if that is unknown
    std::uint64_t series = 0;   ///< a random id that survives updates and groups this backup's off-site snapshots
    Sequence first;             ///< 0 if the backup has no list
    TextEnd end;
    Files text;        ///< the rotated files and archives
    Files side_files;  ///< keys and settings, keyed by path relative to `.anel`

    [[nodiscard]] bool is_listed() const { return first.value != 0; }
    [[nodiscard]] bool has_file(std::uint64_t number) const {
        return text.contains(rotated_name(number)) || text.contains(archive_name(number));
    }
};

/// This file in `.anel` records that all the backup's text passed its last check. Only `anel backup --update` creates
/// it.
inline constexpr const char* verified_marker = "verified";

/// Returns nullopt if the folder is not a backup. Fails with `ledger_damaged` if the list is corrupt.
[[nodiscard]] Result<std::optional<BackupContents>> read_contents(FileSystem& files, const Folders& backup);

/// Durably marks a ledger as a complete backup. The stored list consists of `contents`, the side files in `backup`, and
/// the rotated files in the folder `text`.
[[nodiscard]] Result<void> write_contents(FileSystem& files, const Folders& backup, int text, BackupContents contents);

/// Adds an `incomplete` finding for each listed item that is missing, except files deleted by `anel prune`.
/// @param report  must already contain the journal's last round
[[nodiscard]] Result<void> audit_contents(const LedgerView& view, const OutputReader& output, AuditReport& report);

/// For example, "output.000002.txt (sequences 51 to 100)".
[[nodiscard]] std::string describe_rotated(const Manifest& manifest, std::uint64_t number);

inline constexpr const char* accept_loss_hint =
    "replace the bad files and try again, or restore without them with --accept-loss";
/// Fails with `modified_externally`, listing the first few faults, if restoring this backup would lose data. Always
/// succeeds for a folder that is not a backup.
[[nodiscard]] Result<void> check_restorable(const AuditReport& report);

}  // namespace anel
