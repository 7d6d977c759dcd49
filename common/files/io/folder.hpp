// An open folder. See handle.hpp for its path, its user and its errors.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/base/file_watch.hpp"
#include "common/files/io/file.hpp"

namespace anel {

/// A `name` is relative to the folder, and may have several parts. A subfolder that does not exist acts as an empty one
/// in which nothing can be created. Functions that change an entry do not sync the folder, unless they say so.
class Folder : public Handle {
public:
    using Handle::Handle;
    /// For an entry that was opened before its type was known.
    explicit Folder(const File& entry) : Handle{entry} {}
    /// Opens a folder by its path, as the user for that path (privilege.hpp). A missing folder is an error.
    static Result<Folder> open(const std::filesystem::path& path, int flags = O_RDONLY);
    /// Like open(), with the caller's permissions. Use this for a folder that the command line names.
    static Result<Folder> open_as_caller(const std::filesystem::path& path);
    /// Like open_as_caller(), for the folder in which a file is to be written.
    static Result<Folder> open_parent_of(const std::filesystem::path& file);
    /// Like open(), but first creates the folder durably if it is missing. Its parent must exist.
    /// Also fails with `sync_failed`.
    static Result<Folder> create(const std::filesystem::path& path, mode_t mode = 0777);
    /// Like create(), but also creates any missing parents.
    static Result<Folder> create_all(const std::filesystem::path& path);

    [[nodiscard]] std::string path_of(const std::string& name) const;

    /// These two return an invalid handle if the entry does not exist.
    /// @param mode  is used with O_CREAT
    Result<File> open_file(const std::string& name, int flags = O_RDONLY, mode_t mode = 0666) const;
    Result<Folder> open_folder(const std::string& name, int flags = O_RDONLY) const;
    /// Opens a file for reading and writing. If it is missing, it is created, and will be written in place.
    Result<File> open_or_create(const std::string& name, mode_t mode = 0666) const;
    /// Returns false if the name already exists.
    Result<bool> add_folder(const std::string& name, mode_t mode = 0777) const;

    /// Whether there is an entry with this name, even if it is a dangling link.
    Result<bool> has(const std::string& name) const;
    /// Returns nullopt if the entry does not exist.
    /// @param flags  0 or AT_SYMLINK_NOFOLLOW
    Result<std::optional<FileStatus>> look_up(const std::string& name, int flags = 0) const;
    /// Like look_up(), but also returns nullopt after an error.
    [[nodiscard]] std::optional<FileStatus> find(const std::string& name, int flags = 0) const;
    /// Like find(), but only if the name still refers to this inode.
    [[nodiscard]] std::optional<FileStatus> find_same(const std::string& name, std::uint64_t inode) const;
    /// Returns 0 if the entry does not exist.
    [[nodiscard]] std::uint64_t size_of(const std::string& name) const;
    [[nodiscard]] mode_t permissions_of(const std::string& name) const;
    /// Does not follow a link.
    Result<FileTimes> times_of(const std::string& name) const;
    /// @param access  such as R_OK or W_OK
    Result<void> check_access(const std::string& name, int access) const;
    /// Whether the entry is a mount point, including a bind mount from the same disk. Always false before Linux 5.8.
    [[nodiscard]] bool is_mount(const std::string& name) const;

    Result<std::vector<std::string>> names() const;
    /// Lists the numeric names in ascending order, and skips all others.
    Result<std::vector<std::uint64_t>> numbers() const;

    /// Creates a hard link to an open file. Returns false if the name already exists.
    Result<bool> link(const File& file, const std::string& name) const;
    /// Replaces any file that has the new name.
    Result<void> rename(const std::string& from, const std::string& name) const;
    /// Moves an entry to another folder, under the same name.
    Result<void> move(const std::string& name, const Folder& to) const;
    /// Atomically swaps two entries. Returns false if one of them does not exist.
    Result<bool> exchange(const std::string& one, const std::string& other) const;
    /// Deletes a file. Returns false if it was already gone.
    Result<bool> remove(const std::string& name) const;
    /// Like remove(), for a file that does no harm if it stays.
    void try_remove(const std::string& name) const { static_cast<void>(remove(name)); }
    Result<void> remove_empty_folder(const std::string& name) const;
    /// Sets the time of the last modification, by default to the current time.
    Result<void> touch(const std::string& name, std::optional<std::int64_t> modified_ns = {}) const;

    /// Makes the entries durable. Triggers the fail point "sync NAME". These two fail only with `sync_failed`.
    Result<void> sync() const;  // NOLINT(bugprone-derived-method-shadowing-base-method)
    Result<void> sync_file_system() const;

private:
    friend class NewFile;
    /// Creates a file that will be renamed, and that error messages already call by its later name.
    Result<File> create_hidden(const std::string& hidden, const std::string& name, mode_t mode) const;

    Result<Descriptor> open_entry(const std::string& name, int flags, mode_t mode) const;
    /// Builds the error "cannot VERB PATH/NAME: strerror".
    [[nodiscard]] std::unexpected<Error> entry_failure(std::string_view verb, const std::string& name, int error) const;
    [[nodiscard]] std::unexpected<Error> denied(const std::string& name) const;
};

// These two act as the user for the path (privilege.hpp).

/// Like Folder::find(), for a path.
[[nodiscard]] std::optional<FileStatus> find_file(const std::filesystem::path& path, int flags = 0);
/// Like FileWatch::add().
bool watch_file(FileWatch& watch, const std::filesystem::path& path, std::uint32_t events);

}  // namespace anel
