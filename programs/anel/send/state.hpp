// The persistent state of `anel send --resume` and `--follow`. It maps byte ranges of the input to the producer's
// message numbers. Decisions 0047 and 0059 explain the design.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <deque>
#include <filesystem>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "anel/ids.hpp"
#include "common/base/result.hpp"
#include "common/files/io/file.hpp"
#include "common/files/io/folder.hpp"

namespace anel::command {

/// The length and hash of the beginning of a file or a stream.
struct Prefix {
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;  ///< the number of separators in the prefix
    std::uint64_t hash = 0;   ///< the XXH3 hash of the prefix, or 0 if it is empty
    friend bool operator==(const Prefix&, const Prefix&) = default;
};

/// Hashes of a file's first N lines, for N = 1 to 8 and then each power of two up to 1024. They let us tell most files
/// apart without rereading them, even if the files have the same header.
struct Fingerprint {
    static constexpr std::uint64_t lines_max = 1024;
    std::vector<std::uint32_t> marks{};

    [[nodiscard]] static bool has_mark_for(std::uint64_t lines) { return lines <= 8 || std::has_single_bit(lines); }
    void add(std::uint64_t hash) { marks.push_back(static_cast<std::uint32_t>(hash)); }
    /// Returns whether one fingerprint is a prefix of the other.
    [[nodiscard]] bool agrees_with(const Fingerprint& other) const;
    friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};

/// A group of lines that were read together, or one piece of a long line.
struct SavedBatch {
    std::uint64_t file = 0;   ///< the key of a FileEntry
    std::uint64_t begin = 0;  ///< the byte offset at which the batch starts, after any skipped zeros
    Prefix end{};
    std::uint64_t messages = 0;

    /// Returns how many lines the first `stored` messages have at least. In a state file of version 1.2, a batch may
    /// have more messages than lines, and does not say which of them are pieces.
    [[nodiscard]] std::uint64_t lines_in(std::uint64_t stored, std::uint64_t lines_before) const {
        return stored - std::min(stored, messages - std::min(messages, end.lines - lines_before));
    }
    friend bool operator==(const SavedBatch&, const SavedBatch&) = default;
};

/// Consecutive messages from one file, which the ring has stored. They are whole lines, unless there is only one.
struct SentLines {
    std::uint64_t file = 0;
    std::uint64_t begin = 0;
    std::uint64_t lines_before = 0;
    Prefix end{};  ///< of the last batch, which may have more messages than were stored
    std::uint64_t messages = 0;
    friend bool operator==(const SentLines&, const SentLines&) = default;
};

/// A file's size and mtime, used to detect writes.
struct FileStamp {
    std::uint64_t bytes = 0;
    std::uint64_t written_ns = 0;  ///< the mtime, in nanoseconds since the Unix epoch
    friend bool operator==(const FileStamp&, const FileStamp&) = default;
};

/// The sending progress for one file, which is either the input of `--resume` or a file of a followed log. Copies and
/// archives have their own entries.
struct FileEntry {
    /// The prefix that ends with the first batch. Checking it first lets us reject the wrong input without reading all
    /// of it.
    Prefix first_batch{};
    /// The prefix of the input that is already stored. It excludes pending batches and the partly stored batch.
    Prefix counted{};
    SavedBatch begun{};                ///< the batch after `counted`, if an earlier run stored only part of it
    std::uint64_t begun_messages = 0;  ///< how many messages of `begun` are in the ledger

    // The remaining fields are only used by `--follow`.
    std::string name{};  ///< the most recent path that matched `--follow`, escaped as in output.txt
    FileIdentity identity{};
    Fingerprint fingerprint{};
    /// A timestamp that sorts the files in the order in which we started reading them. It is 0 for an unread file, and
    /// a copy has the same value as its original.
    std::uint64_t started_ns = 0;
    std::uint64_t seen_bytes = 0;  ///< the last known size, excluding trailing zeros
    std::uint64_t successor = 0;   ///< the key of a complete copy, archive or replacement of this file, or 0
    FileStamp closed{};            ///< the file's size and mtime when it was last completely sent or skipped
    bool finished = false;         ///< no loss warning is needed if the file is missing
    bool is_copy = false;          ///< the file duplicates data that was sent, and is compared again if it grows
    bool is_archive = false;
    bool is_skipped = false;      ///< the file was rotated before the first run, so its data was never sent
    bool is_overwritten = false;  ///< the file was truncated or rewritten, and no longer matches this entry

    /// Returns whether any of the file's data counts as sent.
    [[nodiscard]] bool has_position() const { return counted.bytes > 0 || begun_messages > 0; }
    /// Returns the start of the partially stored batch if there is one, and otherwise the end of `counted`.
    [[nodiscard]] std::uint64_t position_bytes() const { return begun_messages > 0 ? begun.begin : counted.bytes; }
    friend bool operator==(const FileEntry&, const FileEntry&) = default;
};

/// The file entries, with keys in order of creation. Changes are tracked so that only modified entries are saved.
class FileEntries {
public:
    [[nodiscard]] const std::map<std::uint64_t, FileEntry>& all() const { return files_; }
    [[nodiscard]] const FileEntry& at(std::uint64_t key) const { return files_.at(key); }
    /// Returns an entry for modification, creating it if necessary.
    FileEntry& change(std::uint64_t key) { return files_[*changed_.insert(key).first]; }
    /// Sets one field, and marks the entry as changed only if the value differs.
    template <class T>
    void set(std::uint64_t key, T FileEntry::* field, const std::type_identity_t<T>& value) {
        if (at(key).*field != value) change(key).*field = value;
    }
    void erase(std::uint64_t key) { files_.erase(*changed_.insert(key).first); }
    [[nodiscard]] std::uint64_t next_key() const { return files_.empty() ? 1 : files_.rbegin()->first + 1; }
    /// The keys of the files that were changed or erased since the last call.
    std::set<std::uint64_t> take_changed() { return std::exchange(changed_, {}); }
    friend bool operator==(const FileEntries& one, const FileEntries& other) { return one.files_ == other.files_; }

private:
    std::map<std::uint64_t, FileEntry> files_;
    std::set<std::uint64_t> changed_;
};

/// Invariants:
/// 1. The messages in `batches` are numbered consecutively, starting at `count + 1`.
/// 2. A batch is synced to the state file before any of its messages is pushed.
///
/// For example, suppose that `count` is 500 and there are two batches of 100 messages. If the ledger reports 630
/// messages from this sender, it has stored the whole first batch and 30 messages of the second. If it reports 499 or
/// 701, the state does not belong to this ledger.
struct SendState {
    std::string client_id{};  ///< escaped as in output.txt, like `source` and `names`
    std::string source{};     ///< the options that determine how the input is read, such as `--follow -z`
    std::string names{};      ///< the `--follow` arguments at the last scan; empty before the first scan

    std::string producer{};  ///< the serialized client::Producer state, covering at least `durable` messages
    std::uint64_t runs = 0;  ///< the number of runs that opened their session and found their starting line

    std::uint64_t count = 0;
    /// The number of messages known to be stored, which may include part of the first batch.
    std::uint64_t durable = 0;
    std::deque<SavedBatch> batches{};
    FileEntries files{};
    /// Where the messages up to `count` came from, so that they can be sent again after a restore. The oldest are dropped.
    std::deque<SentLines> history{};
    std::uint64_t history_begin = 0;  ///< how many entries were dropped

    bool restarts = false;         ///< `--restart-at` was used, and no run has started since
    std::uint64_t skip_lines = 0;  ///< the number of input lines that the next run must skip

    /// Returns the highest message number that may have been pushed.
    [[nodiscard]] std::uint64_t saved_count() const;
    /// Records that all messages up to `last` are in the ledger. `last` must be between `durable` and saved_count().
    void settle(std::uint64_t last);
    /// Discards pending batches, so that their unstored messages are read again. Call this at startup, after setting
    /// `durable` to the number of this sender's messages in the ledger.
    void drop_batches();
    /// Returns true if nothing was ever sent, for example because the file name was mistyped.
    [[nodiscard]] bool is_unused() const;
    [[nodiscard]] bool has_batch_of(std::uint64_t key) const;
    /// Returns how many lines of this file are known to be in the ledger.
    [[nodiscard]] std::uint64_t durable_lines(std::uint64_t key) const;

    friend bool operator==(const SendState&, const SendState&) = default;

private:
    void add_to_history(const SavedBatch& batch, std::uint64_t messages);
};

/// Escapes text as in output.txt, because JSON strings must be valid UTF-8.
[[nodiscard]] std::string escaped_for_state(std::string_view text);
/// Serializes the state as one line: a JSON object with a `version`, a space, and a checksum. Future versions must keep
/// this framing.
/// @param keys  the file entries to include. A key that is not in the state is written as a deletion.
/// @param history_from  the first entry of the history to include, counted like SendState::history_begin
[[nodiscard]] std::string line_of_state(const SendState& state, const std::set<std::uint64_t>& keys,
                                        std::uint64_t history_from = 0);
/// Applies one line from line_of_state(), without its newline, to `state`.
/// Returns false if the line is torn or invalid. Fails with `unsupported` if a newer version wrote it.
Result<bool> apply_line(std::string_view line, SendState& state);

// The state file of `anel send --resume` and `--follow`.

/// The first line is a full snapshot of the state. Later lines omit the file entries that have not changed. Appending a
/// line takes one sync, whereas replacing the file takes two. The file is replaced on a process's first save and
/// whenever it grows too large. Only one process may use it at a time.
class StateFile {
public:
    /// Creates any missing parent folders. Fails with `bad_configuration` if that fails or the file is in use.
    /// Also fails like add_target_file().
    static Result<StateFile> open(const std::filesystem::path& path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// Saves the state durably, unless it is unchanged. After an error, all further calls fail, because a retried sync
    /// can succeed without writing the lost data.
    /// Fails with `disk_full`, `io_failed` or `sync_failed`.
    Result<void> save(SendState& state);

private:
    Result<void> append(const std::string& line);
    Result<void> replace(const SendState& state);

    std::filesystem::path path_;
    File lock_;
    File file_;  ///< invalid until this process has replaced the file
    std::uint64_t bytes_ = 0;
    std::uint64_t bytes_max_ = 0;     ///< the size at which the file is replaced
    std::string saved_;               ///< the last saved state, serialized without file entries
    std::uint64_t history_from_ = 0;  ///< the first entry that may have changed since the last save
    Result<void> last_save_;
};

/// Reads a state file without locking it. Returns nothing if the file is missing or empty.
/// Fails with `bad_configuration` if it cannot be opened or is invalid, or with `io_failed`.
Result<std::optional<SendState>> read_state(const std::filesystem::path& path);

/// Returns `anel/ID.state` under `$XDG_STATE_HOME` or `$HOME/.local/state`.
/// Fails with `bad_configuration` if neither is set.
Result<std::filesystem::path> default_state_path(std::string_view client_id);

}  // namespace anel::command
