// Serves durable messages to readers over ZeroMQ, on a dedicated thread.
//
// The feed is independent of its node, and reads the data folder like any other reader (store/read). Readers
// therefore do not slow down the main loop, and a node that has dropped out of the ring still serves them.
#pragma once

#include <atomic>
#include <filesystem>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <zmq.hpp>

#include "common/base/instant.hpp"
#include "common/os/address.hpp"
#include "common/os/keyless_access.hpp"
#include "common/reading/source.hpp"
#include "programs/aneld/feed/cursors_ahead.hpp"
#include "programs/aneld/feed/feed_metrics.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/guard/guard.hpp"

namespace anel {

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
