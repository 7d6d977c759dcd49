// The clients that have said hello at this node, and what the node remembers of each.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "ring/core/io.hpp"
#include "ring/core/sessions.hpp"

namespace anel {

/// What the clients of one sender have in the queue together.
struct SenderShare {
    Sender sender;
    std::size_t clients = 0;
    std::size_t bytes = 0;
    std::uint64_t turn = 0;  ///< of their last request
};

/// One instance of a client id at this node.
struct NodeClient {
    enum class Greeting {
        none,      ///< has to say hello (again)
        asking,    ///< in Hellos: its session is looked up when the table is known to be fresh
        proposed,  ///< its hello is in the queue or in a bid
        decided,   ///< in Hellos: the hello's round is closed, and the next poll shows whether it is welcome
        welcomed,  ///< may push
    };

    std::string client_id;
    Instance instance;
    Connection connection;  ///< the one that said the last hello, with the envelope of the last request
    /// Another connection that has said the same hello. It gets the answer, too, and the first push decides between them.
    std::optional<Connection> rival;
    Greeting greeting = Greeting::none;
    ClientSequence sent;                ///< the highest one it ever pushed, as its hello said
    Round continues;                    ///< the session epoch that its hello continues; 0: it may start a new one
    Round session_epoch;                ///< of the session under which its batches are accepted
    std::optional<SessionEntry> ended;  ///< if that session is over: as it was at its end
    ClientSequence accepted;            ///< the last one that was taken or written
    bool dropping = false;              ///< after a refusal: batches are dropped until the expected one comes
    bool bye_waits = false;             ///< its bye is in the queue or in a bid
    bool has_moved = false;             ///< it has written messages through another node since it was last heard here
    std::uint64_t poll = 0;             ///< for a client in Hellos: the first poll that can judge its hello
    Round ack_owed_for;                 ///< the last round for which it was owed an ack
    Round end_owed_for;                 ///< the last round after which it was to be told that its session is over
    std::size_t pending_bytes = 0;
    SenderShare* share = nullptr;          ///< under which `pending_bytes` are counted
    std::size_t references = 0;            ///< from RequestQueue, Answers and Hellos
    std::list<NodeClient>::iterator self;  ///< its position in KnownClients

    /// The session under which its batches are accepted: as it is now, or as it was at its end. None: it ended in
    /// rounds that this node did not read one by one, because a checkpoint replaced them.
    [[nodiscard]] const SessionEntry* session(const SessionTable& sessions) const {
        if (ended) return &*ended;
        const auto* found = sessions.find(client_id);
        return found && found->session_epoch == session_epoch ? found : nullptr;
    }
};

/// A table of bounded size. A client stays at its address until it is forgotten, and it is forgotten only while nothing
/// refers to it.
class KnownClients {
public:
    explicit KnownClients(std::size_t clients_max) : clients_max_{clients_max} {}

    [[nodiscard]] NodeClient* find(std::string_view client_id, Instance instance);
    [[nodiscard]] NodeClient* find_or_make(const HelloRequest& hello);
    /// The client was heard just now, so it is the last one to be forgotten.
    void heard(NodeClient& client) { clients_.splice(clients_.end(), clients_, client.self); }
    void set_sender(NodeClient& client, const Sender& sender);

    [[nodiscard]] auto begin() { return clients_.begin(); }
    [[nodiscard]] auto end() { return clients_.end(); }
    [[nodiscard]] std::size_t size() const { return clients_.size(); }
    void check_invariants() const;

private:
    using Name = std::pair<std::string_view, Instance>;
    struct NameHash {
        std::size_t operator()(const Name& name) const noexcept {
            return std::hash<std::string_view>{}(name.first) ^ (name.second.value * 0x9e3779b97f4a7c15ULL);
        }
    };

    void leave_share(NodeClient& client);

    std::size_t clients_max_;
    std::list<NodeClient> clients_;  ///< the one that was heard last is last
    std::unordered_map<Name, std::list<NodeClient>::iterator, NameHash> by_name_;  ///< names point into clients_
    std::map<Sender, SenderShare> shares_;                                         ///< of the senders of these clients
};

}  // namespace anel
