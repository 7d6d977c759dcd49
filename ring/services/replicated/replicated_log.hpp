// A log that a distributed engine stores on several machines: all that Anel needs of one. ring/services/replicated/nats has it
// on NATS JetStream.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "anel/ids.hpp"
#include "common/blob.hpp"
#include "common/result.hpp"

namespace anel {

/// Entries have positions from 1 on, without gaps. What a reader has seen never changes and never vanishes, and is on
/// the disks of a majority of the engine's machines.
class ReplicatedLog {
public:
    struct Entry {
        std::uint64_t position = 0;
        Blob bytes;
        /// It was to be appended at another position, so the replica that has it should have refused it. From such an
        /// entry on, the engine's replicas differ.
        bool misplaced = false;
    };
    /// The entries that can still be read; `last` is below `first` if there are none.
    struct Range {
        std::uint64_t first = 1;
        std::uint64_t last = 0;
    };

    ReplicatedLog() = default;
    ReplicatedLog(const ReplicatedLog&) = delete;
    ReplicatedLog& operator=(const ReplicatedLog&) = delete;
    virtual ~ReplicatedLog() = default;

    /// The largest entry that the engine takes now. Its operators may change that at any time.
    [[nodiscard]] virtual std::size_t entry_bytes_max() const = 0;
    /// How many connections to the engine there have been. Servers that were put back have ended the one before.
    [[nodiscard]] virtual std::uint64_t connections() const = 0;
    /// Begins to append the entry right after `position`, if the log ends there. Entries reach the log in the order of
    /// these calls, and each is judged alone: one may be taken although the one before was refused.
    virtual void begin_append(const Blob& entry, std::uint64_t position) = 0;
    /// Waits for the appends that were begun since the last call. That may take seconds.
    ///
    /// For example, the log ends at position 7. Node 0 appends after 7, and so does node 1, which was slower: it gets
    /// 0. If no answer comes to node 0, it gets 0, too. It appends the same bytes again until it has read position 8,
    /// which says whose entry that is.
    /// @return how many are there, from the first one on. Of the others nobody knows: they may be there, or come later,
    ///         or never.
    [[nodiscard]] virtual std::size_t finish_appends() = 0;
    /// Appends the entry wherever the log ends. @return its position; none: nobody knows, as above.
    [[nodiscard]] virtual std::optional<std::uint64_t> append(const Blob& entry) = 0;

    /// Which entries there are. Others may have been added since.
    [[nodiscard]] virtual std::optional<Range> range() = 0;
    /// Whose log the engine has under this name now. None: it has none, or does not say.
    [[nodiscard]] virtual std::optional<LedgerId> ledger() { return std::nullopt; }
    /// Reads one entry. None: it could not be read now.
    [[nodiscard]] virtual std::optional<Entry> read(std::uint64_t position) = 0;
    /// From now on next() begins at this position.
    virtual void subscribe_from(std::uint64_t position) = 0;
    /// Waits for the next entry. None: none came within `timeout`. Called by one thread.
    [[nodiscard]] virtual std::optional<Entry> next(std::chrono::milliseconds timeout) = 0;
};

}  // namespace anel
