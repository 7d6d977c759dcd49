// The entries of a replicated log. docs/reference/machines.md has the layout.
#pragma once

#include <optional>
#include <vector>

#include "common/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The layout version. All entries in a log have the same version.
inline constexpr std::uint8_t entry_format = 5;

/// Identifies an entry and, through the hash chain, all valid entries before it. All zeros marks the start of the log.
struct LogLink {
    std::uint64_t position = 0;
    std::uint64_t hash = 0;  ///< the hash of the entry's fields
    friend bool operator==(const LogLink&, const LogLink&) = default;
};

struct LogEntry {
    enum class Kind : std::uint8_t {
        grant = 1,    ///< starts an epoch; later entries from older epochs are ignored
        part = 2,     ///< part of a round, which is valid only if all its parts precede the next grant
        barrier = 3,  ///< an empty entry; a node that has read its own barrier has read all earlier entries
    };
    Kind kind = Kind::barrier;
    Epoch epoch;                ///< the writer's current epoch, or the new epoch for a grant
    std::uint64_t granted = 0;  ///< position of that epoch's grant
    /// For a grant, a random number that identifies the writer. For a part, the hash of its record.
    std::uint64_t writer = 0;
    Round round;  ///< for a part, its round; otherwise the last round that the writer had read
    /// For a part, the hash of the previous round's record (record.hpp). For other entries, the hash of the record of
    /// `round`.
    std::uint64_t hash = 0;
    bool begins_file = false;  ///< the round starts a new output file
    bool exact = false;        ///< the barrier's writer had read all earlier entries, and no round was incomplete
    bool compressed = false;   ///< `bytes` is a Zstandard frame
    std::uint32_t part = 0;    ///< zero-based
    std::uint32_t parts = 0;
    BytesView bytes{};  ///< a part's slice of the record
    LogLink after{};    ///< the last valid entry known to the writer
    /// A new random value for each append. Without it, an entry from a lost log could land at the same position in the
    /// replacement log. It would be invalid there, but links to it would appear to match.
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

}  // namespace anel
