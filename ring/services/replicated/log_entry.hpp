// The entries of a replicated log. docs/reference/machines.md has the layout.
#pragma once

#include <optional>
#include <vector>

#include "common/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The version of the layout. A log has entries of one version only.
inline constexpr std::uint8_t entry_format = 5;

/// Names an entry and, as each entry names the one before, all that counted before it. All 0: the log begins here.
struct LogLink {
    std::uint64_t position = 0;
    std::uint64_t hash = 0;  ///< of the entry's fields
    friend bool operator==(const LogLink&, const LogLink&) = default;
};

struct LogEntry {
    enum class Kind : std::uint8_t {
        grant = 1,    ///< begins an epoch. Rounds of earlier epochs do not count after it
        part = 2,     ///< of a round. A round counts when all its parts are there, before the next grant
        barrier = 3,  ///< has no content; a node reads up to it to know that it has read everything before
    };
    Kind kind = Kind::barrier;
    Epoch epoch;                ///< as its writer knew it; for a grant, the new one
    std::uint64_t granted = 0;  ///< position of that epoch's grant
    std::uint64_t writer =
        0;        ///< of a grant: a random number, by which its writer knows it. Of a part: its record's hash
    Round round;  ///< of a part: its round. Otherwise the last round that its writer had read
    std::uint64_t hash = 0;    ///< of the record of the round before, or of that last round (record.hpp)
    bool begins_file = false;  ///< the round begins a new file of the output
    bool exact = false;        ///< of a barrier: its writer had read everything before it, and no round was half there
    bool compressed = false;   ///< `bytes` is a frame of Zstandard
    std::uint32_t part = 0;    ///< from 0
    std::uint32_t parts = 0;
    BytesView bytes{};  ///< of a part: its piece of the record
    LogLink after{};    ///< the last entry that counted, as its writer knew it
    /// Random, and new for each append. Otherwise an entry of a log that was lost could come to the same position of
    /// the next one, where it does not count, and links to it would seem to fit.
    std::uint64_t nonce = 0;

    /// A barrier that is not exact may land anywhere, and never counts.
    [[nodiscard]] bool may_count() const { return kind != Kind::barrier || exact; }
    /// Whether it counts, if `last` is the last entry before it that does.
    [[nodiscard]] bool continues(const LogLink& last) const { return may_count() && after == last; }
    /// Whether it says which round the log has reached here, if it counts.
    [[nodiscard]] bool is_anchor() const { return may_count() && part == 0; }
};

[[nodiscard]] Blob encode(const LogEntry& entry);
/// @param entry  encoded
[[nodiscard]] LogLink link_to(std::uint64_t position, const Blob& entry);
/// None: it is no entry, or its checksum is wrong. `bytes` points into the argument.
[[nodiscard]] std::optional<LogEntry> decode_log_entry(BytesView bytes);

}  // namespace anel
