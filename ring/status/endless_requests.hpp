// Requests over HTTP that never end. httplib waits for the rest of a request as long as bytes come, one at a time
// perhaps; up to version 0.18 it also keeps all of them.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>

namespace anel {

/// Watches the connections to one port of this process.
class EndlessRequests {
public:
    explicit EndlessRequests(std::uint16_t port) : port_{port} {}

    /// Ends the connections that have sent far more than any request needs. Call it after a connection was accepted and
    /// before a thread reads it: only then can it see that the request is complete. May be called on any thread.
    /// @param crowded  All threads are busy and others wait. Then every unfinished request is ended.
    void end(bool crowded);

private:
    std::uint16_t port_;
    std::mutex mutex_;
    /// The size of each request that was seen complete, by the kernel's number for its socket (SO_COOKIE).
    std::map<std::uint64_t, std::uint64_t> complete_;
};

}  // namespace anel
