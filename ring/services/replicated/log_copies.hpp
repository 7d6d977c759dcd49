// How many servers have the log now. A ring works with a majority of them, so only asking shows that one is missing.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace anel {

/// What the server that leads the log says.
struct LogCopies {
    struct Replica {
        std::string server;
        bool is_away = false;    ///< the leader has not heard of its copy for some seconds
        std::uint64_t lack = 0;  ///< how many entries it lacks
    };
    std::size_t wanted = 0;  ///< the leader's included
    std::uint64_t last = 0;  ///< position
    std::vector<Replica> replicas;
};

/// Waits a second at most. None: no answer came, or no server leads the log. Any one thread may call it.
using AskCopies = std::function<std::optional<LogCopies>()>;

}  // namespace anel
