// Reads messages from a data folder for `anel read`, `watch`, `export` and the feed.
//
// The reader returns only durable messages, and verifies each round against its checksum. It never skips missing or
// modified text, and instead returns an error that identifies the affected sequences. The ring need not be running.
// Only named readers write to the folder, so other readers can use a read-only mount.
#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "common/reading/source.hpp"
#include "ring/ledger/durable_rounds.hpp"
#include "store/read/erased_list.hpp"

namespace anel {

/// Stands for the last durable round when that is not known. No counter reaches it.
inline constexpr Round unknown_round{UINT64_MAX};

/// Identifies the caller that is using a reader name.
struct NameUser {
    bool is_feed_client = false;     ///< false if the caller accesses the folder directly
    std::string key{};               ///< the name of the caller's key; if empty, the caller may use any reader name
    std::vector<std::string> ids{};  ///< the client ids that the key allows

    /// Whether the caller may use the readers that the key named `creator` created. A key that replaces another one
    /// lists the old key's name among its ids. Wildcards do not count, because "*" would match unrelated keys.
    [[nodiscard]] bool may_use_readers_of(const std::string& creator) const;
};

/// Consecutive rounds of one output file that match their checksums.
struct CheckedRounds {
    std::uint64_t offset = UINT64_MAX;  ///< where the first round begins in the output, if there is one
    std::string_view text{};            ///< empty if that round is damaged; valid until the next read
    SequenceRange sequences{};
};

/// Opens the folder on first use, and reopens it if a restore or `anel repair --adopt` replaces the ledger. Not
/// thread-safe.
class FolderReader {
public:
    explicit FolderReader(KnownLedger ledger, ReadLevel read_level = ReadLevel::durable)
        : known_{std::move(ledger)}, read_level_{read_level} {}
    /// Creates a reader that runs inside a node. While the segment's counters cover the last round that the node knows
    /// to be durable, newer records are merely waiting for the holder's sync. This reader does not sync them itself, so
    /// a slow disk does not block it.
    /// @param known_durable  `unknown_round` while the node has no ring; must outlive this object
    FolderReader(KnownLedger ledger, const std::atomic<Round>& known_durable)
        : known_{std::move(ledger)}, read_level_{ReadLevel::durable}, known_durable_{&known_durable} {}

    /// Stops suggesting a repair for modified text, because a repair would destroy the evidence of tampering.
    void omit_repair_hints() { repair_hint_ = ""; }

    /// Loads newly durable rounds. Most calls only read the segment's counters. The counters can lag, so the records
    /// are also scanned on the first call, once a second, and whenever message `needed` has not been found.
    /// Fails with `no_ledger` if the folder is missing or unusable, or with `unreadable` for any other error.
    ReadResult<void> refresh(Sequence needed = {});
    /// Calls refresh(), and returns the range of messages within the search's time and offset limits.
    /// Fails like refresh(), or with `malformed` if the offset is beyond the end of the output.
    ReadResult<Bounds> find(const Search& search);
    /// Like MessageSource::read(), but never waits, and returns only messages that were durable at the last refresh. A
    /// batch always ends at a round boundary, however large the round is.
    /// Fails like refresh(), with `other_ledger` or `other_history` if the cursor does not fit, or with `removed` or
    /// `damaged` if the next message cannot be read.
    ReadResult<ReadBatch> read(const Cursor& cursor, std::size_t bytes);
    /// Refreshes and then behaves like MessageSource::commit_cursor(). This is the only call that writes to the folder.
    /// Fails with `malformed` for an invalid name, with `name_refused`, or like read().
    ReadResult<CommittedCursor> commit_cursor(const CommitCursor& request, const NameUser& user = {});
    /// Closes all files, so that deleted ones stop using disk space. The next call reopens the folder.
    void close() { rounds_.reset(); }
    /// Whether the ring may be running on another host or VM that shares this folder with us.
    [[nodiscard]] bool is_remote() const { return remote_boot_ || is_on_share(known_.folder); }

    // The following functions require a successful refresh, and reflect the state at that time.
    [[nodiscard]] const LedgerIdentity& identity() const { return rounds_->ledger().file.identity(); }
    [[nodiscard]] Sequence end() const { return rounds_->last_sequence(); }
    [[nodiscard]] Round last_round() const { return rounds_->last_round(); }
    /// Returns the error for a cursor that points past the end of the ledger.
    [[nodiscard]] ReadError ends_before(const Cursor& cursor) const;
    /// See DurableRounds::text_end().
    /// Fails like DurableRounds::text_end().
    Result<std::optional<std::uint64_t>> text_end() { return rounds_->text_end(); }
    /// See DurableRounds::make_durable_here().
    /// Fails with `io_failed`.
    Result<void> make_durable_here() { return rounds_->make_durable_here(end()); }
    [[nodiscard]] const Manifest& manifest() const { return rounds_->output().manifest(); }
    [[nodiscard]] const DataFolder& folders() const { return rounds_->ledger().folders; }
    /// Provides raw access to the output, without checksum verification.
    [[nodiscard]] const OutputReader& output() const { return rounds_->output(); }
    /// Returns about `bytes` bytes of rounds, starting with the round that has the byte at this output offset. If no
    /// round has it, returns only the offset of the file's next round.
    /// Fails with `io_failed`, or like DurableRounds::unwritten_text().
    Result<CheckedRounds> rounds_at(std::uint64_t offset, std::size_t bytes);
    /// Returns the entry for the round that contains this durable message, or nullopt if it is missing from the index.
    /// Fails with `io_failed`.
    Result<std::optional<IndexEntry>> round_of(Sequence sequence);
    /// Returns the last message up to this round, or an earlier one if the index lacks the round.
    /// Fails with `io_failed`.
    Result<Sequence> end_of_round(Round round);
    /// Returns the last sequence number in a chunk of roughly `bytes` bytes. The chunk starts with the round that
    /// contains message `first`. A chunk consists of whole rounds from one file.
    /// Fails with `io_failed`.
    Result<Sequence> end_of_chunk(Sequence first, std::uint64_t bytes);
    /// Returns the first round whose sequence number or timestamp is not ordered as a binary search expects, if any.
    /// Fails with `io_failed`.
    Result<std::optional<Round>> first_round_out_of_order();

private:
    /// Like refresh(), but scans the records right away if the counters may lag.
    ReadResult<void> refresh_fully();
    ReadResult<ReadBatch> read_after(const Cursor& cursor, std::size_t bytes);
    /// Checks that the ledger contains the cursor. Returns the cursor with its ledger id and, if known, its hash filled
    /// in.
    ReadResult<Cursor> check(const Cursor& cursor);
    /// Like check(), but ignores the ledger id.
    ReadResult<Cursor> check_history(const Cursor& cursor);
    /// Returns the error for a cursor with another ledger id. See ReadError::is_inherited().
    [[nodiscard]] ReadError other_ledger(const Cursor& cursor);
    [[nodiscard]] ReadError other_history(std::string_view what) const;
    /// Returns the first message that has not been deleted on purpose.
    Result<Sequence> oldest() const;
    [[nodiscard]] const OutputFile& file_of(Sequence sequence) const { return manifest().with_sequence(sequence); }
    /// Loads rounds into `loaded_`, starting at `first`, until it has read `bytes` or reaches a damaged round.
    Result<void> load(const IndexEntry& first, std::size_t bytes);
    /// Returns an error that describes the run of unreadable messages starting at `sequence`.
    ReadResult<ReadBatch> explain(Sequence sequence, const std::optional<IndexEntry>& entry);
    Result<Sequence> next_readable(Sequence after);
    /// Returns the first message that starts at or after this output offset.
    Result<Sequence> find_by_offset(std::uint64_t offset);
    /// Returns Bounds::count.
    Result<std::optional<std::uint64_t>> count_without_reading(const Search& search);

    KnownLedger known_;
    ReadLevel read_level_;
    const std::atomic<Round>* known_durable_ = nullptr;
    std::string_view repair_hint_ = "; anel verify shows how to repair it";
    std::optional<DurableRounds> rounds_;  ///< unset while the folder is closed
    std::optional<BootId> remote_boot_;    ///< set once another host or VM is seen writing to the folder
    ErasedList erased_;
    Env::Time check_records_at_;
    Env::Time loaded_until_;
    std::vector<IndexEntry> entries_;
    std::string text_;
    std::vector<RoundText> loaded_;     ///< these point into `text_`
    std::optional<IndexEntry> latest_;  ///< the last round that was loaded; the next call usually continues there
};

// Finds rounds by binary search, so lookups stay fast as the output grows.
//
// If index entries are damaged, a search may return too many messages, but never too few. The reader then reports an
// error when it reaches the damage.
//
// All functions can fail with `io_failed` if the index cannot be read.

/// Returns the first round in [from, to] that satisfies `is_reached`, or `to` + 1 if none does. Once the predicate is
/// true for a round, it must be true for all later rounds. A damaged entry is treated like the next intact one.
/// @param rounds  a DurableRounds or a LedgerSnapshot
Result<Round> first_round_that(auto& rounds, Round from, Round to,
                               const std::function<bool(const IndexEntry&)>& is_reached) {
    for (Round end = to.next(); from < end;) {
        const Round middle{from.value + (end.value - from.value) / 2};
        const auto entry = ANEL_TRY(rounds.first_intact(middle, {end.value - 1}));
        if (!entry || is_reached(*entry)) end = middle;
        else from = entry->round.next();
    }
    return from;
}

/// Returns the sequence number of the last message before this round. The result may be too low if the index entry is
/// missing.
Result<Sequence> sequence_before(DurableRounds& rounds, Round round);

/// Returns the first and last message whose round falls within the search's time range, or nullopt if there are none.
Result<std::optional<SequenceRange>> find_by_time(DurableRounds& rounds, const Search& search);

}  // namespace anel
