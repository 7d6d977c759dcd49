// Creates files atomically and durably.
//
// The file is written under a hidden name and synced. Then it gets its real name, and the folder is synced. We avoid
// unnamed temporary files because btrfs does not persist them on sync.
//
// All functions can fail with `io_failed`. Those that create or write a file can also fail with `disk_full` or
// `sync_failed`.
#pragma once

#include <filesystem>

#include "common/files/byte_range.hpp"
#include "common/files/files.hpp"

namespace anel {

/// A temporary file that the destructor deletes unless it has been published.
///
/// Its hidden name is `.KIND.<random>.new`. If the process dies, the file is deleted when the next file of that kind is
/// created in the folder. The file is locked while in use, so it is not deleted if its process is only paused.
class NewFile {
public:
    struct Options {
        std::string kind;  ///< the KIND in the hidden name, and in the fail points KIND.write and KIND.before_link
        std::string what;  ///< describes the file in error messages
        mode_t mode = 0666;
        /// Whether to delete abandoned files first, which lists the folder. A caller that creates many files turns this
        /// off, and calls remove_abandoned() once instead.
        bool sweeps = true;
    };
    /// @param folder  must stay open for the lifetime of this object
    [[nodiscard]] static Result<NewFile> create(int folder, Options options);
    /// Creates a file with the permissions of `original`; see copy_permissions().
    [[nodiscard]] static Result<NewFile> create_like(int original, int folder, Options options);
    NewFile(NewFile&&) = default;
    NewFile& operator=(NewFile&&) = delete;
    ~NewFile();

    /// Open for reading and writing.
    [[nodiscard]] int fd() const { return fd_.get(); }
    [[nodiscard]] Result<void> append(std::initializer_list<BytesView> pieces);
    /// Makes the file durable under this name. If the name already exists, keeps the existing file and returns false.
    /// The folder is synced in both cases.
    [[nodiscard]] Result<bool> publish(const std::string& name);
    /// Like publish(), but replaces an existing file. After a power loss, the name refers to either the old or the new
    /// file.
    [[nodiscard]] Result<void> replace(const std::string& name);
    /// Releases ownership of the descriptor. Any links that the caller has created remain.
    [[nodiscard]] Descriptor release();

private:
    NewFile(int folder, Options options) : folder_{folder}, options_{std::move(options)} {}
    [[nodiscard]] Result<void> sync();
    [[nodiscard]] Result<void> rename_to(const std::string& name);
    void remove_hidden_name();

    int folder_;
    Options options_;
    std::string hidden_;  ///< the temporary name; empty after the file is renamed or unlinked
    Descriptor fd_;
    std::uint64_t bytes_ = 0;
};

/// Writes and publishes a small file. Returns false if the name already exists.
[[nodiscard]] Result<bool> create_file(int folder, const std::string& name, NewFile::Options options,
                                       std::initializer_list<BytesView> content);
/// An overload that takes a path.
[[nodiscard]] Result<bool> create_file(const std::filesystem::path& path, std::string_view text, mode_t mode);
/// Atomically replaces a small file. Returns its descriptor, so that the caller can continue writing.
[[nodiscard]] Result<Descriptor> replace_file(const std::filesystem::path& path, std::string_view text);

/// Passes a range to `visit` in chunks of up to 1 MiB, each with its offset. Stops early if `read` returns no bytes.
/// Fails only with the errors of `read` and `visit`.
[[nodiscard]] Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                                          const std::function<Result<void>(Bytes&, std::uint64_t)>& visit);
/// Copies up to `end` bytes from `read` to a file in a new folder. The start of the file is replaced with `first`.
/// Also returns any error of `read`.
/// @param permissions  the mode of the source file. As with cp, it is applied to the copy subject to the umask
[[nodiscard]] Result<void> copy_bytes(const ReadAt& read, std::uint64_t end, BytesView first, int folder,
                                      const std::string& name, mode_t permissions);
[[nodiscard]] Result<void> copy_whole(int from, int folder, const std::string& name);

/// Deletes a file, unless it is already gone. The folder is not synced.
/// @param where  the folder's path, for the error message
[[nodiscard]] Result<void> remove_file(int folder, const std::string& name, const std::filesystem::path& where = {});

/// Whether this name matches the pattern of NewFile's hidden names.
[[nodiscard]] bool is_hidden_name(std::string_view name);
/// Deletes temporary files of this kind that dead processes left behind. Errors are ignored.
void remove_abandoned(int folder, std::string_view kind);

/// Opens the file's parent folder. The file need not exist.
[[nodiscard]] Result<Descriptor> open_folder_of(const std::filesystem::path& file);
/// Creates a folder durably, unless it already exists. Its parent must exist.
[[nodiscard]] std::error_code make_durable_folder(const std::filesystem::path& path);

/// Tests whether a new file of this size fits in the folder. Returns 0 or an errno value.
[[nodiscard]] int try_free_space(int folder, std::uint64_t bytes);

}  // namespace anel
