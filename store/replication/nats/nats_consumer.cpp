#include "store/replication/nats/nats_consumer.hpp"

#include <algorithm>
#include <thread>
#include <utility>

#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds heartbeat_every{400};
constexpr auto consumer_silent_max = 3 * heartbeat_every;
constexpr std::chrono::seconds renew_after{4};
constexpr int renew_doublings_max = 3;
constexpr std::uint64_t single_reads_max = 8;
/// While no entries arrive, ask the leader this often whether we are missing any. Heartbeats do not prove that we are
/// up to date, because a consumer on a lagging server sends them too.
constexpr std::chrono::seconds compare_every{2};
constexpr std::chrono::seconds removed_after{5};

/// Empty if the message has no such header.
std::string header_of(natsMsg* message, const char* name) {
    const char* value = nullptr;
    return natsMsgHeader_Get(message, name, &value) == NATS_OK ? value : "";
}

}  // namespace

NatsConsumer::NatsConsumer(NatsConnection& connection, std::string stream)
    : connection_{connection}, stream_{std::move(stream)} {}

/// Keeps the known end of the stream (`stream_end_`), so that next() can continue to fetch entries individually. On
/// very slow servers, this is the only way to make progress: the caller resubscribes after every request, so each
/// consumer is replaced before it delivers anything.
void NatsConsumer::subscribe_from(std::uint64_t position) {
    next_ = position;
    const bool is_usable = discard_buffered();
    next_ = position;
    if (!is_usable) renew();
}

bool NatsConsumer::discard_buffered() {
    const auto is_near = [this, wanted = next_] {
        return delivered_ < wanted + single_reads_max && wanted < delivered_ + single_reads_max;
    };
    if (!consumer_ || !is_near() || !consumer_->flush()) return false;
    while (is_near() && opening_ == connection_.openings()) {
        auto message = consumer_->next({});
        if (!message) return true;
        static_cast<void>(take(std::move(message)));
    }
    return false;
}

void NatsConsumer::renew() {
    opening_ = connection_.openings();
    consumer_.emplace(connection_, new_inbox());
    deliveries_ = 0;
    delivered_ = next_ - 1;
    works_ = false;
    heard_ = compared_ = Clock::now();
    const nlohmann::json config{{"deliver_subject", consumer_->subject()},
                                {"deliver_policy", "by_start_sequence"},
                                {"opt_start_seq", next_},
                                {"ack_policy", "none"},
                                {"max_deliver", 1},
                                {"flow_control", true},
                                {"idle_heartbeat", std::chrono::nanoseconds{heartbeat_every}.count()},
                                {"inactive_threshold", std::chrono::nanoseconds{removed_after}.count()},
                                {"num_replicas", 1},
                                {"mem_storage", true}};
    consumer_->publish({.subject = "$JS.API.CONSUMER.CREATE." + stream_,
                        .text = nlohmann::json{{"stream_name", stream_}, {"config", config}}.dump(),
                        .reply_to = consumer_->subject()});
}

std::optional<ReplicatedLog::Entry> NatsConsumer::next(std::chrono::milliseconds timeout, ReplicatedLog& log) {
    if (!consumer_ || opening_ != connection_.openings()) renew();
    // A new consumer can take a long time to start. The cluster may have to elect a metadata leader first, or may place
    // the consumer on a server that has just died. To avoid delaying acks, fetch entries individually from the stream's
    // leader in the meantime.
    const bool was_discarded = next_ <= delivered_;
    const bool reads_directly = was_discarded || (!works_ && next_ <= stream_end_);
    const auto until = Clock::now() + (reads_directly ? Clock::duration{} : timeout);
    while (!was_discarded) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
        auto message = consumer_->next(std::max(left, std::chrono::milliseconds{0}));
        if (!message) break;
        if (auto entry = take(std::move(message))) return entry;
    }
    if (is_silent_for(renew_after * (1 << silent_renewals_))) {
        silent_renewals_ = std::min(silent_renewals_ + 1, renew_doublings_max);
        renew();
    }
    if (reads_directly) {
        auto entry = log.read(next_);
        if (entry) ++next_;
        else stream_end_ = 0;
        if (!entry && was_discarded) std::this_thread::sleep_for(timeout);
        return entry;
    }
    check_consumer(log);
    return std::nullopt;
}

std::optional<ReplicatedLog::Entry> NatsConsumer::take(NatsMessage message) {
    const char* reply = natsMsg_GetReply(message.get());
    const std::string_view reply_to = reply == nullptr ? "" : reply;
    const auto delivery = parse_delivery(reply_to);
    if (!delivery && !text_of(message.get()).empty()) {
        connection_.report_refusal(parse_answer(text_of(message.get())));  // the response to our create request
        return std::nullopt;
    }
    if (delivery || delivered_ >= stream_end_) {
        works_ = true;
        silent_renewals_ = 0;
        heard_ = Clock::now();
    }
    if (!delivery) {
        // Flow control: the consumer sends more only after we confirm that we have read this far.
        const auto asks = reply_to.empty() ? header_of(message.get(), "Nats-Consumer-Stalled") : std::string{reply_to};
        if (!asks.empty()) consumer_->publish({.subject = asks});
        if (parse_number(header_of(message.get(), "Nats-Last-Consumer")).value_or(0) > deliveries_) renew();
        return std::nullopt;
    }
    if (delivery->number != ++deliveries_) {
        renew();  // a delivery was lost
        return std::nullopt;
    }
    delivered_ = delivery->position;
    if (delivery->position < next_) return std::nullopt;
    compared_ = heard_;
    next_ = delivery->position + 1;
    const auto bytes = as_bytes(text_of(message.get()));
    const bool misplaced = is_misplaced(delivery->position, header_of(message.get(), expected_header));
    return ReplicatedLog::Entry{
        delivery->position, {std::shared_ptr<natsMsg>{message.release(), natsMsg_Destroy}, bytes}, misplaced};
}

bool NatsConsumer::is_silent_for(Clock::duration time) const {
    return Clock::now() - heard_ > time + 2 * connection_.extra_time();
}

void NatsConsumer::check_consumer(ReplicatedLog& log) {
    if (is_silent_for(consumer_silent_max)) works_ = false;
    if (works_ && Clock::now() - compared_ < compare_every) return;
    const auto range = log.range();
    compared_ = Clock::now();
    if (!range || range->last < next_) return;
    stream_end_ = range->last;
    works_ = false;
}

}  // namespace anel
