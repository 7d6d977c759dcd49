// Reads what is still intact in a damaged journal. Every header and every record has its own checksum, so damage to one
// does not hide the others.
#pragma once

#include <list>
#include <map>

#include "ring/ledger/journal/untrimmed_journal.hpp"

namespace anel {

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

}  // namespace anel
