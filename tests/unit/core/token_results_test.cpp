// How the results of rounds are merged, distributed and applied.
#include "ring/core/token/results.hpp"
#include "tests/unit/core/world/stand.hpp"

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

BOOST_AUTO_TEST_CASE(a_holder_that_holds_the_token_tells_a_member_just_the_rounds_that_it_lacks) {
    Stand stand;
    stand.greet("c", "own", 7);
    stand.context.sessions.change({"id", SessionEntry{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    stand.take(stand.open_by_self(5));
    const auto write_copy = [&](std::uint64_t sequence) {
        auto wake = Stand::wake_with(push("id", 7, sequence, {"x"}), 1);
        wake.all = true;
        stand.woken(2, wake);
        stand.token_handler.round_written();
        stand.forget();
        stand.token_handler.became_durable(stand.context.tip.round);
        BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
        return std::get<DurableNotice>(stand.acts<SendControl>()[0].message).results;
    };
    const auto first = write_copy(1);
    BOOST_REQUIRE_EQUAL(first.size(), 1U);
    BOOST_TEST((first[0].round == stand.context.tip.round));
    stand.arrive("c", push("own", 7, 1, {"x"}));
    stand.token_handler.act_on_work();
    stand.token_handler.round_written();
    const auto later = write_copy(2);
    BOOST_REQUIRE_EQUAL(later.size(), 1U);
    BOOST_TEST(later[0].continues(first[0].round));
    BOOST_TEST((later[0].round == stand.context.tip.round));
    BOOST_TEST(later[0].changes.size() == 2U);
    const auto last = write_copy(3);
    BOOST_REQUIRE_EQUAL(last.size(), 1U);
    BOOST_TEST(last[0].rounds == 1U);
    BOOST_REQUIRE_EQUAL(last[0].changes.size(), 1U);
    BOOST_TEST((last[0].changes[0].runs == SequenceRuns{{{3}, 2}}));  // not that of its first message
}

BOOST_AUTO_TEST_CASE(a_merged_result_does_what_its_rounds_do_however_many_of_them_a_member_has) {
    const std::vector rounds{round_of("a", 1), round_of("a", 2), round_of("b", 3), round_of("c", 4), round_of("b", 5)};
    auto merged = rounds[1];
    for (const std::size_t next : {2U, 3U, 4U}) BOOST_REQUIRE(merge(merged, rounds[next]));
    Stand one_by_one;
    one_by_one.token_handler.results_arrived({0}, rounds);
    BOOST_REQUIRE_EQUAL(one_by_one.context.tip.round.value, 5U);
    for (int has = 0; has <= 5; ++has) {
        Stand stand;
        stand.token_handler.results_arrived({0}, {rounds.begin(), rounds.begin() + has});
        stand.token_handler.results_arrived({0}, {merged});
        BOOST_TEST((stand.context.tip == one_by_one.context.tip) == (has > 0));
        BOOST_TEST((stand.context.sessions.by_idleness() == one_by_one.context.sessions.by_idleness()) == (has > 0));
    }
    BOOST_TEST((rest_after({{}, {}, {4}, {4}, 0}, merged) == rounds[4]));
}

BOOST_AUTO_TEST_CASE(a_round_that_does_more_than_advance_sessions_is_not_merged) {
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

BOOST_AUTO_TEST_CASE(a_merged_result_has_the_sequences_of_all_its_rounds_in_as_few_runs_as_possible) {
    std::vector rounds{round_of("a", 2), round_of("a", 3), round_of("b", 4), round_of("a", 5)};
    for (auto& round : rounds) round.changes[0].runs = {{round.first, 1}};
    for (const std::size_t next : {1U, 2U, 3U}) BOOST_REQUIRE(merge(rounds[0], rounds[next]));
    BOOST_REQUIRE_EQUAL(rounds[0].changes.size(), 2U);
    BOOST_TEST((rounds[0].changes[0].runs == SequenceRuns{{{4}, 1}}));
    BOOST_TEST((rounds[0].changes[1].runs == SequenceRuns{{{2}, 2}, {{5}, 1}}));
}

BOOST_AUTO_TEST_CASE(a_merged_result_has_no_runs_from_before_a_round_whose_runs_were_taken_out) {
    std::vector rounds{round_of("a", 2), round_of("a", 3), round_of("a", 4)};
    for (const std::size_t told : {0U, 2U}) rounds[told].changes[0].runs = {{rounds[told].first, 1}};
    BOOST_REQUIRE(merge(rounds[0], rounds[1]));
    BOOST_TEST(rounds[0].changes[0].runs.empty());
    BOOST_REQUIRE(merge(rounds[0], rounds[2]));
    BOOST_TEST((rounds[0].changes[0].runs == SequenceRuns{{{4}, 1}}));
}

BOOST_AUTO_TEST_CASE(a_member_takes_the_runs_of_its_own_clients_off_the_token_and_leaves_the_others) {
    Stand stand;
    stand.greet("d", "gone", 7);
    stand.with_work();
    const auto record = build_round(stand.context, stand.view,
                                    {bid_of(2, {{stand.session_epoch("gone"), push("gone", 7, 1, {"y"})}}),
                                     bid_of(1, {{stand.session_epoch("id"), push("id", 7, 1, {"x"})}})});
    auto token = stand.open_by_other(5);
    token.closed.push_back({{2}, {0}, {1}, false, RoundResult{{1}, record->round, {1}, 2, 0, 0, record->changes}});
    stand.take(token);
    const auto changes = stand.sent().at(0).closed.at(0).result->changes;
    BOOST_TEST(changes.at(0).runs.size() == 1U);
    BOOST_TEST(changes.at(1).runs.empty());
}

BOOST_AUTO_TEST_CASE(the_runs_of_the_holders_own_clients_go_into_their_acks_and_not_onto_the_token) {
    Stand stand;
    stand.greet("c", "odd", 7);
    stand.greet("c", "even", 7);
    stand.take(stand.open_by_self(5));
    stand.forget();
    for (const std::string client_id : {"odd", "even"}) {
        std::vector<Message> messages;
        for (Timestamp time = 0; time < 200; ++time) messages.push_back({time, "x"});
        stand.arrive("c", Blob::of(encode_push(client_id, {7}, {1}, messages)));
    }
    stand.token_handler.act_on_work();
    stand.token_handler.round_written();
    BOOST_TEST(weight_of(*stand.token_handler.held().value().closed.at(0).result) == 2U);
    stand.read = stand.context.actions.size();
    stand.durable();
    BOOST_TEST(stand.said_of<Ack>().at(0).runs.size() == 200U);
}

BOOST_AUTO_TEST_CASE(a_member_that_is_told_results_is_served_unless_it_missed_one) {
    for (const std::uint64_t missed : {0, 1}) {
        Stand stand;
        stand.with_work();
        stand.token_handler.act_on_work();  // wakes the holder
        SessionEntry after = *stand.context.sessions.find("id");
        after.last = {1};
        after.round = {stand.context.tip.round.value + 1 + missed};
        stand.token_handler.results_arrived({0}, {{{1}, after.round, {1}, 1, 0, 10, {{"id", after, {}}}}});
        BOOST_TEST(stand.clients.has_work() == (missed != 0));
        stand.wait(stand.context.config.timing.wake_resend);
        BOOST_TEST(stand.acts<SendControl>().empty() == (missed == 0));
    }
}

BOOST_AUTO_TEST_CASE(the_durable_notice_goes_only_to_members_with_a_bid_in_the_round) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    auto token = stand.open_by_self(5);
    token.open->bids.push_back(bid_of(2, {{0, hello("other", 3)}}));
    stand.take(token);
    stand.token_handler.round_written();
    BOOST_TEST(!stand.token_handler.may_leave());
    stand.forget();
    stand.token_handler.became_durable(stand.context.tip.round);
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    BOOST_TEST(stand.acts<SendControl>()[0].to.value == 2U);
    BOOST_TEST(stand.token_handler.may_leave());
}

BOOST_AUTO_TEST_CASE(a_result_that_does_not_follow_the_own_table_ends_the_epoch_here) {
    Stand stand;
    auto token = Stand::parked(5);
    token.closed.push_back({{2}, {0}, {1}, false, RoundResult{{1}, {7}, {1}, 0, 0, 0, {}}});
    stand.take(token);
    BOOST_TEST(stand.token_handler.take_suspicion().has_value());
    BOOST_TEST(stand.context.tip.round.value == 0U);
    BOOST_TEST(stand.sent().empty());
}

BOOST_AUTO_TEST_CASE(a_result_that_the_own_table_has_already_changes_nothing) {
    Stand stand;
    stand.greet("c", "id", 7);
    const auto tip = stand.context.tip;
    const auto session = *stand.context.sessions.find("id");
    SessionEntry other = session;
    other.last = {9};
    ClosedRound closed;
    closed.opened = {2};
    closed.result = RoundResult{{1}, tip.round, {1}, 9, 0, 10, {{"id", other, {}}}};
    auto token = stand.open_by_other(5);
    token.closed.push_back(std::move(closed));
    stand.take(token);
    BOOST_TEST((stand.context.tip == tip));
    BOOST_TEST((*stand.context.sessions.find("id") == session));
    BOOST_TEST(!stand.token_handler.take_suspicion().has_value());
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
