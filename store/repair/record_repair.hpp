// Repairs damaged journal records in place. A record's bytes are fixed once it is decided, and they are verified
// against the hash chain, so this loses nothing and is safe to interrupt.
#pragma once

#include <functional>

#include "ring/ledger/output/output_reader.hpp"
#include "ring/ledger/snapshot.hpp"

namespace anel {

/// Supplies a replacement for the record that follows `before`, or no bytes if it has none.
/// @param damaged  what is left of the record; empty if its header is damaged
using RecordSource = std::function<Result<Bytes>(const Position& before, BytesView damaged)>;

/// A record that is ready to be written over a damaged one.
struct RecordPatch {
    Round round;
    SegmentNumber segment;
    std::uint64_t offset = 0;
    Bytes bytes;
};

/// Finds replacements for the durable records that cannot be read, and stops at the first for which `source` has no
/// valid one. A replacement is not valid if it contradicts the old header or the output. Any other damage is left for
/// the verifier to report. Changes nothing.
/// Fails with an error of `source`, or with `io_failed`.
Result<std::vector<RecordPatch>> plan_record_repair(const LedgerView& view, OutputReader& output,
                                                    const RecordSource& source);
/// Returns the rounds whose records were replaced. Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<std::vector<Round>> repair_records(const Folders& folders, std::span<const RecordPatch> patches);

/// A source for records of which only the text is damaged. It takes the text from `output`, which must outlive it.
[[nodiscard]] RecordSource text_from(const OutputReader& output);

}  // namespace anel
