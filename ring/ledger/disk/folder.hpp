// The data folder: whether this process may use it, and whether its file system is one that the ledger can rely on.
#pragma once

#include <filesystem>
#include <optional>

#include "ring/ledger/disk/files.hpp"

namespace anel {

/// Where the ledger stands in the data folder.
inline constexpr const char* ledger_folder = ".anel";
/// Where a repair makes the ledger that is to take its place.
inline constexpr const char* unfinished_ledger = ".anel.new";

/// Descriptors of the folders of one ledger.
struct Folders {
    std::filesystem::path path;
    Descriptor data;
    Descriptor anel;
    Descriptor journal;
    Descriptor checkpoint;
};

/// The error `folder_unusable`.
[[nodiscard]] tl::unexpected<Error> unusable(std::string text);

/// Whether a file or folder is a mount of its own, a bind mount too, whose disk is the same. Kernels before 5.8 do not
/// tell.
[[nodiscard]] bool is_mount(int folder, const std::string& name);

/// Opens the data folder. `folder_unusable` with one line about what is wrong and what to do.
/// @param magic  taken for the file system's type instead of what statfs says (a test's)
[[nodiscard]] Result<Folders> open_data_folder(const std::filesystem::path& path, std::optional<long> magic);

/// Opens `.anel` and what is in it, making each folder that is missing and making it durable.
/// @param name  of the folder to take in place of `.anel`
[[nodiscard]] Result<void> make_inner_folders(FileSystem& files, Folders& folders, const char* name = ledger_folder);

/// Opens the data folder for reading alone.
[[nodiscard]] Result<Folders> open_folder_to_read(const std::filesystem::path& path);

/// Opens one folder inside another, making it and its name durable where it is missing.
[[nodiscard]] Result<Descriptor> make_folder(FileSystem& files, const Folders& folders, int parent, const char* name);

/// Opens `.anel` and those of its folders that are there. False: there is no `.anel`.
[[nodiscard]] Result<bool> open_inner_folders(Folders& folders);

/// Removes the one file without which the new ledger of an interrupted repair counts for nothing, durably. A node does
/// this before it goes on with the old ledger: later nobody may take the new one for the newest.
[[nodiscard]] Result<void> void_unfinished_ledger(FileSystem& files, const Folders& folders);

/// Tries what the ledger needs: files without a name that get one, shared maps, reserved space, fsync.
/// A full disk says nothing about that and is passed over.
[[nodiscard]] Result<void> try_file_system(FileSystem& files, const Folders& folders);

}  // namespace anel
