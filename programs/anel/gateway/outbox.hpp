// Holds the gateway's requests until their messages are durable, and then responds.
//
// 1. A request can be rejected only before its first message is pushed.
// 2. A request is kept even if its connection closes, because a push cannot be undone.
// 3. The ring recognizes repeats by their idempotency key, so nothing is remembered after the response.
#pragma once

#include <list>
#include <map>
#include <vector>

#include "anel/client.hpp"
#include "anel/ids.hpp"
#include "common/http/message.hpp"
#include "common/http/server.hpp"
#include "programs/anel/gateway/body.hpp"

namespace anel::command {

// The 200 response to a request whose messages are durable.

class Receipt {
public:
    /// Records the sequence number of the request's next message. Pass 0 if the number is unknown.
    void add(Sequence sequence);
    [[nodiscard]] std::uint64_t count() const { return count_; }
    /// @param lists_all  list the sequences even if that makes the response long
    [[nodiscard]] HttpResponse answer(const Body::Irregular& irregular, bool lists_all) const;

private:
    /// A run of consecutive sequence numbers. If `first` is 0, the numbers are unknown.
    struct Run {
        std::uint64_t first = 0;
        std::uint64_t count = 0;
        [[nodiscard]] std::uint64_t at(std::uint64_t index) const { return first == 0 ? 0 : first + index; }
    };
    /// Returns a generator for HttpResponse::rest that produces the list of sequence numbers in pieces, followed by the
    /// closing brackets.
    [[nodiscard]] std::function<std::string()> list() const;

    std::vector<Run> runs_;
    std::uint64_t count_ = 0;
};

/// The sender name used when the gateway has no tokens.
inline constexpr const char* anonymous_sender = "anonymous";

struct PostedRequest {
    std::string sender;  ///< the name of the bearer token that authenticated the request
    std::string scope;   ///< the name that the idempotency key belongs to; empty if the gateway has no tokens
    Body body;
};

/// A connection that is waiting for a request's response.
struct Waiter {
    std::shared_ptr<HttpExchange> exchange;
    bool wants_all_sequences = false;
};

/// Runs on the server's thread. Each sender has its own client, whose id is `PREFIX/SENDER/RANDOM`.
class Outbox {
public:
    struct Limits {
        std::size_t requests = 0;     ///< the maximum number of waiting connections
        std::size_t bytes = 0;        ///< the maximum total size of their bodies
        std::size_t small_bytes = 0;  ///< extra space reserved for small requests
    };
    /// Called with each request that becomes durable, and its message count.
    using OnStored = std::function<void(const PostedRequest&, std::uint64_t messages)>;

    /// @param client  the options for all clients; `client_id` is the prefix, including the slash
    Outbox(HttpServer& server, client::Options client, Limits limits, OnStored on_stored);
    /// Returns the maximum length of a sender name with this prefix.
    [[nodiscard]] static std::size_t name_bytes_max(const std::string& prefix);

    /// Queues the request, or responds immediately if it is empty or cannot be accepted.
    void submit(PostedRequest request, Waiter waiter);
    /// Returns whether the ring is available. Starts the anonymous sender's client if necessary.
    [[nodiscard]] bool is_ready();
    /// Stops the clients of senders that have no pending requests and are no longer needed.
    void drop_senders(const std::function<bool(const std::string& sender)>& is_needed);
    /// Ends the sessions of all clients, so that the ring can forget them. There must be no pending requests.
    void close();

    [[nodiscard]] std::size_t held_requests() const { return held_requests_; }
    /// How long the oldest request has been held.
    [[nodiscard]] std::chrono::seconds longest_wait() const;
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
    [[nodiscard]] std::uint64_t joined_requests() const { return joined_requests_; }

private:
    struct Held {
        PostedRequest request;
        std::vector<Waiter> waiters;  ///< the original and its repeats, oldest first
        std::size_t bytes = 0;        ///< counted in `held_bytes_`
        std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();
        client::Ordinal first{};   ///< the ordinal of the first message; the rest are consecutive
        std::uint64_t pushed = 0;  ///< the number of messages pushed
        Receipt receipt{};         ///< the outcomes received so far
        std::string error{};       ///< set if any message is not known to be durable
        std::uint64_t parts = 0;   ///< with a key, the number of durable parts; `first` is then the part in flight
        Instance instance{};       ///< with a key, the client's instance when the first part was pushed
    };
    using HeldList = std::list<Held>;
    struct Sender {
        client::Client client;
        HeldList waiting{};  ///< requests that do not fit in the client's queue yet; the first may be partly pushed
        HeldList pushed{};
        HeldList keyed{};  ///< requests with a key that have a part in flight
    };

    client::Expected<Sender*> sender_named(const std::string& name);
    [[nodiscard]] static Held* find_original(Sender& sender, const Body& body);
    [[nodiscard]] bool make_room_for_waiter();
    void push_waiting(Sender& sender);
    void push_part(Sender& sender, HeldList::iterator held);
    [[nodiscard]] static std::optional<HttpResponse> push_batch(client::Client& client, Held& held);
    void poll_later();
    void settle(const std::string& name, const client::Settled& run);
    void settle_part(Sender& sender, HeldList::iterator held, const client::Settled& run);
    void answer_settled(Sender& sender);
    /// Responds with the receipt, or with the error if there is one.
    void finish(HeldList& list, HeldList::iterator held);
    void refuse(HeldList& list, HeldList::iterator held, const HttpResponse& answer);
    void release(HeldList& list, HeldList::iterator held);

    HttpServer& server_;
    const client::Options client_options_;
    const Limits limits_;
    const OnStored on_stored_;
    std::map<std::string, Sender> senders_;
    std::size_t waiters_ = 0;
    std::size_t held_requests_ = 0;
    std::size_t held_bytes_ = 0;
    bool is_poll_due_ = false;
    std::uint64_t joined_requests_ = 0;
};

}  // namespace anel::command
