// The part of audits and repairs that deals with the index. That of a removed file does not matter to them.
#pragma once

#include "ring/ledger/journal/kept_journal.hpp"
#include "ring/ledger/journal/round_index.hpp"
#include "ring/ledger/output/output.hpp"

namespace anel {

/// Rounds of one file of the output whose entries are damaged or missing, with any intact ones between them.
struct IndexDamage {
    std::uint64_t file = 0;
    Round first;
    Round last;
};

/// Checks the entries of the rounds from `from` to `to`.
[[nodiscard]] Result<std::vector<IndexDamage>> check_index(const LedgerView& view, const Output& output, Round from,
                                                           Round to);
/// For people.
[[nodiscard]] std::string describe(const IndexDamage& damage);

/// Makes the index in `folders` agree with the output as it is now, for an adoption. Each round whose text is changed or
/// lost becomes one without messages, so that readers find a gap in the sequences, and are told. A sequence never names
/// other bytes than those that were acked.
[[nodiscard]] Result<void> adopt_index(FileSystem& files, const Folders& folders, const Output& output, Round last);

}  // namespace anel
