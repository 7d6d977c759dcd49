// How the results of rounds are merged, distributed and applied.
#include "ring/core/token/results.hpp"
#include "tests/ring/core/fixtures/token_fixture.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_results)

namespace {

/// A round with one message of this client, whose session began in round 1.
RoundResult round_of(const std::string& client_id, std::uint64_t round) {
    const auto time = static_cast<WallTime>(round);
    return {{1},
            {round},
            {round},
            1,
            time,
            10,
            {{client_id, SessionEntry{{7}, {1}, {round}, {round}, {round}, time, {}}, {}}}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_holder_sends_each_member_only_the_results_that_it_lacks) {
    TokenFixture fixture;
    fixture.open_session("c", "own", 7);
    fixture.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    fixture.receive_token(fixture.opened_by_self(5));
    const auto write_copy = [&](std::uint64_t sequence) {
        auto wake = TokenFixture::wake_with(push("id", 7, sequence, {"x"}), 1);
        wake.all = true;
        fixture.receive_wake(2, wake);
        fixture.token_handler.round_written();
        fixture.clear_actions();
        fixture.token_handler.became_durable(fixture.context.tip.round);
        BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
        return std::get<DurableNotice>(fixture.actions_of<SendControl>()[0].message).results;
    };
    const auto first = write_copy(1);
    BOOST_REQUIRE_EQUAL(first.size(), 1U);
    BOOST_TEST((first[0].round == fixture.context.tip.round));
    fixture.arrive("c", push("own", 7, 1, {"x"}));
    fixture.token_handler.act_on_work();
    fixture.token_handler.round_written();
    const auto later = write_copy(2);
    BOOST_REQUIRE_EQUAL(later.size(), 1U);
    BOOST_TEST(later[0].continues(first[0].round));
    BOOST_TEST((later[0].round == fixture.context.tip.round));
    BOOST_TEST(later[0].changes.size() == 2U);
    const auto last = write_copy(3);
    BOOST_REQUIRE_EQUAL(last.size(), 1U);
    BOOST_TEST(last[0].rounds == 1U);
    BOOST_REQUIRE_EQUAL(last[0].changes.size(), 1U);
    BOOST_TEST((last[0].changes[0].runs == SequenceRuns{{{3}, 2}}));  // not that of its first message
}

BOOST_AUTO_TEST_CASE(applying_a_merged_result_equals_applying_its_rounds_one_by_one) {
    const std::vector rounds{round_of("a", 1), round_of("a", 2), round_of("b", 3), round_of("c", 4), round_of("b", 5)};
    auto merged = rounds[1];
    for (const std::size_t next : {2U, 3U, 4U}) BOOST_REQUIRE(merge(merged, rounds[next]));
    TokenFixture one_by_one;
    one_by_one.token_handler.fast()->results_arrived({0}, rounds);
    BOOST_REQUIRE_EQUAL(one_by_one.context.tip.round.value, 5U);
    for (int has = 0; has <= 5; ++has) {
        TokenFixture fixture;
        fixture.token_handler.fast()->results_arrived({0}, {rounds.begin(), rounds.begin() + has});
        fixture.token_handler.fast()->results_arrived({0}, {merged});
        BOOST_TEST((fixture.context.tip == one_by_one.context.tip) == (has > 0));
        BOOST_TEST((fixture.context.sessions.by_idleness() == one_by_one.context.sessions.by_idleness()) == (has > 0));
    }
    BOOST_TEST((rest_after({{}, {}, {4}, {4}, 0}, merged) == rounds[4]));
}

BOOST_AUTO_TEST_CASE(a_result_is_not_merged_if_it_opens_or_ends_a_session) {
    using Edit = void (*)(RoundResult&);
    for (const Edit edit : std::initializer_list<Edit>{
             [](RoundResult& result) { result.changes[0].session.reset(); },
             [](RoundResult& result) { result.changes[0].session->session_epoch = result.round; },
             [](RoundResult& result) { result.segment = {2}; },
         }) {
        for (const std::size_t edited : {0U, 1U}) {
            std::vector rounds{round_of("a", 2), round_of("a", 3)};
            edit(rounds[edited]);
            const auto before = rounds;
            BOOST_TEST(!merge(rounds[0], rounds[1]));
            BOOST_TEST((rounds == before));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_merged_result_joins_adjacent_sequence_ranges) {
    std::vector rounds{round_of("a", 2), round_of("a", 3), round_of("b", 4), round_of("a", 5)};
    for (auto& round : rounds) round.changes[0].runs = {{round.first, 1}};
    for (const std::size_t next : {1U, 2U, 3U}) BOOST_REQUIRE(merge(rounds[0], rounds[next]));
    BOOST_REQUIRE_EQUAL(rounds[0].changes.size(), 2U);
    BOOST_TEST((rounds[0].changes[0].runs == SequenceRuns{{{4}, 1}}));
    BOOST_TEST((rounds[0].changes[1].runs == SequenceRuns{{{2}, 2}, {{5}, 1}}));
}

BOOST_AUTO_TEST_CASE(a_merged_result_drops_sequence_ranges_that_precede_a_missing_range) {
    std::vector rounds{round_of("a", 2), round_of("a", 3), round_of("a", 4)};
    for (const std::size_t told : {0U, 2U}) rounds[told].changes[0].runs = {{rounds[told].first, 1}};
    BOOST_REQUIRE(merge(rounds[0], rounds[1]));
    BOOST_TEST(rounds[0].changes[0].runs.empty());
    BOOST_REQUIRE(merge(rounds[0], rounds[2]));
    BOOST_TEST((rounds[0].changes[0].runs == SequenceRuns{{{4}, 1}}));
}

BOOST_AUTO_TEST_CASE(a_member_removes_only_its_clients_sequence_ranges_from_the_token) {
    TokenFixture fixture;
    fixture.open_session("d", "gone", 7);
    fixture.queue_batch();
    const auto record =
        build_round(fixture.context, {bid_of(2, {{fixture.session_epoch("gone"), push("gone", 7, 1, {"y"})}}),
                                      bid_of(1, {{fixture.session_epoch("id"), push("id", 7, 1, {"x"})}})});
    auto token = fixture.opened_by_other(5);
    token.closed.push_back({{2}, {0}, {1}, false, RoundResult{{1}, record->round, {1}, 2, 0, 0, record->changes}});
    fixture.receive_token(token);
    const auto changes = fixture.sent_tokens().at(0).closed.at(0).result->changes;
    BOOST_TEST(changes.at(0).runs.size() == 1U);
    BOOST_TEST(changes.at(1).runs.empty());
}

BOOST_AUTO_TEST_CASE(the_holder_keeps_its_clients_sequence_ranges_off_the_token) {
    TokenFixture fixture;
    fixture.open_session("c", "odd", 7);
    fixture.open_session("c", "even", 7);
    fixture.receive_token(fixture.opened_by_self(5));
    fixture.clear_actions();
    for (const std::string client_id : {"odd", "even"}) {
        std::vector<Message> messages;
        for (Timestamp time = 0; time < 200; ++time) messages.push_back({time, "x"});
        fixture.arrive("c", Blob::of(encode_push(client_id, {7}, {1}, messages)));
    }
    fixture.token_handler.act_on_work();
    fixture.token_handler.round_written();
    BOOST_TEST(weight_of(*fixture.token_handler.held().value().closed.at(0).result) == 2U);
    fixture.actions_read = fixture.context.actions.size();
    fixture.make_durable();
    BOOST_TEST(fixture.take_replies_of<Ack>().at(0).runs.size() == 200U);
}

BOOST_AUTO_TEST_CASE(a_member_applies_results_from_the_holder_only_if_none_is_missing) {
    for (const std::uint64_t missed : {0, 1}) {
        TokenFixture fixture;
        fixture.queue_batch();
        fixture.token_handler.act_on_work();  // wakes the holder
        SessionEntry after = *fixture.context.sessions.find("id");
        after.last = {1};
        after.round = {fixture.context.tip.round.value + 1 + missed};
        fixture.token_handler.fast()->results_arrived({0}, {{{1}, after.round, {1}, 1, 0, 10, {{"id", after, {}}}}});
        BOOST_TEST(fixture.clients.has_work() == (missed != 0));
        fixture.wait(2 * fixture.context.config.timing.wake_resend);
        BOOST_TEST(fixture.actions_of<SendControl>().empty() == (missed == 0));
    }
}

BOOST_AUTO_TEST_CASE(only_members_with_a_bid_are_told_that_a_round_is_durable) {
    TokenFixture fixture;
    fixture.queue_batch();
    fixture.receive_token(TokenFixture::parked(5));
    auto token = fixture.opened_by_self(5);
    token.open->bids.push_back(bid_of(2, {{0, hello("other", 3)}}));
    fixture.receive_token(token);
    fixture.token_handler.round_written();
    BOOST_TEST(!fixture.token_handler.may_leave());
    fixture.clear_actions();
    fixture.token_handler.became_durable(fixture.context.tip.round);
    BOOST_REQUIRE_EQUAL(fixture.actions_of<SendControl>().size(), 1U);
    BOOST_TEST(fixture.actions_of<SendControl>()[0].to.value == 2U);
    BOOST_TEST(fixture.token_handler.may_leave());
}

BOOST_AUTO_TEST_CASE(a_node_leaves_the_epoch_if_a_result_skips_rounds) {
    TokenFixture fixture;
    auto token = TokenFixture::parked(5);
    token.closed.push_back({{2}, {0}, {1}, false, RoundResult{{1}, {7}, {1}, 0, 0, 0, {}}});
    fixture.receive_token(token);
    BOOST_TEST(fixture.token_handler.suspicion().has_value());
    BOOST_TEST(fixture.context.tip.round.value == 0U);
    BOOST_TEST(fixture.sent_tokens().empty());
}

BOOST_AUTO_TEST_CASE(a_result_that_has_already_been_applied_changes_nothing) {
    TokenFixture fixture;
    fixture.open_session("c", "id", 7);
    const auto tip = fixture.context.tip;
    const auto session = *fixture.context.sessions.find("id");
    SessionEntry other = session;
    other.last = {9};
    ClosedRound closed;
    closed.opened = {2};
    closed.result = RoundResult{{1}, tip.round, {1}, 9, 0, 10, {{"id", other, {}}}};
    auto token = fixture.opened_by_other(5);
    token.closed.push_back(std::move(closed));
    fixture.receive_token(token);
    BOOST_TEST((fixture.context.tip == tip));
    BOOST_TEST((*fixture.context.sessions.find("id") == session));
    BOOST_TEST(!fixture.token_handler.suspicion().has_value());
    BOOST_TEST(fixture.sent_tokens().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
