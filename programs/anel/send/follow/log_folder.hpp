// Lists the files in a log's folders, and watches the folders for changes.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "common/base/file_watch.hpp"
#include "common/files/io/folder.hpp"
#include "programs/anel/send/state.hpp"

struct inotify_event;

namespace anel::command {

/// How a file relates to the followed log. The examples assume `--follow app.log`. If several roles apply, the last one
/// listed here is used.
enum class Role {
    other,    ///< an unrelated file in the same folder
    related,  ///< `app1.log`, which may belong to the log but is not read
    rotated,  ///< `app.log.1`
    matched,  ///< a file that matches a pattern
    live,     ///< `app.log`
};

/// A file's inode number, birth time and device number. This id is unique while the file system is mounted, but the
/// device number may change when it is remounted.
using FileId = std::tuple<std::uint64_t, std::uint64_t, std::uint64_t>;

struct LogFile {
    std::filesystem::path path;
    Role role = Role::other;
    std::string log{};  ///< for `related` and `rotated`: the name of the live file
    FileIdentity identity{};
    std::uint64_t device = 0;
    std::uint64_t created_ns = 0;  ///< the birth time, or the mtime if the file system does not record one
    FileStamp stamp{};
    std::uint64_t link_count = 0;  ///< the number of hard links, which is 0 after deletion
    std::filesystem::path link{};  ///< the symbolic link that led to the file's folder, if any

    [[nodiscard]] FileId id() const { return {identity.inode, identity.created_ns, device}; }
    [[nodiscard]] bool is_named() const { return role == Role::matched || role == Role::live; }
    [[nodiscard]] bool is_of_log() const { return role >= Role::rotated; }
    /// Reads the identity, times and size from `opened`, or from `path` if that is invalid.
    /// @return false if the file does not exist or is not a regular file
    Result<bool> stat(const File& opened = {});
};

/// Opens a file for sending. A symbolic link owned by another user is followed only if that user has permission to read
/// the target.
/// @param link  if not empty, the file is looked up in the folder of this link's target
/// @return an invalid handle if the file does not exist
Result<File> open_source_file(const std::filesystem::path& path, int flags, const std::filesystem::path& link = {});

/// Defines the order in which files are first read. The live file comes last.
[[nodiscard]] bool is_older(const LogFile& one, const LogFile& other);

struct LogListing {
    std::vector<LogFile> files{};           ///< a file with several names appears only once
    std::map<std::string, Error> errors{};  ///< folders and files that could not be examined, by path
    std::size_t folders = 0;
    std::vector<std::filesystem::path> missed{};  ///< log files created and deleted since the last listing

    /// Records a failure to examine a folder, unless the error only means that the folder does not exist.
    void add_error(const std::filesystem::path& folder, int error_number);
    /// Returns whether an error at `path`, or in a folder above it, may have kept a file out of the listing.
    [[nodiscard]] bool may_hide(std::filesystem::path path) const;
};

class LogFolders {
public:
    /// @param names  file names and patterns, which need not exist yet. Links are resolved again for every listing.
    /// @param state_file  is excluded from all listings
    LogFolders(std::vector<std::string> names, std::filesystem::path state_file)
        : names_{std::move(names)}, state_file_{std::move(state_file)} {}

    /// Lists the regular files whose role is `least` or higher.
    [[nodiscard]] LogListing list(Role least);
    /// Makes wait() return when this open file is written to. Returns the watch descriptor, or -1 on failure.
    [[nodiscard]] int watch(const File& file);
    void unwatch(int watch);
    /// Waits up to `most` for a change notification. Some file systems never send any.
    /// @return the watches whose files were written to since the last call
    [[nodiscard]] std::set<int> wait(std::chrono::milliseconds most);
    /// Returns whether the kernel has reported a created, renamed or deleted file since the last listing.
    [[nodiscard]] bool names_changed() const { return names_changed_; }

private:
    /// The last path component of a `--follow` argument.
    struct Rule {
        std::string name;
        bool is_pattern = false;
        std::filesystem::path link{};  ///< the symbolic link that points to `name`, if any
        /// Returns the file's role, and the name of the log that it appears to belong to.
        [[nodiscard]] std::pair<Role, std::string> role_of(const std::string& file) const;
    };

    struct WatchedFolder {
        std::filesystem::path path;
        std::vector<Rule> rules{};
    };

    [[nodiscard]] std::vector<std::filesystem::path> subfolders(const std::filesystem::path& folder,
                                                                const std::string& pattern, LogListing& listing);
    [[nodiscard]] std::vector<std::filesystem::path> matching_folders(const std::filesystem::path& pattern,
                                                                      LogListing& listing);
    void find_folders(LogListing& listing);
    void watch_folders();
    [[nodiscard]] bool is_state_file(const std::filesystem::path& path) const;
    void list_folder(const std::filesystem::path& folder, const std::vector<Rule>& rules, Role least,
                     LogListing& listing);
    [[nodiscard]] std::vector<std::filesystem::path> take_missed();
    void read_events();
    void note_name(const inotify_event& event, const std::string& name);

    std::vector<std::string> names_;
    std::filesystem::path state_file_;
    std::map<std::filesystem::path, std::vector<Rule>> folders_;
    FileWatch watch_;
    bool names_changed_ = true;
    bool lost_a_name_ = false;
    std::map<int, WatchedFolder> watched_;
    std::set<int> written_;
    /// New files that have not been listed yet. During a rename, they are tracked by inotify cookie instead of by path.
    std::set<std::filesystem::path> unlisted_;
    std::map<std::uint32_t, std::filesystem::path> moving_;
    std::vector<std::filesystem::path> missed_;
    std::uint32_t rotation_cookie_ = 0;  ///< identifies the last rename of a file that already belonged to the log
};

}  // namespace anel::command
