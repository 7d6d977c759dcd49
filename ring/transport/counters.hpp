// Socket counters for the metrics and the log.
#pragma once

#include <cstdint>

namespace anel {

struct LinkCounters {
    std::uint64_t received = 0;
    std::uint64_t sent = 0;
    std::uint64_t refused = 0;    ///< messages not sent because the queue was full or the link was down
    std::uint64_t malformed = 0;  ///< messages that could not be decoded
    std::uint64_t dropped = 0;    ///< links whose connection is gone
};

struct ControlCounters {
    std::uint64_t received = 0;
    std::uint64_t malformed = 0;
};

struct ClientCounters {
    std::uint64_t dropped = 0;       ///< replies to clients that have disconnected
    std::uint64_t malformed = 0;     ///< messages with extra frames or an unterminated envelope
    std::uint64_t dropped_text = 0;  ///< those of `dropped` that answered plain text
};

/// Totals for all ports.
struct GuardCounters {
    std::uint64_t refused = 0;  ///< connections closed at the connection limit
    std::uint64_t cut = 0;      ///< connections closed at the memory limit
};

/// Rejections on all ports, by reason.
struct RefusalCounters {
    /// Connections whose key was missing, unexpected, or for another ring.
    std::uint64_t bad_handshakes = 0;
    std::uint64_t no_node = 0;             ///< cluster connections whose key belongs to no live node
    std::uint64_t unknown_key = 0;         ///< clients and readers whose key is unknown or lacks permission
    std::uint64_t wrong_name = 0;          ///< requests with a client id that the key does not allow
    std::uint64_t http_without_token = 0;  ///< requests that lacked the status page token
    std::uint64_t http_other_site = 0;     ///< cross-site browser requests
    std::uint64_t http_malformed = 0;      ///< requests that are too long, cannot be read, or are neither GET nor HEAD
};

struct TransportCounters {
    LinkCounters links;
    ControlCounters control;
    ClientCounters clients;
    GuardCounters guard;
    std::uint64_t connections = 0;  ///< currently open client connections
};

}  // namespace anel
