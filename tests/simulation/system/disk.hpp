// The simulated disks. Their files are real files on tmpfs, so names, locks and memory maps behave as usual. For each
// file, the simulator also tracks what has reached the disk, which determines what survives a power cut
// (power_cut.hpp).
#pragma once

#include <filesystem>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/files/io/env.hpp"

namespace anel::simulation {

struct SimFile;
using SharedFile = std::shared_ptr<SimFile>;

/// A file or a folder.
struct SimFile {
    static constexpr std::size_t sector_bytes = 512;
    static constexpr const char* no_name = "a file without a name";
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
    std::string name = no_name;  ///< the last one that it got, for the trace
    bool is_folder = false;

    std::string bytes;   ///< as processes see them
    std::string stored;  ///< as the disk has them; zeros follow
    std::size_t stored_size = 0;
    /// The sectors that the next sync writes, each with the last few states that it had since the sync before.
    std::map<std::size_t, std::vector<std::string>> dirty;
    /// New sectors whose write has failed. As with ext4 in Linux 6.12, no write reaches them until they have left the cache.
    std::set<std::size_t> stuck;
    std::size_t room = 0;      ///< up to this byte it can be written on a full disk
    std::uint64_t errors = 0;  ///< failed syncs. A descriptor hears once of those that came after it was opened

    Names names;
    Names stored_names;
    std::vector<NameChange> changes;  ///< since the last sync

    /// Null: there is nothing at this path below this folder.
    [[nodiscard]] SharedFile find(std::string_view path) const;
    /// Whether these bytes survive a power cut.
    [[nodiscard]] bool is_stored(std::size_t begin, std::size_t end) const;
    /// As processes see it; zeros follow the end of the file.
    [[nodiscard]] std::string sector(std::size_t number) const;
    /// As the disk has it.
    [[nodiscard]] std::string stored_sector(std::size_t number) const;
    /// What the disk holds from `begin` to the stored size. A sector that was never stored reads as zeros.
    [[nodiscard]] std::string stored_from(std::size_t begin) const;
    void store_sector(std::size_t number);
    /// The disk has refused this sector.
    void refuse_sector(std::size_t number);
};

/// Paths begin at its root, an empty folder, which it leaves empty.
class Disk {
public:
    explicit Disk(std::filesystem::path root);
    Disk(const Disk&) = delete;
    Disk& operator=(const Disk&) = delete;
    ~Disk();

    // --- calls of processes (disk.cpp) -----------------------------------------------------------
    /// The file or, for a call on names, the folder; null: none.
    [[nodiscard]] SharedFile subject_of(const FileCall& call);
    [[nodiscard]] bool needs_space(const FileCall& call);
    std::int64_t perform(const FileCall& call, const std::function<std::int64_t()>& make);
    /// Writes only the first half of the first piece.
    std::int64_t write_half(const FileCall& call);
    /// The disk refuses a sync. As in Linux, the sectors count as written all the same.
    void fail_sync(const FileCall& call);
    /// Puts the file's identity in the place of its inode number and its creation time.
    void disguise(struct statx& status);

    /// Adds to the end of a file in one step, as a write with O_APPEND does.
    void append(const std::string& path, std::string_view text);

    // --- what the page cache does by itself, while processes use the files (page_cache.cpp) -------
    /// Says whether a sector is hit.
    using Choice = std::function<bool(const SimFile& file, std::size_t sector)>;
    /// The kernel writes the chosen dirty sectors below this folder.
    void write_back(const std::string& path, const Choice& is_chosen);
    /// The same, but the disk refuses them. They count as clean, and descriptors that are open hear of it.
    /// @return whether there were any
    bool fail_write_back(const std::string& path, const Choice& is_chosen);
    /// Clean sectors leave the cache, so processes see what the disk has. @return whether that changed any byte
    bool evict(const std::string& path, const Choice& is_chosen);

    // --- what happens to whole folders, none of which may be in use (disk_images.cpp) -------------
    [[nodiscard]] SharedFile find(std::string_view path) const { return root_->find(path); }
    /// The same, after it has taken in what the standard library has removed.
    [[nodiscard]] SharedFile current(const std::string& path);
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
    /// The file that a call has just made. Its inode may have been that of another one.
    [[nodiscard]] SharedFile new_file(int fd, const char* name);
    /// A move to another folder is atomic, and a power cut undoes it until one of the two folders is synced.
    struct Move {
        SharedFile from;
        SharedFile to;
        SimFile::NameChange change;
    };
    std::vector<Move> moves_;
    void note_move(const FileCall& call);
    /// @param folder  null for all folders
    void store_moves(const SharedFile& folder);
    void note_open(const FileCall& call, int fd);
    void change_name(const FileCall& call, const SharedFile& file);
    [[nodiscard]] std::int64_t sync(const FileCall& call);
    [[nodiscard]] static std::int64_t read_from_disk(SimFile& file, const FileCall& call);
    /// @param real  the path of the real file
    static bool evict_from(SimFile& file, const std::string& real, const Choice& is_chosen);
    void for_each_file(const std::string& path, const std::function<void(SimFile&, const std::string&)>& visit);

    [[nodiscard]] SharedFile copy_of(const SharedFile& file, Identities identities, Copies& copies);
    void make_real(const SharedFile& file, const std::string& path, std::map<const SimFile*, std::string>& made);
    void set_name(const std::string& path, const SharedFile& file);

    std::filesystem::path path_;
    std::uint64_t identities_ = 0;
    std::unordered_map<std::uint64_t, std::weak_ptr<SimFile>> by_inode_;
    std::vector<Opened> descriptors_;
    std::unordered_map<std::uintptr_t, SharedFile> pages_;  ///< by the address at which they are mapped
    SharedFile root_;
};

/// Where in its file the word of a `load` or an `exchange` is.
[[nodiscard]] inline std::size_t offset_of_counter(const FileCall& call) {
    return reinterpret_cast<std::uintptr_t>(call.counter) % 4096;
}
[[nodiscard]] std::size_t bytes_to_write(const FileCall& call);

}  // namespace anel::simulation
