// The ledger on the shared volume: the journal, the checkpoints and output.txt. See docs/internals/design.md, section 6.
//
// A node may be paused at any line of this code and resume hours later. Every change to the volume must therefore
// either fail because another node got there first, or be harmless when it happens late.
#pragma once

#include <atomic>
#include <filesystem>
#include <mutex>
#include <optional>
#include <utility>

#include "common/files/io/durable_file.hpp"
#include "ring/core/config.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/checkpoint_thread.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/journal/sync_thread.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output_recovery.hpp"
#include "ring/ledger/output_settings.hpp"

namespace anel {

// Passes each new output file to the checkpoint thread.
//
// Linux does not report write errors that occurred before a descriptor was opened. The ledger therefore opens the
// thread's descriptor as early as possible, and the thread rewrites any text that may have been written before then.

class OutputHandover {
public:
    /// @param own  the files that the thread starts with
    void start(const OutputWriter& own) { newest_file_ = own.newest().number; }
    /// Returns the number of the newest file that the thread has, or that is held for it.
    [[nodiscard]] std::uint64_t newest_file() const { return newest_file_; }

    /// Step 1: stores a newly opened file while the ledger works out which rounds may already have been written to it.
    void hold(OutputWriter output) {
        newest_file_ = output.newest().number;
        if (held_) held_->take(std::move(output));
        else held_ = std::move(output);
    }
    [[nodiscard]] bool is_holding() const { return held_.has_value(); }

    /// Step 2: gives the held file to the thread.
    /// @param written  the last round whose text may have been written before the file was opened
    void hand_over(CheckpointThread& thread, Round written) {
        held_->opened_before(written);
        thread.take_output(std::move(*std::exchange(held_, std::nullopt)));
        needs_catch_up_ = true;
    }
    [[nodiscard]] bool needs_catch_up() const { return needs_catch_up_; }

    /// Step 3: asks the checkpoint thread to rewrite any text that was written before the file was opened. Idle nodes
    /// postpone this step.
    void begin_catch_up(CheckpointThread& thread, SegmentNumber newest) {
        needs_catch_up_ = false;
        thread.begin_catch_up(newest);
    }

private:
    std::uint64_t newest_file_ = 0;
    std::optional<OutputWriter> held_;
    bool needs_catch_up_ = false;
};

struct LedgerOptions {
    std::filesystem::path folder;  ///< the data folder, with output.txt and `.anel`
    /// The format and settings apply only when a new ledger is created.
    OutputFormat format = OutputFormat::classic;
    OutputSettings settings;
    bool adopt = false;  ///< allows a new ledger to start after existing text in output.txt
    /// Set if the folder is a replica of the ledger with this id. If a crash leaves text from a lost round in the
    /// output, a replica truncates it instead of overwriting it with spaces, because the replicated log will supply
    /// that round again. It also always reports a full disk as `disk_full`, never as `epoch_must_end`.
    std::optional<LedgerId> replica_of;
    DurableCallback durable;  ///< called on a ledger thread, or from within sync()
    SyncTookCallback sync_took;
    WarningCallback warn;  ///< may be called on any thread

    // For tests.
    std::optional<BootId> boot;  ///< overrides the machine's boot id
};

/// All functions can fail like those of Ledger, but never with `cancelled` or `unreachable`.
class FileLedger final : public Ledger {
public:
    /// A checkpoint is due after this many new segments, however small they are.
    static constexpr std::uint64_t many_segments = 64;

    /// Opens the folder's ledger, creating it if necessary. Several nodes may call this concurrently. Fails with
    /// `folder_unusable`, `modified_externally` or `ledger_damaged`.
    static Result<std::unique_ptr<FileLedger>> open(const LedgerOptions& options);
    /// Creates a ledger without opening it. The caller must hold the folder lock.
    static Result<void> make(DataFolder& folders, const LedgerOptions& options);

    /// Frees the space of the journal files that are only kept for reuse.
    static void remove_spares(const Folders& folders) { limit_spares(folders, 0); }

    [[nodiscard]] LedgerId id() const override { return file_.identity().id; }
    Result<History> read(Round applied) override;
    Result<void> check_contains(const Tip& known) override;
    Result<Grant> grant(Epoch highest_named) override;
    Result<SegmentNumber> rotate(SegmentNumber current, Round last, std::optional<WallTime> new_output) override;
    Result<void> commit(SegmentNumber segment, RoundRecord&& record) override;
    [[nodiscard]] std::uint64_t committed_hash() const override { return position_after(written_.header, {}).hash; }
    void sync(SegmentNumber segment, Round round, bool is_idle) override;
    void checkpoint(Snapshot snapshot) override;
    [[nodiscard]] bool has_free_space(std::size_t bytes) override;
    Result<SegmentState> segment_state(SegmentNumber segment) override;
    Result<void> refresh() override;
    Result<bool> has_foreign_text() override;
    [[nodiscard]] bool may_block() const override;
    void stop() override { is_stopping_ = true; }

    // --- the steps of commit() -------------------------------------------------------------------
    /// Reserves space and appends the record, without deciding it. The text is moved out of `record` only on success.
    Result<void> write_record(SegmentNumber segment, RoundRecord&& record);
    /// Decides the most recently written record with a compare-and-set on the segment's decided counter. Fails with
    /// `epoch_must_end` if the segment is sealed or the disk is full. Even after a failure, the record may become part
    /// of the ledger when the next epoch starts.
    Result<void> decide(SegmentNumber segment, Round round);
    /// Writes the text of the round just decided to output.txt. Fails with `epoch_must_end` if the disk is full.
    Result<void> write_output(Round round);

    /// The end of the last decided round, and how full the newest output file is at that point. Available only after
    /// grant() has succeeded.
    struct End {
        Position position;
        OutputFill fill;
    };
    Result<End> end();
    /// Whether the newest segment is unsealed and empty, and the output needs no repair. If so, a replica can keep
    /// using the segment without calling grant(), because no other node writes to its folder.
    Result<bool> ends_with_empty_segment();
    /// Like sync(), but blocks until the round is durable.
    Result<void> make_durable(SegmentNumber segment, Round round) { return sync_->wait_durable(segment, round); }
    [[nodiscard]] const DataFolder& folders() const { return folders_; }
    [[nodiscard]] const Manifest& manifest() const { return output_.manifest(); }
    [[nodiscard]] OutputFormat format() const { return file_.identity().format; }
    /// The rotation policy, initially read from the stored settings. Replicas have none. Both accessors are
    /// thread-safe.
    [[nodiscard]] OutputRotation rotation() const {
        const std::lock_guard lock{rotation_mutex_};
        return rotation_;
    }
    void set_rotation(const OutputRotation& rotation) {
        const std::lock_guard lock{rotation_mutex_};
        rotation_ = rotation;
    }
    /// Fails with `modified_externally` if the folder's path no longer leads to this ledger. Thread-safe.
    Result<void> check_path() const;
    /// Returns the error from a failed sync or checkpoint, if any. Thread-safe.
    Result<void> check() const { return sync_->check(); }

    /// Waits for pending checkpoints. Used by tests.
    void wait_for_checkpoint() { checkpoints_->wait_idle(); }

private:
    /// A file that will become the next segment. Its disk space is reserved, but it has no header and is not yet linked
    /// into the journal.
    struct PreparedSegment {
        std::variant<NewFile, Spare> file;
        std::optional<OutputFile> output;  ///< set if the segment starts a new output file
        /// The number of records in the previous segment that will be kept no matter which node starts the next epoch.
        std::uint64_t agreed_slots = 0;
    };
    FileLedger(DataFolder folders, LedgerFile file, OutputWriter output, const BootId& boot,
               const OutputRotation& rotation);
    Result<void> start(const LedgerOptions& options);

    /// True until the last step of start(), which creates the checkpoint thread.
    [[nodiscard]] bool is_starting() const { return checkpoints_ == nullptr; }
    [[nodiscard]] LedgerView view() const { return {folders_, file_, boot_}; }
    [[nodiscard]] Segment* newest() const { return segments_.empty() ? nullptr : segments_.rbegin()->second.get(); }

    // file_ledger.cpp: finding the newest segment
    /// Whether this segment can no longer accept rounds.
    [[nodiscard]] bool is_closed(const Segment& segment) const;
    /// Calls open_newest(), and then asks the checkpoint thread to do any postponed rewriting of output text (see
    /// OutputHandover). Use this when the node may write the next checkpoint.
    Result<void> go_to_newest();
    /// Advances to the newest segment in the journal.
    Result<void> open_newest();
    Result<void> walk_segments();
    Result<void> find_newest();
    /// Switches to the output file that the segment's header specifies.
    Result<void> enter_output(const Segment& segment);
    Result<void> switch_to(std::unique_ptr<Segment> segment, bool made_here);
    /// Keeps the newest `count` segments open. Closing can be slow, so the checkpoint thread closes the rest.
    void keep_segments(std::size_t count);

    // grant.cpp
    /// Reuses a spare if one is available, and otherwise creates a new file.
    Result<PreparedSegment> prepare_segment();
    Result<PreparedSegment> prepare_new_segment();
    Result<SegmentNumber> make_next(PreparedSegment prepared, Epoch epoch);
    Result<SegmentNumber> link_next(PreparedSegment prepared, SegmentHeader header);
    /// Deletes a prepared output file that no segment refers to.
    void forget(const std::optional<OutputFile>& output);
    /// Counts and syncs the records in the sealed segment, and repairs the output for the rounds that are certain to be
    /// kept. Returns the header for the next segment.
    Result<SegmentHeader> complete_sealed(PreparedSegment& prepared, Epoch epoch);

    // foreign_text.cpp
    /// Checks that output.txt ends at offset `end`, where `round` is about to begin. Fails with `epoch_must_end` if it
    /// is longer, and like OutputWriter::check() if it is shorter or was replaced.
    Result<void> check_output_end(const Segment& segment, std::uint64_t end, Round round);
    Result<void> cut_foreign_text(const ByteRange& text);
    Result<bool> look_for_foreign_text();

    // file_ledger.cpp: checking that no applied round is gone
    Result<bool> contains(const Tip& known);
    [[nodiscard]] std::unexpected<Error> was_put_back(std::string_view known) const;

    // read.cpp
    [[nodiscard]] std::unexpected<Error> lost_after(Round round) const;
    /// Returns the segment that contains the round after `applied`, or nullopt if that segment has been trimmed.
    Result<std::optional<SegmentNumber>> segment_after(Round applied);
    /// Returns false if the journal was trimmed during the read.
    Result<bool> read_rounds(Round applied, SegmentNumber from, History& history);
    Result<void> read_segment(Segment& segment, Round applied, History& history);

    // file_ledger.cpp
    /// Checks that the segment and the ledger file still exist, and that the segment is at least `bytes` long. Fails
    /// with `modified_externally` or `epoch_must_end`.
    Result<void> check_names(const Segment& segment, std::uint64_t bytes) const;

    DataFolder folders_;
    LedgerFile file_;
    OutputWriter output_;
    BootId boot_;
    mutable std::mutex rotation_mutex_;
    OutputRotation rotation_;
    std::atomic<bool> is_stopping_ = false;
    bool is_pinned_ = true;    ///< false if the last commit() could not pin its slot and had to wait for a sync
    WallTime own_us_ = 0;      ///< see OutputFill::own_us
    bool is_replica_ = false;  ///< LedgerOptions::replica_of
    WarningCallback warn_;
    Round blocked_round_;                                ///< the last round that foreign text has held up
    std::pair<SegmentNumber, std::uint64_t> last_seen_;  ///< the journal's state at the last has_foreign_text()
    OutputRecovery recovery_{view(), output_, warn_};
    OutputHandover handover_;
    std::map<SegmentNumber, std::unique_ptr<Segment>> segments_;  ///< the two newest segments
    Reservation reservation_;                                     ///< space reserved in the newest segment
    Bytes head_;                                                  ///< the last record, encoded without its text
    Bytes buffer_;

    /// The most recently written record.
    struct Written {
        SegmentNumber segment;
        RecordHeader header;
        std::uint64_t slots = 0;  ///< the number of records before this one
        std::string text;
        bool decided = false;
    };
    Written written_;
    std::unique_ptr<SyncThread> sync_;
    std::unique_ptr<CheckpointThread> checkpoints_;  ///< destroyed first, because it uses the sync thread
};

}  // namespace anel
