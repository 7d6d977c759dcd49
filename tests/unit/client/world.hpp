// A small world for a session: it records what the shell would have to do.
#pragma once

#include <boost/test/unit_test.hpp>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/session/session.hpp"

namespace anel::client {

struct SentPush {
    ClientSequence first;
    std::vector<std::string> payloads;
};

inline tl::expected<Ordinal, Refused> push(Session& session, Timestamp timestamp, std::string_view payload) {
    if (auto refused = session.refusal(payload)) return tl::unexpected{std::move(*refused)};
    return session.add(timestamp, payload);
}

/// Addresses of so many nodes: "0", "1", ...
inline std::vector<std::string> numbered(std::size_t nodes) {
    std::vector<std::string> all;
    for (std::size_t node = 0; node < nodes; ++node) all.push_back(std::to_string(node));
    return all;
}

class World {
public:
    explicit World(std::size_t nodes = 3, const KeptOutbox& earlier = {}, std::uint32_t batch_messages = 4,
                   std::size_t window_messages = 64)
        : World{options(nodes, batch_messages, window_messages), earlier} {}

    explicit World(Options wanted, const KeptOutbox& earlier = {})
        : session{std::move(wanted), [next = Instance{7}]() mutable { return std::exchange(next, next.next()); },
                  earlier},
          noted_{earlier.acked.value + earlier.sent},
          session_{earlier.instance, earlier.birth, earlier.acked} {}

    static Options options(std::size_t nodes, std::uint32_t batch_messages, std::size_t window_messages) {
        Options wanted;
        wanted.client_id = "tea";
        wanted.nodes = numbered(nodes);
        wanted.batch_messages = batch_messages;
        wanted.window_messages = window_messages;
        return wanted;
    }

    void step(const Input& input) {
        const bool alone = std::holds_alternative<Ticked>(input) && session.sends_alone();
        Actions actions;
        session.step(input, now, actions);
        if (alone) {
            BOOST_REQUIRE_EQUAL(actions.size(), 2U);
            BOOST_TEST(std::holds_alternative<KeepSent>(actions[0]));
            BOOST_TEST(std::holds_alternative<SendFrame>(actions[1]));
        }
        take(actions);
    }
    void tick(Duration time = {}) {
        now += time;
        step(Ticked{});
    }
    void push(const std::string& payload) {
        BOOST_REQUIRE(client::push(session, 1, payload));
        if (session.wants_step()) tick();
    }
    void push_many(int count, const std::string& prefix = "m") {
        for (int number = 1; number <= count; ++number)
            BOOST_REQUIRE(client::push(session, number, prefix + std::to_string(number)));
        tick();
    }
    void reply(ClientReply one) { step(Replied{std::move(one)}); }
    /// Message N has the ledger sequence 100 + N, and its round the hash 200 + N.
    void ack(std::uint64_t last) { reply(Ack{"tea", {last}, {100 + last}, {9}, {{{101}, last}}, 200 + last}); }
    void reject(std::uint64_t sequence, RejectCode code) { reply(Reject{"tea", {sequence}, code, "why"}); }
    void busy(std::uint64_t first, std::uint64_t ms) { reply(Busy{"tea", {first}, ms}); }
    void welcome(std::uint64_t last, limits::ClientLimits limits = {}) {
        reply(NodesReply{ledger, living});
        reply(Welcome{"tea", {last}, {0}, limits, birth});
    }
    /// The link of the last OpenLink comes to stand and its node greets back.
    void meet(std::uint64_t last) {
        if (session.state() == LinkState::waiting) tick();
        step(Connected{});
        BOOST_REQUIRE_EQUAL(static_cast<int>(session.state()), static_cast<int>(LinkState::greeting));
        welcome(last);
    }
    /// Runs to the first link with a fresh session.
    void begin(std::uint64_t last = 0) {
        tick();
        meet(last);
    }
    void forget_sent() {
        pushes.clear();
        hellos.clear();
    }

    Session session;
    Instant now{std::chrono::seconds{1000}};
    std::vector<std::size_t> opened;
    std::vector<HelloRequest> hellos;  ///< without their places
    Cursor shown;                      ///< the place in the last of them
    std::vector<SentPush> pushes;
    std::vector<ClientSequence> noted;  ///< as perhaps pushed
    std::vector<ClientSequence> forgotten;
    std::map<std::uint64_t, Outcome> outcomes;  ///< by ordinal; each settled once, or the test fails
    std::size_t runs = 0;                       ///< so many times was told what became of messages
    std::vector<std::string> ended;
    std::vector<KeepSession> sessions;  ///< that the outbox was told of
    std::vector<SetAside> aside;
    std::vector<Lost> lost;
    Round birth{3};                   ///< what welcomes tell
    LedgerId ledger{5};               ///< the same
    std::vector<std::string> living;  ///< the same
    int byes = 0;
    int replaced = 0;

private:
    static constexpr limits::ClientLimits any{UINT32_MAX, UINT32_MAX, UINT32_MAX};
    void sent(const Blob& frame) {
        const auto request = decode_request(frame.bytes(), any);
        BOOST_REQUIRE(request);
        if (const auto* hello = std::get_if<HelloRequest>(&*request)) {
            hellos.push_back({hello->client_id, hello->instance, hello->sent, hello->birth});
            shown = hello->place;
        }
        if (std::holds_alternative<ByeRequest>(*request)) ++byes;
        if (const auto* push = std::get_if<PushRequest>(&*request)) {
            BOOST_TEST(push->client_id == "tea");
            // Else a restart cannot say which session it was pushed under, or sends it as if it had never been pushed.
            BOOST_TEST((push->instance == session_.instance));
            BOOST_TEST((session_.birth == birth));
            BOOST_TEST(push->last().value <= noted_.value, "sent before the outbox knows: " << push->last().value);
            pushes.push_back(read(*push));
        }
    }
    static SentPush read(const PushRequest& push) {
        SentPush one{push.first, {}};
        for (MessageReader messages{push}; messages.more();) one.payloads.emplace_back(messages.next().payload);
        return one;
    }
    void take(const Actions& actions) {
        for (const auto& action : actions) {
            std::visit(
                Overloaded{
                    [&](const OpenLink& one) { opened.push_back(std::stoul(one.node)); }, [](const CloseLink&) {},
                    [&](const SendFrame& one) { sent(one.frame); }, [&](const KeepUnsent&) { session_ = {}; },
                    [&](const KeepSession& one) {
                        sessions.push_back(one);
                        session_ = one;
                        noted_ = one.acked;
                    },
                    [&](const KeepSent& one) {
                        BOOST_TEST(noted_.value < one.last.value);
                        noted.push_back(one.last);
                        noted_ = one.last;
                    },
                    [&](const ForgetKept& one) { forgotten.push_back(one.last); },
                    [&](const ReplaceKept&) { ++replaced; }, [&](const SetAside& one) { aside.push_back(one); },
                    [&](const Settled& one) {
                        ++runs;
                        for (auto at = one.first.value; at <= one.last.value; ++at) {
                            BOOST_TEST(outcomes.emplace(at, one.outcome_of({at})).second, "settled twice: " << at);
                        }
                    },
                    [&](const Lost& one) { lost.push_back(one); }, [&](const Ended& one) { ended.push_back(one.why); }},
                action);
        }
    }

    ClientSequence noted_;
    KeepSession session_;
};

inline bool is_durable(const World& world, std::uint64_t ordinal) {
    const auto found = world.outcomes.find(ordinal);
    return found != world.outcomes.end() && std::holds_alternative<Durable>(found->second);
}
inline bool is_refused(const World& world, std::uint64_t ordinal) {
    const auto found = world.outcomes.find(ordinal);
    return found != world.outcomes.end() && std::holds_alternative<Refused>(found->second);
}
inline bool is_unknown(const World& world, std::uint64_t ordinal) {
    const auto found = world.outcomes.find(ordinal);
    return found != world.outcomes.end() && std::holds_alternative<Unknown>(found->second);
}

}  // namespace anel::client
