// One libnats connection to one server, with timeouts that follow the steady clock.
//
// libnats times its waits and pings by the wall clock, so they stop for an hour if that clock is set back by an hour
// (seen with 3.4.1). We therefore receive messages through callbacks, and do all the waiting ourselves.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "store/replication/nats/nats.hpp"
#include "store/replication/nats/nats_text.hpp"

namespace anel {

/// A message to be sent.
struct NatsOutgoing {
    std::string subject;
    std::string_view text{};
    std::string reply_to{};
    std::vector<std::pair<const char*, std::string>> headers{};
};

/// Holds the messages of a subscription, or the response to a request. Thread-safe.
class NatsQueue {
public:
    using Time = std::chrono::steady_clock::time_point;

    /// Drops the message if 256 MiB are unread. A null message closes the queue.
    void push(NatsMessage message);
    /// Makes the current or the next wait() or pop() return at once.
    void interrupt();
    /// Waits until pop() would not block. Returns false on timeout.
    [[nodiscard]] bool wait(Time until);
    /// Returns null on timeout, if the queue is closed, or if a request had no responders.
    [[nodiscard]] NatsMessage pop(Time until);
    /// Like pop(), for a response from JetStream.
    [[nodiscard]] std::optional<JetStreamAnswer> pop_answer(Time until);
    /// Waits until `count` messages have been pushed in total, or the queue is closed.
    void wait_for_total(std::int64_t count);

private:
    std::mutex mutex_;  ///< guards the members below
    std::condition_variable changed_;
    std::deque<NatsMessage> messages_;
    std::size_t bytes_ = 0;
    std::int64_t total_ = 0;
    bool is_closed_ = false;
    bool is_interrupted_ = false;
};

/// Thread-safe.
class NatsSocket {
public:
    /// Runs on a libnats thread. It receives null when the subscription or the connection ends.
    using Handler = std::function<void(NatsMessage)>;

    /// @param server  one of EngineAddress::servers
    NatsSocket(NatsHandle handle, std::string server);
    NatsSocket(const NatsSocket&) = delete;
    NatsSocket& operator=(const NatsSocket&) = delete;
    ~NatsSocket() { close(); }

    [[nodiscard]] const std::string& server() const { return server_; }
    /// The server's `max_payload`, which includes headers.
    [[nodiscard]] std::size_t payload_bytes_max() const;
    /// Changes whenever the server restarts.
    [[nodiscard]] std::string server_id() const;
    /// Returns the server's last rejection on this connection, or an empty string.
    [[nodiscard]] std::string refusal() const;

    /// Returns false if the message was not sent. A true result does not guarantee delivery.
    bool publish(const NatsOutgoing& outgoing);
    /// Sends a request, and returns the queue that receives its response.
    [[nodiscard]] std::shared_ptr<NatsQueue> request(NatsOutgoing outgoing);
    /// Returns null and closes the connection on failure.
    [[nodiscard]] NatsSubscription subscribe(const std::string& subject, Handler handler);
    void unsubscribe(NatsSubscription subscription);

    /// Makes a round trip to the server, and returns whether it succeeded. Closes the connection on timeout.
    bool ping(std::chrono::milliseconds timeout);
    /// Whether a ping has timed out.
    [[nodiscard]] bool has_timed_out() const { return has_timed_out_; }
    /// Wakes all threads that are waiting for a message.
    void close() { natsConnection_Close(handle_.get()); }
    [[nodiscard]] bool is_closed() const { return natsConnection_IsClosed(handle_.get()); }

private:
    class Requests;

    NatsHandle handle_;
    std::string server_;
    std::atomic<bool> has_timed_out_ = false;
    std::shared_ptr<Requests> requests_;  ///< shared with the handler of `responses_`
    NatsSubscription responses_;
    std::mutex mutex_;  ///< guards retired_
    /// Ended subscriptions. We delay freeing them, because the library's reader thread may be about to use them.
    std::deque<NatsSubscription> retired_;
};

/// Returns a unique reply subject.
[[nodiscard]] std::string new_inbox();

// Finds out whether a server can reach the leaders of a ledger's streams.
//
// Pings cannot show this, because a server that is cut off from its cluster still answers them. If it was the leader, it
// even goes on responding as the leader for up to 20 s (seen with nats-server 2.15.1).

/// What one server can reach.
struct NatsReach {
    /// Identifies the log's leader and its term. It is empty if there is no leader, and unset if there was no response.
    std::optional<std::string> leader;
    bool log = false;   ///< the leader is in contact with a majority, or the cluster confirms that there is no log
    bool keys = false;  ///< the same for the key stream, except that its majority is not checked

    /// A slow leader looks the same through every server, so slowness never makes one server better than another.
    [[nodiscard]] bool is_better_than(const NatsReach& other) const {
        const bool has_same_leader = leader == other.leader && leader != "";
        return log && ((!other.log && !has_same_leader) || (keys && !other.keys));
    }
};

/// The latest responses about the two streams, through each server. Several parts of a node need them every second, and
/// only the first has to ask. Use them only for monitoring, because they may be out of date. Thread-safe.
class RecentAnswers {
public:
    void put(const std::string& server, const std::string& subject, NatsQueue::Time asked_at,
             const JetStreamAnswer& answer);
    [[nodiscard]] std::optional<JetStreamAnswer> get(const std::string& server, const std::string& subject);

private:
    std::mutex mutex_;
    std::map<std::pair<std::string, std::string>, std::pair<NatsQueue::Time, JetStreamAnswer>> answers_;
};

[[nodiscard]] std::string log_info_subject(const EngineAddress& address);
[[nodiscard]] std::string key_read_subject(const EngineAddress& address);

class NatsProbe {
public:
    /// Sends the requests that `recent` cannot answer, without waiting.
    NatsProbe(NatsSocket& socket, const EngineAddress& address, RecentAnswers& recent);
    /// Waits for the responses. Call this only once.
    [[nodiscard]] NatsReach result(NatsQueue::Time until);

private:
    using Response = std::function<std::optional<JetStreamAnswer>(NatsQueue::Time until)>;
    [[nodiscard]] static Response ask(NatsSocket& socket, const NatsOutgoing& request, RecentAnswers& recent);

    Response log_;
    Response keys_;
};

/// Probes two servers at the same moment, and returns whether `other` reaches a leader that `current` does not.
/// @param timeout  for the responses of `other`. Those of `current` may take as long again.
[[nodiscard]] bool reaches_more(NatsSocket& other, NatsSocket& current, const EngineAddress& address,
                                std::chrono::milliseconds timeout);

}  // namespace anel
