// The entries of a replicated log. docs/SCALE.md has the layout.
#pragma once

#include <optional>
#include <vector>

#include "common/blob.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// The version of the layout. A log has entries of one version only.
inline constexpr std::uint8_t entry_format = 3;

struct LogEntry {
    enum class Kind : std::uint8_t {
        grant = 1,    ///< begins an epoch. Rounds of earlier epochs do not count after it
        part = 2,     ///< of a round. A round counts when all its parts are there, before the next grant
        barrier = 3,  ///< says nothing; a node reads up to it to know that it has read everything before
    };
    Kind kind = Kind::barrier;
    Epoch epoch;                ///< as its writer knew it; for a grant, the new one
    std::uint64_t granted = 0;  ///< position of that epoch's grant
    std::uint64_t writer = 0;   ///< of a grant: a random number, by which its writer recognises it
    Round round;                ///< of a part: its round. Otherwise the last round that its writer had read
    std::uint64_t hash = 0;     ///< of the record of the round before, or of that last round (record.hpp)
    bool begins_file = false;   ///< the round begins a new file of the output
    bool exact = false;         ///< of a barrier: its writer had read everything before it, and no round was half there
    bool compressed = false;    ///< `bytes` is a frame of Zstandard
    std::uint32_t part = 0;     ///< from 0
    std::uint32_t parts = 0;
    BytesView bytes{};  ///< of a part: its piece of the record
};

[[nodiscard]] Blob encode(const LogEntry& entry);
/// None: it is no entry, or its checksum is wrong. `bytes` points into the argument.
[[nodiscard]] std::optional<LogEntry> decode_log_entry(BytesView bytes);

}  // namespace anel
