// The steps of heal() for one output file.
#pragma once

#include <map>

#include "ring/tools/healing/heal.hpp"
#include "ring/tools/healing/heal_source.hpp"

namespace anel {

/// What all steps work on.
struct Healing {
    LedgerView view;
    OutputReader& output;
    CheckpointMark mark;
    HealSource& source;
    const HealOptions& options;
    HealReport& report;

    /// Returns where the checkpoint's part of this file ends.
    [[nodiscard]] TextEnd end_of(const OutputFile& file) const {
        if (output.end_of(file.number) > mark.output_end) return {mark.round, mark.sequence, mark.output_end};
        auto end = end_before(output.manifest().after(file.number));
        end.round = std::min(end.round, mark.round);
        return end;
    }
    [[nodiscard]] ReadAt own_text() const {
        return [this](std::span<std::byte> into, std::uint64_t at) { return output.read(into, at); };
    }
};

/// Rewrites damaged index entries in place. That is safe next to running nodes, which write the same entries.
class IndexHealer {
public:
    explicit IndexHealer(const Healing& healing) : healing_{healing} {}
    [[nodiscard]] Result<void> heal(const OutputFile& file);

private:
    [[nodiscard]] Result<void> read_journal();
    /// Returns the last round up to which the source is known to have the same history, or 0.
    [[nodiscard]] Result<Round> find_common_round();
    /// Returns a verified entry from the source or the journal, if either has one.
    [[nodiscard]] std::optional<IndexEntry> replacement(Round round);

    const Healing& healing_;
    TextCheck own_{healing_.own_text()};
    std::optional<Round> common_;          ///< unset until the first damaged entry is found
    std::map<Round, IndexEntry> journal_;  ///< the rounds that are still in the journal
    Position journal_begin_;
};

/// Replaces a damaged or missing rotated file as a whole, or not at all. The journal must no longer have its rounds.
[[nodiscard]] Result<void> heal_rotated(const Healing& healing, const OutputFile& file);
/// Rewrites the damaged rounds of a file that nodes may still have open for writing.
[[nodiscard]] Result<void> heal_in_place(const Healing& healing, const OutputFile& file);

}  // namespace anel
