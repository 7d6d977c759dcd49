// A shared value as a stream of NATS JetStream that retains only the last message of its subject.
#pragma once

#include <memory>
#include <string>

#include "anel/ids.hpp"
#include "ring/services/replicated/nats/nats_connection.hpp"
#include "ring/services/replicated/shared_value.hpp"

namespace anel {

/// The keys, the rotation or the named readers of a ledger. The stream is made whenever it is found missing: the nodes
/// restore its values from their folders.
class NatsValue final : public SharedValue {
public:
    /// @param suffix  of the subject; it tells the values of a ledger apart
    NatsValue(std::shared_ptr<NatsConnection> connection, const EngineAddress& address, LedgerId ledger,
              std::string_view suffix);

    [[nodiscard]] Result<Seen> read() override;
    [[nodiscard]] Result<bool> replace(std::uint64_t position, const std::string& text) override;
    [[nodiscard]] std::size_t bytes_max() override;

private:
    /// @param answer  a refusal, or none
    [[nodiscard]] tl::unexpected<Error> failed(const std::optional<JetStreamAnswer>& answer) const;

    std::shared_ptr<NatsConnection> connection_;
    std::string stream_;
    std::string subjects_;  ///< of the stream: another ledger may have had its name before
    std::string subject_;
    std::uint64_t replicas_;
};

}  // namespace anel
