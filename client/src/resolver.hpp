// Looks names up, each on a thread of its own, because an unreachable name server can block for seconds.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/src/checks.hpp"

namespace anel::client {

/// The endpoint ("tcp://1.2.3.4:5000") of an address. Looks the name up on the caller's thread. The error names the
/// host and says why it has no address.
[[nodiscard]] Result<std::string> resolve_now(const Endpoint& address);

/// Looks the name up for each connection, because a recreated container keeps its name but gets a new address.
class Resolver {
public:
    /// @param woken  called on a thread of the resolver when an answer has arrived, and never after the destructor
    explicit Resolver(std::function<void()> woken);
    /// Does not wait for running look-ups.
    ~Resolver();
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    /// Like resolve_now(), but never blocks. If the host is a name, the first call returns none; ask again after
    /// `woken` was called. Each answer is returned only once, so the next connection looks the name up again.
    [[nodiscard]] std::optional<Result<std::string>> endpoint_of(const Endpoint& address);

private:
    struct Lookups;
    std::shared_ptr<Lookups> lookups_;  ///< shared with the threads, which may outlive this object
};

}  // namespace anel::client
