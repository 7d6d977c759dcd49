// The folders of a ledger, their locks, and the checks that they are accessible and on a supported file system. To open
// them, use DataFolder (ring/ledger/data_folder.hpp).
#pragma once

#include <filesystem>

#include "common/files/io/folder.hpp"

namespace anel {

/// The ledger's folder inside the data folder.
inline constexpr const char* ledger_folder = ".anel";
/// The folder in which a repair builds the replacement ledger.
inline constexpr const char* unfinished_ledger = ".anel.new";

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

/// Fails with `folder_unusable` unless the file system is supported, and the ledger has no links or mounts.
/// @param writes  whether this process must also be able to write to the folder
Result<void> check_fit_for_node(const Folders& folders, bool writes);
/// The first of those checks, for the type that statfs reports.
Result<void> check_file_system_type(const Folders& folders, long magic);

// Prevents repairs and nodes from running at the same time. Each node holds a shared lock on the data folder, and a
// repair holds an exclusive lock.
// Locking never blocks. On a conflict, the error identifies the holder. The kernel releases the lock when its process
// exits for any reason, but a paused process keeps it. This matters for `anel repair --adopt`: a paused node that
// resumed after the repair would overwrite the new ledger's first messages.

/// Holds the shared lock for as long as `locked` is open. Fails with `folder_unusable` while a repair is running.
Result<void> share_folder_lock(const Handle& locked, const Folders& folders);

/// Holds the exclusive lock for as long as `locked` is open. On a conflict, fails with `folder_unusable` and lists the
/// holders.
Result<void> take_exclusive_folder_lock(const Handle& locked, const Folders& folders);

/// Opens a subfolder, creating it durably if it is missing.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, with `folder_unusable` if the parent is not writable, or with
/// `modified_externally` if the new folder is removed right away.
Result<Folder> make_folder(const Folders& folders, const Folder& parent, const std::string& name);

/// Opens `.anel` and its subfolders. Those that do not exist get an invalid handle.
/// Fails with `io_failed`.
Result<void> open_inner_folders(Folders& folders);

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
