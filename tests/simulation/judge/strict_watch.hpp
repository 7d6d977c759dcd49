// Checks the guarantees of strict mode, by observing each node's inputs and actions.
#pragma once

#include <fmt/format.h>

#include "ring/core/node.hpp"
#include "tests/simulation/judge/classic_reader.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

/// Checks one node. If every node passes, each round visits all members before it is written.
class StrictWatch {
public:
    void check(const Node& node, NodeId self, const Input& input, const Actions& actions) {
        require(!node.holder_hint(), "redirects clients");
        if (const auto* arrived = std::get_if<LinkArrived>(&input)) {
            const auto* token = std::get_if<Token>(&arrived->message);
            const bool is_new = token && token->epoch == token_.epoch && token->hop > token_.hop;
            if (is_new && token->open && token->open->opener == self) returned_ = token->open;
        }
        for (const auto& action : actions) {
            if (const auto* control = std::get_if<SendControl>(&action)) check(control->message);
            if (const auto* send = std::get_if<SendLink>(&action)) check(*send, self);
            if (const auto* decide = std::get_if<DecideRound>(&action))
                check(decide->record, node.status().view.value());
        }
        if (!std::holds_alternative<RoundWritten>(input) || !node.held_token()) return;
        // There is no view if the node has left the ring in this step.
        if (const auto view = node.status().view) require(view->members.size() == 1, "keeps the token after a write");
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
    void check(const RoundRecord& record, const View& view) {
        if (view.members.size() == 1) return;
        require(returned_.has_value(), "writes without a lap");
        for (const auto& member : view.members)
            require((returned_->votes & bit_of(member.id)) != 0, "writes without every vote");
        std::string carried;
        for (const auto& bid : returned_->bids) {
            for (const auto& chunk : bid.chunks) carried += chunk.text();
        }
        for (const auto& message : read_classic(record.text))
            require(carried.find(message.payload) != carried.npos, "writes a message that was not on the token");
    }

    Token token_;                        ///< the token that this node last sent
    std::optional<OpenRound> returned_;  ///< the round that this node opened, once it has come back
};

}  // namespace anel::simulation
