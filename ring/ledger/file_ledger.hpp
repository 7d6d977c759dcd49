// The ledger on the shared volume: journal, checkpoints and output.txt. docs/DESIGN.md section 6 has the rules.
//
// Any node may be paused at any line here and resume hours later. So each change that it makes to the volume either
// fails because another node was first, or does no harm when it comes late.
#pragma once

#include <atomic>
#include <filesystem>
#include <mutex>
#include <optional>

#include "ring/core/config.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/checkpoint_thread.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/journal/sync_thread.hpp"
#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/os/durable_file.hpp"

namespace anel {

struct LedgerOptions {
    std::filesystem::path folder;  ///< the data folder, with output.txt and `.anel`
    /// These two are for a new ledger. One that is there keeps its own.
    OutputFormat format = OutputFormat::classic;
    OutputSettings settings;
    bool adopt = false;  ///< a new ledger may begin after the text of an output.txt that is not empty
    /// The folder is one machine's copy of this replicated ledger, and has its id. What a lost round has left
    /// after the last whole one is cut off instead of becoming blanks, because the same text will be written again.
    /// And a lack of space is always `disk_full`, never `fenced`.
    std::optional<LedgerId> copy_of;
    DurableCallback durable;  ///< called on a thread of the ledger, or by sync() before it returns
    SyncTookCallback sync_took;
    FileSystem* files = nullptr;  ///< none: the plain one

    // For tests.
    std::optional<long> file_system;  ///< type as in statfs, instead of the real one
    std::optional<BootId> boot;       ///< instead of the machine's
};

class FileLedger final : public Ledger {
public:
    /// After this many new segments a checkpoint is due, however little is in them.
    static constexpr std::uint64_t many_segments = 64;

    /// Opens the ledger of a folder, or makes one. Several nodes may do so at once. `folder_unusable`,
    /// `modified_externally`, `ledger_damaged`, each with one line that says what is wrong, where, and what to do.
    [[nodiscard]] static Result<std::unique_ptr<FileLedger>> open(const LedgerOptions& options);
    /// Only makes the ledger of a folder that has none. The caller holds the folder's lock.
    [[nodiscard]] static Result<void> make(FileSystem& files, Folders& folders, const LedgerOptions& options);

    [[nodiscard]] LedgerId id() const override { return file_.identity().id; }
    [[nodiscard]] Result<History> read(Round applied) override;
    [[nodiscard]] Result<void> check_contains(const Tip& known) override;
    [[nodiscard]] Result<Grant> grant(Epoch highest_named) override;
    [[nodiscard]] Result<SegmentNumber> rotate(SegmentNumber current, Round last,
                                               std::optional<WallTime> new_output) override;
    [[nodiscard]] Result<void> commit(SegmentNumber segment, RoundRecord&& record) override;
    [[nodiscard]] std::uint64_t committed_hash() const override { return position_after(written_.header, {}).hash; }
    void sync(SegmentNumber segment, Round round, bool is_idle) override;
    void checkpoint(Snapshot snapshot) override;
    [[nodiscard]] bool has_free_space(std::size_t bytes) override;
    [[nodiscard]] Result<SegmentState> segment_state(SegmentNumber segment) override;
    [[nodiscard]] Result<void> refresh() override;
    [[nodiscard]] bool may_block() const override;
    void stop() override { is_stopping_ = true; }

    // --- the steps of commit() -------------------------------------------------------------------
    /// Reserves space and writes the record after the last one. That decides nothing yet. The text is moved from the
    /// record only if the record was written.
    [[nodiscard]] Result<void> write_record(SegmentNumber segment, RoundRecord&& record);
    /// Decides the record that was written last, by compare-and-set on the segment's word. `fenced`: the segment is
    /// sealed, or the word has found no space. The next grant may count the record all the same.
    [[nodiscard]] Result<void> decide(SegmentNumber segment, Round round);
    /// Writes the round that was decided last to output.txt, at its offset. `fenced`: the disk is full.
    [[nodiscard]] Result<void> write_output(Round round);

    /// Where the last decided round ends, and what the newest file of the output holds by then. Only after a grant.
    struct End {
        Position position;
        OutputFill fill;
    };
    [[nodiscard]] Result<End> end();
    /// The newest segment is open and has no round yet, and the output is in order. A copy, which has one writer, needs
    /// no grant to continue then.
    [[nodiscard]] Result<bool> ends_with_empty_segment();
    /// As sync(), but it waits.
    [[nodiscard]] Result<void> make_durable(SegmentNumber segment, Round round) {
        return sync_->wait_durable(segment, round);
    }
    [[nodiscard]] const Folders& folders() const { return folders_; }
    [[nodiscard]] OutputFormat format() const { return file_.identity().format; }
    /// Initially the stored rotation policy. A replica has none. Any thread may call these two.
    [[nodiscard]] OutputRotation rotation() const {
        const std::lock_guard lock{rotation_mutex_};
        return rotation_;
    }
    void set_rotation(const OutputRotation& rotation) {
        const std::lock_guard lock{rotation_mutex_};
        rotation_ = rotation;
    }
    /// Checks that the folder's path still leads to this ledger. `modified_externally`. Any thread may call this.
    [[nodiscard]] Result<void> check_path() const;
    /// The error of a sync or a checkpoint, if there was one. Any thread may call this.
    [[nodiscard]] Result<void> check() const { return sync_->check(); }

    /// Waits until no checkpoint is under way (tests).
    void wait_for_checkpoint() { checkpoints_->wait_idle(); }

private:
    /// A segment that is being made: it has space on the disk, but no header and no name in the journal yet.
    struct PreparedSegment {
        std::variant<NewFile, Spare> file;
        std::optional<OutputFile> output;  ///< the new file of the output that begins with it
        std::uint64_t agreed_slots = 0;    ///< of the previous segment: every candidate counts at least these
    };
    FileLedger(FileSystem& files, Folders folders, LedgerFile file, OutputWriter output, const BootId& boot,
               const OutputRotation& rotation);
    [[nodiscard]] Result<void> start(const LedgerOptions& options);

    [[nodiscard]] LedgerView view() const { return {files_, folders_, file_, boot_}; }
    [[nodiscard]] Segment* newest() const { return segments_.empty() ? nullptr : segments_.rbegin()->second.get(); }

    // newest_segment.cpp
    /// Whether nothing more may be decided in this segment.
    [[nodiscard]] bool is_closed(const Segment& segment) const;
    /// open_newest(), for a node that may make the next checkpoint: see CheckpointThread::begin_catch_up().
    [[nodiscard]] Result<void> go_to_newest();
    /// Moves on to the newest segment, from the newest one known here.
    [[nodiscard]] Result<void> open_newest();
    [[nodiscard]] Result<void> walk_segments();
    [[nodiscard]] Result<void> find_newest();
    /// Moves on to the file of the output that the segment names.
    [[nodiscard]] Result<void> enter_output(const Segment& segment);
    [[nodiscard]] Result<void> switch_to(std::unique_ptr<Segment> segment, bool made_here);
    /// Keeps the newest `count` segments open. Another thread closes the others, because that may take long.
    void keep_segments(std::size_t count);

    // grant.cpp
    /// Takes a spare, or else makes a new file.
    [[nodiscard]] Result<PreparedSegment> prepare_segment();
    [[nodiscard]] Result<PreparedSegment> prepare_new_segment();
    [[nodiscard]] Result<SegmentNumber> make_next(PreparedSegment prepared, Epoch epoch);
    [[nodiscard]] Result<SegmentNumber> link_next(PreparedSegment prepared, SegmentHeader header);
    /// Removes a new file of the output, because no segment names it.
    void forget(const std::optional<OutputFile>& output);
    /// Completes the sealed segment, and the output as far as every candidate agrees. Returns the header of the next
    /// segment.
    [[nodiscard]] Result<SegmentHeader> complete_sealed(PreparedSegment& prepared, Epoch epoch);

    // recover_output.cpp
    using TextVisitor = std::function<Result<void>(std::string_view text, std::uint64_t offset)>;
    /// Visits the text and the filler that follow the newest checkpoint, up to round `end` in segment `last`.
    [[nodiscard]] Result<void> for_each_text(SegmentNumber last, Round end, const TextVisitor& visit);
    /// Whether the output has the text of all rounds since the newest checkpoint.
    [[nodiscard]] Result<bool> has_all_text();
    /// The length of the output that the newest checkpoint has made durable.
    [[nodiscard]] Result<std::uint64_t> checkpointed_bytes() const;
    /// Writes what it lacks of that text, up to round `end` in segment `last`.
    [[nodiscard]] Result<void> rewrite_output(SegmentNumber last, Round end);
    /// `next` may begin a new file of the output. This repairs the previous file before it gets its final name.
    [[nodiscard]] Result<void> rotate_output(const Segment& next);
    /// Writes what the output lacks of the sealed segment and those before it, up to slot `agreed`.
    /// @param slots  how many this candidate has counted
    [[nodiscard]] Result<void> recover_agreed_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);
    /// Writes the rest, once the next segment has its name and the count is final.
    [[nodiscard]] Result<void> recover_last_text(Segment& last, std::uint64_t agreed, std::uint64_t slots);

    // check_contains.cpp
    [[nodiscard]] Result<bool> contains(const Tip& known);
    [[nodiscard]] tl::unexpected<Error> was_put_back(std::string_view known) const;

    // read.cpp
    [[nodiscard]] tl::unexpected<Error> lost_after(Round round) const;
    /// The segment with the first round after `applied`; none: it was trimmed.
    [[nodiscard]] Result<std::optional<SegmentNumber>> segment_after(Round applied);
    /// False: the journal was trimmed meanwhile.
    [[nodiscard]] Result<bool> read_rounds(Round applied, SegmentNumber from, History& history);
    [[nodiscard]] Result<void> read_segment(Segment& segment, Round applied, History& history);

    // file_ledger.cpp
    /// Checks that nobody removed the segment or the ledger, and that the segment has at least `bytes`.
    /// `modified_externally`, `fenced`.
    [[nodiscard]] Result<void> check_names(const Segment& segment, std::uint64_t bytes) const;
    /// Explains a wrong output.txt. If the ring has moved past `segment`, this node was paused meanwhile, and the
    /// file is not wrong but newer: `fenced`. Otherwise the error stays `modified_externally`.
    [[nodiscard]] Result<void> fenced_if_slept(const Segment& segment, Result<void> same) const;

    FileSystem& files_;
    Folders folders_;
    LedgerFile file_;
    OutputWriter output_;
    BootId boot_;
    mutable std::mutex rotation_mutex_;
    OutputRotation rotation_;
    std::atomic<bool> is_stopping_ = false;
    bool is_pinned_ = true;  ///< the slot of the last round. If not, commit() had to wait for a sync
    WallTime own_us_ = 0;    ///< as in OutputFill
    bool is_copy_ = false;   ///< LedgerOptions::copy_of
    /// When this node started, the output lacked text, or the machine had been restarted. Its next grant repairs that.
    bool may_lack_text_ = false;
    /// A new file of the output, opened for the checkpoint thread. It is handed over once we know the last round whose
    /// text may have been written before it was opened.
    std::optional<OutputWriter> newer_output_;
    bool must_catch_up_ = false;                                  ///< one was handed over since the last go_to_newest()
    std::map<SegmentNumber, std::unique_ptr<Segment>> segments_;  ///< the newest and its predecessor
    Reservation reservation_;                                     ///< of the newest segment
    Bytes head_;                                                  ///< header and changes of the last record
    Bytes buffer_;

    /// The last record, until the next one is written.
    struct Written {
        SegmentNumber segment;
        RecordHeader header;
        std::uint64_t slots = 0;  ///< before it
        std::string text;
        bool decided = false;
    };
    Written written_;
    std::unique_ptr<SyncThread> sync_;
    std::unique_ptr<CheckpointThread> checkpoints_;  ///< stops first: it waits for the sync thread
};

}  // namespace anel
