// Tracks the files of the followed logs. Each file has an entry in the state, and stays open until it is deleted.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "programs/anel/send/follow/follower.hpp"
#include "programs/anel/send/follow/log_folder.hpp"

namespace anel::command {

/// A copy or a rotation is considered complete after this long without a write.
inline constexpr std::chrono::seconds quiet_time{1};
/// A file is considered abandoned after this long without a write, unless it is known to have a writer.
inline constexpr std::chrono::minutes idle_time{5};
/// The maximum number of bytes to hash from one file before giving the next file a turn.
inline constexpr std::uint64_t turn_bytes = 8 * 1024 * 1024;
/// The initial fingerprint of a file covers at most this many bytes.
inline constexpr std::size_t first_lines_bytes = 256 * 1024;
inline constexpr auto never = FollowTime::max();

/// The processing stage of a file. Every file starts as `closed` and then enters `measuring`, which is repeated
/// whenever the file changes. The usual transitions after that are:
///
///     unknown file:                  matching -> reading or duplicate
///     known from an earlier run:     unchanged -> verifying -> reading
///     rotated before the first run:  skipping -> unchanged
enum class FilePhase {
    closed,     ///< The file is not open, because of an error or the descriptor limit.
    measuring,  ///< We are scanning backward over trailing zeros to find the end of the data.
    skipping,   ///< The file predates the first run. We hash it without sending it, to recognize its archive later.
    matching,   ///< We are comparing the file with those already sent, to decide where to start.
    duplicate,  ///< All of the file's data was sent from another file. It is compared again if it changes.
    unchanged,  ///< The file has not changed since it was completely sent or skipped.
    verifying,  ///< We are checking that a known file still starts with the data that was sent from it.
    reading,    ///< The position is known, and new lines are sent as they appear.
};

/// The result of one turn, which is a bounded amount of work on a single file.
enum class Turn {
    done,  ///< There is nothing to do until the file changes.
    more,  ///< Work continues in the next pass.
    wait,  ///< The file is waiting for acks, for another file, or for its writer to pause.
};

/// How much of the sent data to verify after a file changes. An ordinary read verifies only the last 4 KiB.
enum class Recheck {
    nothing,
    first_lines,
    all,  ///< The file changed but kept its size, so the change was not an append.
};

/// The state kept between turns while a file is in the `skipping`, `verifying` or `matching` phase.
struct OriginSearch {
    std::optional<LineReader> reader{};
    bool is_whole = false;                        ///< the file is an archive and is known to be complete
    std::uint64_t archive_bytes = 0;              ///< the uncompressed size of the archive so far
    std::uint64_t original = 0;                   ///< the key of the entry that `reader` is compared with
    std::optional<LineReader> original_reader{};  ///< used if the file is shorter than its original
    std::set<std::uint64_t> rejected{};           ///< keys of the candidates that were ruled out
};

struct FollowedFile {
    std::uint64_t key = 0;  ///< the key of the file's entry in the state
    LogFile file;           ///< its role is `other` if the last scan did not find the file
    std::string series{};   ///< see series_of()
    bool is_listed = true;
    File handle{};  ///< invalid while the file is closed
    int watch = -1;

    std::uint64_t text_bytes = 0;               ///< the file size, excluding a plain file's trailing zeros
    std::optional<std::uint64_t> zeros_from{};  ///< while measuring, the start of the known trailing zeros
    FollowTime text_since{};                    ///< when we first saw data in the file
    FollowTime changed_at{};                    ///< when we last saw the file grow or disappear

    FollowTime due_at = never;  ///< when the file gets its next turn
    bool holds_back = false;    ///< newer files of the series must wait, because this one may have unsent lines
    Recheck recheck = Recheck::nothing;
    OriginSearch search{};
    std::optional<LineReader> reader{};  ///< positioned after the sent data, once that position is known

    [[nodiscard]] std::string name() const { return file.path.string(); }
    [[nodiscard]] bool is_removed() const { return file.link_count == 0; }
    void wake() {
        due_at = {};
        holds_back = true;
    }
};

/// The last bytes read from a file.
struct Tail {
    Prefix end{};
    std::string text{};
};

[[nodiscard]] std::filesystem::path path_of(const FileEntry& entry);
/// Returns whether the file was rotated before the first run and has not been hashed yet.
[[nodiscard]] inline bool needs_skipping(const FileEntry& entry) { return entry.is_skipped && !entry.has_position(); }

class LogFiles {
public:
    LogFiles(const SendOptions& options, SendState& state, const FollowContext& context);

    /// Lists the folders, gives each new file an entry, and opens it. This invalidates references to files.
    void scan();
    /// Performs the first scan of a log. Existing rotated files are skipped unless an argument selects them explicitly.
    void scan_first();
    /// Waits for a change, and refreshes the files that were written to.
    void wait(std::chrono::milliseconds most);
    [[nodiscard]] bool is_scan_due() const { return context_.now() >= scan_time(); }
    /// When the last scan began.
    [[nodiscard]] FollowTime scanned_at() const { return scanned_at_; }
    [[nodiscard]] bool needs_scan() const { return needs_scan_; }
    /// Updates a file's size and mtime, and schedules a turn if either has changed.
    void refresh(FollowedFile& file);
    void refresh_all();

    /// Opens the file if necessary. At the descriptor limit, this first closes the least recently written file.
    /// @return false if the caller must retry later, because all open files are busy or a scan is needed
    Result<bool> open(FollowedFile& file);
    /// Sets `text_bytes` by scanning backward over the file's trailing zeros. This may take several calls.
    Result<void> measure(FollowedFile& file);
    /// Records a file's size. If the file now contains unsent data, this clears `finished` and `successor`.
    void record_size(std::uint64_t key, std::uint64_t bytes);
    /// Marks the file as overwritten if its first lines have changed. For a new file, also records their fingerprint.
    Result<void> check_first_lines(FollowedFile& file);
    /// Checks whether an idle file was rewritten in place since the last call.
    void recheck(FollowedFile& file);
    /// Records that the file no longer matches its entry. The old contents count as deleted, and the next scan treats
    /// the file as new.
    void mark_overwritten(FollowedFile& file);
    /// Closes the file, and keeps only its entry.
    void forget(std::uint64_t key);
    /// Moves the file to the reading phase. Everything after the position of `reader` will be sent.
    void start_reading(FollowedFile& file, LineReader reader);

    [[nodiscard]] std::map<std::uint64_t, FollowedFile>& all() { return files_; }
    /// Returns null if the file was overwritten, or was deleted and closed.
    [[nodiscard]] FollowedFile* find(std::uint64_t key);
    /// Returns whether the entry's file still exists and has not been overwritten.
    [[nodiscard]] bool is_present(std::uint64_t key);
    /// Returns whether any scan in this run has seen the entry's file.
    [[nodiscard]] bool was_found(std::uint64_t key) const { return !gone_at_start_.contains(key); }
    /// Computes the phase from the file and its saved entry. The phase itself is not stored, so it does not need to be
    /// restored after a restart.
    [[nodiscard]] FilePhase phase_of(const FollowedFile& file) const;
    /// Returns whether we have yet to decide where to start reading the file. This is also true for a duplicate,
    /// because we compare it again if it grows.
    [[nodiscard]] bool is_new(const FollowedFile& file) const;
    /// Defines the order in which files are read. Files that we have started to read come first, beginning with deleted
    /// ones. When in doubt, archives precede plain files, because writers compress their oldest files and may not
    /// preserve the mtime.
    [[nodiscard]] bool is_read_earlier(const FollowedFile& one, const FollowedFile& other) const;
    /// Returns whether the file has been unchanged for at least `time`.
    [[nodiscard]] bool is_quiet(const FollowedFile& file, std::chrono::milliseconds time) const;
    /// Creates a reader at the start of an open file.
    Result<LineReader> text_of(const FollowedFile& file) const;
    /// Returns the last bytes read from the file. The result is empty unless the file is being read or was closed
    /// recently.
    [[nodiscard]] Tail tail_of(std::uint64_t key);
    [[nodiscard]] const LogListing& listing() const { return listing_; }
    /// Returns whether a listed file has an entry in the state.
    [[nodiscard]] bool is_known(const LogFile& file) const { return known_.contains(file.id()); }

    /// Records that a file cannot be read, and schedules a retry. Other files are not affected.
    void set_error(FollowedFile& file, Error error);
    void forget_error(std::uint64_t key) { errors_.erase({key, ""}); }
    [[nodiscard]] bool has_error(std::uint64_t key) const { return errors_.contains({key, ""}); }
    /// Prints each error once, after it has persisted for a second. The delay gives a writer time to set the
    /// permissions of a new file.
    void report_errors();
    [[nodiscard]] std::optional<Error> any_error() const;
    /// Warns that lines may have been lost. Call this before updating the state, so that a crash in between repeats the
    /// warning instead of suppressing it.
    void report_loss(const std::string& why);
    [[nodiscard]] std::uint64_t losses() const { return losses_; }

private:
    using ErrorSource = std::pair<std::uint64_t, std::string>;  ///< a file's key, or 0 and a path from the listing
    struct LastingError {
        Error error;
        FollowTime since;
        bool is_reported = false;
    };

    [[nodiscard]] FollowTime scan_time() const;
    void list();
    void apply_listing();
    void update_listing_errors();
    void find_oldest_dated();
    [[nodiscard]] bool follows_plain_file(const FollowedFile& archive) const;
    void track(std::uint64_t key, const LogFile& listed);
    [[nodiscard]] std::uint64_t add_entry(const LogFile& file);
    Result<void> handle_change(FollowedFile& file);
    [[nodiscard]] bool close_idlest();
    void close(FollowedFile& file);
    void record_error(const ErrorSource& source, Error error);

    const SendOptions& options_;
    SendState& state_;
    const FollowContext& context_;
    LogFolders folders_;
    LogListing listing_;
    std::map<std::uint64_t, FollowedFile> files_;
    std::map<FileId, std::uint64_t> known_;             ///< entry keys of the listed files
    std::map<int, std::uint64_t> watches_;              ///< entry keys by inotify watch
    std::deque<std::pair<std::uint64_t, Tail>> tails_;  ///< tails of recently closed files, newest first
    std::set<std::uint64_t> gone_at_start_;
    /// Maps each series to the key of its oldest unread file, as of the last scan. Only uncompressed files with a date
    /// in their name are considered.
    std::map<std::string, std::uint64_t> oldest_dated_;
    std::map<ErrorSource, LastingError> errors_;
    std::size_t open_count_ = 0;
    std::size_t open_max_ = 0;
    std::uint64_t losses_ = 0;
    FollowTime scan_at_{};
    FollowTime scanned_at_{};
    FollowTime rests_until_{};  ///< folder events do not trigger a scan before this time
    bool needs_scan_ = true;
    bool has_warned_of_limit_ = false;
};

// Pairs the files in a listing with their entries in the state.
//
// An entry stores a file's inode number and birth time, but not its device number, which can change on every mount.
// Files on cloned volumes share both values, so several files may fit the same entry. In that case, the path breaks the
// tie. A wrong pairing is caught later, when the verifying phase compares the file with the hash of the data that was
// sent.

/// Returns the entry key of each listed file that has an entry. No entry is assigned to two files.
/// @param followed  the files that this run already tracks, by key
[[nodiscard]] std::map<FileId, std::uint64_t> identify_files(const LogListing& listing, const FileEntries& entries,
                                                             const std::map<std::uint64_t, FollowedFile>& followed);

}  // namespace anel::command
