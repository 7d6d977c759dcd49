// The disks of a world. The files are real ones in memory (tmpfs), so names, locks and maps behave as the kernel's do.
// Beside each of them this keeps what a disk would have of it, and that is what a power cut leaves.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <unordered_map>
#include <vector>

#include "ring/ledger/disk/env.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

struct SimFile;
using SharedFile = std::shared_ptr<SimFile>;

/// A file or a folder.
struct SimFile {
    static constexpr std::size_t sector_bytes = 512;
    using Names = std::map<std::string, SharedFile, std::less<>>;
    /// `name` leads to `file`, or to nothing, and `from` is gone.
    struct NameChange {
        std::string name;
        SharedFile file;
        std::string from;
        void apply(Names& to) const;
    };

    /// What processes are told in place of the inode number. It is the same in each run, and after a power cut.
    std::uint64_t identity = 0;
    std::string name = "a file without a name";  ///< the last one that it got, for the trace
    bool is_folder = false;

    std::string bytes;   ///< as processes see them
    std::string stored;  ///< as the disk has them; zeros follow
    std::size_t stored_size = 0;
    std::vector<bool> dirty;   ///< for each sector: the next sync writes it
    std::size_t room = 0;      ///< up to this byte it can be written on a full disk
    std::uint64_t errors = 0;  ///< failed syncs. A descriptor hears once of those that came after it was opened

    Names names;
    Names stored_names;
    std::vector<NameChange> changes;  ///< since the last sync

    /// Null: there is nothing at this path below this folder.
    [[nodiscard]] SharedFile find(std::string_view path) const;
    /// Whether these bytes survive a power cut.
    [[nodiscard]] bool is_stored(std::size_t begin, std::size_t end) const;
    void store(std::size_t sector);
};

/// Paths begin at the working directory, which the disk leaves empty.
class Disk {
public:
    explicit Disk(World& world);
    Disk(const Disk&) = delete;
    Disk& operator=(const Disk&) = delete;
    ~Disk();

    // --- calls of processes (disk.cpp) -----------------------------------------------------------
    /// The file or, for a call on names, the folder; null: none.
    [[nodiscard]] SharedFile subject_of(const FileCall& call);
    [[nodiscard]] bool needs_room(const FileCall& call);
    std::int64_t perform(const FileCall& call, const std::function<std::int64_t()>& make);
    /// The disk refuses a sync. As in Linux, the sectors count as written all the same.
    void fail_sync(const FileCall& call);
    /// Puts the file's identity in the place of its inode number and its time of birth.
    void disguise(struct statx& status);

    // --- what happens to whole folders, none of which may be in use (disk_images.cpp) -------------
    [[nodiscard]] SharedFile find(std::string_view path) const { return root_->find(path); }
    /// Each sector, size and name that no sync covers is old or new, whatever the others are.
    void cut_power(const std::string& path);
    /// A copy of the folder as processes see it now.
    [[nodiscard]] SharedFile image_of(const std::string& path);
    enum class Identities { same, fresh };
    /// Puts an image in the place of whatever is there, durably.
    void put(const std::string& path, const SharedFile& image, Identities identities);
    void make_empty(const std::string& path);
    void remove(const std::string& path);

private:
    struct Opened {
        SharedFile file;
        std::uint64_t errors_heard = 0;
    };
    using Copies = std::map<const SimFile*, SharedFile>;
    [[nodiscard]] SharedFile with_inode(std::uint64_t inode, bool is_folder);
    [[nodiscard]] SharedFile real_file(int fd, const char* name);
    [[nodiscard]] SharedFile opened(int fd) const;
    void note_open(const FileCall& call, int fd);
    void change_name(const FileCall& call, const SharedFile& file);
    void write(SimFile& file, std::size_t offset, std::string_view text);
    [[nodiscard]] std::int64_t sync(const FileCall& call);

    void lose_unsynced(SimFile& file);
    void lose_unsynced_bytes(SimFile& file);
    [[nodiscard]] SharedFile copy_of(const SharedFile& file, Identities identities, Copies& copies);
    void make_real(const SharedFile& file, const std::string& path, std::map<const SimFile*, std::string>& made);
    void set_name(const std::string& path, const SharedFile& file);

    World& world_;
    std::uint64_t identities_ = 0;
    std::unordered_map<std::uint64_t, std::weak_ptr<SimFile>> by_inode_;  ///< tmpfs uses no number twice
    std::vector<Opened> descriptors_;
    std::unordered_map<std::uintptr_t, SharedFile> pages_;  ///< by the address at which they are mapped
    SharedFile root_;
};

/// Where in its file the word of a `load` or an `exchange` is.
[[nodiscard]] inline std::size_t offset_of_word(const FileCall& call) {
    return reinterpret_cast<std::uintptr_t>(call.word) % 4096;
}
[[nodiscard]] std::size_t bytes_to_write(const FileCall& call);

}  // namespace anel::simulation
