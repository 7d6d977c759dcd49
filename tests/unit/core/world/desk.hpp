// A fixture for `Clients`, the part of a node that serves clients. The test stands in for the rest of the ring: it
// decides rounds, makes them durable, and answers requests for the segment state.
#pragma once

#include <boost/test/unit_test.hpp>
#include <string>
#include <vector>

#include "ring/core/clients/clients.hpp"
#include "ring/core/token/round_builder.hpp"

namespace anel::testing {

/// @param session_epoch  the epoch of the session to resume, or 0 if the client has none
inline Blob hello(std::string client_id, std::uint64_t instance, std::uint64_t sent = 0,
                  std::uint64_t session_epoch = 0) {
    return Blob::of(
        encode(HelloRequest{std::move(client_id), Instance{instance}, ClientSequence{sent}, Round{session_epoch}}));
}
inline Blob bye(std::string client_id, std::uint64_t instance) {
    return Blob::of(encode(ByeRequest{std::move(client_id), Instance{instance}}));
}
/// Encodes a push of these payloads, with client sequences starting at `first`. Every timestamp is 100.
inline Blob push(std::string_view client_id, std::uint64_t instance, std::uint64_t first,
                 const std::vector<std::string>& payloads) {
    std::vector<Message> messages;
    for (const auto& payload : payloads) messages.push_back({100, payload});
    return Blob::of(encode_push(client_id, Instance{instance}, ClientSequence{first}, messages));
}
inline Bid bid_of(std::uint64_t node, const std::vector<std::pair<std::uint64_t, Blob>>& session_epochs_and_frames) {
    Bid bid{NodeId{node}, {}, {}};
    for (const auto& [session_epoch, frame] : session_epochs_and_frames) {
        bid.entries.push_back({Round{session_epoch}, static_cast<std::uint32_t>(frame.size())});
        bid.chunks.push_back(frame);
    }
    return bid;
}

inline NodeConfig one_of_three(std::uint64_t self = 0) {
    NodeConfig config;
    config.self = NodeId{self};
    return config;
}

/// Returns a configuration whose limits are small enough to reach with a few messages.
inline NodeConfig small_limits() {
    auto config = one_of_three();
    config.client_limits = {.message_bytes = 1000, .batch_bytes = 4000, .window_bytes = 8000};
    config.bid_bytes = 2000;
    config.pending_bytes = 20'000;
    config.clients = 4;
    return config;
}

struct Desk {
    Context context;
    Clients clients{context};
    View view;
    std::string output;  ///< the text of all rounds
    std::size_t read = 0;
    std::optional<Connection> closed;  ///< replies to this connection are dropped, because its client has closed it

    explicit Desk(NodeConfig config = one_of_three())
        : context{.config = std::move(config),
                  .incarnation = {0xabcd},
                  .random = std::mt19937_64{1},
                  .now = {Instant{std::chrono::seconds{1000}}, 1'700'000'000'000'000},
                  .actions = {},
                  .sessions = {},
                  .tip = {},
                  .durable = {}} {
        view = {{1}, {0}, {1}, {{{0}, {0xabcd}, "a"}, {{1}, {0xb}, "b"}, {{2}, {0xc}, "c"}}};
    }

    static Connection line(const std::string& name) { return {name, {}}; }

    /// Returns the replies that the node has sent since the last call.
    std::vector<ReplyClient> said() {
        std::vector<ReplyClient> replies;
        for (; read < context.actions.size(); ++read) {
            const auto* reply = std::get_if<ReplyClient>(&context.actions[read]);
            BOOST_REQUIRE_MESSAGE(reply, "Clients produced an action that is not a reply");
            if (const auto& [to, answer] = *reply; !closed || !closed->same_socket(to)) replies.push_back(*reply);
        }
        return replies;
    }
    template <class Reply>
    std::vector<Reply> said_of() {
        std::vector<Reply> found;
        for (const auto& reply : said()) {
            if (const auto* wanted = std::get_if<Reply>(&reply.reply)) found.push_back(*wanted);
        }
        return found;
    }
    /// Returns the only new reply. Fails the test unless there is exactly one, and it has this type.
    template <class Reply>
    Reply only() {
        const auto replies = said();
        BOOST_REQUIRE_EQUAL(replies.size(), 1U);
        const auto* wanted = std::get_if<Reply>(&replies.front().reply);
        BOOST_REQUIRE_MESSAGE(wanted,
                              "unexpected type of reply: " << as_text(encode(replies.front().reply)));
        return *wanted;
    }
    /// Returns the epoch of this client's session, or 0 if it has no session.
    [[nodiscard]] std::uint64_t session_epoch(std::string_view client_id) const {
        const auto* session = context.sessions.find(client_id);
        return session ? session->session_epoch.value : 0;
    }
    bool silent() { return said().empty(); }

    void arrive(const std::string& from, const Blob& frame) {
        clients.arrived({line(from), frame, Sender::at(from)});
        clients.check_invariants();
    }
    void arrive_with_key(const std::string& key, const std::string& from, const Blob& frame, std::uint64_t rate = 0) {
        clients.arrived({line(from), frame, Sender::with_key(key), rate});
        clients.check_invariants();
    }
    void words(bool fresh = true) {
        while (clients.wants_segment_state()) {
            clients.segment_state_asked();
            clients.segment_state_read(fresh ? std::optional{context.tip.round} : std::nullopt);
            if (!fresh) break;
        }
        clients.check_invariants();
    }
    void decide(std::vector<Bid> bids) {
        const auto record = build_round(context, view, std::move(bids));
        if (!record) return;
        output += record->text;
        apply(
            {{1}, record->round, record->first, record->count, record->wall_us, record->text.size(), record->changes});
    }
    void apply(RoundResult result) { clients.apply_round(result); }
    /// Simulates one lap: collects this node's bid, adds `others`, decides the round, and applies its result.
    void round(std::vector<Bid> others = {}) {
        if (auto bid = clients.make_bid(context.config.token_bytes, true)) others.push_back(std::move(*bid));
        decide(std::move(others));
        clients.bid_round_closed(false);
        clients.check_invariants();
    }
    /// Simulates a view change in which the node's pending bid was not decided.
    void view_change() {
        clients.epoch_left();
        clients.bid_again();
        clients.check_invariants();
    }
    void durable() {
        context.durable = context.tip.round;
        clients.durable_raised();
        clients.check_invariants();
    }
    /// Runs enough rounds and syncs to finish all pending work.
    void run() {
        for (int turn = 0; turn < 8; ++turn) {
            words();
            if (clients.has_work()) round();
            durable();
        }
    }
    void greet(const std::string& from, const std::string& client_id, std::uint64_t instance, std::uint64_t sent = 0) {
        arrive(from, hello(client_id, instance, sent));
        run();
        const auto welcomes = said_of<Welcome>();
        BOOST_REQUIRE_EQUAL(welcomes.size(), 1U);
    }
    void tick(Duration by) {
        context.now.steady += by;
        context.now.wall_us += by.count();
    }
};

}  // namespace anel::testing
