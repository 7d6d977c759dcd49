// A backup's list of contents. It is stored in the `.anel/backup` marker, which is written last.
//
// The list lets us detect lost files. Without it, we could not tell a lost output file from one that retention deleted,
// or a lost key from a revoked one. The journal, checkpoint and index do not need entries. They are checked against
// each other, and against the last round recorded in the list. Only `anel restore --replica` leaves an empty marker.
//
// All functions can fail with `io_failed`.
#pragma once

#include <map>
#include <set>
#include <string_view>

#include "store/read/reader_names.hpp"
#include "store/verify/verify.hpp"

namespace anel {

struct BackupContents {
    struct File {
        std::uint64_t bytes = 0;
        std::uint32_t crc = 0;  ///< CRC32C, or 0 for output files, whose checksums are in the index
        friend bool operator==(const File&, const File&) = default;
    };
    using Files = std::map<std::string, File>;

    bool is_of_replica = true;  ///< true if the source was a replica, or if that is unknown
    /// A random id that stays the same across updates. Off-site snapshots are grouped by this id.
    std::uint64_t series = 0;
    Sequence first;  ///< the first message in the backup, or 0 if there is no list
    TextEnd end;
    Files text;                       ///< the rotated files and archives
    Files side_files;                 ///< keys, settings and named readers, keyed by path relative to `.anel`
    std::vector<ReaderName> readers;  ///< the contents of the readers' files

    [[nodiscard]] bool is_listed() const { return first.value != 0; }
    [[nodiscard]] bool has_file(std::uint64_t number) const {
        return text.contains(rotated_name(number)) || text.contains(archive_name(number));
    }
};

/// A marker file in `.anel` that indicates that the last verification found no damage in the backup's output. Only
/// `anel backup --update` creates it.
inline constexpr const char* verified_marker = "verified";

// The times of a backup's last clean check and audit. They are beside its `.anel`, which every update replaces.
inline constexpr const char* last_check_name = ".last-check";
inline constexpr const char* last_audit_name = ".last-audit";
[[nodiscard]] inline bool is_time_of_check(std::string_view name) {
    return name == last_check_name || name == last_audit_name;
}

/// The start of a named reader's path in `side_files`.
inline constexpr std::string_view readers_prefix = "readers/";
/// Reads the keys, settings and named readers of a backup or data folder.
/// Also fails like list_readers().
Result<BackupContents::Files> list_side_files(const Folders& backup);

/// Returns nullopt if the folder is not a backup. Fails with `ledger_damaged` if the list is corrupt.
Result<std::optional<BackupContents>> read_contents(const Folders& backup);

/// Durably marks a ledger as a complete backup. The marker stores `contents`, plus entries for the side files in
/// `backup` and for the rotated files in the directory `text`.
/// Also fails with `disk_full` or `sync_failed`, or with `ledger_damaged` if the manifest is damaged.
Result<void> write_contents(const Folders& backup, const Folder& text, BackupContents contents);

/// Marks a stopped data folder as a backup that has no list of contents. Fails like write_contents().
Result<void> mark_as_backup(const Folders& folders);
/// Returns the paths of the side files that differ from a backup's list. Fails like read_contents() or list_side_files().
Result<std::set<std::string>> unverified_side_files(const Folders& folders);

/// Rewrites the marker of a backup of format 8. Version 1.1 wrote no list, and 1.2 did not list the named readers. Does
/// nothing if the folder is not a backup, or if the list is damaged.
/// Also fails like list_readers(), or with `disk_full` or `sync_failed`.
Result<void> migrate_contents(const Folders& backup);

/// Adds an `incomplete` finding for each listed item that is missing, except files deleted by `anel prune`.
/// Also fails like list_readers().
/// @param report  must already contain the journal's last round
Result<void> verify_contents(const LedgerView& view, const OutputReader& output, VerifyReport& report);

/// Corrects the side files that an adoption has copied from `backup` to `copy`, wherever they differ from the list. It
/// leaves out such keys and settings without opening the ring, and rewinds such cursors. If the list itself is damaged,
/// it keeps the keys and settings, and rewinds every cursor. Does nothing if `backup` is not a backup.
/// Also fails like make_reader() or new_key_pair().
/// @param end  the last message in the copy
Result<void> distrust_unverified(const Folders& backup, const Folders& copy, Sequence end);

/// Describes a rotated file for error messages, for example "output.000002.txt (sequences 51 to 100)".
[[nodiscard]] std::string describe_rotated(const Manifest& manifest, std::uint64_t number);

inline constexpr const char* accept_loss_hint =
    "replace the bad files and try again, or restore without them with --accept-loss";
/// Fails with `modified_externally`, listing the first few faults, if restoring this backup would lose data. Always
/// succeeds for a folder that is not a backup.
Result<void> check_restorable(const VerifyReport& report);

}  // namespace anel
