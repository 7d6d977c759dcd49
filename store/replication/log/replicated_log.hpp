// The interface that Anel needs from a distributed log. store/replication/nats implements it on NATS JetStream.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>

#include "anel/ids.hpp"
#include "common/base/blob.hpp"
#include "common/base/result.hpp"

namespace anel {

/// Positions start at 1 and have no gaps. Once an entry has been read, it is on disk on a majority of servers and never
/// changes or disappears.
class ReplicatedLog {
public:
    struct Entry {
        std::uint64_t position = 0;
        Blob bytes;
        /// Whether the server stored this entry even though its expected-position condition was not met. If so, the
        /// servers' replicas differ from this entry onward.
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

    /// The engine's current entry size limit. Operators can change it at any time.
    [[nodiscard]] virtual std::size_t entry_bytes_max() const = 0;
    /// The number of connections opened so far. If it has not changed, the servers cannot have been restored from a
    /// snapshot, because a restore always breaks the connection.
    [[nodiscard]] virtual std::uint64_t connections() const = 0;
    /// Starts an append that succeeds only if the log ends at `position`. Entries arrive in call order, but are checked
    /// independently, so one may be accepted even though the previous one was rejected.
    virtual void begin_append(const Blob& entry, std::uint64_t position) = 0;
    /// Waits for the appends started since the last call, which may take seconds.
    ///
    /// For example, nodes 0 and 1 both append after position 7. Node 1 loses the race, so its call returns 0. Node 0's
    /// call also returns 0 if the ack is lost. Node 0 then retries until it has read position 8, which shows whose
    /// entry was stored.
    /// @return the number of appends that were confirmed before the first failure or timeout. The outcome of the
    ///     remaining appends is unknown, and they may still be stored later.
    [[nodiscard]] virtual std::size_t finish_appends() = 0;
    /// Appends the entry unconditionally. Returns its position, or nullopt if the outcome is unknown.
    /// Each such entry makes the holder's pending append fail, so this waits for slow servers instead of inviting a retry.
    [[nodiscard]] virtual std::optional<std::uint64_t> append(const Blob& entry) = 0;

    /// Returns the range of stored entries. More may have been appended since.
    [[nodiscard]] virtual std::optional<Range> range() = 0;
    /// Returns the id of the ledger currently stored under this name, or nullopt if it is missing or unknown.
    [[nodiscard]] virtual std::optional<LedgerId> ledger() { return std::nullopt; }
    /// Reads one entry. Returns nullopt if it is currently unavailable.
    [[nodiscard]] virtual std::optional<Entry> read(std::uint64_t position) = 0;
    /// Makes next() continue from this position.
    virtual void subscribe_from(std::uint64_t position) = 0;
    /// Waits for the next entry, and returns nullopt on timeout. Call from one thread only.
    [[nodiscard]] virtual std::optional<Entry> next(std::chrono::milliseconds timeout) = 0;
};

}  // namespace anel
