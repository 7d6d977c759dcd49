// Decides who may connect to this node: as another node, or as a client or reader that needs a key. libzmq asks
// here in every such handshake (ZAP, ZeroMQ's RFC 27), and lets nobody in without an answer.
//
// For example, node 3 has just started and connects. Its key is not among those that this node knows, so the question
// waits until the register has been read again. Then the key is there, and node 3 is let in.
#pragma once

#include <chrono>
#include <optional>
#include <set>
#include <string>

#include "ring/core/node_register.hpp"
#include "ring/services/keys/client_keys.hpp"
#include "ring/transport/frames.hpp"
#include "ring/transport/guard/refusal_log.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class ZapHandler {
public:
    /// A context has one handler. Throws zmq::error_t.
    ZapHandler(zmq::context_t& context, RefusalLog& refusals);

    /// Sets the living nodes. From now on, only their keys are let in as nodes.
    void nodes_are(const Registrations& nodes);

    /// Sets the clients that have keys. From now on, only these are let in as clients or readers.
    void clients_are(ClientKeys keys) { clients_ = std::move(keys); }

    void watch(PollSet& set) { set.add(socket_, readable_); }
    /// Answers the questions that have come.
    void receive();
    /// Whether a peer with an unknown key waits for nodes_are(). It may be a node that has started since the last call.
    [[nodiscard]] bool waits_for_register() const { return unknown_.has_value(); }

private:
    /// A question of libzmq.
    struct Question {
        Blob id;
        std::string domain;
        std::string address;
        std::string key;  ///< of the peer that connects; empty: the question could not be read
    };
    [[nodiscard]] static Question read(const Received& received);
    void answer(const Question& question);
    void answer_about_client(const Question& question);
    void send(const Question& question, std::string_view status, std::string_view text, std::string_view user = {});

    Socket socket_;
    bool readable_ = false;
    std::set<std::string> keys_;  ///< of nodes
    ClientKeys clients_;
    RefusalLog& refusals_;
    std::optional<Question> unknown_;
    std::chrono::steady_clock::time_point next_poll_{};
};

}  // namespace anel
