#include "ring/replicated/nats/nats_log.hpp"

#include <fmt/format.h>

#include "ring/replicated/nats/nats_text.hpp"

namespace anel {
namespace {

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

/// An append that has no answer after this long counts as unknown. An engine that elects a leader takes longer.
constexpr std::chrono::milliseconds answer_patience{1000};
/// If nothing came for this long, the subscription itself may have ended, which the library does not always report.
constexpr std::chrono::seconds silence_max{2};
constexpr std::int64_t unread_bytes_max = std::int64_t{256} * 1024 * 1024;

Blob bytes_of(NatsMessage message) {
    const auto bytes = as_bytes(text_of(message.get()));
    return {std::shared_ptr<natsMsg>{message.release(), natsMsg_Destroy}, bytes};
}

}  // namespace

NatsLog::NatsLog(NatsConnection connection, JetStream stream, std::string name, std::string subject)
    : connection_{std::move(connection)},
      stream_{std::move(stream)},
      name_{std::move(name)},
      subject_{std::move(subject)} {
    natsInbox* inbox = nullptr;
    if (natsInbox_Create(&inbox) == NATS_OK) inbox_ = inbox;
    natsInbox_Destroy(inbox);
    natsSubscription* answers = nullptr;
    natsConnection_SubscribeSync(&answers, connection_.get(), (inbox_ + ".*").c_str());
    answers_.reset(answers);
}

NatsLog::ReplyTo NatsLog::send(const Blob& entry, std::optional<std::uint64_t> position) {
    auto reply_to = fmt::format("{}.{}", inbox_, ++calls_);
    const auto bytes = entry.text();
    natsMsg* made = nullptr;
    if (natsMsg_Create(&made, subject_.c_str(), reply_to.c_str(), bytes.data(), static_cast<int>(bytes.size())) !=
        NATS_OK) {
        return std::nullopt;
    }
    const NatsMessage message{made};
    natsMsgHeader_Set(made, "Nats-Expected-Stream", name_.c_str());
    if (position) natsMsgHeader_Set(made, "Nats-Expected-Last-Sequence", std::to_string(*position).c_str());
    if (natsConnection_PublishMsg(connection_.get(), made) != NATS_OK) return std::nullopt;
    return reply_to;
}

std::optional<std::uint64_t> NatsLog::wait_for_ack(const ReplyTo& reply_to) {
    if (!reply_to) return std::nullopt;
    for (const auto until = Clock::now() + answer_patience;;) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
        natsMsg* came = nullptr;
        if (left <= 0ms || natsSubscription_NextMsg(&came, answers_.get(), left.count()) != NATS_OK)
            return std::nullopt;
        const NatsMessage answer{came};
        const std::string_view subject = natsMsg_GetSubject(came);
        if (subject == *reply_to) return parse_stream_ack(text_of(came));
        // A refusal comes at once, before the acks of earlier appends. Answers to those that were given up are dropped.
        for (auto& later : begun_) {
            if (later.reply_to == subject) later.reply_to.reset();
        }
    }
}

void NatsLog::begin_append(const Blob& entry, std::uint64_t position) {
    begun_.push_back({send(entry, position), position + 1});
}

std::size_t NatsLog::finish_appends() {
    std::size_t there = 0;
    while (there < begun_.size() && wait_for_ack(begun_[there].reply_to) == begun_[there].position) ++there;
    begun_.clear();
    return there;
}

std::optional<std::uint64_t> NatsLog::append(const Blob& entry) { return wait_for_ack(send(entry, std::nullopt)); }

std::optional<ReplicatedLog::Range> NatsLog::range() {
    jsStreamInfo* found = nullptr;
    if (js_GetStreamInfo(&found, stream_.get(), name_.c_str(), nullptr, nullptr) != NATS_OK) return std::nullopt;
    const JetStreamInfo info{found};
    return Range{std::max<std::uint64_t>(info->State.FirstSeq, 1), info->State.LastSeq};
}

std::optional<ReplicatedLog::Entry> NatsLog::read(std::uint64_t position) {
    natsMsg* found = nullptr;
    if (js_GetMsg(&found, stream_.get(), name_.c_str(), position, nullptr, nullptr) != NATS_OK) return std::nullopt;
    return Entry{position, bytes_of(NatsMessage{found})};
}

void NatsLog::follow_from(std::uint64_t position) {
    next_ = position;
    subscribe();
}

void NatsLog::subscribe() {
    follower_.reset();
    heard_ = Clock::now();
    jsSubOptions options;
    jsSubOptions_Init(&options);
    options.Stream = name_.c_str();
    options.Ordered = true;
    options.Config.DeliverPolicy = js_DeliverByStartSequence;
    options.Config.OptStartSeq = next_;
    natsSubscription* made = nullptr;
    if (js_SubscribeSync(&made, stream_.get(), subject_.c_str(), nullptr, &options, nullptr) != NATS_OK) return;
    follower_.reset(made);
    natsSubscription_SetPendingLimits(made, -1, static_cast<int>(unread_bytes_max));
}

std::optional<ReplicatedLog::Entry> NatsLog::next(std::chrono::milliseconds patience) {
    natsMsg* came = nullptr;
    const auto status =
        follower_ ? natsSubscription_NextMsg(&came, follower_.get(), patience.count()) : NATS_INVALID_SUBSCRIPTION;
    if (status == NATS_OK) {
        NatsMessage message{came};
        jsMsgMetaData* data = nullptr;
        if (natsMsg_GetMetaData(&data, came) != NATS_OK) return std::nullopt;
        const auto position = data->Sequence.Stream;
        jsMsgMetaData_Destroy(data);
        heard_ = Clock::now();
        next_ = position + 1;
        return Entry{position, bytes_of(std::move(message))};
    }
    if (status != NATS_TIMEOUT) {
        nats_Sleep(patience.count());
        subscribe();
    } else if (Clock::now() - heard_ > silence_max) {
        heard_ = Clock::now();
        if (const auto there = range(); there && there->last >= next_) subscribe();
    }
    return std::nullopt;
}

}  // namespace anel
