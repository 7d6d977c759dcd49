// The register of living nodes over NATS: each node tells all others twice a second where it is. A node that is silent
// for two seconds counts as dead. Neighbours in the ring notice that much earlier, by their links.
#pragma once

#include <condition_variable>
#include <mutex>
#include <thread>
#include <variant>

#include "ring/core/node_register.hpp"
#include "ring/services/replicated/nats/nats_connection.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

class NatsRegister final : public NodeRegister {
public:
    NatsRegister(std::shared_ptr<NatsConnection> connection, std::string subject);

    /// Whether a node of any ledger lives. The first call on a connection listens for 0.7 s, and take_id() then does
    /// not.
    [[nodiscard]] bool hears_any_node();
    /// From now on, nodes of other ledgers are not heard. It must be called before take_id().
    void belong_to(LedgerId ledger);

    /// Takes the id when this node has heard its own claim and no better one. Of two nodes that claim an id in the same
    /// moment, the one with the lower number keeps it. A node that wants its id has a lower number than any that does
    /// not.
    [[nodiscard]] Result<NodeId> take_id(std::optional<NodeId> wanted) override;
    /// `id_taken`: a node with a lower number has this id, too. One of the two was paused for long.
    [[nodiscard]] Result<void> register_node(const Registration& own) override;
    void deregister() override;
    [[nodiscard]] bool has_left(NodeId node, Incarnation incarnation) const override;
    const Registrations& refresh() override;
    [[nodiscard]] const Registrations& known() const override { return known_; }
    [[nodiscard]] int descriptor() const override { return changes_.descriptor(); }
    [[nodiscard]] bool take_changes() override { return !changes_.take().empty(); }
    void heartbeat() override;
    [[nodiscard]] std::uint64_t beats() const override;

private:
    using Clock = std::chrono::steady_clock;
    struct Heard {
        Registration node;  ///< without addresses: it has taken the id and still reads the ledger
        Clock::time_point at;
        LedgerId ledger;
    };
    /// Sends and receives announcements, so that no other thread ever waits for the connection.
    void run(const std::stop_token& stop);
    void listen(std::unique_lock<std::mutex>& lock, Clock::duration time);
    /// Waits until all living nodes have been heard on the present connection.
    void hear_all(std::unique_lock<std::mutex>& lock);
    void take(std::string_view text);
    void announce(std::string_view what);
    [[nodiscard]] bool is_taken(NodeId node) const;

    std::shared_ptr<NatsConnection> connection_;
    NatsSubscriber subscriber_;
    Mailbox<std::monostate> changes_;  ///< another node has registered, come back, or left
    mutable std::mutex mutex_;         ///< guards all but known_
    std::condition_variable heard_something_;
    std::map<NodeId, Heard> heard_;       ///< other nodes
    std::map<NodeId, Incarnation> left_;  ///< the last one of each id that has deregistered
    std::uint64_t number_;                ///< random, names this register to others
    std::optional<LedgerId> ledger_;
    std::optional<std::uint64_t> heard_all_on_;  ///< a connection, by NatsConnection::openings()
    std::optional<NodeId> self_;
    Registration own_;
    bool has_news_ = false;   ///< to be announced at once
    bool beats_now_ = false;  ///< the same
    bool claimed_ = false;    ///< this node has heard itself
    bool lost_ = false;       ///< another node with a lower number has this id
    std::uint64_t beats_ = 0;
    Registrations known_;  ///< of the loop's thread
    std::jthread thread_;  ///< last: starts after all other members are constructed, and ends first
};

}  // namespace anel
