// Plain text. A frame that is no msgpack is one message, and its sender speaks no protocol. The node takes it as a
// client of itself, with a session of its own.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "ring/core/clients/rates.hpp"
#include "ring/core/context.hpp"

namespace anel {

/// The client id under which a node pushes the plain text that it was given. Each incarnation has another one.
[[nodiscard]] std::string anonymous_client_id(NodeId node, Incarnation incarnation);

/// Stands for the connection of the node's own client. What is sent there goes to that client and not to a socket.
[[nodiscard]] inline const Connection& own_connection() {
    static const Connection connection{};
    return connection;
}

/// The node's own client. It speaks the client protocol with the node that it lives in: its frames go to Clients, and
/// the replies come to replied().
///
/// For example, somebody sends the text "hi" to node 2. The client says hello as `anon:2:...`, is welcomed, and pushes
/// "hi" as its message 1. A round gives it the ledger sequence 42. When the ack comes, the sender reads `OK 42`.
class OwnClient {
public:
    OwnClient(Context& context, Rates& rates);

    /// One frame of plain text. @return the frames that this client now sends to its node.
    [[nodiscard]] std::vector<Blob> text_arrived(const ClientArrived& arrived);
    [[nodiscard]] std::vector<Blob> replied(const ClientReply& reply);
    /// A round was applied. Records which ledger sequences it gave to the messages of this client.
    void record_sequences(const RoundResult& result);
    /// This node is in no ring, or leaves it: answers every text that waits. A refusal promises that the text is never
    /// written, so a text that has been in a bid gets `unknown` instead.
    ///
    /// For example, node 1 bids "hi" and is paused. Node 0 decides the round. When node 1 wakes up it has no ring, and
    /// cannot tell whether "hi" is in the ledger.
    /// @param first_unbid  the first message of this client that was never in a bid; none: there is no such message
    void give_up(std::optional<ClientSequence> first_unbid, RejectCode code, const std::string& why);

private:
    enum class Greeting {
        none,      ///< it has not said hello, or was refused
        helloed,   ///< it waits for the welcome
        welcomed,  ///< it may push
    };
    struct Waiting {
        Connection connection;
        ClientSequence sequence;  ///< 0: it has none before the welcome says where numbers begin
        Blob text;
        Sequence written;  ///< its ledger sequence; 0: it is not written yet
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
    ClientSequence last_;  ///< the last one that was given to a message
    std::deque<Waiting> waiting_;
    std::size_t waiting_bytes_ = 0;           ///< of the texts, including their overhead
    std::map<Sender, std::size_t> bytes_of_;  ///< the same for each sender that has a text here
};

}  // namespace anel
