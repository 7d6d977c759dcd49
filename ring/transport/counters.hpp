// What the sockets of a node count, for the metrics and the log.
#pragma once

#include <cstdint>
#include <string>

namespace anel {

struct LinkCounters {
    std::uint64_t received = 0;
    std::uint64_t sent = 0;
    std::uint64_t refused = 0;    ///< messages that found no room or no connection
    std::uint64_t malformed = 0;  ///< messages that could not be read
    std::uint64_t dropped = 0;    ///< links whose connection is gone
};

struct ControlCounters {
    std::uint64_t received = 0;
    std::uint64_t malformed = 0;
    std::uint64_t refused = 0;  ///< connections that did not come from a living node
    std::string last_refused;   ///< the address of the last one
};

/// Both ports for clients count here.
struct ClientCounters {
    std::uint64_t dropped = 0;      ///< answers to clients that do not read or are gone
    std::uint64_t malformed = 0;    ///< messages with several frames after the envelope, or an envelope without an end
    std::uint64_t without_key = 0;  ///< requests that were refused because clients need a key
    std::uint64_t wrong_name = 0;   ///< requests that were refused because the key is for other client ids
    std::uint64_t unknown_key = 0;  ///< clients and readers whose key is unknown or lacks the right
    std::string last_refused;       ///< the last address that was refused for one of these three reasons
};

/// Of all ports.
struct GuardCounters {
    std::uint64_t refused = 0;          ///< cut because too many were connected
    std::uint64_t cut = 0;              ///< cut because too much of their data was unread
    std::uint64_t bad_handshakes = 0;   ///< with the wrong kind of security, or with the key of another ring
    std::uint64_t keyless_readers = 0;  ///< requests to the feed that were refused because readers need a key
    std::string last_stranger;          ///< the last address that was refused for one of these two reasons
    [[nodiscard]] std::uint64_t strangers() const { return bad_handshakes + keyless_readers; }
};

struct TransportCounters {
    LinkCounters links;
    ControlCounters control;
    ClientCounters clients;
    GuardCounters guard;
    std::uint64_t connections = 0;  ///< of clients, open now
};

}  // namespace anel
