// Requests over HTTP that never end. httplib waits for the rest of a request as long as bytes come, one at a time
// perhaps; up to version 0.18 it also keeps all of them.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <set>

namespace anel {

/// Watches the connections to one port of this process.
class EndlessRequests {
public:
    explicit EndlessRequests(std::uint16_t port) : port_{port} {}

    /// Finds a connection that was just accepted. May be called on any thread.
    void accepted();
    /// Ends the connections that have sent far more than any request needs. Call it after accepted() and before a
    /// thread reads the new request: only then can it see that the request is complete. May be called on any thread.
    /// @param crowded  All threads are busy and others wait. Then every unfinished request is ended.
    void end(bool crowded);

private:
    struct Request {
        int descriptor = -1;
        std::uint64_t complete_bytes = 0;  ///< its size when it was seen complete; 0: it was not
    };
    /// @return whether this descriptor is a connection to the port that was not known
    bool add(int descriptor);
    /// Tries all descriptors of this process. That needs a free one.
    void search();

    std::uint16_t port_;
    std::mutex mutex_;
    std::map<std::uint64_t, Request> requests_;  ///< by the kernel's number for their sockets (SO_COOKIE)
    std::set<int> used_before_;                  ///< descriptors that requests have had
    bool search_failed_ = false;
};

}  // namespace anel
