// Holds the requests of a gateway until their messages are durable, and answers them.
//
// 1. A request may be turned away only before its first message is pushed.
// 2. A request stays here when its connection closes, because what was pushed cannot be taken back.
// 3. At most one sender gets a 200 for each request that was pushed.
#pragma once

#include <list>
#include <map>

#include "anel/client.hpp"
#include "ring/services/http/server.hpp"
#include "ring/tools/gateway/receipt.hpp"

namespace anel::command {

struct PostedRequest {
    std::string sender;  ///< the name of its token
    std::string head;    ///< token and URL; a retry has the same
    Body body;
    bool wants_all_sequences = false;
    std::shared_ptr<HttpExchange> exchange;
};

/// Runs on the server's thread. Each sender has a client of its own, whose id is `PREFIX/SENDER/RANDOM`.
class Outbox {
public:
    struct Limits {
        std::size_t requests = 0;     ///< that are held at once
        std::size_t bytes = 0;        ///< of their bodies
        std::size_t small_bytes = 0;  ///< in addition, which uploads cannot take
    };
    /// Gets each request that has become durable, with the number of its messages.
    using OnStored = std::function<void(const PostedRequest&, std::uint64_t messages)>;

    /// @param client  for all clients; its `client_id` is the prefix, with its slash
    Outbox(HttpServer& server, client::Options client, Limits limits, OnStored on_stored);
    /// How long a sender's name may be with this prefix.
    [[nodiscard]] static std::size_t name_bytes_max(const std::string& prefix);

    /// Answers at once, or holds the request.
    void submit(PostedRequest request);
    /// Whether the next request of this sender could be a retry that joins a held one.
    [[nodiscard]] bool expects_retry(const std::string& sender) const;
    /// Starts this sender's client if it has none. @return why the ring does not serve it now; none if it does
    [[nodiscard]] std::optional<std::string> probe(const std::string& sender);
    /// Stops the clients of senders that hold no request and are no longer needed.
    void drop_senders(const std::function<bool(const std::string& sender)>& is_needed);
    /// Ends the sessions of all clients, so that the ring can forget them. No request may be held any more.
    void close();

    [[nodiscard]] std::size_t held_requests() const { return held_requests_; }
    /// How long the oldest request has been held.
    [[nodiscard]] std::chrono::seconds longest_wait() const;
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
    [[nodiscard]] std::uint64_t joined_requests() const { return joined_requests_; }

private:
    struct Held {
        PostedRequest request;
        std::size_t bytes = 0;  ///< counted in `held_bytes_`
        std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();
        client::Ordinal first{};   ///< of its first message; the others follow without a gap
        std::uint64_t pushed = 0;  ///< messages
        Receipt receipt{};         ///< of those that have an outcome
        std::string error{};       ///< why some message is not known to be durable
    };
    using HeldList = std::list<Held>;
    struct Sender {
        std::unique_ptr<client::Client> client;
        HeldList waiting{};  ///< for room in the client's window; the first may be partly pushed
        HeldList pushed{};
    };

    [[nodiscard]] client::Expected<Sender*> sender_named(const std::string& name);
    [[nodiscard]] bool join(Sender& sender, PostedRequest& retry);
    void push_waiting(Sender& sender);
    [[nodiscard]] static std::optional<HttpAnswer> push_batch(client::Client& client, Held& held);
    void poll_later();
    void settle(const std::string& name, const client::Settled& run);
    void answer_settled(Sender& sender);
    void release(HeldList& list, HeldList::iterator held, const HttpAnswer& answer);

    HttpServer& server_;
    const client::Options client_options_;
    const Limits limits_;
    const OnStored on_stored_;
    std::map<std::string, Sender> senders_;
    std::size_t held_requests_ = 0;
    std::size_t held_bytes_ = 0;
    bool is_poll_due_ = false;
    std::uint64_t joined_requests_ = 0;
};

}  // namespace anel::command
