// The steps of heal() for one output file. Each is planned without changing anything, and then applied. The index comes
// first, because it has the checksums of the text.
#pragma once

#include <map>
#include <optional>

#include "ring/ledger/output/output_reader.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/read/sequence_set.hpp"
#include "store/repair/healing/heal.hpp"
#include "store/repair/surviving_journal.hpp"

namespace anel {

// The copy of a ledger from which another copy is healed. It may itself be damaged, so anything unreadable is simply
// reported as absent.

class HealSource {
public:
    /// Reads the folder as a salvage does, so it needs no intact manifest, checkpoint or journal. Fails with
    /// `folder_unusable` if it has no ledger, and with `unsupported` or `io_failed`.
    static Result<HealSource> open(const std::filesystem::path& path);
    /// Makes text() erase what the healed folder has erased. Fails like read_erased().
    Result<void> keep_erasures_of(const Folders& healed);

    [[nodiscard]] const std::filesystem::path& path() const { return folders_.path; }
    [[nodiscard]] LedgerId id() const { return journal_.identity.id; }
    [[nodiscard]] Round last_round() const { return last_round_; }
    /// Returns the round's entry as it is stored, so it may be flagged as lost, or be a placeholder.
    /// @param before  see index_entry()
    [[nodiscard]] std::optional<IndexEntry> entry(Round round, const IndexEntry& before = {});
    /// Reads by output offset, whether the text is in output.txt, a rotated file, an archive or only the journal.
    [[nodiscard]] ReadAt text() const;
    /// Returns the idempotency keys of its checkpoint and its journal.
    [[nodiscard]] std::vector<StoredKey> keys() const;

private:
    Result<std::size_t> read_stored(std::span<std::byte> into, std::uint64_t at) const;

    DataFolder folders_;
    SequenceSet erased_;
    SurvivingJournal journal_;
    std::map<std::uint64_t, std::string_view> journal_text_;  ///< keyed by the offset at which the text ends
    std::optional<OutputReader> output_;
    Round last_round_;
    IndexReader index_;
    std::uint64_t index_file_ = 0;  ///< the file that `index_` belongs to
};

/// Compares parts of an output with their checksums.
class TextCheck {
public:
    explicit TextCheck(ReadAt read) : read_{std::move(read)} {}
    /// A read error counts as a mismatch, because that is how a bad sector or a checksumming file system reports rot.
    [[nodiscard]] bool has(const TextPart& part) {
        return part.crc && part.matches(crc_of_text(ahead_, read_, part.bytes).value_or(std::nullopt));
    }
    [[nodiscard]] bool has(const IndexEntry& entry) {
        return has(TextPart{{entry.output_offset, entry.output_end()}, entry.text_crc});
    }

private:
    ReadAt read_;
    ReadAhead ahead_;
};

/// What all steps work on.
struct Healing {
    const LedgerSnapshot& ledger;
    TextEnd end;  ///< the text is healed up to here, and the index up to the checkpoint
    HealSource& source;
    const Progress& progress;
    /// Set if the caller is updating this backup, and has locked out nodes and retention.
    bool is_backup = false;
    bool is_new_ledger = false;  ///< an adoption has just accepted the output, and has not put the ledger in place yet
    bool dry_run = false;        ///< the steps are reported, but not applied

    Result<void> for_each_part(const OutputFile& file, const std::function<Result<void>(const TextPart&)>& visit) const;
    /// Whether retention has deleted the file since we started.
    Result<bool> is_gone(const OutputFile& file) const;
};

struct IndexPlan {
    std::vector<ByteRange> checkable;    ///< the text that the new entries have checksums for, in ascending order
    bool has_entries = false;            ///< whether there are any new entries
    std::optional<Round> first_missing;  ///< the first round for which no copy has an entry
};

/// Finds replacements for damaged index entries, and revokes the loss of each round whose text either copy has. Writing
/// them is safe next to running nodes, which write the same entries.
class IndexPlanner {
public:
    explicit IndexPlanner(const Healing& healing) : healing_{healing} {}
    /// Passes the new entries to `take` in batches, so that they need not fit in memory.
    /// Fails with `io_failed`, or with an error of `take`.
    Result<IndexPlan> plan(const OutputFile& file, const std::function<Result<void>(const IndexWriter&)>& take);

private:
    /// Returns the last round up to which the source is known to have the same history, or 0.
    Result<Round> find_common_round();
    /// Returns the round's entry according to the source or the journal, if it provably belongs to this history.
    Result<std::optional<IndexEntry>> find_entry(Round round, const IndexEntry& before);
    /// Returns the entry that a round should have, if its own is damaged or records an accepted loss.
    /// @param limit  where the next known round begins
    Result<std::optional<IndexEntry>> best_entry(Round round, const std::optional<IndexEntry>& own,
                                                 const IndexEntry& before, const TextEnd& limit);

    const Healing& healing_;
    const LedgerSnapshot& ledger_ = healing_.ledger;
    TextCheck own_{ledger_.output().text()};
    TextCheck theirs_{healing_.source.text()};
    std::optional<Round> common_;  ///< unset until the first damaged entry is found
};

/// What one output file lacks or has wrong, and how it is to be healed.
struct TextPlan {
    enum class Method {
        none,
        replace,   ///< atomically, with a better copy; no node writes to the file any more
        in_place,  ///< nodes may still have the file open for writing
    };
    OutputFile file;
    std::string name;
    Method method = Method::none;
    std::vector<ByteRange> ranges{};       ///< what the source can supply, in ascending order
    std::optional<TextPart> unhealable{};  ///< the first damaged part that it cannot supply
    std::vector<bool> is_intact{};         ///< for each part, whether it will match its checksum after healing
    bool replaces_gap = false;             ///< some range is not a round's messages
    bool is_missing = false;
    bool has_extra = false;  ///< something follows the text that the ring wrote
};

/// Compares both copies with the checksums. Fails like OutputReader::read(), or with the failure of verify_ledger() if
/// output.txt may be the wrong file.
Result<TextPlan> plan_text(const Healing& healing, const OutputFile& file, const IndexPlan& index);

/// Returns false if retention has deleted the file meanwhile.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, with `modified_externally` if the text changes while it is
/// copied, or like set_aside(), save_discarded_text() or OutputWriter::write().
Result<bool> heal_text(const Healing& healing, const TextPlan& plan, HealReport& report);

/// Plans and applies both steps, and adds the outcome to `report`. Fails like them, or like IndexWriter::write().
Result<void> heal_file(const Healing& healing, IndexPlanner& indexes, const OutputFile& file, HealReport& report);

}  // namespace anel
