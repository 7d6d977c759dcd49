// Resolves each host name on a separate thread, because an unreachable name server can block for seconds.
#pragma once

#include <future>
#include <map>
#include <optional>
#include <string>

#include "common/base/instant.hpp"
#include "common/base/result.hpp"

namespace anel::client {

/// Resolves the name again for each connection, because a recreated container keeps its name but gets a new address.
class Resolver {
public:
    /// Like resolve_host(), but returns nullopt instead of blocking; call again shortly. Each result is returned only
    /// once, so the next connection triggers a new lookup.
    [[nodiscard]] std::optional<Result<std::string>> resolve(const std::string& host);

private:
    struct Answer {
        Result<std::string> numeric_host;
        Instant arrived_at;
    };
    std::map<std::string, std::future<Answer>> lookups_;  ///< by host; destroying one does not wait for its thread
};

}  // namespace anel::client
