// A client on a plain socket that keeps a window of requests in flight and counts the acks.
// Each protocol is implemented as cheaply as possible, so that the load generator is not the bottleneck.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/descriptor.hpp"
#include "tests/bench/load/load.hpp"

namespace anel::bench {

class Conversation {
public:
    virtual ~Conversation() = default;
    /// What is sent first.
    [[nodiscard]] virtual std::string greeting() { return {}; }
    /// Appends one request to `out`. @return false: the peer's flow control has no capacity for it now.
    [[nodiscard]] virtual bool request(std::string& out) = 0;
    struct Taken {
        std::size_t bytes = 0;  ///< of `in` that were read
        std::size_t acks = 0;   ///< requests that are durable
    };
    /// Reads what stands whole in `in`, and appends to `out` what the peer must be answered at once.
    /// @throws std::runtime_error when the peer refuses something
    [[nodiscard]] virtual Taken take(std::string_view in, std::string& out) = 0;
};

using MakeConversation = std::function<std::unique_ptr<Conversation>(const Load&, std::size_t client)>;

/// A socket that blocks, to the server of this client. @throws std::system_error
[[nodiscard]] Descriptor connected(const Load& load, std::size_t client);

/// Drives one conversation a client, and reports. Without `processes` one thread serves them all, which leaves the most
/// processor time to the server.
void run_conversations(const Load& load, const MakeConversation& make);

}  // namespace anel::bench
