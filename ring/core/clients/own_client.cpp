#include "ring/core/clients/own_client.hpp"

#include <fmt/format.h>

#include <utility>

#include "ring/core/clients/answers.hpp"

namespace anel {

std::string anonymous_client_id(NodeId node, Incarnation incarnation) {
    return fmt::format("{}{}:{:016x}", anonymous_prefix, node.value, incarnation.value);
}

OwnClient::OwnClient(Context& context, Rates& rates)
    : context_{context}, rates_{rates}, client_id_{anonymous_client_id(context.config.self, context.incarnation)} {}

std::vector<Blob> OwnClient::text_arrived(const ClientArrived& arrived) {
    const auto& text = arrived.frame;
    const auto& sender = arrived.sender;
    const auto refuse = [&](RejectCode code, std::string why) {
        context_.act(ReplyClient{arrived.connection, TextError{code, std::move(why)}});
        return std::vector<Blob>{};
    };
    const auto& limits = context_.config.client_limits;
    // To keep one sender from filling the queue, require at least as much free space as that sender already uses.
    const auto found = bytes_of_.find(sender);
    const auto has = found == bytes_of_.end() ? 0 : found->second;
    if (!waiting_.empty() && waiting_bytes_ + has + text.size() > limits.window_bytes)
        return refuse(RejectCode::busy, refusal_text::busy);
    if (const auto wait = rates_.take(sender, arrived.rate, text.size(), context_.now.steady); wait.count() > 0)
        return refuse(RejectCode::busy, refusal_text::over_rate(arrived, wait));
    const bool numbered = greeting_ == Greeting::welcomed;
    if (numbered) last_ = last_.next();
    waiting_.push_back({arrived.connection, numbered ? last_ : ClientSequence{}, text, {}, sender});
    waiting_bytes_ += waiting_.back().cost();
    bytes_of_[sender] += waiting_.back().cost();
    switch (greeting_) {
        case Greeting::none: greeting_ = Greeting::helloed; return {hello()};
        case Greeting::helloed: return {};
        case Greeting::welcomed: return {push(waiting_.back())};
    }
    return {};
}

std::vector<Blob> OwnClient::replied(const ClientReply& reply) {
    std::vector<Blob> frames;
    std::visit(Overloaded{
                   [&](const Welcome& welcome) {
                       if (greeting_ == Greeting::welcomed) return;
                       greeting_ = Greeting::welcomed;
                       // The waiting messages have not been pushed in this session, so number them now.
                       last_ = welcome.last;
                       for (auto& waiting : waiting_) {
                           if (waiting.written.value != 0) continue;
                           waiting.sequence = last_ = last_.next();
                           frames.push_back(push(waiting));
                       }
                   },
                   [&](const Ack& ack) {
                       while (!waiting_.empty() && waiting_.front().sequence.value != 0 &&
                              waiting_.front().sequence <= ack.last) {
                           auto& done = waiting_.front();
                           // After loading a checkpoint, only the last message's ledger sequence is known.
                           if (done.sequence == ack.last) done.written = ack.sequence;
                           if (done.written.value != 0) {
                               context_.act(ReplyClient{done.connection, TextOk{done.written}});
                           } else {
                               context_.act(ReplyClient{
                                   done.connection,
                                   TextError{RejectCode::unknown,
                                             "the message was written, but this node does not know its sequence"}});
                           }
                           release(done);
                           waiting_.pop_front();
                       }
                   },
                   [&](const Busy& busy) {
                       refuse_from(busy.first, RejectCode::busy, refusal_text::busy);
                       if (busy.first.value == 0) greeting_ = Greeting::none;
                   },
                   [&](const Reject& reject) {
                       // If the rejection has a client sequence, a push was rejected. Otherwise, the hello was
                       // rejected.
                       const bool push_only = reject.code == RejectCode::disk_full || reject.code == RejectCode::gap ||
                                              reject.code == RejectCode::too_large;
                       const bool can_continue = push_only && reject.sequence.value != 0;
                       refuse_from(can_continue ? reject.sequence : ClientSequence{}, reject.code, reject.text);
                       if (!can_continue) greeting_ = Greeting::none;
                   },
                   [](const auto&) {},
               },
               reply);
    return frames;
}

void OwnClient::record_sequences(const RoundResult& result) {
    if (waiting_.empty()) return;
    for (const auto& change : result.changes) {
        if (change.client_id != client_id_ || !change.session || change.runs.empty()) continue;
        RunReader sequences{change.runs, change.session->last};
        for (auto& waiting : waiting_) {
            if (waiting.written.value != 0 || waiting.sequence > change.session->last) continue;
            waiting.written = sequences.from(waiting.sequence).first;
        }
    }
}

void OwnClient::give_up(std::optional<ClientSequence> first_unbid, RejectCode code, const std::string& why) {
    const TextError refused{code, why};
    const TextError unknown{RejectCode::unknown, refusal_text::maybe_written(code, why)};
    for (const auto& waiting : std::exchange(waiting_, {})) {
        const bool is_unbid = waiting.sequence.value == 0 || (first_unbid && waiting.sequence >= *first_unbid);
        context_.act(ReplyClient{waiting.connection, is_unbid ? refused : unknown});
        release(waiting);
    }
    // Messages that we have already submitted may still be written, so we must not reuse their sequence numbers. The
    // next welcome will tell us where to resume numbering.
    greeting_ = Greeting::none;
}

std::vector<Connection> OwnClient::unanswered() const {
    std::vector<Connection> senders;
    for (const auto& waiting : waiting_) senders.push_back(waiting.connection);
    return senders;
}

Blob OwnClient::hello() const {
    return Blob::of(encode(HelloRequest{client_id_, Instance{context_.incarnation.value}, {}}));
}

Blob OwnClient::push(const Waiting& waiting) const {
    return Blob::of(encode_push(client_id_, Instance{context_.incarnation.value}, waiting.sequence,
                                {{context_.now.wall_us, waiting.text.text()}}));
}

void OwnClient::release(const Waiting& waiting) {
    waiting_bytes_ -= waiting.cost();
    const auto of_sender = bytes_of_.find(waiting.sender);
    of_sender->second -= waiting.cost();
    if (of_sender->second == 0) bytes_of_.erase(of_sender);
}

/// Rejects the unwritten messages starting at `first`. Their sequence numbers are then reused, which is only safe if
/// the messages can no longer be written. In all other cases, the client sends a new hello first to learn where to
/// resume numbering.
void OwnClient::refuse_from(ClientSequence first, RejectCode code, const std::string& why) {
    while (!waiting_.empty() && waiting_.back().written.value == 0 && waiting_.back().sequence >= first) {
        const auto& refused = waiting_.back();
        context_.act(ReplyClient{refused.connection, TextError{code, why}});
        release(refused);
        if (refused.sequence.value != 0) last_ = ClientSequence{refused.sequence.value - 1};
        waiting_.pop_back();
    }
}

}  // namespace anel
