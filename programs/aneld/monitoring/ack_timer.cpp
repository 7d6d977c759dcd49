#include "programs/aneld/monitoring/ack_timer.hpp"

#include <algorithm>
#include <functional>

namespace anel {
namespace {

/// After this time, we assume that the client has disconnected and let another client reuse its table entry.
constexpr Duration sample_age_max = std::chrono::seconds{10};

std::uint64_t hash_of(std::string_view name) {
    return std::max<std::uint64_t>(std::hash<std::string_view>{}(name), 1);  // 0 marks a free entry
}

}  // namespace

void AckTimer::arrived(const ClientArrived& arrived, Instant now, Histogram& batches) {
    const auto frame = arrived.frame.bytes();
    if (is_plain_text(frame)) {
        batches.observe(1);
        begin(hash_of(arrived.connection.routing_id), 0, now);
        return;
    }
    // Decode only the frame's header here. The core validates the rest.
    const auto request = decode_taken(frame);
    if (const auto* push = request ? std::get_if<PushRequest>(&*request) : nullptr) {
        batches.observe(push->count);
        begin(hash_of(push->client_id), push->last().value, now);
    } else if (const auto* keyed = request ? std::get_if<KeyedPush>(&*request) : nullptr) {
        batches.observe(keyed->count);
        begin(hash_of(arrived.connection.routing_id), keyed->request, now);
    } else if (const auto* batch = request ? std::get_if<KeyedBatch>(&*request) : nullptr) {
        batches.observe(batch->count);
        begin(hash_of(arrived.connection.routing_id), 0, now);
    }
}

void AckTimer::replied(const ReplyClient& reply, Instant now, Histogram& latencies) {
    std::visit(Overloaded{
                   [&](const Ack& ack) { end(hash_of(ack.client_id), ack.last.value, now, latencies); },
                   [&](const TextOk&) { end(hash_of(reply.connection.routing_id), 0, now, latencies); },
                   [&](const KeyedAck& ack) { end(hash_of(reply.connection.routing_id), ack.request, now, latencies); },
                   // The client resends the push after these replies, and the retry is timed separately.
                   [&](const Welcome& welcome) { forget(hash_of(welcome.client_id)); },
                   [&](const Refusal& refusal) {
                       const bool has_session = refusal.request.kind == RequestId::Kind::session;
                       forget(hash_of(has_session ? refusal.request.client_id : reply.connection.routing_id));
                   },
                   [](const ByeReply&) {},
                   [](const NodesReply&) {},
                   [](const StatusReply&) {},
               },
               reply.reply);
}

void AckTimer::begin(std::uint64_t who, std::uint64_t last, Instant now) {
    auto& sample = sample_of(who);
    if (sample.who == 0 || now - sample.since > sample_age_max) sample = {who, last, now};
}

void AckTimer::end(std::uint64_t who, std::uint64_t last, Instant now, Histogram& latencies) {
    auto& sample = sample_of(who);
    if (sample.who != who || last < sample.last) return;
    latencies.observe(static_cast<std::uint64_t>((now - sample.since).count()));
    sample = {};
}

void AckTimer::forget(std::uint64_t who) {
    auto& sample = sample_of(who);
    if (sample.who == who) sample = {};
}

}  // namespace anel
