// Finds what has survived of a damaged ledger.
#pragma once

#include <list>
#include <map>

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

// Reads what is still intact in a damaged journal. Every header and every record has its own checksum, so damage to one
// does not hide the others.

/// A record whose header is intact.
struct SurvivingRecord {
    RecordHeader header;
    std::optional<Record> whole;  ///< unset if the session changes or the text are damaged
    /// Whether an unbroken hash chain leads from the segment's header to this record. Otherwise, the bytes may only
    /// look like a record, or be left over in a reused file, so they must not overrule the index or the output.
    bool is_chained = false;
    std::vector<StoredKey> keys{};  ///< these can survive even if the text does not
};

struct SurvivingJournal {
    /// If `.anel/ledger` is damaged or outdated, this has only an id.
    LedgerIdentity identity;
    bool has_identity = false;
    std::optional<CheckpointMark> mark;
    std::optional<Checkpoint> checkpoint;  ///< may be older than `mark`, or unset, if its sessions are damaged
    SegmentNumber newest;                  ///< the highest segment number that is known to have been used
    std::vector<SegmentHeader> headers;    ///< the intact ones, oldest first
    std::map<Round, SurvivingRecord> records;
    std::list<Bytes> segments;  ///< the buffers that `records` points into
};

/// Changes nothing. Fails only with `io_failed`.
Result<SurvivingJournal> read_surviving_journal(const Folders& folders);

// Reconstructs the manifest of a damaged ledger.
//
// An output file is described by its manifest entry and by the headers of its segments. If all of these are lost, it
// can be placed relative to its neighbor, because its length and the length of its index give its bytes and its rounds.
// A wrong guess does no harm: the checksums in the index then fail, so the text is kept but not served.

/// Changes nothing. The last entry of the result describes output.txt.
/// Fails with `io_failed`.
Result<Manifest> reconstruct_manifest(const Folders& folders, const SurvivingJournal& journal);

/// Checks that the manifest's last entry describes output.txt. If it has lost entries, it describes an older file, and
/// healing would overwrite output.txt with that file's text, and give that file the index entries of later rounds.
/// Fails with `ledger_damaged` then, or like read_surviving_journal().
Result<void> check_manifest_is_whole(const LedgerView& view, const OutputReader& output);

/// Returns how many entries the index of an output file has, including damaged ones.
[[nodiscard]] std::uint64_t count_index_entries(const Folders& folders, std::uint64_t file);

}  // namespace anel
