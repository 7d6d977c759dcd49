// Implements the replicated log as a NATS JetStream stream.
//
// Each append is conditional on the stream's last sequence number (the Nats-Expected-Last-Sequence header). We do not
// set a message id for deduplication. The server checks the id before the condition, so it could report an append as a
// duplicate even though the stored entry is different (seen with nats-server 2.10.27 and 2.15.1).
#pragma once

#include "store/replication/log/replicated_log.hpp"
#include "store/replication/nats/nats_connection.hpp"
#include "store/replication/nats/nats_consumer.hpp"

namespace anel {

class NatsLog final : public ReplicatedLog {
public:
    /// @param gate  null if the servers are not checked
    NatsLog(std::unique_ptr<NatsConnection> connection, std::string name, std::string subject,
            std::shared_ptr<AppendGate> gate);

    [[nodiscard]] std::size_t entry_bytes_max() const override;
    [[nodiscard]] std::uint64_t connections() const override { return connection_->openings(); }
    void begin_append(const Blob& entry, std::uint64_t position) override;
    [[nodiscard]] std::size_t finish_appends() override;
    [[nodiscard]] std::optional<std::uint64_t> append(const Blob& entry) override;
    [[nodiscard]] std::optional<Range> range() override;
    [[nodiscard]] std::optional<LedgerId> ledger() override;
    [[nodiscard]] std::optional<Entry> read(std::uint64_t position) override;
    void subscribe_from(std::uint64_t position) override { consumer_.subscribe_from(position); }
    [[nodiscard]] std::optional<Entry> next(std::chrono::milliseconds timeout) override {
        return consumer_.next(timeout, *this);
    }

private:
    struct PendingAppend {
        std::shared_ptr<NatsQueue> response;
        std::uint64_t position = 0;  ///< the entry's expected position
    };
    /// Sends an entry to append right after `position`, or unconditionally if `position` is nullopt.
    [[nodiscard]] std::shared_ptr<NatsQueue> send(const Blob& entry, std::optional<std::uint64_t> position);
    /// @return the position of the entry, if it is acked
    [[nodiscard]] std::optional<std::uint64_t> wait_for_ack(NatsQueue& response, NatsQueue::Time began);

    std::unique_ptr<NatsConnection> connection_;
    std::string name_;
    std::string subject_;
    std::shared_ptr<AppendGate> gate_;
    std::vector<PendingAppend> pending_;
    NatsConsumer consumer_;
    GrowingTimeout append_timeout_;
};

}  // namespace anel
