// Resolves each host name on a separate thread, because an unreachable name server can block for seconds.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/src/checks.hpp"

namespace anel::client {

/// Resolves an address to an endpoint such as "tcp://1.2.3.4:5000", blocking the calling thread.
[[nodiscard]] Result<std::string> resolve_now(const Endpoint& address);

/// Resolves the name again for each connection, because a recreated container keeps its name but gets a new address.
class Resolver {
public:
    /// @param woken  called on a resolver thread when a lookup completes, but never after the Resolver is destroyed
    explicit Resolver(std::function<void()> woken);
    /// Does not wait for pending lookups.
    ~Resolver();
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    /// Like resolve_now(), but never blocks. For a host name, the first call returns nullopt; call again after `woken`
    /// fires. Each result is returned only once, so the next connection triggers a new lookup.
    [[nodiscard]] std::optional<Result<std::string>> endpoint_of(const Endpoint& address);

private:
    struct Lookups;
    std::shared_ptr<Lookups> lookups_;  ///< shared with the threads, which may outlive this object
};

}  // namespace anel::client
