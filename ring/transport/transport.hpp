// Owns all of a node's sockets and polls them together. Not thread-safe.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/os/address.hpp"
#include "ring/core/io.hpp"
#include "ring/transport/counters.hpp"
#include "ring/transport/guard/guarded_port.hpp"
#include "ring/transport/guard/public_port.hpp"
#include "ring/transport/links.hpp"
#include "ring/transport/own_addresses.hpp"
#include "ring/transport/own_host.hpp"
#include "ring/transport/peers.hpp"
#include "ring/transport/sockets.hpp"
#include "ring/transport/wire/codec.hpp"
#include "ring/transport/zap_handler.hpp"

namespace anel {

/// The client port. It rejects requests that the client's key does not permit. It never blocks.
class ClientPort : public PublicPort {
public:
    /// @param counters  must outlive the port
    ClientPort(zmq::context_t& context, const Endpoint& at, const Options& options, ClientCounters& counters,
               ClientKeys keys = {})
        : PublicPort{context, at, options, std::move(keys)}, counters_{counters} {}

    /// Returns the next authorized request, or nullopt if there are no more in this cycle.
    [[nodiscard]] std::optional<ClientArrived> next();
    /// Returns false if the client has disconnected.
    bool reply(const Connection& to, const Reply& reply);

private:
    /// Returns whether the request may be passed to the core, and rejects it otherwise.
    [[nodiscard]] bool admits(const Message& message);

    ClientCounters& counters_;
};

// The ROUTER socket that receives control messages from other nodes.

class ControlPort {
public:
    /// Throws zmq::error_t if the address cannot be bound.
    ControlPort(zmq::context_t& context, const Endpoint& at, NodeId self, Incarnation incarnation, const KeyPair& key,
                Guard& guard, ControlCounters& counters);

    void watch(PollSet& set) { set.add(socket_, readable_); }
    /// Reads the messages that other nodes have sent, up to a limit for each cycle.
    void receive(std::vector<Input>& inputs);
    /// Whether another node is waiting for this node's metrics.
    [[nodiscard]] bool metrics_asked() const { return !metrics_asked_.empty(); }
    void send_metrics(const std::string& json);
    /// The bound port, which the system may have chosen.
    [[nodiscard]] std::uint16_t port() const { return guarded_.port(); }

private:
    NodeId self_;
    Incarnation incarnation_;
    Socket socket_;
    Guard& guard_;
    GuardedPort guarded_;
    bool readable_ = false;
    std::vector<Blob> metrics_asked_;  ///< routing ids; bounded by the per-cycle receive limit
    ControlCounters& counters_;
};

struct TransportOptions {
    NodeId self;
    Incarnation incarnation;
    std::string bind_host;           ///< see listening_hosts()
    std::string own_name;            ///< the advertised name, if any
    std::string own_host;            ///< the current numeric advertised address
    std::uint16_t client_port = 0;   ///< 0 selects the first free port from 5001 up
    std::uint16_t control_port = 0;  ///< 0 selects any free port
    PortRange link_ports;
    std::size_t client_frame_bytes_max = 0;
    ClientBounds client_bounds{};
    std::size_t link_frame_bytes_max = 0;
    KeyPair key;  ///< authenticates this incarnation to the other nodes
    Heartbeat heartbeat{};
    ClientKeys client_keys{};      ///< used until the first call to set_client_keys()
    std::string landmark{};        ///< see OwnHost
    FindStranger find_stranger{};  ///< see PublicPort::Options
};

class Transport {
public:
    /// Opens the client port and the control port. Fails with `address_in_use`, or with `bad_configuration` for any
    /// other bind error.
    static Result<std::unique_ptr<Transport>> open(zmq::context_t& context, const TransportOptions& options);

    /// Returns this node's current registry entry.
    [[nodiscard]] Registration registration() const;
    /// Updates the live nodes and their addresses. Other peers cannot connect to the control port or to links.
    void nodes_are(const Registrations& nodes) {
        admission_.nodes_are(nodes);
        peers_.nodes_are(nodes);
    }
    /// Whether a peer with an unknown key is trying to connect as a node. The peer may be a node that started after we
    /// last read the registry, so its handshake is put on hold until the next call to nodes_are().
    [[nodiscard]] bool newcomer_waits() const { return admission_.waits_for_register(); }

    /// Updates the client keys. After an error, the client port stays closed until a later call succeeds.
    /// Fails like PublicPort::set_client_keys().
    Result<void> set_client_keys(const ClientKeys& keys);

    /// Whether clients without a key are refused.
    [[nodiscard]] bool keys_needed() const { return clients_.keys_needed(); }
    [[nodiscard]] bool has_stale_keys() const { return clients_.has_stale_keys(); }
    /// Whether other machines can reach this node, and may push without a key.
    [[nodiscard]] bool is_open() const {
        return !keys_needed() && !options_.find_stranger && listens_on_network(options_.bind_host);
    }
    /// Returns the address at which our clients are served by the node with this client address. Without keys, that is
    /// loopback where possible, and nullopt for a node on another machine.
    [[nodiscard]] std::optional<std::string> address_for_clients(const std::string& advertised);

    /// Waits until a socket or one of `others` is readable, or the timeout expires.
    /// @param others  additional descriptors, each with a flag to set when it is readable
    void wait(std::optional<std::chrono::microseconds> at_most, const std::vector<std::pair<int, bool*>>& others);

    /// Collects messages from other nodes, and link events.
    void receive_from_ring(std::vector<Input>& inputs);
    /// Returns the next client request. Only a limited number are returned per loop cycle, so that clients cannot delay
    /// messages from other nodes.
    [[nodiscard]] std::optional<ClientArrived> next_from_client() { return clients_.next(); }
    [[nodiscard]] bool clients_waiting() const { return clients_.readable(); }

    void perform(const SendControl& action) { peers_.send(action.to, action.message); }
    [[nodiscard]] LinkBound perform(const BindLink& action, Instant now);
    /// Explains the last LinkBound that had no address.
    [[nodiscard]] const Error& link_bind_error() const { return links_.bind_error(); }
    void perform(const ConnectLink& action) { links_.connect(action.link, action.address); }
    void perform(const CloseLink& action) { links_.close(action.link); }
    /// Closes all links, so that the neighbors react as if this node had exited.
    void close_links() { links_.close_all(); }
    void perform(const SendLink& action) { links_.send(action.link, action.message); }
    /// Returns false if the client has disconnected or is not reading.
    bool perform(const ReplyClient& action) { return clients_.reply(action.connection, action.reply); }

    /// Whether another node needs this node's metrics for its status page, and waits for send_metrics().
    [[nodiscard]] bool metrics_asked() const { return control_.metrics_asked(); }
    void send_metrics(const std::string& json) { control_.send_metrics(json); }

    /// Sets how long libzmq keeps trying to deliver queued messages after the sockets are closed.
    void finish(std::chrono::milliseconds linger) {
        clients_.finish(linger);
        peers_.finish(linger);
    }

    [[nodiscard]] const TransportCounters& counters();
    [[nodiscard]] RefusalLog& refusals() { return guard_.refusals(); }
    /// Shared with the feed port.
    [[nodiscard]] Guard& guard() { return guard_; }

    /// Use open() instead of this constructor, which throws zmq::error_t.
    /// @param binding  set to each address before it is bound, so that open() can report which one failed
    Transport(zmq::context_t& context, const TransportOptions& options, Endpoint& binding);

private:
    TransportOptions options_;
    TransportCounters counters_;
    std::atomic<std::uint64_t> client_connections_{0};
    Guard guard_;  ///< must outlive the ports
    /// Must exist before the ports are bound. libzmq 4.3.4 may neither accept nor close a connection for which it
    /// found no handler, and the peer would then wait for the whole handshake timeout.
    ZapHandler admission_;
    ControlPort control_;
    ClientPort clients_;
    Peers peers_;
    Links links_;
    OwnHost own_host_;
    OwnAddresses own_addresses_;
    PollSet set_;
};

}  // namespace anel
