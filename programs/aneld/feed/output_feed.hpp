// Serves durable messages to readers over ZeroMQ, on a dedicated thread.
//
// The feed is independent of its node, and reads the data folder like any other reader (store/read). Readers
// therefore do not slow down the main loop, and a node that has dropped out of the ring still serves them.
#pragma once

#include <zmq.hpp>

#include <atomic>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/instant.hpp"
#include "common/os/address.hpp"
#include "common/os/keyless_access.hpp"
#include "common/reading/cursor.hpp"
#include "common/reading/source.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/guard/guard.hpp"

namespace anel {

/// The feed's metrics. The feed's thread updates them, and other threads read them. Each is a separate atomic, so they do
/// not form a consistent snapshot.
struct FeedMetrics {
    using Metric = std::atomic<std::uint64_t>;
    Metric connections{0};  ///< open reader connections
    Metric waiting{0};      ///< requests currently waiting for messages
    Metric round{0};        ///< the last round that is available to readers
    Metric answers{0};      ///< responses that contained messages
    Metric bytes{0};        ///< total bytes of output sent to readers
    Metric refused{0};      ///< requests that were refused for any reason
    Metric malformed{0};    ///< invalid requests (too many frames, or no envelope delimiter)
    Metric dropped{0};      ///< responses dropped because the reader had disconnected
};

// A reader's cursor can be past the end of this replica for two reasons: the replica is lagging, or all replicas were
// restored to an older state. This class queries the replicated log to distinguish the two cases.
//
// For example, a reader's cursor is at sequence 50, and the replica ends at 30. The feed returns no messages, and asks
// the log for its last round. By the next request, the replica contains that round but still ends at 30. Message 50
// existed before the query, so the replica would contain it by now if it were still in the log. The message has
// therefore been lost.

class CursorsAhead {
public:
    /// Asynchronously queries the replicated log for its last round.
    using AskLog = std::function<void(std::shared_ptr<std::promise<Round>>)>;
    explicit CursorsAhead(AskLog ask) : ask_{std::move(ask)} {}

    /// Whether the message at `cursor` is known to be lost. Returns false while the outcome is uncertain.
    /// @param cursor  a position past the end of the folder
    /// @param last  the folder's last round
    [[nodiscard]] bool is_lost(const Cursor& cursor, Round last, Instant now);

private:
    AskLog ask_;
    /// Maps each cursor (sequence and hash) to the result of the first log query made after that cursor was received.
    /// The future is invalid until the query is sent.
    std::map<std::pair<Sequence, std::uint64_t>, std::shared_future<Round>> shown_;
    std::shared_ptr<std::promise<Round>> asked_;  ///< kept alive to avoid a broken_promise exception
    std::shared_future<Round> answer_;
    Instant ask_at_{};
};

struct FeedOptions {
    std::filesystem::path folder;     ///< the data folder
    Endpoint at;                      ///< the address to listen on; see listening_hosts()
    std::function<Instant()> now;     ///< called on the feed's thread
    std::size_t connections;          ///< maximum number of connections
    std::size_t bytes_in_flight_max;  ///< maximum bytes in flight to all readers
    CursorsAhead::AskLog ask_log{};   ///< empty unless the folder is a replica
    ClientKeys keys;                  ///< the initial keys; see set_client_keys()
    bool needs_key = false;           ///< require a key even if none has been created
    FindStranger find_stranger{};     ///< see PublicPort::Options
    FeedMetrics& metrics;             ///< must outlive the feed
    Guard& guard;                     ///< must outlive the feed
    /// See FolderReader's constructor. Must outlive the feed.
    const std::atomic<Round>& known_durable;
    /// Returns the last round that a replica must have to be current, or 0. Called on the feed's thread.
    std::function<Round()> known_round = [] { return Round{}; };
    /// Returns why the folder may be out of date, or an empty string if it is current. Called on the feed's thread.
    std::function<std::string_view()> why_stale;
    /// Reports that this message could not be served because the folder is damaged. Called on the feed's thread.
    std::function<void(Sequence)> found_damage = [](Sequence) {};
    /// Checks that this folder may store the cursor of a named reader. Called on the commit thread, which holds the
    /// returned lock until the cursor is stored.
    std::function<ReadResult<std::unique_lock<std::mutex>>(const CommitCursor&)> admit_reader{};
};

class OutputFeed {
public:
    /// Fails with `address_in_use` if the port is taken, or with `bad_configuration` for any other socket error.
    static Result<std::unique_ptr<OutputFeed>> start(zmq::context_t& context, const FeedOptions& options);
    /// Updates the set of authorized client keys. Thread-safe.
    virtual void set_client_keys(const ClientKeys& keys) = 0;
    /// Rejects all waiting readers, so that they fail over to another node immediately.
    virtual ~OutputFeed() = default;
    OutputFeed(const OutputFeed&) = delete;
    OutputFeed& operator=(const OutputFeed&) = delete;

protected:
    OutputFeed() = default;
};

}  // namespace anel
