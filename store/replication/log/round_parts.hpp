// Splits a round into log entries, and reassembles it.
//
// For example, a 2 MB record is split into three pieces. Each is compressed separately, so the servers can store the
// first piece while this node compresses the second.
#pragma once

#include "ring/ledger/record.hpp"
#include "store/replication/log/log_entry.hpp"

namespace anel {

/// A complete round, before it is split or after it is reassembled.
struct LoggedRound {
    RecordHeader header;
    RoundRecord record;
    bool begins_file = false;
};

/// The entries of one round.
class RoundParts {
public:
    /// @param round  the round after `before`; this constructor fills in its header
    /// @param part  a template for the entries, with the epoch and the position of its grant filled in
    /// @param entry_bytes_max  see ReplicatedLog::entry_bytes_max()
    RoundParts(LoggedRound& round, const Position& before, const LogEntry& part, std::size_t entry_bytes_max);
    /// Whether the existing pieces are small enough for this entry size limit.
    [[nodiscard]] bool fits(std::size_t entry_bytes_max) const;
    [[nodiscard]] std::size_t count() const { return entries_.size(); }
    /// Returns the log entry for piece `number` (zero-based). Each call builds a new entry, but reuses the compressed
    /// data from earlier calls.
    [[nodiscard]] const Blob& entry(std::size_t number, const LogLink& after);

private:
    LogEntry part_;
    std::size_t piece_bytes_;
    Bytes record_;
    std::vector<Blob> entries_;
};

/// Appends the part's data to `record`. Fails with `ledger_damaged` if it cannot be decompressed.
Result<void> add_piece(const LogEntry& part, Bytes& record);
/// Fails with `ledger_damaged` unless the record contains the round that follows `before`.
Result<LoggedRound> decode_round(BytesView record, const Position& before, bool begins_file);

}  // namespace anel
