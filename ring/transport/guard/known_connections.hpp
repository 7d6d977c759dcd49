// Which client uses which connection of an encrypted port.
#pragma once

#include <map>
#include <string>

#include "ring/transport/guard/client_keys.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class KnownConnections {
public:
    /// @param port  of this node, where the connections end
    /// @param right  what a client must have to use this port
    KnownConnections(std::uint16_t port, bool ClientRights::*right) : port_{port}, right_{right} {}

    /// Ends the connections of clients that have no key or right any more. libzmq lets none of them in again.
    void keep(ClientKeys keys) {
        keys_ = std::move(keys);
        std::erase_if(speakers_, [this](const auto& one) {
            if (client_of(one.second) != nullptr) return false;
            cut_connection(one.first, port_);
            return true;
        });
    }
    /// The client that sent a message. None: its key was removed a moment ago, and the connection ends.
    [[nodiscard]] const KnownClient* speaker(int descriptor, const std::string& key) {
        const auto* client = client_of(key);
        if (client != nullptr) speakers_[descriptor] = key;
        else cut_connection(descriptor, port_);
        return client;
    }

private:
    [[nodiscard]] const KnownClient* client_of(const std::string& key) const {
        const auto client = keys_.clients.find(key);
        return client != keys_.clients.end() && client->second.rights.*right_ ? &client->second : nullptr;
    }

    std::uint16_t port_;
    bool ClientRights::*right_;
    ClientKeys keys_;
    std::map<int, std::string> speakers_;  ///< the key of the last sender, by the descriptor of the connection
};

}  // namespace anel
