// The one way to make a file that appears whole or not at all, whatever crashes (docs/decisions/0049).
//
// The file is written under a hidden name and synced. Then it gets its real name, and the folder is synced. It has a
// name from its first byte on, because btrfs forgets a sync of a file that has none.
#pragma once

#include <filesystem>

#include "ring/os/files.hpp"

namespace anel {

/// A file that does not have its real name yet. It is removed with this object, unless it has got that name.
///
/// Its hidden name is `.KIND.<random>.new`. If its process dies, the next new file of that kind in the folder removes
/// it.
/// A lock protects the file of a process that is only frozen.
///
/// All calls fail with `disk_full`, `io_failed` or `sync_failed`.
class NewFile {
public:
    struct Options {
        std::string kind;  ///< also names the fail points KIND.write and KIND.before_link
        std::string what;  ///< what errors call the file
        mode_t mode = 0666;
        bool is_folder_new = false;  ///< then nothing can be left in it, so it is not listed
    };
    /// @param folder  stays open as long as this
    [[nodiscard]] static Result<NewFile> create(FileSystem& files, int folder, Options options);
    /// A file that is to stand in for `original`. It gets the mode of that file, and its owner and group if this process
    /// may give them. If the group is another one, that has no more rights than everybody.
    [[nodiscard]] static Result<NewFile> create_like(int original, FileSystem& files, int folder, Options options);
    NewFile(NewFile&&) = default;
    NewFile& operator=(NewFile&&) = delete;
    ~NewFile();

    /// Open for reading and writing.
    [[nodiscard]] int fd() const { return fd_.get(); }
    [[nodiscard]] Result<void> append(std::initializer_list<BytesView> pieces);
    /// Makes the file durable under this name, unless the name is taken. @return false: it is taken, durably
    [[nodiscard]] Result<bool> publish(const std::string& name);
    /// The same, but replaces any file of that name. After a power cut the name has that file or this one.
    [[nodiscard]] Result<void> replace(const std::string& name);
    /// Gives up the descriptor. Whatever names the caller has given the file stay.
    [[nodiscard]] Descriptor release();

private:
    NewFile(FileSystem& files, int folder, Options options)
        : files_{&files}, folder_{folder}, options_{std::move(options)} {}
    [[nodiscard]] Result<void> sync();
    [[nodiscard]] Result<void> rename_to(const std::string& name);
    void remove_hidden_name();

    FileSystem* files_;
    int folder_;
    Options options_;
    std::string hidden_;  ///< empty: the file no longer has it
    Descriptor fd_;
    std::uint64_t bytes_ = 0;
};

/// NewFile::publish() for a small file. @return false: the name is taken
[[nodiscard]] Result<bool> create_file(FileSystem& files, int folder, const std::string& name, NewFile::Options options,
                                       std::initializer_list<BytesView> content);
/// The same by its path.
[[nodiscard]] Result<bool> create_file(FileSystem& files, const std::filesystem::path& path, std::string_view text,
                                       mode_t mode);
/// NewFile::replace() for a small file. @return the file, for a caller that goes on writing to it
[[nodiscard]] Result<Descriptor> replace_file(FileSystem& files, const std::filesystem::path& path,
                                              std::string_view text);

/// Makes a file in a new folder: bytes [0, end) of `read`, or as many as there are, with `first` in place of the first
/// ones. @param rights  of the original; as with cp, the copy gives others no more than these and the umask allow
[[nodiscard]] Result<void> copy_bytes(FileSystem& files, const ReadAt& read, std::uint64_t end, BytesView first,
                                      int folder, const std::string& name, mode_t rights);
[[nodiscard]] Result<void> copy_whole(FileSystem& files, int from, int folder, const std::string& name);

/// Whether a new file of any kind may have this name.
[[nodiscard]] bool is_hidden_name(std::string_view name);
/// Removes the new files of this kind whose processes have died. What cannot be removed stays.
void remove_abandoned(FileSystem& files, int folder, std::string_view kind);

/// Opens the folder that has this file, or will have it.
[[nodiscard]] Result<Descriptor> open_folder_of(FileSystem& files, const std::filesystem::path& file);
/// Makes a folder whose name survives a power cut, or does nothing if it is there. Its parent has to exist.
[[nodiscard]] std::error_code make_durable_folder(const std::filesystem::path& path);

/// Whether the disk of this folder has free space for a new file of this size. @return 0, or the errno of the refusal
[[nodiscard]] int try_free_space(FileSystem& files, int folder, std::uint64_t bytes);

}  // namespace anel
