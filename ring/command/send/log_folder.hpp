// The folder of a log that is followed: which files it has, and when they change.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/file_watch.hpp"
#include "ring/ledger/disk/files.hpp"

namespace anel::command {

/// What a name has to do with the log. The examples are for `app.log`.
enum class Kinship {
    none,
    similar,  ///< `app.log.2.gz`, `app.log.old`: it may have lines of the log, but is not read as a rotated file
    rotated,  ///< `app.log.1`, `app.log-20260131`, `app.1.log`, `app-2026-01-31T12-00-00.000.log`
    live,     ///< `app.log`
};

struct LogFile {
    std::string name;
    Kinship kinship = Kinship::none;
    FileIdentity identity{};
    std::uint64_t written_ns = 0;
    std::uint64_t bytes = 0;
    Descriptor file{};  ///< valid if it was wanted

    /// Tells files apart that are no longer written, also where the file system knows no time of birth.
    [[nodiscard]] FileIdentity mark() const {
        return {identity.inode, identity.created_ns ? identity.created_ns : written_ns};
    }
};

/// The folder at one moment.
struct LogListing {
    std::string live_name{};
    std::vector<LogFile> files{};  ///< the oldest first, and the live one last
    /// How many files have got the name of the log since the last listing; none: the kernel has not told.
    std::optional<std::uint64_t> begun{};

    /// @return null if the folder does not have this file
    [[nodiscard]] const LogFile* find(const FileIdentity& identity) const;
};

/// The oldest first, and the one called `live` last. Where the clock of the file system is too coarse to tell, the names
/// decide: `app.log.2` is older than `app.log.1`, and a lower date is older than a higher one.
void sort_by_age(std::vector<LogFile>& files, std::string_view live);

/// LogFile::mark() of an open file.
[[nodiscard]] Result<FileIdentity> mark_of(int file, std::string_view what);

class LogFolder {
public:
    /// @param path  of the log. It may be a symbolic link, and need not exist.
    explicit LogFolder(std::filesystem::path path) : path_{std::move(path)} {}

    /// Lists the regular files, and opens those that are wanted. No rename falls into the listing.
    [[nodiscard]] Result<LogListing> list(const std::function<bool(const LogFile&)>& wanted);
    /// From now on wait() reports writes to this file, whatever its name becomes.
    void watch(int file);
    /// Waits for a change. Where the kernel reports none, and while the log is not there, it takes each wait for one.
    /// @return whether a file may have changed.
    [[nodiscard]] bool wait(std::chrono::milliseconds most);
    /// Whether it is time for another list().
    [[nodiscard]] bool names_changed() const { return names_changed_ || !is_told_; }

private:
    bool read_events();
    void watch_folders(const std::filesystem::path& target);
    [[nodiscard]] Result<std::vector<LogFile>> list_once(const std::function<bool(const LogFile&)>& wanted);

    std::filesystem::path path_;
    std::string live_name_;  ///< of the file itself, if the path is a link
    FileWatch watch_;
    bool is_told_ = false;  ///< the kernel reports all changes
    bool lacks_watch_ = false;
    bool names_changed_ = true;
    std::optional<std::uint64_t> begun_;
};

}  // namespace anel::command
