#include "store/replication/nats/nats_log.hpp"

#include <algorithm>

namespace anel {
namespace {

using Clock = std::chrono::steady_clock;

/// After this timeout, the outcome of an append is unknown. A leader election takes longer than this.
constexpr std::chrono::milliseconds usual_append_timeout{1000};
/// The minimum timeout for an unconditional append while the leader stays the same.
constexpr std::chrono::seconds unconditional_timeout{10};
/// Reads get a longer timeout, because an entry can be as large as a megabyte.
constexpr std::chrono::milliseconds read_timeout{5000};

}  // namespace

NatsLog::NatsLog(std::unique_ptr<NatsConnection> connection, std::string name, std::string subject,
                 std::shared_ptr<AppendGate> gate)
    : connection_{std::move(connection)},
      name_{std::move(name)},
      subject_{std::move(subject)},
      gate_{std::move(gate)},
      consumer_{*connection_, name_},
      append_timeout_{usual_append_timeout} {}

std::size_t NatsLog::entry_bytes_max() const { return connection_->stored_bytes_max(); }

std::shared_ptr<NatsQueue> NatsLog::send(const Blob& entry, std::optional<std::uint64_t> position) {
    // Send no Nats-Msg-Id. JetStream compares that id before the expected position, and never the bytes, so it would
    // acknowledge a different entry with a known id as a duplicate, and discard it.
    NatsOutgoing message{.subject = subject_, .text = entry.text(), .headers = {{"Nats-Expected-Stream", name_}}};
    if (position) message.headers.emplace_back(expected_header, std::to_string(*position));
    // Only barriers are unconditional. They hold no message, and a node needs one to start, and so to report its status.
    return connection_->begin_request(std::move(message), position ? gate_.get() : nullptr);
}

std::optional<std::uint64_t> NatsLog::wait_for_ack(NatsQueue& response, NatsQueue::Time began) {
    const auto answer =
        response.pop_answer(began + std::max(append_timeout_.get(), usual_append_timeout + connection_->extra_time()));
    if (!answer) {
        append_timeout_.unanswered(Clock::now() - began);
        return std::nullopt;
    }
    connection_->report_refusal(*answer);
    const auto position = position_of(*answer);
    // Measure only successful appends. Rejections involve no sync, so they would skew the timeout.
    if (position) append_timeout_.answered(Clock::now() - began);
    return position;
}

void NatsLog::begin_append(const Blob& entry, std::uint64_t position) {
    pending_.push_back({send(entry, position), position + 1});
}

std::size_t NatsLog::finish_appends() {
    std::size_t there = 0;
    while (there < pending_.size() && wait_for_ack(*pending_[there].response, Clock::now()) == pending_[there].position)
        ++there;
    pending_.clear();
    return there;
}

/// The servers reject the retry of a conditional append at no cost, but they store every retry of this one. We
/// therefore give up early only if the entry was probably lost, together with the connection or the leader.
std::optional<std::uint64_t> NatsLog::append(const Blob& entry) {
    const auto began = Clock::now();
    const auto deadline = began + unconditional_timeout + 2 * append_timeout_.get();
    const auto leader_changes = connection_->leader_changes();
    const auto response = send(entry, std::nullopt);
    while (Clock::now() < deadline && connection_->leader_changes() == leader_changes) {
        if (response->wait(Clock::now() + std::chrono::milliseconds{100})) break;
    }
    return wait_for_ack(*response, began);
}

std::optional<ReplicatedLog::Range> NatsLog::range() {
    const auto answer = connection_->ask("STREAM.INFO." + name_);
    const auto stream = answer ? stream_facts_of(*answer) : std::nullopt;
    // Without a leader, any server may respond, and its data may be stale.
    return stream && stream->has_leader ? std::optional{stream->range} : std::nullopt;
}

std::optional<LedgerId> NatsLog::ledger() {
    const auto answer = connection_->ask("STREAM.INFO." + name_);
    const auto stream = answer ? stream_facts_of(*answer) : std::nullopt;
    const auto about = stream && stream->has_leader ? parse_description(stream->description) : std::nullopt;
    return about ? std::optional{about->start.id} : std::nullopt;
}

std::optional<ReplicatedLog::Entry> NatsLog::read(std::uint64_t position) {
    const auto get = [&](std::chrono::milliseconds timeout) {
        return connection_->ask("STREAM.MSG.GET." + name_, {{"seq", position}}, timeout);
    };
    auto answer = get(NatsConnection::usual_timeout);
    // Retry with a longer timeout only if the stream has a leader. Otherwise, we could still be waiting long after the
    // election has ended.
    if (!answer && range()) answer = get(read_timeout);
    auto entry = answer ? entry_of(*answer) : std::nullopt;
    return entry && entry->position == position ? entry : std::nullopt;
}

}  // namespace anel
