// Checks the guarantees of strict mode, by observing each node's inputs and actions.
#pragma once

#include <format>

#include "ring/core/node.hpp"
#include "tests/simulation/judge/classic_reader.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

/// Checks one node in its strict epochs. If every node passes, each round visits all members, and the winner of its vote writes it.
class StrictWatch {
public:
    explicit StrictWatch(NodeConfig config = {}) : config_{std::move(config)} {}

    void check(const Node& node, NodeId self, const Input& input, const Actions& actions, Instant now) {
        const auto status = node.status();
        if (!status.holder) wrote_at_.reset();
        if (const auto* client = std::get_if<ClientArrived>(&input)) note(client->frame.bytes());
        if (!status.view) return;
        if (status.view->mode == Mode::fast) return require(config_.mode == Mode::fast, "is in a fast epoch");
        require(!node.holder_hint(), "redirects clients");
        if (const auto* arrived = std::get_if<LinkArrived>(&input)) {
            const auto* token = std::get_if<Token>(&arrived->message);
            const bool is_new = token && token->epoch == token_.epoch && token->hop > token_.hop;
            if (is_new && token->open && token->open->candidate == self) returned_ = token->open;
            if (token && token->open && was_accepted(*token, node, actions)) note(*token);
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
        if (!holds) throw Violation{std::format("a strict node {}", otherwise)};
    }
    static void check(const Control& message) {
        if (const auto* wake = std::get_if<Wake>(&message)) require(wake->entries.empty(), "sends messages in a wake");
        if (const auto* notice = std::get_if<DurableNotice>(&message))
            require(notice->results.empty(), "sends results directly");
    }
    void note(BytesView frame) {
        auto& most = most_messages_[frame.size()];
        most = std::max(most, messages_in(frame));
    }
    static bool was_accepted(const Token& token, const Node& node, const Actions& actions) {
        if (const auto held = node.held_token(); held && held->epoch == token.epoch && held->hop == token.hop)
            return true;
        return std::ranges::any_of(actions, [&](const Action& action) {
            const auto* send = std::get_if<SendLink>(&action);
            const auto* sent = send ? std::get_if<Token>(&send->message) : nullptr;
            return sent && sent->epoch == token.epoch && sent->hop == token.hop.next();
        });
    }
    void note(const Token& token) {
        enter_round(token);
        for (const auto& bid : token.open->bids) {
            if (!bid.is_kept()) here_[bid.node] = bid;
        }
    }
    void enter_round(const Token& token) {
        const std::pair round{token.epoch, token.open->opened};
        if (std::exchange(round_, round) == round) return;
        here_.clear();
        has_bid_ = false;
    }
    static std::size_t messages_in(BytesView frame) {
        const auto request = decode_taken(frame);
        if (const auto* push = request ? std::get_if<PushRequest>(&*request) : nullptr) return push->count;
        const auto* keyed = request ? std::get_if<KeyedPush>(&*request) : nullptr;
        return keyed ? keyed->count : 0;
    }

    void check(const SendLink& send, NodeId self) {
        const auto* token = std::get_if<Token>(&send.message);
        if (token == nullptr) return;
        require(!token->open || (token->open->votes & bit_of(self)) != 0, "skips its vote");
        if (token->open) check_bids(*token, self);
        token_ = *token;
        returned_.reset();
    }
    void check_bids(const Token& token, NodeId self) {
        const auto& open = *token.open;
        enter_round(token);
        std::size_t bytes = 0;
        for (const auto& bid : open.bids) {
            for (const auto& entry : bid.entries) {
                require(bytes == 0 || bytes + entry.bytes <= config_.token_bytes,
                        "sends a round that exceeds token_bytes");
                bytes += entry.bytes;
            }
            if (bid.node == self && !std::exchange(has_bid_, true)) here_[self] = bid;
            if (!bid.is_kept()) here_.erase(bid.node);
            if (!here_.contains(bid.node)) continue;
            require(open.candidate == self, "has lost the vote, but does not put every message back");
            require(bid.bytes() >= config_.kept_bid_bytes, "keeps a small bid");
        }
    }
    void check(const RoundRecord& record, const View& view, NodeId self) {
        if (view.members.size() == 1) return;
        require(returned_.has_value(), "writes without a lap");
        for (const auto& member : view.members)
            require((returned_->votes & bit_of(member.id)) != 0, "writes without every vote");
        std::string carried;
        std::size_t messages = 0;  // an upper bound, if the writer has kept its own bid
        for (const auto& listed : returned_->bids) {
            require(here_.contains(listed.node), "writes without one of the bids");
            const auto& bid = here_.at(listed.node);
            auto offset = carried.size();
            for (const auto& chunk : bid.chunks) carried += chunk.text();
            for (const auto& entry : bid.entries) {
                if (bid.is_kept()) messages += std::max<std::size_t>(most_messages_[entry.bytes], entry.key ? 1 : 0);
                else messages += messages_in(as_bytes(carried).subspan(offset, entry.bytes));
                offset += entry.bytes;
            }
        }
        const auto written = read_classic(record.text);
        const bool has_kept_own = here_.contains(self) && here_.at(self).is_kept();
        for (const auto& message : written) {
            // The judge checks that the writer's own messages were sent to it.
            require((has_kept_own && message.node == self) || carried.find(message.payload) != carried.npos,
                    "writes a message that was not on the token");
        }
        // The judge checks that the first message is the earliest one.
        if (!returned_->full && messages > 0 && written.size() == messages)
            require(written.front().node == self, "writes although another member has the earliest timestamp");
    }

    NodeConfig config_;
    std::pair<Epoch, Hop> round_;  ///< identifies the open round that the next two fields describe
    /// The bids whose frames are at this node. Its own has no frames if it was kept from the start.
    std::map<NodeId, Bid> here_;
    bool has_bid_ = false;
    std::map<std::size_t, std::size_t> most_messages_;  ///< in any client frame of a given size
    std::optional<Instant> wrote_at_;                   ///< set from a write until the token leaves
    Token token_;                                       ///< the token that this node last sent
    std::optional<OpenRound> returned_;  ///< the round that has come back with this node as its candidate
};

}  // namespace anel::simulation
