// A registry of live nodes over NATS. Each node broadcasts its address twice a second, and is presumed dead after two
// seconds of silence. Its ring neighbours detect a failure much sooner through their links.
//
// A frozen server can deliver a broadcast long after its sender has died. A broadcast therefore never costs a node its
// id. It only makes the node ask who has that id, and only a live rival can answer.
#pragma once

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <thread>
#include <variant>

#include "ring/core/node_register.hpp"
#include "ring/transport/mailbox.hpp"
#include "store/replication/nats/nats_connection.hpp"

namespace anel {

class NatsRegister final : public NodeRegister {
public:
    NatsRegister(std::shared_ptr<NatsConnection> connection, std::string subject);

    /// Whether any other node is running, regardless of its ledger. The first call on a connection listens for
    /// announcements for 0.7 s. A later take_id() reuses them instead of waiting again.
    [[nodiscard]] bool finds_live_node();
    /// Ignores nodes of other ledgers from now on. Call this before take_id().
    void belong_to(LedgerId ledger);

    /// Broadcasts a claim for a node id, and waits until the server echoes it back. If several nodes claim the same id,
    /// the node with the lowest random number gets it. The numbers are chosen so that a node with a configured id
    /// always wins against a node that picked the id automatically.
    Result<NodeId> take_id(std::optional<NodeId> wanted) override;
    /// Fails with `id_taken` if this node has lost its id to a live rival, which can happen after a long pause.
    Result<void> register_node(const Registration& own) override;
    void deregister() override;
    [[nodiscard]] bool has_left(NodeId node, Incarnation incarnation) const override;
    const Registrations& refresh() override;
    [[nodiscard]] const Registrations& known() const override { return known_; }
    [[nodiscard]] int descriptor() const override { return changes_.descriptor(); }
    [[nodiscard]] bool take_changes() override { return !changes_.take().empty(); }
    void heartbeat() override;
    [[nodiscard]] std::uint64_t beats() const override { return beats_; }

private:
    using Clock = std::chrono::steady_clock;
    struct Peer {
        Registration node;  ///< has no addresses while the node is still reading the ledger
        Clock::time_point at;
        LedgerId ledger;
    };
    struct Question {
        NodeId about;
        std::uint64_t number = 0;
        Clock::time_point expires_at;
    };
    /// Sends and receives announcements, so that no other thread ever waits for the connection.
    void run(const std::stop_token& stop);
    void listen(std::unique_lock<std::mutex>& lock, Clock::duration time);
    /// Waits long enough to hear from every live node on the current connection.
    void discover_nodes(std::unique_lock<std::mutex>& lock);
    void take(std::string_view text);
    /// Asks whether another process has this id. An answer sets `lost_` if that process may keep it.
    void ask_about(NodeId node);
    [[nodiscard]] bool is_asking_about(NodeId node) const;
    /// Waits until the id's owner answers, or until its announcements have stopped.
    [[nodiscard]] bool has_live_owner(std::unique_lock<std::mutex>& lock, NodeId node);
    void send_soon(std::string what, NodeId about, std::uint64_t question);
    void send_queued();
    void announce_now();
    void announce(std::string_view what);
    [[nodiscard]] bool is_taken(NodeId node) const;

    std::shared_ptr<NatsConnection> connection_;
    NatsSubscriber subscriber_;
    Mailbox<std::monostate> changes_;  ///< another node has registered, come back, or left
    mutable std::mutex mutex_;         ///< guards all members except `known_` and the atomics
    std::condition_variable announcement_arrived_;
    std::map<NodeId, Peer> heard_;        ///< announcements from other nodes
    std::map<NodeId, Incarnation> left_;  ///< the last incarnation of each id to deregister
    std::uint64_t number_;                ///< a random number that identifies this instance
    std::optional<LedgerId> ledger_;
    /// The connection on which discover_nodes() last waited; see NatsConnection::openings().
    std::optional<std::uint64_t> discovered_on_;
    std::optional<NodeId> self_;
    Registration own_;
    std::atomic<bool> announces_now_ = false;  ///< an announcement is due immediately
    std::atomic<bool> beats_now_ = false;      ///< a heartbeat is due immediately
    bool claimed_ = false;                     ///< the server has echoed our claim for the id
    bool lost_ = false;                        ///< a live node has the id that we claim or want, and may keep it
    std::optional<Question> question_;
    std::vector<std::string> queued_;  ///< questions and answers for the thread to send
    std::atomic<std::uint64_t> beats_ = 0;
    Registrations known_;  ///< used only by the main loop
    std::jthread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
