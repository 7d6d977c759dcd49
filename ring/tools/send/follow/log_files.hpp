// The files of the followed logs: each has an entry in the state, and stays open until it is gone.
#pragma once

#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ring/tools/send/follow/follower.hpp"
#include "ring/tools/send/follow/log_folder.hpp"

namespace anel::command {

/// After this long without a write, we take a copy or a rotation as complete.
inline constexpr std::chrono::seconds quiet_time{1};
/// After this long without a write, we take a file as abandoned if we cannot know better.
inline constexpr std::chrono::minutes idle_time{5};
/// So much of a file is hashed before the next file has its turn.
inline constexpr std::uint64_t turn_bytes = 8 * 1024 * 1024;
/// The fingerprint of a file is taken from so many bytes, until it is read.
inline constexpr std::size_t first_lines_bytes = 256 * 1024;
inline constexpr auto never = FollowTime::max();

/// How a file's turn has ended.
enum class Turn {
    done,  ///< It has nothing to do until it changes.
    more,  ///< It goes on in the next pass.
    wait,  ///< It waits for acks, for another file, or for its writer to pause.
};

/// How much of what was sent is compared with a file that has changed. Each read compares only the last 4 KiB.
enum class Recheck {
    nothing,
    first_lines,
    all,  ///< Its last change has kept its size, so that was no append.
};

/// The progress of the search for the place from which a file is read.
struct Search {
    std::optional<LineReader> reader{};
    bool is_whole = false;                    ///< it is an archive, and we have seen its end
    std::uint64_t archive_bytes = 0;          ///< how much text we have seen in that archive
    std::uint64_t twin = 0;                   ///< the key of the entry that `reader` is compared with
    std::optional<LineReader> twin_reader{};  ///< for a file that is shorter than its twin
    std::set<std::uint64_t> rejected{};       ///< the keys of the entries that it does not continue
};

struct FollowedFile {
    std::uint64_t key = 0;  ///< of its entry
    LogFile file;           ///< its role is `other` if no listing has it
    std::string series{};   ///< see series_of()
    bool is_listed = true;
    std::shared_ptr<Descriptor> descriptor{};  ///< null: it cannot be opened, or descriptors have run out
    int watch = -1;

    std::uint64_t text_bytes = 0;               ///< its size, without the zeros at the end of a plain file
    std::optional<std::uint64_t> zeros_from{};  ///< while `text_bytes` is being searched for: only zeros follow this
    FollowTime text_since{};                    ///< when we first saw text in it
    FollowTime changed_at{};                    ///< when we last noticed more text, or that it has gone

    FollowTime due_at = never;  ///< when it gets its next turn
    bool holds_back = false;    ///< it may have lines that must be sent before a newer file of its series begins
    Recheck recheck = Recheck::nothing;
    Search search{};
    std::optional<LineReader> reader{};  ///< stands after all that was sent; none: the search has not ended

    [[nodiscard]] std::string name() const { return file.path.string(); }
    [[nodiscard]] bool is_removed() const { return file.names == 0; }
    void wake() {
        due_at = {};
        holds_back = true;
    }
};

/// The end of what was read of a file.
struct Tail {
    Prefix end{};
    std::string text{};
};

[[nodiscard]] std::filesystem::path path_of(const FileEntry& entry);
/// Whether the file was rotated before the first run, and we have yet to hash it, so that its archive will be known.
[[nodiscard]] inline bool is_to_skip(const FileEntry& entry) { return entry.is_skipped && !entry.has_position(); }

class LogFiles {
public:
    LogFiles(const SendOptions& options, SendState& state, const FollowContext& context);

    /// Lists the folders, gives each new file an entry, and opens it. This invalidates references to files.
    void scan();
    /// The first scan of a log. Files that only the rule for rotated names finds will get their position at their end.
    void scan_first();
    /// Waits for a change, and refreshes the files that were written to.
    void wait(std::chrono::milliseconds most);
    [[nodiscard]] bool is_scan_due() const { return context_.now() >= scan_time(); }
    /// When the last scan began.
    [[nodiscard]] FollowTime scanned_at() const { return scanned_at_; }
    [[nodiscard]] bool needs_scan() const { return needs_scan_; }
    /// Takes in the present size of a file, and wakes it if that has changed.
    void refresh(FollowedFile& file);
    void refresh_all();

    /// Opens the file unless it is open. If descriptors have run out, it closes the idlest file.
    /// @return false: not now, because all open files are busy, or a scan has to come first
    [[nodiscard]] Result<bool> open(FollowedFile& file);
    /// Goes on with the search for `text_bytes`.
    [[nodiscard]] Result<void> measure(FollowedFile& file);
    /// Saves how much text a file has. If not all of it was sent, it is not finished, and no copy has all of it.
    void record_size(std::uint64_t key, std::uint64_t bytes);
    /// Compares the file's first lines with those that it had. A new file's entry gets their fingerprint.
    [[nodiscard]] Result<void> check_first_lines(FollowedFile& file);
    /// Looks for a rewrite in place, if the file has changed since the last call and has nothing to do.
    void recheck(FollowedFile& file);
    /// The file no longer has the text of its entry. That counts as gone, and the next scan finds the file as a new one.
    void overwritten(FollowedFile& file);
    /// Closes the file, and keeps only its entry.
    void forget(std::uint64_t key);
    /// All after the position of this reader is sent from now on.
    void start_reading(FollowedFile& file, LineReader reader);

    [[nodiscard]] std::map<std::uint64_t, FollowedFile>& all() { return files_; }
    /// Null: it is gone and closed, or overwritten.
    [[nodiscard]] FollowedFile* find(std::uint64_t key);
    /// Whether the text of this entry is still in a file that has a name.
    [[nodiscard]] bool is_present(std::uint64_t key);
    /// Whether any scan of this run has found the file of this entry.
    [[nodiscard]] bool was_found(std::uint64_t key) const { return !gone_at_start_.contains(key); }
    /// Whether we have yet to decide from where the file is read. So it is for a copy, too.
    [[nodiscard]] bool is_new(const FollowedFile& file) const;
    /// The order of turns. Files that have begun come first, and of them those that are gone. In doubt, archives come before
    /// plain files: a writer compresses its oldest files, and not every writer keeps their times.
    [[nodiscard]] bool is_read_earlier(const FollowedFile& one, const FollowedFile& other) const;
    /// Whether nothing was written to the file for so long.
    [[nodiscard]] bool is_quiet(const FollowedFile& file, std::chrono::milliseconds time) const;
    /// A new reader at the start of the text of an open file.
    [[nodiscard]] Result<LineReader> text_of(const FollowedFile& file) const;
    /// Empty if the file was not read in this run, or has been gone for long.
    [[nodiscard]] Tail tail_of(std::uint64_t key);
    [[nodiscard]] const LogListing& listing() const { return listing_; }
    /// Whether a file of the listing has an entry.
    [[nodiscard]] bool is_known(const LogFile& file) const { return known_.contains(id_of(file.identity)); }

    /// Records that a file cannot be read, until forget_error(). It is tried again, and stops no other file.
    void set_error(FollowedFile& file, Error error);
    void forget_error(std::uint64_t key) { errors_.erase({key, ""}); }
    [[nodiscard]] bool has_error(std::uint64_t key) const { return errors_.contains({key, ""}); }
    /// Says each error once, when it has lasted for a second. A new file may be unreadable only until it has its mode.
    void report_errors();
    [[nodiscard]] std::optional<Error> any_error() const;
    /// Call it before the state forgets the reason. Then a crash can repeat the report, but not lose it.
    void report_loss(const std::string& why);
    [[nodiscard]] std::uint64_t losses() const { return losses_; }

private:
    using FileId = std::pair<std::uint64_t, std::uint64_t>;
    using ErrorSource = std::pair<std::uint64_t, std::string>;  ///< the key of a file, or the path of what has none
    struct LastingError {
        Error error;
        FollowTime since;
        bool is_reported = false;
    };

    [[nodiscard]] static FileId id_of(const FileIdentity& identity) { return {identity.inode, identity.created_ns}; }
    [[nodiscard]] FollowTime scan_time() const;
    void list();
    void take_in_listing();
    void find_oldest_dated();
    [[nodiscard]] bool follows_plain_file(const FollowedFile& archive) const;
    void take_in(std::uint64_t key, const LogFile& listed);
    [[nodiscard]] std::uint64_t add_entry(const LogFile& file);
    [[nodiscard]] Result<void> take_in_change(FollowedFile& file);
    [[nodiscard]] bool make_room();
    void close(FollowedFile& file);
    void record_error(const ErrorSource& source, Error error);

    const SendOptions& options_;
    SendState& state_;
    const FollowContext& context_;
    LogFolders folders_;
    LogListing listing_;
    std::map<std::uint64_t, FollowedFile> files_;
    std::map<FileId, std::uint64_t> known_;             ///< the keys of the entries
    std::map<int, std::uint64_t> watches_;              ///< the keys of the open files
    std::deque<std::pair<std::uint64_t, Tail>> tails_;  ///< of the last files that were closed, the latest first
    std::set<std::uint64_t> gone_at_start_;
    /// For each series, the key of the oldest plain file with a date that had not begun at the last scan.
    std::map<std::string, std::uint64_t> oldest_dated_;
    std::map<ErrorSource, LastingError> errors_;
    std::size_t open_count_ = 0;
    std::size_t open_max_ = 0;
    std::uint64_t losses_ = 0;
    FollowTime scan_at_{};
    FollowTime scanned_at_{};
    FollowTime rests_until_{};  ///< changes of names start no scan before this
    bool needs_scan_ = true;
    bool has_warned_of_limit_ = false;
};

}  // namespace anel::command
