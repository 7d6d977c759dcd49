// Checks the guarantees of strict mode, by observing each node's inputs and actions.
#pragma once

#include <fmt/format.h>

#include "ring/core/node.hpp"
#include "tests/simulation/judge/classic_reader.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

/// Checks one node in its strict epochs. If every node passes, each round visits all members, and the winner of its vote writes it.
class StrictWatch {
public:
    explicit StrictWatch(Mode setting = Mode::strict) : setting_{setting} {}

    void check(const Node& node, NodeId self, const Input& input, const Actions& actions, Instant now) {
        const auto status = node.status();
        if (!status.holder) wrote_at_.reset();
        if (!status.view) return;
        if (status.view->mode == Mode::fast) return require(setting_ == Mode::fast, "is in a fast epoch");
        require(!node.holder_hint(), "redirects clients");
        if (const auto* arrived = std::get_if<LinkArrived>(&input)) {
            const auto* token = std::get_if<Token>(&arrived->message);
            const bool is_new = token && token->epoch == token_.epoch && token->hop > token_.hop;
            if (is_new && token->open && token->open->candidate == self) returned_ = token->open;
        }
        for (const auto& action : actions) {
            if (const auto* control = std::get_if<SendControl>(&action)) check(control->message);
            if (const auto* send = std::get_if<SendLink>(&action)) check(*send, self);
            if (const auto* decide = std::get_if<DecideRound>(&action)) check(decide->record, *status.view, self);
        }
        if (!status.holder || status.view->members.size() == 1) return;
        if (std::holds_alternative<RoundWritten>(input)) {
            returned_.reset();  // each write needs a lap of its own
            wrote_at_ = now;
        }
        if (!wrote_at_) return;
        const auto due = node.next_wakeup();
        require(due && *due <= std::max<Instant>(now, *wrote_at_ + std::chrono::milliseconds{20}),
                "keeps the token too long after a write");
    }

private:
    static void require(bool holds, std::string_view otherwise) {
        if (!holds) throw Violation{fmt::format("a strict node {}", otherwise)};
    }
    static void check(const Control& message) {
        if (const auto* wake = std::get_if<Wake>(&message)) require(wake->entries.empty(), "sends messages in a wake");
        if (const auto* notice = std::get_if<DurableNotice>(&message))
            require(notice->results.empty(), "sends results directly");
    }
    void check(const SendLink& send, NodeId self) {
        const auto* token = std::get_if<Token>(&send.message);
        if (token == nullptr) return;
        require(!token->open || (token->open->votes & bit_of(self)) != 0, "skips its vote");
        token_ = *token;
        returned_.reset();
    }
    void check(const RoundRecord& record, const View& view, NodeId self) {
        if (view.members.size() == 1) return;
        require(returned_.has_value(), "writes without a lap");
        for (const auto& member : view.members)
            require((returned_->votes & bit_of(member.id)) != 0, "writes without every vote");
        std::string carried;
        std::size_t messages = 0;
        for (const auto& bid : returned_->bids) {
            auto offset = carried.size();
            for (const auto& chunk : bid.chunks) carried += chunk.text();
            for (const auto& entry : bid.entries) {
                const auto request = decode_taken(as_bytes(carried).subspan(offset, entry.bytes));
                if (const auto* push = request ? std::get_if<PushRequest>(&*request) : nullptr) messages += push->count;
                if (entry.key) messages += std::get<KeyedPush>(*request).count;
                offset += entry.bytes;
            }
        }
        const auto written = read_classic(record.text);
        for (const auto& message : written)
            require(carried.find(message.payload) != carried.npos, "writes a message that was not on the token");
        // The judge checks that the first message is the earliest one.
        if (!returned_->full && messages > 0 && written.size() == messages)
            require(written.front().node == self, "writes although another member has the earliest timestamp");
    }

    Mode setting_;
    std::optional<Instant> wrote_at_;    ///< set from a write until the token leaves
    Token token_;                        ///< the token that this node last sent
    std::optional<OpenRound> returned_;  ///< the round that has come back with this node as its candidate
};

}  // namespace anel::simulation
