// Creates files atomically and durably.
//
// The file is written under a hidden name and synced. Then it gets its real name, and the folder is synced. We avoid
// unnamed temporary files because btrfs does not persist them on sync.
//
// All functions can fail with `io_failed`. Those that create or write a file can also fail with `disk_full` or
// `sync_failed`.
#pragma once

#include <filesystem>

#include "common/files/io/folder.hpp"

namespace anel {

/// A temporary file, open for reading and writing, that the destructor deletes unless it has been published.
///
/// Its hidden name is `.KIND.<random>.new`. If the process dies, the file is deleted when the next file of that kind is
/// created in the folder. The file is locked while in use, so it is not deleted if its process is only paused.
class NewFile : public File {
public:
    struct Options {
        std::string kind;    ///< the KIND in the hidden name, and in the fail points KIND.write and KIND.before_link
        std::string name{};  ///< what error messages call the file, if not by its kind
        mode_t mode = 0666;
        /// Whether to delete abandoned files first, which lists the folder. A caller that creates many files turns this
        /// off, and calls remove_abandoned() once instead.
        bool sweeps = true;
    };
    static Result<NewFile> create(const Folder& folder, const Options& options);
    /// Creates a file with the permissions of `original`; see copy_permissions().
    static Result<NewFile> create_like(const File& original, const Folder& folder, Options options);
    NewFile(NewFile&&) = default;
    NewFile& operator=(NewFile&&) = delete;
    ~NewFile();

    Result<void> append(std::initializer_list<BytesView> pieces);
    /// Makes the file durable under this name. If the name already exists, keeps the existing file and returns false.
    /// The folder is synced in both cases.
    Result<bool> publish(const std::string& name);
    /// Like publish(), but replaces an existing file. After a power loss, the name refers to either the old or the new
    /// file.
    Result<void> replace(const std::string& name);
    /// Removes the hidden name, and hands over the open file. Any links that the caller has created remain.
    [[nodiscard]] File release();

private:
    NewFile(File file, Folder folder, std::string kind, std::string hidden)
        : File{std::move(file)}, folder_{std::move(folder)}, kind_{std::move(kind)}, hidden_{std::move(hidden)} {}
    Result<void> sync_contents();
    Result<void> rename_to(const std::string& name);
    void remove_hidden_name();

    Folder folder_;
    std::string kind_;
    std::string hidden_;  ///< the temporary name; empty after the file is renamed or unlinked
    std::uint64_t bytes_ = 0;
};

/// Writes and publishes a small file. Returns false if the name already exists.
Result<bool> create_file(const Folder& folder, const std::string& name, NewFile::Options options,
                         std::initializer_list<BytesView> content);
/// Atomically replaces a small file, and returns it open, so that the caller can continue writing.
/// @param kind  see NewFile::Options; defaults to the name
Result<File> replace_file(const Folder& folder, const std::string& name, std::string_view text,
                          const std::string& kind = {});

/// Copies up to `end` bytes from `read` to a file in a new folder. The start of the file is replaced with `first`.
/// Also returns any error of `read`.
/// @param permissions  the mode of the source file. As with cp, it is applied to the copy subject to the umask
Result<void> copy_bytes(const ReadAt& read, std::uint64_t end, BytesView first, const Folder& folder,
                        const std::string& name, mode_t permissions);
Result<void> copy_whole(const File& from, const Folder& folder, const std::string& name);

/// Whether this name matches the pattern of NewFile's hidden names.
[[nodiscard]] bool is_hidden_name(std::string_view name);
/// Deletes temporary files of this kind that dead processes left behind. Errors are ignored.
void remove_abandoned(const Folder& folder, std::string_view kind);

/// Tests whether a new file of this size fits in the folder.
Result<void> try_free_space(const Folder& folder, std::uint64_t bytes);

}  // namespace anel
