// Authenticates peers by their public keys. libzmq consults this handler during every CURVE handshake (ZAP, ZeroMQ RFC
// 27), and accepts only the peers that it approves.
//
// For example, node 3 has just started and connects with a key that this node does not know yet. The request waits
// until the registry has been read again, and node 3 is then accepted.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "ring/core/node_register.hpp"
#include "ring/transport/client_keys.hpp"
#include "ring/transport/frames.hpp"
#include "ring/transport/guard/refusal_log.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class ZapHandler {
public:
    /// A context can have only one handler at a time. Throws zmq::error_t.
    ZapHandler(zmq::context_t& context, RefusalLog& refusals);
    ZapHandler(const ZapHandler&) = delete;
    ZapHandler& operator=(const ZapHandler&) = delete;
    ~ZapHandler();

    /// Updates the live nodes. From now on, only their keys can connect as nodes.
    void nodes_are(const Registrations& nodes);

    /// Updates the keys that can connect as clients or readers.
    void set_client_keys(ClientKeys keys) { clients_ = std::move(keys); }

    void watch(PollSet& set) { set.add(socket_, readable_); }
    /// Responds to pending authentication requests.
    void receive();
    /// Whether a peer with an unknown key is waiting for nodes_are(). It may be a node that has started since the last
    /// call.
    [[nodiscard]] bool waits_for_register() const { return unknown_.has_value(); }

private:
    /// An authentication request from libzmq.
    struct Question {
        Blob id;
        std::string domain;
        std::string address;
        std::string key;  ///< the peer's public key; empty if the request was malformed
    };
    [[nodiscard]] static Question read(const Received& received);
    void answer(const Question& question);
    void answer_about_client(const Question& question);
    void send(const Question& question, std::string_view status, std::string_view text, std::string_view user = {});

    Socket socket_;
    bool readable_ = false;
    std::set<std::string> keys_;  ///< the public keys of live nodes
    ClientKeys clients_;
    RefusalLog& refusals_;
    std::optional<Question> unknown_;
    std::chrono::steady_clock::time_point next_poll_{};
};

}  // namespace anel
