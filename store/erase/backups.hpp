// Finds the copies of a data folder, and erases messages in its backups, each where it is.
//
// Nothing in the data folder can widen what is erased there: a backup is searched by itself, and is changed only if it
// names that folder as its source, or if the operator names it.
//
// All functions can be interrupted and called again. They fail like FolderReader::read(), or with `unreadable`.
#pragma once

#include <string>
#include <vector>

#include "store/erase/erase.hpp"
#include "store/erase/selection.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/reader_names.hpp"

namespace anel {

/// Says why no such copy of this log is in that place, or returns an empty string if one may be.
[[nodiscard]] std::string why_gone(const ListedCopy& copy, LedgerId ledger);
/// Returns the holds of backups that another backup has replaced in its place, as when disks take turns.
Result<std::vector<ReaderName>> holds_of_replaced(const Folders& folders);
/// Removes the copies that are gone from the list, along with their holds, and those of replaced backups.
/// @return a description of each
Result<std::vector<std::string>> forget_gone_copies(const DataFolder& folders);

struct SearchedBackup {
    std::string path;
    std::string source;  ///< the place of its data folder, if it names one
    LedgerId ledger;
    Sequence end;
    Sequence shared;    ///< the last message that it has in common with the data folder
    SequenceSet found;  ///< what is selected, or what an interrupted erasure has left
    Mentions mentions;
};

/// Waits until no update is running, and returns the backup with its lock.
ReadResult<DataFolder> lock_backup(const std::filesystem::path& backup, LockKind kind,
                                   std::chrono::milliseconds timeout);
/// Completes or undoes an update that was interrupted, if there is one.
ReadResult<void> settle_backup(const std::filesystem::path& backup, std::chrono::milliseconds timeout);

/// Also fails with `malformed` if this is no backup of a related ledger.
/// @param folder  reads the data folder
ReadResult<SearchedBackup> search_backup(const std::string& backup, FolderReader& folder,
                                         const ErasureSelection& selection, const EraseOptions& options);
/// Adds what updates have copied of these messages since the search.
ReadResult<void> add_copied_since(SearchedBackup& backup, const SequenceSet& erased, const EraseOptions& options);

/// Erases what was found. It first updates an incremental backup, so that it gets the record.
/// @param records  those of the data folder. The backup takes the ones that concern it, even if nothing was found
ReadResult<void> erase_in_backup(const FolderReader& folder, const SearchedBackup& backup,
                                 std::span<const StoredRecord> records, const EraseOptions& options);

}  // namespace anel
