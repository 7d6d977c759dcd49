// The files of a log: an entry of the state for each, and a descriptor for those that may have something to send.
#pragma once

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/tools/send/follow/follower.hpp"
#include "ring/tools/send/follow/log_folder.hpp"

namespace anel::command {

/// After this long without a write, we take a partial line or a copy as final.
inline constexpr std::chrono::seconds quiet_time{1};

struct OpenFile {
    std::uint64_t key = 0;  ///< of its entry
    LogFile file;
    Descriptor descriptor{};
    bool is_archive = false;
    bool was_overwritten = false;  ///< its inode had the text of another entry
    std::uint64_t text_bytes = 0;  ///< its size, without the zeros at the end of a plain file
    FollowTime changed_at{};       ///< when a write was last noticed

    /// Only for a file that is being read.
    std::optional<LineReader> reader{};
    bool is_unread = true;  ///< it has changed since the reader was last at its end

    /// Only for a file that waits: how its last comparison with the others ended.
    struct Compared {
        enum Outcome { partial_line, partial_archive, unclear, copy, failed };
        Outcome outcome = failed;
        FileStamp stamp{};
        std::uint64_t text_bytes = 0;
        FollowTime at{};
        std::uint64_t twin = 0;  ///< the key of a file that has the same text; 0: none
        Prefix twin_position{};
        bool twin_is_there = false;
        bool has_unsent = false;  ///< a copy has text that the twin has too, and that was not sent yet
        bool may_be_new = false;  ///< see Match
    };
    std::optional<Compared> compared{};

    [[nodiscard]] std::string name() const { return file.path.string(); }
    /// The size of its text. For an archive that is known only when its reader is at the end.
    [[nodiscard]] std::uint64_t known_text_bytes() const {
        const auto read = reader ? reader->position().bytes + reader->rest().size() : 0;
        return is_archive && reader ? read : std::max(read, text_bytes);
    }
    [[nodiscard]] bool is_removed() const { return file.names == 0; }
};

/// The order in which files are sent. Archives come first: a writer compresses its oldest files, and not every writer
/// keeps their times.
[[nodiscard]] bool is_read_earlier(const OpenFile& one, const OpenFile& other);

/// A file is in one of three states:
/// - It *waits*: it is open, but has no position yet, or is a copy. It has to be compared before it is read.
/// - It is *being read*: all after its position is sent.
/// - It is *closed*: only its stamp is checked, in each scan.
class LogFiles {
public:
    LogFiles(const SendOptions& options, SendState& state, const FollowContext& context);

    /// Lists the folders, and opens the files that are new or have changed. @return how many are new
    std::size_t scan();
    /// The first scan of a log. Files that only the rule for rotated names finds get their position at their end.
    void scan_first();
    /// Waits for a change of the files. @return whether a scan is due
    [[nodiscard]] bool wait(std::chrono::milliseconds most);
    /// Whether the listing is known to lack a file.
    [[nodiscard]] bool needs_scan() const { return needs_scan_; }
    /// Called before all open files are refreshed. After a write, wait() returns at once until then.
    void forget_writes() { folders_.forget_writes(); }

    /// Takes in the present size of a file. @return false: it has lost text, so call overwritten()
    [[nodiscard]] Result<bool> refresh(OpenFile& open);
    /// The file no longer has the text of its entry. It is closed, and the next scan finds it as a new one.
    void overwritten(std::uint64_t key);
    /// A waiting file is read from now on. @param reader  stands at its position
    void start_reading(std::uint64_t key, LineReader reader);
    /// The same, but the file takes over the entry of `twin`, whose own file counts as a copy from now on.
    void take_over(std::uint64_t key, std::uint64_t twin, LineReader reader);
    /// The file has nothing to send, unless it changes.
    void close(std::uint64_t key);

    [[nodiscard]] std::map<std::uint64_t, OpenFile>& reading() { return reading_; }
    /// The oldest first.
    [[nodiscard]] std::vector<OpenFile>& waiting() { return waiting_; }
    [[nodiscard]] const LogListing& listing() const { return listing_; }
    /// Null: it is not open.
    [[nodiscard]] const OpenFile* find_open(std::uint64_t key) const;
    /// Null: the last scan has not found it.
    [[nodiscard]] const LogFile* find_listed(std::uint64_t key) const;
    /// Null: it is gone. An open file may be there although no scan finds it, for example in another folder.
    [[nodiscard]] const LogFile* find_present(std::uint64_t key) const;
    /// The key of a listed file; 0: it has no entry.
    [[nodiscard]] std::uint64_t key_of(const LogFile& file) const;

    /// A new reader at the start of the file's text.
    [[nodiscard]] Result<LineReader> text_of(const OpenFile& open) const;
    /// The same for any entry. None: its file is gone. An error: it has changed since the last scan, for example.
    [[nodiscard]] Result<std::optional<LineReader>> text_of(std::uint64_t key) const;
    /// Of a file that is being read, or was overwritten in this run; else empty.
    [[nodiscard]] const RecentText& recent_text_of(std::uint64_t key) const;
    /// Whether its writer has gone on to a newer file: nothing was written to this one since we began to read that.
    [[nodiscard]] bool has_writer_left(const OpenFile& open) const;
    /// Whether nothing was written to the file for so long.
    [[nodiscard]] bool is_quiet(const OpenFile& open, std::chrono::milliseconds time) const;

    /// Records that a file cannot be read, until forget_error(), or until it is gone.
    void set_error(std::uint64_t key, Error error) { set_error({key, ""}, std::move(error)); }
    void forget_error(std::uint64_t key) { errors_.erase({key, ""}); }
    /// Says each error once, when it has lasted for a second. A new file may be unreadable only until it has its mode.
    void report_errors();
    [[nodiscard]] std::optional<Error> any_error() const;

private:
    using ErrorSource = std::pair<std::uint64_t, std::string>;  ///< the key of a file, or the path of what has none
    struct LastingError {
        Error error;
        FollowTime since;
        bool is_reported = false;
    };

    void set_error(const ErrorSource& source, Error error);
    void index_listing();
    void list();
    void update_open_files();
    [[nodiscard]] std::vector<OpenFile> open_changed_files();
    [[nodiscard]] Result<std::optional<OpenFile>> open(const LogFile& file) const;
    [[nodiscard]] Result<void> measure(OpenFile& open) const;
    void record_size(const OpenFile& open);
    [[nodiscard]] Result<bool> reopen(std::uint64_t key, OpenFile& opened);
    [[nodiscard]] Result<void> skip(const LogFile& file);
    void add_entry(OpenFile& opened);
    [[nodiscard]] OpenFile take_open(std::uint64_t key);
    void forget_oldest();

    const SendOptions& options_;
    SendState& state_;
    const FollowContext& context_;
    LogFolders folders_;
    std::size_t open_max_ = 0;
    LogListing listing_;
    std::map<std::uint64_t, std::size_t> listed_;  ///< from a key to an index of `listing_.files`
    std::vector<std::uint64_t> keys_;              ///< the other way round
    std::map<std::uint64_t, OpenFile> reading_;
    std::vector<OpenFile> waiting_;
    std::map<std::uint64_t, RecentText> overwritten_;
    std::map<ErrorSource, LastingError> errors_;
    FollowTime scan_at_{};
    FollowTime rests_until_{};  ///< changes of names start no scan before this
    bool needs_scan_ = true;
    bool has_opened_all_ = true;  ///< false: the last scan has reached the limit of descriptors
};

}  // namespace anel::command
