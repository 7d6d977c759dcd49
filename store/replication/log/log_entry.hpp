// The entries of a replicated log. docs/internals/replicated-log.md has the layout.
#pragma once

#include <optional>
#include <vector>

#include "common/base/blob.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/record.hpp"

namespace anel {

/// The hint for an entry that the servers returned corrupted.
inline constexpr auto corrupt_log_hint = "restart this node; if the error recurs, check the disks of the NATS servers";

/// The layout version. All entries in a log have the same version.
inline constexpr std::uint8_t entry_format = 5;

/// Identifies an entry. Entries form a hash chain, so a link also identifies all valid entries before it. A link whose
/// fields are zero refers to the start of the log.
struct LogLink {
    std::uint64_t position = 0;
    std::uint64_t hash = 0;  ///< the hash of the entry's fields
    friend bool operator==(const LogLink&, const LogLink&) = default;
};

struct LogEntry {
    enum class Kind : std::uint8_t {
        grant = 1,    ///< starts an epoch; later entries from older epochs are ignored
        part = 2,     ///< one piece of a round; the round is discarded if a grant comes before its last piece
        barrier = 3,  ///< an empty entry that a node appends to find the current end of the log
    };
    Kind kind = Kind::barrier;
    Epoch epoch;                ///< the writer's current epoch, or the new epoch for a grant
    std::uint64_t granted = 0;  ///< the log position of the grant that started the writer's current epoch
    /// For a grant, a random number that identifies the writer. For a part, the hash of its record.
    std::uint64_t writer = 0;
    Round round;  ///< the round that a part belongs to; for other entries, the last round that the writer had read
    /// The record hash (see record.hpp) of the last complete round. For a part, this is the round before `round`. For
    /// other entries, it is `round` itself.
    std::uint64_t hash = 0;
    bool begins_file = false;  ///< the round starts a new output file
    bool exact = false;        ///< the barrier's writer had read all earlier entries, and no round was incomplete
    bool compressed = false;   ///< `bytes` is a Zstandard frame
    std::uint32_t part = 0;    ///< the zero-based index of this part within its round
    std::uint32_t parts = 0;
    BytesView bytes{};  ///< a part's slice of the record
    LogLink after{};    ///< the last valid entry known to the writer
    /// A random value that makes each append unique. Without it, a retry after a rollback could store an identical
    /// entry at the same position in the restored log. That entry would be invalid, but links to the original entry
    /// would still match it.
    std::uint64_t nonce = 0;

    /// A barrier without `exact` may be appended at any position, so it is never part of the chain of valid entries.
    [[nodiscard]] bool may_count() const { return kind != Kind::barrier || exact; }
    /// Whether this entry is valid, given that `last` is the last valid entry before it.
    [[nodiscard]] bool continues(const LogLink& last) const { return may_count() && after == last; }
    /// Whether this entry, if valid, records which round the log has reached.
    [[nodiscard]] bool is_anchor() const { return may_count() && part == 0; }
};

[[nodiscard]] Blob encode(const LogEntry& entry);
/// @param entry  the encoded entry
[[nodiscard]] LogLink link_to(std::uint64_t position, const Blob& entry);
/// Returns nullopt if the entry is malformed or fails its checksum. The result's `bytes` points into the argument.
[[nodiscard]] std::optional<LogEntry> decode_log_entry(BytesView bytes);

// Splits a round into log entries, and reassembles it.
//
// For example, a 2 MB record is split into three pieces. Each is compressed separately, so the servers can store the
// first piece while this node compresses the second.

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
