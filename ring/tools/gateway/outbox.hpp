// Holds the requests of a gateway until their messages are durable, and answers them.
//
// 1. A request is pushed whole or not at all, and only before that may it be turned away.
// 2. A request stays here when its connection closes, because what was pushed cannot be taken back.
// 3. At most one sender gets a 200 for each request that was pushed.
#pragma once

#include <list>
#include <map>

#include "anel/client.hpp"
#include "ring/services/http/server.hpp"
#include "ring/tools/gateway/body.hpp"

namespace anel::command {

struct PostedRequest {
    std::string sender;  ///< the name of its token
    std::string head;    ///< token, URL and encoding; a retry has the same
    std::string body;    ///< as it came
    BodyFormat format;
    std::shared_ptr<HttpExchange> exchange;
};

/// Runs on the server's thread. Each sender has a client of its own, whose id is `PREFIX/SENDER/RANDOM`.
class Outbox {
public:
    struct Limits {
        std::size_t body_bytes = 0;  ///< of one body, after decompression
        std::size_t requests = 0;    ///< that are held at once
        std::size_t bytes = 0;       ///< of memory for them
    };
    struct Counters {
        std::uint64_t joined = 0;                        ///< retries that joined a held request
        std::map<std::string, std::uint64_t> durable{};  ///< messages, by sender
    };

    /// @param client  for all clients; its `client_id` is the prefix, with its slash
    Outbox(HttpServer& server, client::Options client, Limits limits);
    /// How long a sender's name may be with this prefix.
    [[nodiscard]] static std::size_t name_bytes_max(const std::string& prefix);

    /// Answers at once, or holds the request.
    void submit(PostedRequest request);
    /// Starts this sender's client if it has none. @return why the ring does not serve it now; none if it does
    [[nodiscard]] std::optional<std::string> probe(const std::string& sender);
    /// Stops the clients of senders that hold no request and are no longer needed.
    void drop_senders(const std::function<bool(const std::string& sender)>& is_needed);
    /// Ends the sessions of all clients, so that the ring can forget them. No request may be held any more.
    void close();

    [[nodiscard]] std::size_t held_requests() const { return held_requests_; }
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }
    [[nodiscard]] const Counters& counters() const { return counters_; }

private:
    struct Held {
        PostedRequest request;
        BodyMessages unpushed;
        std::size_t bytes = 0;  ///< of memory, with the client's copy
        client::Taken taken{};
        std::size_t unsettled = 0;
        std::vector<Sequence> sequences{};  ///< 0: not known
        std::string error{};                ///< why some message is not known to be durable
    };
    using HeldList = std::list<Held>;
    struct Sender {
        std::unique_ptr<client::Client> client;
        HeldList waiting{};  ///< until a node has told the client its limit for a message
        HeldList pushed{};
    };

    [[nodiscard]] client::Expected<Sender*> sender_named(const std::string& name);
    [[nodiscard]] bool join(Sender& sender, PostedRequest& retry);
    void push_waiting(Sender& sender);
    [[nodiscard]] static std::optional<HttpAnswer> push(client::Client& client, Held& held);
    void poll_later();
    void settle(const std::string& name, const client::Settled& run);
    void release(HeldList& list, HeldList::iterator held, const HttpAnswer& answer);

    HttpServer& server_;
    const client::Options client_options_;
    const Limits limits_;
    std::map<std::string, Sender> senders_;
    std::size_t held_requests_ = 0;
    std::size_t held_bytes_ = 0;
    bool is_poll_due_ = false;
    Counters counters_;
};

}  // namespace anel::command
