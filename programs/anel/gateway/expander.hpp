// Parses bodies that expand a lot, on a thread of its own, so that they do not delay other requests.
#pragma once

#include <deque>
#include <map>

#include "common/http/server.hpp"
#include "common/os/worker.hpp"
#include "programs/anel/gateway/body.hpp"

namespace anel::command {

/// Runs on the server's thread. Senders take turns, and only one body is expanded at a time, which bounds the memory.
class Expander {
public:
    using Done = std::function<void(Result<Body>)>;
    struct Limits {
        std::size_t body_bytes = 0;          ///< after decompression
        std::size_t requests_of_sender = 0;  ///< that may be waiting here
    };

    /// @param server  must outlive this object
    Expander(HttpServer& server, Limits limits) : server_{server}, limits_{limits} {}

    /// Calls `done` with the result of Body::parse(), at once or later. The error is `try_again` if the sender has too many
    /// bodies waiting.
    void parse(const std::string& sender, std::string body, BodyFormat format, Done done);
    /// The compressed size of the bodies that are waiting.
    [[nodiscard]] std::size_t held_bytes() const { return held_bytes_; }

private:
    struct Job {
        std::string body;
        BodyFormat format;
        Done done;
    };
    void start_next();

    HttpServer& server_;
    Limits limits_;
    std::map<std::string, std::deque<Job>> waiting_;  ///< by sender
    std::string last_sender_;
    Done running_;  ///< empty while the worker is idle
    std::size_t held_bytes_ = 0;
    Worker worker_{"anel-expand"};
};

}  // namespace anel::command
