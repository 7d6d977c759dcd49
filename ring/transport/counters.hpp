// What the sockets of a node count, for the metrics and the log.
#pragma once

#include <cstdint>

namespace anel {

struct LinkCounters {
    std::uint64_t received = 0;
    std::uint64_t sent = 0;
    std::uint64_t refused = 0;    ///< messages that found a full queue or no connection
    std::uint64_t malformed = 0;  ///< messages that could not be read
    std::uint64_t dropped = 0;    ///< links whose connection is gone
};

struct ControlCounters {
    std::uint64_t received = 0;
    std::uint64_t malformed = 0;
};

struct ClientCounters {
    std::uint64_t dropped = 0;    ///< answers to clients that do not read or are gone
    std::uint64_t malformed = 0;  ///< messages with several frames after the envelope, or an envelope without an end
};

/// Of all ports.
struct GuardCounters {
    std::uint64_t refused = 0;  ///< cut because too many were connected
    std::uint64_t cut = 0;      ///< cut because memory was at its limit
};

/// Of all ports, by reason.
struct RefusalCounters {
    std::uint64_t bad_handshakes =
        0;                      ///< without a key that is needed, with one that is not, or with that of another ring
    std::uint64_t no_node = 0;  ///< connections to a port for nodes whose key no living node has
    std::uint64_t unknown_key = 0;         ///< clients and readers whose key is unknown or lacks the right
    std::uint64_t wrong_name = 0;          ///< requests under a client id that the key is not for
    std::uint64_t http_without_token = 0;  ///< requests that need the status page's token
    std::uint64_t http_other_site = 0;     ///< requests that a page of another site made a browser send
    std::uint64_t http_malformed = 0;      ///< requests that are too long, cannot be read, or are neither GET nor HEAD
};

struct TransportCounters {
    LinkCounters links;
    ControlCounters control;
    ClientCounters clients;
    GuardCounters guard;
    std::uint64_t connections = 0;  ///< of clients, open now
};

}  // namespace anel
