// Repairs damaged journal records in place. A record's bytes are fixed once it is decided, and they are verified
// against the hash chain, so this loses nothing and is safe to interrupt.
#pragma once

#include <functional>

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

/// Supplies a replacement for the record that follows `before`, or no bytes if it has none.
/// @param damaged  what is left of the record; empty if its header is damaged
using RecordSource = std::function<Result<Bytes>(const Position& before, BytesView damaged)>;

/// Replaces durable records that cannot be read, and stops at the first for which `source` has no valid replacement. A
/// replacement is not valid if it contradicts the old header or the output. Any other damage is left for the verifier to
/// report.
/// Fails with an error of `source`, or like Segment::read_after(), OutputReader::read() or write_durably().
/// @return the rounds whose records were replaced
[[nodiscard]] Result<std::vector<Round>> repair_records(const LedgerView& view, const OutputReader& output,
                                                        const RecordSource& source);

/// A source for records of which only the text is damaged. It takes the text from `output`, which must outlive it.
[[nodiscard]] RecordSource text_from(const OutputReader& output);

}  // namespace anel
