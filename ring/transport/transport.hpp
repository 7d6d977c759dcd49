// All sockets of this node, and one wait for them all. They belong to one thread.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/io.hpp"
#include "ring/transport/address.hpp"
#include "ring/transport/client_port.hpp"
#include "ring/transport/control_port.hpp"
#include "ring/transport/links.hpp"
#include "ring/transport/own_host.hpp"
#include "ring/transport/peers.hpp"
#include "ring/transport/zap_handler.hpp"

namespace anel {

struct TransportOptions {
    NodeId self;
    Incarnation incarnation;
    std::string bind_host;           ///< as listening_hosts takes it
    std::string own_name;            ///< by which the others know this node; empty: none
    std::string own_host;            ///< the address by which the others reach this node now, as numbers
    std::uint16_t client_port = 0;   ///< 0: the first free one from 5000 on
    std::uint16_t control_port = 0;  ///< 0: a free one
    PortRange link_ports;
    std::size_t client_frame_bytes_max = 0;
    ClientBounds client_bounds{};
    std::size_t link_frame_bytes_max = 0;
    KeyPair key;  ///< by which the other nodes know this incarnation of this node
    Heartbeat heartbeat{};
    ClientKeys client_keys{};  ///< until the first clients_are()
    std::string landmark{};    ///< as OwnHost takes it
};

class Transport {
public:
    /// Opens both ports. `address_in_use`. `bad_configuration`: the address cannot be bound for another reason.
    [[nodiscard]] static Result<std::unique_ptr<Transport>> open(zmq::context_t& context,
                                                                 const TransportOptions& options);

    /// This node's current entry for the register.
    [[nodiscard]] Registration registration() const;
    /// Sets the living nodes and their addresses. Only they may connect as nodes.
    void nodes_are(const Registrations& nodes) {
        admission_.nodes_are(nodes);
        peers_.nodes_are(nodes);
    }
    /// Whether a peer with an unknown key wants to connect as a node. It may have started since the register was read,
    /// so it gets its answer after the next nodes_are().
    [[nodiscard]] bool newcomer_waits() const { return admission_.waits_for_register(); }

    /// Sets the clients that have keys. @return why their port is closed. The next call tries again.
    [[nodiscard]] Result<void> clients_are(const ClientKeys& keys);

    /// Whether clients without a key are refused.
    [[nodiscard]] bool keys_needed() const { return clients_.keys_needed(); }
    [[nodiscard]] bool has_stale_keys() const { return clients_.has_stale_keys(); }
    /// Whether other machines can reach this node, and may push without a key.
    [[nodiscard]] bool is_open() const { return !keys_needed() && listens_on_network(options_.bind_host); }

    /// Waits until something comes on a socket or on one of `others`, or until the time is over.
    /// @param others  descriptors of other parts of the node, each with the flag that says that it can be read
    void wait(std::optional<std::chrono::microseconds> at_most, const std::vector<std::pair<int, bool*>>& others);

    /// Reads what other nodes have sent, and what has happened to the links.
    void receive_from_ring(std::vector<Input>& inputs);
    /// The next request of a client. Clients have their turn after the ring, and only a few requests at a time.
    [[nodiscard]] std::optional<ClientArrived> next_from_client() { return clients_.next(); }
    [[nodiscard]] bool clients_waiting() const { return clients_.readable(); }

    void perform(const SendControl& action) { peers_.send(action.to, action.message); }
    [[nodiscard]] LinkBound perform(const BindLink& action, Instant now);
    void perform(const ConnectLink& action) { links_.connect(action.link, action.address); }
    void perform(const CloseLink& action) { links_.close(action.link); }
    /// To the neighbours this looks as if the node had ended.
    void close_links() { links_.close_all(); }
    void perform(const SendLink& action) { links_.send(action.link, action.message); }
    /// @return false: the client is gone, or does not read
    bool perform(const ReplyClient& action) { return clients_.reply(action.connection, action.reply); }

    /// Whether another node needs this node's metrics for its status page, and waits for send_metrics().
    [[nodiscard]] bool metrics_asked() const { return control_.metrics_asked(); }
    void send_metrics(const std::string& json) { control_.send_metrics(json); }

    /// After the sockets are closed, messages that are on their way are still sent for this long.
    void finish(std::chrono::milliseconds linger) {
        clients_.finish(linger);
        peers_.finish(linger);
    }

    [[nodiscard]] const TransportCounters& counters();
    [[nodiscard]] RefusalLog& refusals() { return guard_.refusals(); }
    /// For the port of the feed.
    [[nodiscard]] Guard& guard() { return guard_; }

    /// Throws zmq::error_t; callers use open(). @param binding  set to the address that is being bound, so that open()
    /// can say which one failed
    Transport(zmq::context_t& context, const TransportOptions& options, Endpoint& binding);

private:
    TransportOptions options_;
    TransportCounters counters_;
    std::atomic<std::uint64_t> client_connections_{0};
    Guard guard_;  ///< before the ports
    ControlPort control_;
    ClientPort clients_;
    Peers peers_;
    Links links_;
    ZapHandler admission_;  ///< after the ports: a context has one, and open() may have to try several ports
    OwnHost own_host_;
    PollSet set_;
};

}  // namespace anel
