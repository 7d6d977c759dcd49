// The data folder: whether this process may use it, and whether its file system is one that the ledger can rely on.
#pragma once

#include <filesystem>
#include <optional>

#include "ring/os/files.hpp"

namespace anel {

/// The ledger's folder inside the data folder.
inline constexpr const char* ledger_folder = ".anel";
/// Where a repair builds the ledger that will replace it.
inline constexpr const char* unfinished_ledger = ".anel.new";

/// The file that marks a folder as the copy of `anel mirror`.
inline constexpr const char* mirror_state_name = ".anel-mirror";

/// Descriptors of the folders of one ledger.
struct Folders {
    std::filesystem::path path;
    Descriptor data;
    Descriptor anel;
    Descriptor journal;
    Descriptor checkpoint;
};

/// The error `folder_unusable`.
[[nodiscard]] tl::unexpected<Error> unusable(std::string cause, Hint hint = {});

/// Whether a file or folder is a mount point, even of a bind mount from the same disk. Always false before Linux 5.8.
[[nodiscard]] bool is_mount(int folder, const std::string& name);

/// Whether this is on a file system that another kernel may write to, so that ours may show it as it was a moment ago.
/// 9p is not found, because it reports the type of its host.
[[nodiscard]] bool is_on_share(const std::filesystem::path& path);

/// `unsupported` if a later release has written this folder. Whoever may change a folder asks this first. Any other
/// fault of the ledger's file is left to LedgerFile::open().
[[nodiscard]] Result<void> check_not_newer(const Folders& folders);

/// Opens the data folder. `folder_unusable` with one line about what is wrong and what to do, or as check_not_newer().
/// @param magic  for tests: the file system type to assume instead of what statfs reports
[[nodiscard]] Result<Folders> open_data_folder(const std::filesystem::path& path, std::optional<long> magic);

/// Opens `.anel` and what is in it, making each folder that is missing and making it durable.
/// @param name  the folder to use instead of `.anel`
[[nodiscard]] Result<void> make_inner_folders(FileSystem& files, Folders& folders, const char* name = ledger_folder);

/// Opens the data folder for reading only.
[[nodiscard]] Result<Folders> open_folder_to_read(const std::filesystem::path& path);

/// Opens one folder inside another, making it and its name durable where it is missing.
[[nodiscard]] Result<Descriptor> make_folder(FileSystem& files, const Folders& folders, int parent, const char* name);

/// Opens `.anel` and those of its folders that are there. False: there is no `.anel`.
[[nodiscard]] Result<bool> open_inner_folders(Folders& folders);

/// Invalidates the new ledger of an interrupted repair by durably removing its file `ledger`. A node does this before
/// it continues the old ledger, so that nobody later mistakes the new one for the current one.
[[nodiscard]] Result<void> void_unfinished_ledger(FileSystem& files, const Folders& folders);

/// Tests what the ledger needs: links, shared maps, reserved space, fsync.
/// A full disk says nothing about these, so it is not an error here.
[[nodiscard]] Result<void> try_file_system(FileSystem& files, const Folders& folders);

}  // namespace anel
