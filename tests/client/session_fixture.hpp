// A fixture that drives a client session without sockets, and records the actions that the session returns.
#pragma once

#include <boost/test/unit_test.hpp>
#include <format>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/src/session/session.hpp"

namespace anel::client {

struct SentPush {
    ClientSequence first;
    std::vector<std::string> payloads;
};

inline std::expected<Ordinal, Refused> push(Session& session, Timestamp timestamp, std::string_view payload,
                                            bool is_prompt = false) {
    if (auto refused = session.refusal(payload)) return std::unexpected{std::move(*refused)};
    return session.add(timestamp, payload, is_prompt);
}

class SessionFixture {
public:
    explicit SessionFixture(Options wanted = options(3), const std::optional<Claim>& claim = {})
        : session{std::move(wanted), [next = Instance{7}]() mutable { return std::exchange(next, next.next()); },
                  claim} {}

    /// Node N has the address "N:1".
    static Options options(std::size_t nodes) {
        Options wanted{.nodes = {}, .client_id = "tea", .batch_messages = 4, .window_messages = 64};
        wanted.claim_at_start = true;
        for (std::size_t node = 0; node < nodes; ++node) wanted.nodes.push_back(std::format("{}:1", node));
        return wanted;
    }

    [[nodiscard]] LinkNumber newest_link() const { return links.empty() ? 0 : *links.rbegin(); }
    /// @param link  0 selects the session's current link, or the newest link if it has none
    Actions step(const Input& input, LinkNumber link = 0) {
        if (link == 0) link = session.link() != 0 ? session.link() : newest_link();
        const bool alone = std::holds_alternative<Ticked>(input) && session.sends_alone();
        Actions actions;
        session.step(input, link, now, actions);
        if (alone) BOOST_TEST((actions.size() == 1 && std::holds_alternative<SendFrame>(actions[0])));
        record(actions);
        return actions;
    }
    Actions tick(Duration time = {}) {
        now += time;
        return step(Ticked{});
    }
    Actions reply(ClientReply one, LinkNumber link = 0) { return step(Replied{std::move(one)}, link); }
    /// Connects the newest link, and delivers the node's first reply.
    void connect() {
        step(Connected{}, newest_link());
        reply(NodesReply{{5}, {}}, newest_link());
    }
    void ack(std::uint64_t last) { reply(Ack{"tea", {last}, {100 + last}, {9}, {{{101}, last}}, 200 + last}); }
    void reject(std::uint64_t sequence, RejectCode code) { reply(Reject{"tea", {sequence}, code, "why"}); }
    void busy(std::uint64_t first, std::uint64_t ms) { reply(Busy{"tea", {first}, ms}); }
    void welcome(std::uint64_t last) { reply(Welcome{"tea", {last}, {0}, {}, {3}}); }

    static ClientRequest request_of(const SendFrame& send) {
        return decode_request(send.frame.bytes(), {UINT32_MAX, UINT32_MAX, UINT32_MAX}).value();
    }

    Session session;
    Instant now{std::chrono::seconds{1000}};
    std::set<LinkNumber> links;  ///< the links that are open
    std::vector<SentPush> pushes;
    std::map<std::uint64_t, Outcome> outcomes;  ///< by message number; a second outcome fails the test
    std::size_t runs = 0;                       ///< the number of Settled actions so far

private:
    void record(const Actions& actions) {
        for (const auto& action : actions) {
            if (const auto* run = std::get_if<Settled>(&action)) {
                ++runs;
                for (auto at = run->first.value; at <= run->last.value; ++at)
                    BOOST_CHECK_MESSAGE(outcomes.emplace(at, run->outcome_of({at})).second, "settled twice: " << at);
            }
            const auto* send = std::get_if<SendFrame>(&action);
            if (const auto* open = std::get_if<OpenLink>(&action)) links.insert(open->link);
            if (const auto* close = std::get_if<CloseLink>(&action)) BOOST_TEST(links.erase(close->link) == 1U);
            if (send) BOOST_TEST(links.contains(send->link));
            const auto request = send ? request_of(*send) : StatusRequest{};
            if (const auto* batch = std::get_if<PushRequest>(&request)) {
                BOOST_TEST((batch->client_id == "tea" && batch->instance == session.instance()));
                auto& sent = pushes.emplace_back(SentPush{batch->first, {}});
                for (MessageReader messages{*batch}; messages.more();)
                    sent.payloads.emplace_back(messages.next().payload);
            }
        }
    }
};

}  // namespace anel::client
