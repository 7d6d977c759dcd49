// Support for plain text senders, which do not speak the client protocol. Each frame that is not msgpack is one
// message. The node pushes these messages through an internal client with its own session.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "ring/core/clients/rates.hpp"
#include "ring/core/context.hpp"

namespace anel {

/// Returns the id of a node's internal client. The id changes every time the node restarts.
[[nodiscard]] std::string anonymous_client_id(NodeId node, Incarnation incarnation);

/// A placeholder connection. Replies sent to it are delivered to the internal client instead of a socket.
[[nodiscard]] inline const Connection& own_connection() {
    static const Connection connection{};
    return connection;
}

/// The node's internal client. It uses the normal client protocol: it sends frames to Clients, and receives replies
/// through replied().
///
/// For example, a program sends the text "hi" to node 2. The internal client opens a session as `anon:2:...` and pushes
/// "hi" as message 1. A round assigns it ledger sequence 42. When the ack arrives, the program receives `OK 42`.
class OwnClient {
public:
    OwnClient(Context& context, Rates& rates);

    /// Handles one valid plain text message. Returns the request frames to pass to the node.
    [[nodiscard]] std::vector<Blob> text_arrived(const ClientArrived& arrived);
    [[nodiscard]] std::vector<Blob> replied(const ClientReply& reply);
    /// Records the ledger sequences that a round assigned to this client's messages.
    void record_sequences(const RoundResult& result);
    /// Fails all pending messages, because the node has no ring or is shutting down. A rejection guarantees that a
    /// message will never be written, so messages that were already submitted to a round are reported as `unknown`
    /// instead.
    ///
    /// For example, node 1 puts "hi" in a bid and is paused, and node 0 decides the round. When node 1 resumes, it has
    /// no ring and cannot tell whether "hi" is in the ledger.
    /// @param first_unbid  the first message that was never submitted to a round, if any
    void give_up(std::optional<ClientSequence> first_unbid, RejectCode code, const std::string& why);
    /// Returns the sender of each message that has not been answered.
    [[nodiscard]] std::vector<Connection> unanswered() const;

private:
    enum class Greeting {
        none,      ///< no hello has been sent, or it was rejected
        helloed,   ///< waiting for the welcome
        welcomed,  ///< ready to push
    };
    struct Waiting {
        Connection connection;
        ClientSequence sequence;  ///< 0 until the session is open and the message can be numbered
        Blob text;
        Sequence written;  ///< the ledger sequence, or 0 until the message is written
        Sender sender;
        [[nodiscard]] std::size_t cost() const { return text.size() + sizeof(Waiting); }
    };

    [[nodiscard]] Blob hello() const;
    [[nodiscard]] Blob push(const Waiting& waiting) const;
    void release(const Waiting& waiting);
    void refuse_from(ClientSequence first, RejectCode code, const std::string& why);

    Context& context_;
    Rates& rates_;
    std::string client_id_;
    Greeting greeting_ = Greeting::none;
    ClientSequence last_;  ///< the last client sequence assigned to a message
    std::deque<Waiting> waiting_;
    std::size_t waiting_bytes_ = 0;           ///< total size of `waiting_`, including overhead
    std::map<Sender, std::size_t> bytes_of_;  ///< `waiting_bytes_` broken down by sender
};

}  // namespace anel
