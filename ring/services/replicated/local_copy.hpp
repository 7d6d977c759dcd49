// This machine's copy of a replicated ledger: a folder as every ledger has it, with output.txt, journal and
// checkpoints. So everything that reads such a folder works here, too: `tail`, the feed, `anel verify`, `anel backup`.
//
// The replicated log decides what is in it, and this node alone writes it. After a crash or a power cut the copy may
// lack the last rounds, and gets them from the log again, at the same bytes.
#pragma once

#include <memory>

#include "ring/core/sessions.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/services/replicated/engine.hpp"
#include "ring/services/replicated/round_parts.hpp"

namespace anel {

class LocalCopy {
public:
    struct Options {
        std::filesystem::path folder;
        LedgerId id;  ///< the ledger that the folder has, or is to have
        /// These two are for a new folder.
        OutputFormat format = OutputFormat::classic;
        OutputSettings settings{};
        /// A checkpoint is due after this much journal or this many rounds; a segment may have twice as much.
        std::uint64_t checkpoint_bytes = 32 * 1024 * 1024;
        std::uint64_t checkpoint_rounds = 10'000;
        SyncTookCallback sync_took;
        std::optional<BootId> boot;   ///< for tests: instead of the machine's
        FileSystem* files = nullptr;  ///< as in LedgerOptions
    };
    /// Which ledger the folder has; none: it has none yet.
    [[nodiscard]] static Result<std::optional<LedgerId>> id_of(const std::filesystem::path& folder);
    /// Whether the folder was copied from another machine and is whole, so that open() takes it over.
    [[nodiscard]] static Result<bool> is_whole_copy(const std::filesystem::path& folder,
                                                    std::optional<BootId> boot = {});
    /// `folder_unusable` also if another living node writes the folder.
    [[nodiscard]] static Result<std::unique_ptr<LocalCopy>> open(Options options);

    [[nodiscard]] const std::filesystem::path& folder() const { return options_.folder; }
    [[nodiscard]] LedgerId id() const { return options_.id; }
    [[nodiscard]] OutputFormat format() const { return ledger_->format(); }
    [[nodiscard]] const Folders& folders() const { return ledger_->folders(); }
    /// What a new log would begin with. None: this folder does not have the right to begin one.
    [[nodiscard]] Result<std::optional<LogStart>> start_of_new_log() const;
    /// The folder has been found to fit a log. From now on it begins no other one, and no ring of its own.
    [[nodiscard]] Result<void> bind_to_log() const;

    /// Writes the round that continues end(). Any error ends the node.
    [[nodiscard]] Result<void> write(LoggedRound next);
    /// Makes what was written durable, soon. Nobody waits for that.
    void sync();
    [[nodiscard]] std::uint64_t unsynced_bytes() const { return unsynced_bytes_; }

    // As in FileLedger.
    [[nodiscard]] Result<void> make_durable() { return ledger_->make_durable(segment_, round()); }
    [[nodiscard]] Result<void> check() const { return ledger_->check(); }
    [[nodiscard]] Result<void> check_path() const { return ledger_->check_path(); }
    [[nodiscard]] Result<History> read(Round applied) { return ledger_->read(applied); }
    [[nodiscard]] Result<void> check_contains(const Tip& known) { return ledger_->check_contains(known); }
    [[nodiscard]] bool has_free_space(std::size_t bytes) { return ledger_->has_free_space(bytes); }
    [[nodiscard]] const FileLedger::End& end() const { return end_; }
    [[nodiscard]] Round round() const { return end_.position.round; }

private:
    explicit LocalCopy(Options options) : options_{std::move(options)} {}
    /// If the folder was copied from another machine and is whole, makes it this one's. @return whether it was so
    [[nodiscard]] Result<bool> take_over() const;
    [[nodiscard]] Result<void> start();
    void checkpoint();

    Options options_;
    std::optional<RegisterFiles> lock_;  ///< for as long as it is open, no other node writes this folder
    std::unique_ptr<FileLedger> ledger_;
    SessionTable sessions_;  ///< after the last round, for checkpoints
    SegmentNumber segment_;
    FileLedger::End end_;
    // Bytes of the records since the last sync, new segment and checkpoint.
    std::uint64_t unsynced_bytes_ = 0;
    std::uint64_t segment_bytes_ = 0;
    std::uint64_t checkpoint_bytes_ = 0;
    std::uint64_t checkpoint_rounds_ = 0;
};

/// The error with its hint for a replica. The code of the ledger's files cannot tell that it works on one.
[[nodiscard]] Error with_hint_for_replica(Error error);

/// The error of a copy that no longer has a round which was written to it.
[[nodiscard]] tl::unexpected<Error> round_was_lost(Round round);

}  // namespace anel
