// A fixture for one node's token handler. The test stands in for the neighboring nodes and the ledger.
#pragma once

#include "ring/core/token/shortcuts/fast_token_handler.hpp"
#include "tests/unit/core/world/desk.hpp"

namespace anel::testing {

/// The node under test is node 1 of three. It receives the token from node 0 and forwards it to node 2.
struct Stand : Desk {
    FastTokenHandler token_handler{context, clients};
    std::size_t seen = 0;

    explicit Stand(NodeConfig config = one_of_three(1)) : Desk{std::move(config)} {
        token_handler.begin(view, LinkId{9});
    }

    template <class Act>
    std::vector<Act> acts() {
        std::vector<Act> found;
        for (auto at = seen; at < context.actions.size(); ++at) {
            if (const auto* act = std::get_if<Act>(&context.actions[at])) found.push_back(*act);
        }
        return found;
    }
    std::vector<Token> sent() {
        std::vector<Token> tokens;
        for (const auto& send : acts<SendLink>()) tokens.push_back(std::get<Token>(send.message));
        return tokens;
    }
    void forget() { seen = context.actions.size(); }
    void take(Token token) {
        forget();
        token_handler.token_arrived(std::move(token));
        token_handler.check_invariants();
    }
    /// Opens a session and queues one batch, without involving the token.
    void with_work() {
        greet("c", "id", 7);
        arrive("c", push("id", 7, 1, {"x"}));
    }
    static Token parked(std::uint64_t hop, std::uint64_t epoch = 1) { return {{epoch}, {hop}, std::nullopt, {}}; }
    Token open_by_other(std::uint64_t hop) { return {{1}, {hop}, OpenRound{{hop - 1}, {0}, 1, false, {}}, {}}; }
    /// Returns the token as it comes back to this node, which opened the round, with the other members' votes.
    Token open_by_self(std::uint64_t opened) {
        return {{1}, {opened + 3}, OpenRound{{opened}, {1}, 0b101, false, {}}, {}};
    }
    static Wake wake() { return {{1}, {}, {}}; }
    static Wake wake_with(const Blob& frame, std::uint64_t session_epoch) {
        return {{1}, {{{session_epoch}, static_cast<std::uint32_t>(frame.size())}}, frame};
    }
    void woken(std::uint64_t member, const Wake& wake) {
        token_handler.wake_arrived({member}, wake);
        token_handler.act_on_work();
        token_handler.check_invariants();
    }
    /// Writes a client's request as one round. The token must be parked at this node.
    void write(const std::string& connection, const Blob& request) {
        arrive(connection, request);
        token_handler.act_on_work();
        token_handler.round_written();
    }
    void wait(Duration time) {
        tick(time);
        forget();
        token_handler.ticked();
    }
};

}  // namespace anel::testing
