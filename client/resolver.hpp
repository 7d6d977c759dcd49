// Looks names up, each on a thread of its own, because a name server that is gone costs seconds.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "client/address.hpp"

namespace anel::client {

/// The endpoint ("tcp://1.2.3.4:5000") of an address. Looks the name up on the caller's thread. The error names the
/// host and says why it has no address.
[[nodiscard]] Result<std::string> resolve_now(const Endpoint& address);

/// Looks the name up for each connection. A container that was made anew has its old name and another address.
class Resolver {
public:
    /// @param woken  called on a thread of the resolver when an answer has come, and never after the destructor
    explicit Resolver(std::function<void()> woken);
    /// Does not wait for look-ups that have not ended.
    ~Resolver();
    Resolver(const Resolver&) = delete;
    Resolver& operator=(const Resolver&) = delete;

    /// The same as resolve_now(). If the host is a name, there is no answer at first; `woken` tells when to ask again.
    /// Each answer is given out once, so the next connection has the name looked up again.
    [[nodiscard]] std::optional<Result<std::string>> endpoint_of(const Endpoint& address);

private:
    struct Lookups;
    std::shared_ptr<Lookups> lookups_;  ///< shared with the threads, which may live longer than this object
};

}  // namespace anel::client
