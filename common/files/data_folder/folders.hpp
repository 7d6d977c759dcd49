// Opens the data folder, and checks that it is accessible and on a supported file system.
#pragma once

#include <filesystem>
#include <optional>

#include "common/files/io/folder.hpp"

namespace anel {

/// The ledger's folder inside the data folder.
inline constexpr const char* ledger_folder = ".anel";
/// The folder in which a repair builds the replacement ledger.
inline constexpr const char* unfinished_ledger = ".anel.new";

/// The file that marks a folder as the target of `anel mirror`.
inline constexpr const char* mirror_state_name = ".anel-mirror";

/// The folders of one ledger.
struct Folders {
    std::filesystem::path path;
    Folder data{};
    Folder anel{};
    Folder journal{};
    Folder checkpoint{};
};

/// Builds a `folder_unusable` error.
[[nodiscard]] std::unexpected<Error> unusable(std::string cause, Hint hint = {});

/// Whether the path is on a network or VM share, where cached data may be stale because another machine can write to
/// it. 9p is not detected, because it reports the host's file system type.
[[nodiscard]] bool is_on_share(const std::filesystem::path& path);

/// Fails with `unsupported` if the folder has an old ledger or one of a later release. Call this before modifying it.
/// LedgerFile::open() reports any other problem with the ledger file.
Result<void> check_folder_version(const Folders& folders);

enum class OldLedger { refuse, allow };

/// Opens the data folder. Fails with `folder_unusable` or an error from check_folder_version().
/// @param magic  for tests: the file system type to assume instead of what statfs reports
Result<Folders> open_data_folder(const std::filesystem::path& path, std::optional<long> magic,
                                 OldLedger old_ledger = OldLedger::refuse);

/// Opens `.anel` and its subfolders, durably creating any that are missing.
/// Fails like make_folder().
/// @param name  the folder to use instead of `.anel`
Result<void> make_inner_folders(Folders& folders, const char* name = ledger_folder);

/// Opens the data folder for reading only.
/// Fails with `folder_unusable`.
Result<Folders> open_folder_to_read(const std::filesystem::path& path);

/// Opens a subfolder, creating it durably if it is missing.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, with `folder_unusable` if the parent is not writable, or with
/// `modified_externally` if the new folder is removed right away.
Result<Folder> make_folder(const Folders& folders, const Folder& parent, const std::string& name);

/// Opens `.anel` and its existing subfolders. Returns false if `.anel` does not exist.
/// Fails with `io_failed`.
Result<bool> open_inner_folders(Folders& folders);

/// Invalidates the partial ledger left by an interrupted repair, by durably deleting `.anel.new/ledger`. A node calls
/// this before writing to the old ledger again, so that the partial ledger is never mistaken for the current one.
/// Fails with `io_failed` or `sync_failed`.
Result<void> void_unfinished_ledger(const Folders& folders);

/// Tests the features that the ledger needs: hard links, shared mappings, preallocation and fsync. If the disk is too
/// full to run the tests, returns success.
/// Fails with `folder_unusable` if a feature is missing or the folder is not writable, or with `io_failed`.
Result<void> try_file_system(const Folders& folders);

// Explains why a process cannot write to a data folder, and what to do about it.

/// Returns a clearer error, with a hint, if `error_number` indicates missing permissions, a read-only mount or a full
/// disk. Otherwise, returns `error` unchanged.
[[nodiscard]] std::unexpected<Error> explain(const Folders& folders, Error error, int error_number);

}  // namespace anel
