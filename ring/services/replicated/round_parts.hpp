// How a round becomes entries of the log, and those become a round again.
//
// For example, a record of 2 MB is cut into three pieces. Each is compressed alone, so the engine can work on the first
// while the holder compresses the second.
#pragma once

#include "ring/ledger/journal/record.hpp"
#include "ring/services/replicated/log_entry.hpp"

namespace anel {

/// A whole round of the log.
struct LoggedRound {
    RecordHeader header;
    RoundRecord record;
    bool begins_file = false;
};

/// The entries of one round.
class RoundParts {
public:
    /// @param round  follows `before`, and gets its header here
    /// @param part  has the epoch and its grant
    /// @param entry_bytes_max  as ReplicatedLog::entry_bytes_max()
    RoundParts(LoggedRound& round, const Position& before, const LogEntry& part, std::size_t entry_bytes_max);
    /// False if the round would be cut into smaller pieces for this limit.
    [[nodiscard]] bool fits(std::size_t entry_bytes_max) const;
    [[nodiscard]] std::size_t count() const { return entries_.size(); }
    /// A new entry for each append. Its piece is compressed only once. @param number  from 0
    [[nodiscard]] const Blob& entry(std::size_t number, const LogLink& after);

private:
    LogEntry part_;
    std::size_t piece_bytes_;
    Bytes record_;
    std::vector<Blob> entries_;
};

/// Appends the piece that this part has to `record`. `ledger_damaged` if it cannot be decompressed.
[[nodiscard]] Result<void> add_piece(const LogEntry& part, Bytes& record);
/// `ledger_damaged` if the record is not that of the round after `before`.
[[nodiscard]] Result<LoggedRound> decode_round(BytesView record, const Position& before, bool begins_file);

}  // namespace anel
