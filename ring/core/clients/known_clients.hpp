// Per-client state for the clients that have sent a hello to this node.
#pragma once

#include <list>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>

#include "ring/core/io.hpp"
#include "ring/core/sessions.hpp"

namespace anel {

/// The combined queue usage of all clients that belong to one sender.
struct SenderShare {
    Sender sender;
    std::size_t clients = 0;
    std::size_t keyed_requests = 0;  ///< those that have not been answered, or are still queued
    std::size_t bytes = 0;
    std::uint64_t turn = 0;  ///< Pending::turn of the sender's most recent request
};

/// This node's state for one client, identified by its client id and instance.
struct NodeClient {
    enum class Greeting {
        none,      ///< the client must send a hello
        asking,    ///< the hello is waiting until the session table is confirmed to be up to date
        proposed,  ///< its hello is in the queue or in a bid
        decided,   ///< the round with the hello has finished, and the session table must be checked again
        welcomed,  ///< the session is open, and the client may push
    };

    std::string client_id;
    Instance instance;
    Connection connection;  ///< the connection of the latest hello, with the envelope of the latest request
    /// A second connection that sent an identical hello. We reply on both connections, and keep the one on which the
    /// client pushes first.
    std::optional<Connection> rival;
    Greeting greeting = Greeting::none;
    ClientSequence sent;                ///< the highest client sequence ever pushed, according to the hello
    Round continues;                    ///< the session epoch to resume, or 0 if a new session is allowed
    Round session_epoch;                ///< identifies the session in which batches are accepted
    std::optional<SessionEntry> ended;  ///< the final state of that session, once it has ended
    ClientSequence accepted;            ///< the last client sequence that was queued or written
    bool ephemeral = false;             ///< as declared in the hello
    bool dropping = false;              ///< set after a rejection, to drop batches until the expected one arrives
    bool bye_waits = false;             ///< its bye is in the queue or in a bid
    bool has_moved = false;             ///< the client has written through another node since its last request here
    std::uint64_t poll = 0;             ///< the number of the first ledger poll that starts after the hello arrived
    std::uint64_t last_bid = 0;         ///< the number of the last bid that took one of its requests
    Round ack_owed_for;                 ///< the last round for which an ack was scheduled
    Round end_owed_for;                 ///< the last round for which an end-of-session rejection was scheduled
    std::size_t pending_bytes = 0;
    SenderShare* share = nullptr;          ///< the per-sender total that includes `pending_bytes`
    std::size_t references = 0;            ///< counts references from RequestQueue, Answers and Hellos
    std::list<NodeClient>::iterator self;  ///< its position in KnownClients

    /// Returns the client's session, or its final state if it has ended. Returns null if the final state is unknown,
    /// because this node caught up from a checkpoint taken after the session ended.
    [[nodiscard]] const SessionEntry* session(const SessionTable& sessions) const {
        if (ended) return &*ended;
        const auto* found = sessions.find(client_id);
        return found && found->session_epoch == session_epoch ? found : nullptr;
    }
};

/// A bounded LRU table of clients. Entries have stable addresses, and are never evicted while they are referenced.
class KnownClients {
public:
    explicit KnownClients(std::size_t clients_max) : clients_max_{clients_max} {}

    [[nodiscard]] NodeClient* find(std::string_view client_id, Instance instance);
    [[nodiscard]] NodeClient* find_or_make(const HelloRequest& hello);
    /// Marks the client as the most recently used.
    void heard(NodeClient& client) { clients_.splice(clients_.end(), clients_, client.self); }
    void set_sender(NodeClient& client, const Sender& sender);
    /// Counts a keyed request of this sender. Its share stays valid until remove_keyed_request().
    [[nodiscard]] SenderShare& add_keyed_request(const Sender& sender);
    void remove_keyed_request(SenderShare& share);
    [[nodiscard]] std::size_t keyed_requests() const { return keyed_requests_; }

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
    void erase_if_unused(const SenderShare& share);

    std::size_t clients_max_;
    std::list<NodeClient> clients_;                                                ///< least recently used first
    std::unordered_map<Name, std::list<NodeClient>::iterator, NameHash> by_name_;  ///< keys point into clients_
    std::map<Sender, SenderShare> shares_;
    std::size_t keyed_requests_ = 0;
};

}  // namespace anel
