// The folders of a log: which files they have, and when these may have changed.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/file_watch.hpp"
#include "ring/tools/send/state.hpp"

struct inotify_event;

namespace anel::command {

/// Why a file was listed. The examples are for `--follow app.log`. If a file has several names, the last of these counts.
enum class Role {
    other,    ///< it is only in the same folder
    related,  ///< `app1.log`: it may have lines of the log, but is not read
    rotated,  ///< `app.log.1`
    matched,  ///< by a pattern
    live,     ///< `app.log`
};

struct LogFile {
    std::filesystem::path path;
    Role role = Role::other;
    std::string log{};  ///< for `related` and `rotated`: the name of the live file
    FileIdentity identity{};
    std::uint64_t created_ns = 0;  ///< its last write, where the file system knows no better
    FileStamp stamp{};
    std::uint64_t names = 0;       ///< 0: it was removed
    std::filesystem::path link{};  ///< that has led to its folder; empty: the folder was named

    [[nodiscard]] bool is_named() const { return role == Role::matched || role == Role::live; }
    [[nodiscard]] bool is_of_log() const { return role >= Role::rotated; }
    /// Reads identity, times and size from an open file, or by the path if there is none.
    /// @return false: there is no regular file
    [[nodiscard]] Result<bool> stat(int descriptor = -1);
};

/// Opens a file that is to be sent. It refuses to go through another user's link to a file that this user cannot read.
/// @param link  if there is one, the file is looked up beside the target of this link
/// @return invalid: there is no such file
[[nodiscard]] Result<Descriptor> open_source_file(const std::filesystem::path& path, int flags,
                                                  const std::filesystem::path& link = {});

/// The order in which files are read for the first time. A live one is the last.
[[nodiscard]] bool is_older(const LogFile& one, const LogFile& other);

struct LogListing {
    std::vector<LogFile> files{};           ///< each once, whatever names it has
    std::map<std::string, Error> errors{};  ///< by the path of a folder or a file
    std::size_t folders = 0;
    std::vector<std::filesystem::path> missed{};  ///< files of the log that came and went since the last listing
};

class LogFolders {
public:
    /// @param names  of files, and patterns. Links are resolved in each listing, and nothing has to exist yet
    /// @param state_file  is never a file of the log
    LogFolders(std::vector<std::string> names, std::filesystem::path state_file)
        : names_{std::move(names)}, state_file_{std::move(state_file)} {}

    /// Lists the regular files that have this role at least.
    [[nodiscard]] LogListing list(Role least);
    /// Lets wait() end at a write to this open file. @return the number of the watch; -1: there is none
    [[nodiscard]] int watch(int file);
    void unwatch(int watch);
    /// Waits until the kernel reports a change, or `most` has passed. Some file systems report none.
    /// @return the watches whose files were written to since the last call
    [[nodiscard]] std::set<int> wait(std::chrono::milliseconds most);
    /// Whether the kernel has reported a change of names since the last listing.
    [[nodiscard]] bool names_changed() const { return names_changed_; }

private:
    /// A value of `--follow` without its folder.
    struct Rule {
        std::string name;
        bool is_pattern = false;
        std::filesystem::path link{};  ///< that leads to `name`; empty: the name was given
        /// @return also the name of the log that the file belongs to, or looks as if it did
        [[nodiscard]] std::pair<Role, std::string> role_of(const std::string& file) const;
    };

    struct WatchedFolder {
        std::filesystem::path path;
        std::vector<Rule> rules{};
    };

    [[nodiscard]] std::vector<std::filesystem::path> subfolders(const std::filesystem::path& folder,
                                                                const std::string& pattern);
    [[nodiscard]] std::vector<std::filesystem::path> matching_folders(const std::filesystem::path& pattern);
    void find_folders();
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
    /// New files that no listing has had yet: by their paths, or by the cookie of a rename that is under way.
    std::set<std::filesystem::path> unlisted_;
    std::map<std::uint32_t, std::filesystem::path> moving_;
    std::vector<std::filesystem::path> missed_;
    std::uint32_t rotation_cookie_ = 0;  ///< of the last rename of a file that already belonged to the log
};

}  // namespace anel::command
