// `.anel/copies` lists the backups and mirrors of a data folder, so that an erasure finds them. In a backup,
// `.anel/source` names the data folder.
//
// The list only points to copies, and authorizes nothing: whoever can write to the data folder can add any path.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "ring/ledger/data_folder.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/reader_names.hpp"

namespace anel {

inline constexpr const char* copy_list_name = "copies";
inline constexpr const char* source_file_name = "source";

enum class CopyKind : std::uint8_t { backup, mirror };

struct ListedCopy {
    CopyKind kind = CopyKind::backup;
    std::string place;

    /// For example, "the backup in /mnt/b".
    [[nodiscard]] std::string text() const;
    friend bool operator==(const ListedCopy&, const ListedCopy&) = default;
};

/// Returns the same absolute path for every way to name a folder, which need not exist.
[[nodiscard]] std::string place_of_folder(const std::filesystem::path& folder);

/// Skips damaged lines. Also fails with `unsupported`.
Result<std::vector<ListedCopy>> read_copies(const Folders& folders);
[[nodiscard]] ListedCopy copy_with_hold(const ReaderName& hold);
/// Returns the listed copies, and the backups that only have a hold.
Result<std::vector<ListedCopy>> known_copies(const Folders& folders);
/// Does nothing in a folder that cannot erase.
Result<void> list_copy(const DataFolder& folders, const ListedCopy& copy);
Result<void> unlist_copies(const Folders& folders, const std::vector<ListedCopy>& copies);

Result<void> replace_copies(const Folders& folders, const std::vector<ListedCopy>& copies);

/// Returns `copies`, and the other copies of the data folder in the place `own` that it can find: beside that folder and
/// one of its backups, and in the lists of other copies.
[[nodiscard]] std::vector<ListedCopy> find_copies(const Folders& backup, LedgerId ledger, const std::string& own,
                                                  std::vector<ListedCopy> copies);

Result<void> write_source(const Folders& backup, const std::filesystem::path& source);
/// Returns the place of the backup's data folder, or an empty string if it names none.
[[nodiscard]] std::string read_source(const Folders& backup);

/// Returns the last message that the ids of two ledgers allow them to have in common.
[[nodiscard]] Sequence shared_by_ancestry(const LedgerIdentity& one, const LedgerIdentity& other);
/// Returns the last message that two refreshed readers have in common. Fails like FolderReader::find().
ReadResult<Sequence> last_shared(FolderReader& one, FolderReader& other);

}  // namespace anel
