// The steps of heal() for one output file.
#pragma once

#include <map>

#include "features/repair/healing/heal.hpp"
#include "features/repair/healing/heal_source.hpp"

namespace anel {

/// What all steps work on.
struct Healing {
    LedgerView view;
    OutputReader& output;
    CheckpointMark mark;
    HealSource& source;
    const HealOptions& options;
    HealReport& report;
    /// Set if the caller is updating this backup, and has locked out nodes and retention.
    bool is_backup = false;
    std::span<const TextPart> recent{};  ///< the text after the checkpoint, if that is to be healed too
    bool is_new_ledger = false;  ///< an adoption has just accepted the output, and has not put the ledger in place yet

    /// Returns where the checkpoint's part of this file ends.
    [[nodiscard]] TextEnd end_of(const OutputFile& file) const {
        if (output.end_of(file.number) > mark.output_end) return {mark.round, mark.sequence, mark.output_end};
        auto end = end_before(output.manifest().after(file.number));
        end.round = std::min(end.round, mark.round);
        return end;
    }
};

/// Rewrites damaged index entries in place, and revokes the loss of each round whose text either copy has. That is safe
/// next to running nodes, which write the same entries.
class IndexHealer {
public:
    explicit IndexHealer(const Healing& healing) : healing_{healing} {}
    /// Fails like IndexWriter::write().
    [[nodiscard]] Result<void> heal(const OutputFile& file);

private:
    [[nodiscard]] Result<void> read_journal();
    /// Returns the last round up to which the source is known to have the same history, or 0.
    [[nodiscard]] Result<Round> find_common_round();
    /// Returns the round's entry according to the source or the journal, if it provably belongs to this history.
    [[nodiscard]] Result<std::optional<IndexEntry>> find_entry(Round round, const IndexEntry& before);
    /// Returns the entry that a round should have, if its own is damaged or records an accepted loss.
    /// @param limit  where the next known round begins
    [[nodiscard]] Result<std::optional<IndexEntry>> best_entry(Round round, const std::optional<IndexEntry>& own,
                                                               const IndexEntry& before, const TextEnd& limit);

    const Healing& healing_;
    TextCheck own_{healing_.output.text()};
    TextCheck theirs_{healing_.source.text()};
    std::optional<Round> common_;          ///< unset until the first damaged entry is found
    std::map<Round, IndexEntry> journal_;  ///< the rounds that are still in the journal
    Position journal_begin_;
};

/// Atomically replaces a damaged or missing rotated file with a better one. No node may still be writing to it.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, with `modified_externally` if the text changes while it is
/// copied, or like set_aside().
[[nodiscard]] Result<void> heal_rotated(const Healing& healing, const OutputFile& file);
/// Rewrites the damaged rounds of a file that nodes may still have open for writing.
/// Fails like OutputWriter::reopen(), OutputWriter::write() or save_discarded_text().
[[nodiscard]] Result<void> heal_in_place(const Healing& healing, const OutputFile& file);

}  // namespace anel
