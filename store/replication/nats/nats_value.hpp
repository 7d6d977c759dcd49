// Implements a shared value as a JetStream stream that retains only the last message per subject.
#pragma once

#include <memory>
#include <string>

#include "anel/ids.hpp"
#include "store/replication/nats/nats_connection.hpp"
#include "store/replication/shared/shared_value.hpp"

namespace anel {

/// Stores a ledger's keys, rotation policy or named readers. A missing stream is recreated, and the nodes restore its
/// values from their folders.
class NatsValue final : public SharedValue {
public:
    /// @param suffix  the subject suffix that identifies this value within the ledger
    NatsValue(std::shared_ptr<NatsConnection> connection, const EngineAddress& address, LedgerId ledger,
              std::string_view suffix);

    Result<Versioned> read() override;
    Result<bool> replace(std::uint64_t position, const std::string& text) override;
    [[nodiscard]] std::size_t bytes_max() override;

private:
    /// @param answer  the rejection, or nullopt if there was no response
    [[nodiscard]] std::unexpected<Error> failed(const std::optional<JetStreamAnswer>& answer) const;

    std::shared_ptr<NatsConnection> connection_;
    std::string stream_;
    /// A wildcard, because the stream may also hold values of an earlier ledger with the same name.
    std::string subjects_;
    std::string subject_;
    // Each has its own timeout, so that a quick read cannot make us abandon a slow write and send it again.
    GrowingTimeout read_timeout_{std::chrono::seconds{1}, 3};
    GrowingTimeout write_timeout_{std::chrono::seconds{5}, 1};  ///< a write waits for two syncs on the servers
};

}  // namespace anel
