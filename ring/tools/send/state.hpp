// What `anel send --resume` and `--follow` remember: which bytes of their source are which messages of their producer.
// Decisions 0047, 0053 and 0059 have the argument.
#pragma once

#include <bit>
#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "anel/ids.hpp"
#include "common/result.hpp"
#include "ring/os/files.hpp"

namespace anel::command {

/// The first bytes of a file or a stream.
struct Prefix {
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;  ///< how many separators they have
    std::uint64_t hash = 0;   ///< XXH3 of all of them; 0 if there are none
    friend bool operator==(const Prefix&, const Prefix&) = default;
};

/// The hashes of a file's first 1 to 8, 16, 32, ... 1024 lines, as far as it has them. By these, most files that only
/// begin alike are told apart without reading them.
struct Fingerprint {
    static constexpr std::uint64_t lines_max = 1024;
    std::vector<std::uint32_t> marks{};

    [[nodiscard]] static bool has_mark_for(std::uint64_t lines) { return lines <= 8 || std::has_single_bit(lines); }
    /// @param hash  as in Prefix
    void add(std::uint64_t hash) { marks.push_back(static_cast<std::uint32_t>(hash)); }
    /// Whether the marks that both have are the same.
    [[nodiscard]] bool agrees_with(const Fingerprint& other) const;
    friend bool operator==(const Fingerprint&, const Fingerprint&) = default;
};

/// Lines that were read in one go.
struct SavedBatch {
    std::uint64_t file = 0;   ///< the key of a FileEntry
    std::uint64_t begin = 0;  ///< in bytes: where the last batch of that file ends, or a hole after it
    Prefix end{};
    std::uint64_t messages = 0;
    std::uint64_t piece_bytes = 0;  ///< longer lines were cut into messages of this size
    friend bool operator==(const SavedBatch&, const SavedBatch&) = default;
};

/// It changes when a file is written to.
struct FileStamp {
    std::uint64_t bytes = 0;
    std::uint64_t written_ns = 0;  ///< since 1970
    friend bool operator==(const FileStamp&, const FileStamp&) = default;
};

/// The one source of `--resume`, or one file of a log. A copy or an archive has an entry of its own.
struct FileEntry {
    Prefix first_batch{};              ///< by this, a stream that is another one is refused at once
    Prefix counted{};                  ///< what is in the ledger, without `begun` and the batches of the state
    SavedBatch begun{};                ///< a batch of an earlier run that follows `counted`, of which the ledger has
    std::uint64_t begun_messages = 0;  ///< only so many messages

    // The rest is for a log.
    std::string name{};  ///< the last path that made it a file of the log; escaped as in output.txt
    FileIdentity identity{};
    Fingerprint fingerprint{};
    std::uint64_t started_ns = 0;  ///< orders the generations of a log. A copy has that of its original; 0: not begun
    std::uint64_t seen_bytes = 0;  ///< it has had so much text
    std::uint64_t successor = 0;   ///< the key of a file that was made from this one, and has all of its text; 0: none
    FileStamp closed{};            ///< as long as the file has this stamp, it has nothing to send
    bool finished = false;         ///< it may go without an alarm, or it has gone and was judged
    bool is_copy = false;          ///< all its text was sent from another file. If it grows, it is compared again
    bool is_archive = false;
    bool is_skipped = false;      ///< it was rotated before the first run, so `counted` was never sent
    bool is_overwritten = false;  ///< the file with this identity has other text now

    /// Whether the ledger has any of its text.
    [[nodiscard]] bool has_position() const { return counted.bytes > 0 || begun_messages > 0; }
    /// Where `counted` ends, or `begun` begins.
    [[nodiscard]] std::uint64_t position_bytes() const { return begun_messages > 0 ? begun.begin : counted.bytes; }
    friend bool operator==(const FileEntry&, const FileEntry&) = default;
};

/// The files of a state, by their keys; the oldest has the lowest. It records which ones have changed, so that only
/// those are saved.
class FileEntries {
public:
    [[nodiscard]] const std::map<std::uint64_t, FileEntry>& all() const { return files_; }
    [[nodiscard]] const FileEntry& at(std::uint64_t key) const { return files_.at(key); }
    /// Adds the file if there is none with this key.
    FileEntry& change(std::uint64_t key) { return files_[*changed_.insert(key).first]; }
    /// Changes one field, unless it has this value.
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

/// Its invariants:
/// 1. The messages of the batches have the numbers after `count`, in their order.
/// 2. A batch is in the state file, and on the disk, before any of its messages is pushed.
///
/// For example, `count` is 500, and there are two batches of 100 messages. If the ledger then says 630, the first batch
/// is in it, and 30 messages of the second. If it says 499 or 701, the state does not belong to this ledger.
struct SendState {
    std::string client_id{};  ///< escaped as in output.txt, like `source` and `names`
    std::string source{};     ///< the options that say how the source is read, such as `--follow -z`
    std::string names{};      ///< the values of `--follow` when the folders were last scanned; empty: they never were

    std::string producer{};  ///< the state of the client::Producer. It counts `durable` messages at least
    std::uint64_t runs = 0;  ///< how many have got their session, and have found their line in the source

    std::uint64_t count = 0;
    std::uint64_t durable = 0;  ///< at least this much is in the ledger; it may end inside the first batch
    std::deque<SavedBatch> batches{};
    FileEntries files{};

    bool restarts = false;         ///< the user has said where to go on, and no run has done so yet
    std::uint64_t skip_lines = 0;  ///< of the source of `--resume`, once

    /// The highest number that may have been pushed.
    [[nodiscard]] std::uint64_t saved_count() const;
    /// Records that all messages up to `last` are in the ledger. It must lie between `durable` and saved_count().
    void settle(std::uint64_t last);
    /// At the start of a run, when `durable` is the ledger's count: the other messages will be read again.
    void drop_batches();
    /// Nothing was sent, perhaps because the name of the source was mistyped.
    [[nodiscard]] bool is_unused() const;
    [[nodiscard]] bool has_batch_of(std::uint64_t key) const;
    /// How many lines of this file are in the ledger for sure.
    [[nodiscard]] std::uint64_t durable_lines(std::uint64_t key) const;

    friend bool operator==(const SendState&, const SendState&) = default;
};

/// As in output.txt, because JSON takes only UTF-8.
[[nodiscard]] std::string escaped_for_state(std::string_view text);
/// One line: an object of JSON with a `version`, a blank, and its checksum. Every later version must keep this frame.
/// @param keys  of the files that it has. One that the state lacks is written as erased
[[nodiscard]] std::string line_of_state(const SendState& state, const std::set<std::uint64_t>& keys);
/// Brings a state up to date with such a line, which has no line feed.
/// @return false if it is torn or damaged, or is something else. `unsupported`: a newer version has written it.
[[nodiscard]] Result<bool> apply_line(std::string_view line, SendState& state);

}  // namespace anel::command
