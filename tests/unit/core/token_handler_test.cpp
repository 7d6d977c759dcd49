// The token at one node: taken once, resent until acked, decided before it is written and written before it goes on.
#include "ring/core/token/token_handler.hpp"

#include "ring/core/token/results.hpp"
#include "tests/unit/core/world/desk.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(token_handler)

namespace {

/// Node 1 of three; the token comes from node 0 and goes to node 2.
struct Stand : Desk {
    TokenHandler token_handler{context, clients};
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
    /// A session and a batch in the queue, without the token's help.
    void with_work() {
        greet("c", "id", 7);
        arrive("c", push("id", 7, 1, {"x"}));
    }
    static Token parked(std::uint64_t hop, std::uint64_t epoch = 1) { return {{epoch}, {hop}, std::nullopt, {}}; }
    Token open_by_other(std::uint64_t hop) { return {{1}, {hop}, OpenRound{{hop - 1}, {0}, 1, false, {}}, {}}; }
    /// Own round comes back with the marks of the others.
    Token open_by_self(std::uint64_t opened) {
        return {{1}, {opened + 3}, OpenRound{{opened}, {1}, 0b101, false, {}}, {}};
    }
    static Wake wake() { return {{1}, {}, {}}; }
    static Wake wake_with(const Blob& frame, std::uint64_t birth) {
        return {{1}, {{{birth}, static_cast<std::uint32_t>(frame.size())}}, frame};
    }
    void woken(std::uint64_t member, const Wake& wake) {
        token_handler.wake_arrived({member}, wake);
        token_handler.act_on_work();
        token_handler.check_invariants();
    }
    /// The token rests here, and this request of a client becomes a round.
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

/// A round with one message of this client, whose session was born in round 1.
RoundResult round_of(const std::string& client_id, std::uint64_t round) {
    const auto time = static_cast<WallTime>(round);
    return {
        {1}, {round}, {round}, 1, time, 10, {{client_id, Session{{7}, {1}, {round}, {round}, {round}, time, {}}, {}}}};
}

NodeConfig placing(std::size_t from) {
    auto config = one_of_three(1);
    config.place_bids_from = from;
    return config;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_token_gets_the_vote_and_the_bid_and_goes_one_hop_further) {
    Stand stand;
    stand.with_work();
    stand.take(stand.open_by_other(5));
    const auto sent = stand.sent();
    BOOST_REQUIRE_EQUAL(sent.size(), 1U);
    BOOST_TEST(sent[0].hop.value == 6U);
    BOOST_TEST(sent[0].open->votes == 0b011U);
    BOOST_REQUIRE_EQUAL(sent[0].open->bids.size(), 1U);
    BOOST_TEST(sent[0].open->bids[0].node.value == 1U);
    BOOST_TEST(stand.clients.has_bid());
}

// The trap: there are two holders in one epoch.
BOOST_AUTO_TEST_CASE(a_duplicate_token_changes_nothing) {
    Stand stand;
    stand.with_work();
    stand.take(stand.open_by_other(5));
    stand.take(stand.open_by_other(5));
    BOOST_TEST(stand.acts<SendLink>().empty());
    stand.take(stand.open_by_other(4));
    BOOST_TEST(stand.acts<SendLink>().empty());
    BOOST_TEST(!stand.token_handler.holds());
    stand.take(Stand::parked(8));
    BOOST_TEST(stand.token_handler.holds());
    stand.take(Stand::parked(8));
    BOOST_TEST(stand.token_handler.holds());
}

// Two traps: a time-out is wrong, so there is a second token while the first one travels; tokens that were queued for a
// dead successor reach its next life.
BOOST_AUTO_TEST_CASE(a_token_of_another_epoch_changes_nothing) {
    Stand stand;
    for (const std::uint64_t epoch : {0, 2}) {
        stand.take(Stand::parked(5, epoch));
        BOOST_TEST(!stand.token_handler.holds());
        BOOST_TEST(stand.acts<SendLink>().empty());
    }
    stand.take(Stand::parked(1));
    BOOST_TEST(stand.token_handler.holds());
}

// The trap: "sent" is taken for "delivered".
BOOST_AUTO_TEST_CASE(a_hop_is_resent_as_it_was_until_its_own_ack_comes) {
    Stand stand;
    stand.take(stand.open_by_other(5));
    const auto first = stand.sent();
    stand.wait(stand.context.config.timing.hop_resend);
    BOOST_TEST((stand.sent() == first));
    for (const auto& ack : {HopAck{{1}, {5}}, HopAck{{2}, {6}}}) {
        stand.token_handler.hop_acked(ack);
        stand.wait(stand.context.config.timing.hop_resend);
        BOOST_TEST((stand.sent() == first));
    }
    stand.token_handler.hop_acked({{1}, {6}});
    stand.wait(1h);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(!stand.token_handler.take_trouble().has_value());
}

BOOST_AUTO_TEST_CASE(a_hop_that_is_never_acked_ends_the_epoch) {
    Stand stand;
    stand.take(stand.open_by_other(5));
    stand.wait(stand.context.config.timing.token_timeout);
    const auto trouble = stand.token_handler.take_trouble();
    BOOST_REQUIRE(trouble);
    BOOST_TEST((trouble->reason == SuspectReason::token_overdue));
    BOOST_TEST(trouble->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_round_is_written_before_the_token_is_forwarded) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].open->bids.empty());  // the own bid stays at home
    auto token = stand.open_by_self(5);
    token.open->bids.push_back(bid_of(2, {{0, hello("other", 3)}}));
    stand.take(std::move(token));
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(stand.acts<MakeDurable>().empty());
    const auto before = stand.context.tip.round;
    stand.forget();
    stand.token_handler.round_written();
    BOOST_TEST((stand.context.tip.round == before.next()));
    BOOST_TEST(stand.acts<MakeDurable>().size() == 1U);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.back().result->round.value == before.value + 1);
    BOOST_TEST(stand.acts<ReplyClient>().empty());  // not durable yet
}

BOOST_AUTO_TEST_CASE(a_fenced_decide_ends_the_epoch_and_forwards_nothing) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    stand.take(stand.open_by_self(5));
    const auto before = stand.context.tip.round;
    stand.forget();
    stand.token_handler.round_refused(DecideRefusal::fenced);
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST((stand.context.tip.round == before));
    BOOST_REQUIRE(stand.token_handler.take_trouble().has_value());
    stand.token_handler.end();
    stand.token_handler.check_invariants();
    BOOST_TEST(stand.clients.has_bid());  // it is bid again in the next epoch
}

BOOST_AUTO_TEST_CASE(a_full_disk_is_told_to_all_and_the_token_goes_on) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    stand.take(stand.open_by_self(5));
    stand.forget();
    stand.token_handler.round_refused(DecideRefusal::disk_full);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.back().disk_full);
    BOOST_REQUIRE_EQUAL(stand.acts<ReplyClient>().size(), 1U);
    BOOST_TEST((std::get<Reject>(stand.acts<ReplyClient>()[0].reply).code == RejectCode::disk_full));
}

BOOST_AUTO_TEST_CASE(a_round_without_every_mark_is_not_elected) {
    Stand stand;
    stand.with_work();
    stand.take(Stand::parked(5));
    auto token = stand.open_by_self(5);
    token.open->votes = 0b001;
    stand.take(token);
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST(stand.token_handler.take_trouble().has_value());
}

BOOST_AUTO_TEST_CASE(a_parked_token_wakes_for_own_work_and_for_a_wake) {
    Stand stand;
    stand.take(Stand::parked(5));
    BOOST_TEST(stand.token_handler.parked());
    BOOST_TEST(!stand.token_handler.next_wakeup().has_value());
    stand.forget();
    stand.woken(2, stand.wake());
    BOOST_TEST(stand.acts<SendControl>().size() == 1U);
    BOOST_TEST(stand.sent().size() == 1U);
    BOOST_TEST(!stand.token_handler.parked());
}

BOOST_AUTO_TEST_CASE(a_round_that_gathered_nothing_stays_open_and_elects_what_comes_next_without_a_lap) {
    Stand stand;
    stand.take(stand.open_by_self(5));
    BOOST_TEST(stand.token_handler.parked());
    BOOST_TEST(stand.sent().empty());
    stand.with_work();
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    BOOST_TEST(stand.sent().empty());
    stand.forget();
    stand.token_handler.round_written();
    // The others' votes stand for the next round, too.
    BOOST_TEST(stand.sent().empty());
    stand.arrive("c", push("id", 7, 2, {"y"}));
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    stand.token_handler.round_written();
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST(!stand.token_handler.may_leave());
    // Without more work, one lap tells both results and gathers the next votes.
    stand.wait(stand.context.config.timing.keep_token);
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].closed.at(0).result->rounds == 2U);
    BOOST_REQUIRE(stand.sent()[0].open.has_value());
    BOOST_TEST(stand.sent()[0].open->votes == 0U);
}

BOOST_AUTO_TEST_CASE(a_token_that_is_kept_goes_round_before_its_results_are_too_many) {
    for (const std::uint64_t clients : {1U, 40U}) {
        Stand stand;
        for (std::uint64_t one = 0; one < clients; ++one) stand.greet(std::to_string(one), std::to_string(one), 7);
        stand.take(stand.open_by_self(5));
        stand.forget();
        std::uint64_t rounds = 0;
        for (; stand.sent().empty() && rounds < 2000; ++rounds) {
            const auto name = std::to_string(rounds % clients);
            stand.forget();
            stand.write(name, push(name, 7, rounds / clients + 1, {"x"}));
        }
        BOOST_TEST(rounds == (clients == 1 ? 1024U : 256U));
        BOOST_TEST(stand.sent().at(0).closed.size() == (clients == 1 ? 1U : 16U));
    }
}

BOOST_AUTO_TEST_CASE(a_member_at_which_a_hello_waits_asks_for_the_token) {
    Stand stand;
    stand.with_work();
    for (const bool hello_waits : {false, true}) {
        if (hello_waits) stand.clients.arrived({{"d", {}}, Blob::of(encode(HelloRequest{"other", {8}, {}}))});
        auto wake = Stand::wake();
        stand.clients.add_copies(wake);
        BOOST_TEST(wake.all == !hello_waits);
    }
}

BOOST_AUTO_TEST_CASE(a_slow_sync_in_the_loop_is_no_pause_of_the_client) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.take(stand.open_by_self(5));
    stand.write("c", push("id", 7, 1, {"x"}));
    stand.tick(10ms);
    stand.token_handler.became_durable(stand.context.tip.round);
    stand.wait(1ms);
    BOOST_TEST(stand.sent().empty());
    stand.wait(stand.context.config.timing.keep_token);
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_member_with_more_work_than_it_copied_gets_the_token) {
    for (const bool all : {true, false}) {
        Stand stand;
        stand.context.sessions.change({"id", Session{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
        stand.take(stand.open_by_self(5));
        stand.forget();
        auto wake = Stand::wake_with(push("id", 7, 1, {"x"}), 1);
        wake.all = all;
        stand.woken(2, wake);
        BOOST_TEST(stand.acts<SendControl>().empty() == all);  // who waits for the token hears that it comes
        stand.token_handler.round_written();
        BOOST_TEST(stand.sent().empty() == all);
    }
}

BOOST_AUTO_TEST_CASE(a_round_that_gathered_nothing_and_lacks_a_mark_does_not_stay_open) {
    Stand stand;
    auto token = stand.open_by_self(5);
    token.open->votes = 0b001;
    stand.take(token);
    BOOST_TEST(!stand.token_handler.parked());
    BOOST_TEST(stand.token_handler.take_trouble().has_value());
}

BOOST_AUTO_TEST_CASE(what_comes_with_a_wake_is_in_the_round_that_closes_without_a_lap) {
    Stand stand;
    stand.context.sessions.change({"id", Session{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    stand.take(stand.open_by_self(5));
    stand.forget();
    stand.woken(2, Stand::wake_with(push("id", 7, 1, {"x"}), 1));
    BOOST_REQUIRE_EQUAL(stand.acts<DecideRound>().size(), 1U);
    const auto record = stand.acts<DecideRound>()[0].record;
    BOOST_TEST(record.count == 1U);
    BOOST_TEST(record.text.starts_with("Container 2 \n"));
    stand.token_handler.round_written();
    stand.forget();
    stand.token_handler.became_durable(stand.context.tip.round);
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    BOOST_TEST(stand.acts<SendControl>()[0].to.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_holder_that_keeps_the_token_tells_a_member_all_rounds_that_it_lacks) {
    Stand stand;
    stand.greet("c", "own", 7);
    stand.context.sessions.change({"id", Session{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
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
}

BOOST_AUTO_TEST_CASE(a_merged_result_does_what_its_rounds_do_however_many_of_them_a_member_has) {
    const std::vector rounds{round_of("a", 1), round_of("a", 2), round_of("b", 3), round_of("c", 4), round_of("b", 5)};
    auto merged = rounds[1];
    for (const std::size_t next : {2U, 3U, 4U}) BOOST_REQUIRE(merge(merged, rounds[next]));
    Stand one_by_one;
    one_by_one.token_handler.results_told({0}, rounds);
    BOOST_REQUIRE_EQUAL(one_by_one.context.tip.round.value, 5U);
    for (int has = 0; has <= 5; ++has) {
        Stand stand;
        stand.token_handler.results_told({0}, {rounds.begin(), rounds.begin() + has});
        stand.token_handler.results_told({0}, {merged});
        BOOST_TEST((stand.context.tip == one_by_one.context.tip) == (has > 0));
        BOOST_TEST((stand.context.sessions.by_idleness() == one_by_one.context.sessions.by_idleness()) == (has > 0));
    }
    BOOST_TEST((without_applied_changes(merged, {4}).changes == rounds[4].changes));
}

BOOST_AUTO_TEST_CASE(a_round_that_does_more_than_advance_sessions_or_has_many_runs_is_not_merged) {
    using Edit = void (*)(RoundResult&);
    for (const Edit edit : std::initializer_list<Edit>{
             [](RoundResult& result) { result.changes[0].session.reset(); },
             [](RoundResult& result) { result.changes[0].session->birth = result.round; },
             [](RoundResult& result) {
                 result.changes[0].runs.assign(16, {result.first, 1});
             },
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

BOOST_AUTO_TEST_CASE(a_result_with_too_many_runs_for_a_control_message_goes_round_with_the_token) {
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
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(weight_of(*stand.sent()[0].closed.at(0).result) == 400U);
}

BOOST_AUTO_TEST_CASE(a_member_that_is_told_results_is_served_unless_it_missed_one) {
    for (const std::uint64_t missed : {0, 1}) {
        Stand stand;
        stand.with_work();
        stand.token_handler.act_on_work();  // wakes the holder
        Session after = *stand.context.sessions.find("id");
        after.last = {1};
        after.round = {stand.context.tip.round.value + 1 + missed};
        stand.token_handler.results_told({0}, {{{1}, after.round, {1}, 1, 0, 10, {{"id", after, {}}}}});
        BOOST_TEST(stand.clients.has_work() == (missed != 0));
        stand.wait(stand.context.config.timing.wake_resend);
        BOOST_TEST(stand.acts<SendControl>().empty() == (missed == 0));
    }
}

BOOST_AUTO_TEST_CASE(a_wake_that_comes_twice_or_late_writes_nothing_twice) {
    Stand stand;
    stand.context.sessions.change({"id", Session{{7}, {1}, {}, {}, {1}, 0, {}}, {}});
    stand.take(stand.open_by_self(5));
    const auto wake = Stand::wake_with(push("id", 7, 1, {"x"}), 1);
    stand.woken(2, wake);
    stand.token_handler.round_written();
    const auto round = stand.context.tip.round;
    // The same wake again while the token is away, and the token back with that bid on it as well.
    stand.woken(2, wake);
    auto token = stand.open_by_self(8);
    token.open->bids.push_back(bid_of(2, {{1, push("id", 7, 1, {"x"})}}));
    stand.take(token);
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST((stand.context.tip.round == round));
}

BOOST_AUTO_TEST_CASE(a_member_with_work_sends_a_copy_of_it_with_its_wake_and_keeps_it) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.take(stand.open_by_other(5));  // votes "none"; nobody before has a bid either
    stand.arrive("c", push("id", 7, 1, {"x"}));
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(stand.acts<SendControl>()[0].message);
    BOOST_TEST(wake.entries.size() == 1U);
    BOOST_TEST((wake.frames == push("id", 7, 1, {"x"})));
    BOOST_TEST(stand.clients.has_work());
    // A round of another has it: it is not bid again.
    const auto session = *stand.context.sessions.find("id");
    Session after = session;
    after.last = {1};
    after.sequence = stand.context.tip.sequence.next();
    after.round = stand.context.tip.round.next();
    auto token = stand.open_by_other(8);
    token.closed.push_back(
        {{4}, {0}, {1}, false, RoundResult{{1}, after.round, after.sequence, 1, 0, 10, {{"id", after, {}}}}});
    stand.take(token);
    BOOST_TEST(!stand.clients.has_work());
    BOOST_REQUIRE_EQUAL(stand.sent().size(), 1U);
    BOOST_TEST(stand.sent()[0].open->bids.empty());
}

BOOST_AUTO_TEST_CASE(a_wake_brings_no_hello_and_nothing_that_came_after_one) {
    Stand stand;
    stand.greet("c", "id", 7);
    stand.arrive("d", hello("other", 8));
    stand.words();
    stand.arrive("c", push("id", 7, 1, {"x"}));
    BOOST_REQUIRE(stand.clients.has_work());
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    const auto wake = std::get<Wake>(stand.acts<SendControl>()[0].message);
    BOOST_TEST(wake.entries.empty());
    BOOST_TEST(wake.frames.empty());
}

// The trap: the holder rests with the token, and its core is stuck while its sockets work.
BOOST_AUTO_TEST_CASE(work_without_a_token_wakes_the_holder_until_it_answers_and_then_suspects_it) {
    Stand stand;
    stand.with_work();
    stand.forget();
    stand.token_handler.act_on_work();
    BOOST_REQUIRE_EQUAL(stand.acts<SendControl>().size(), 1U);
    BOOST_TEST(stand.acts<SendControl>()[0].to.value == 0U);  // where a young epoch's token is
    stand.wait(stand.context.config.timing.wake_resend);
    BOOST_TEST(stand.acts<SendControl>().size() == 2U);
    stand.token_handler.wake_acked();
    stand.wait(stand.context.config.timing.wake_resend);
    BOOST_TEST(stand.acts<SendControl>().empty());
    stand.wait(stand.context.config.timing.token_timeout);
    BOOST_TEST(stand.token_handler.take_trouble().has_value());
}

BOOST_AUTO_TEST_CASE(with_linger_a_resting_token_waits_from_the_first_work_on_whatever_comes_later) {
    auto config = one_of_three(1);
    config.linger = 10ms;
    Stand stand{config};
    stand.take(stand.open_by_self(5));
    stand.token_handler.act_on_work();
    BOOST_TEST(!stand.token_handler.next_wakeup().has_value());
    stand.woken(0, stand.wake());
    BOOST_TEST(!stand.token_handler.parked());
    stand.wait(9ms);
    stand.woken(2, stand.wake());
    BOOST_TEST(stand.sent().empty());
    BOOST_TEST((stand.token_handler.next_wakeup() == stand.context.now.steady + 1ms));
    stand.wait(1ms);
    BOOST_TEST(stand.sent().at(0).open->votes == 0U);
    stand.token_handler.check_invariants();
}

BOOST_AUTO_TEST_CASE(with_linger_a_kept_token_waits_too_and_is_not_woken_before_its_time) {
    auto config = one_of_three(1);
    config.linger = 10ms;
    Stand stand{config};
    stand.with_work();
    stand.take(stand.open_by_self(5));
    stand.token_handler.round_written();
    BOOST_REQUIRE(stand.token_handler.holds());
    stand.woken(2, stand.wake());
    BOOST_TEST((stand.token_handler.next_wakeup() == stand.context.now.steady + 10ms));
    stand.wait(9ms);
    BOOST_TEST(stand.sent().empty());
    stand.wait(1ms);
    BOOST_TEST(stand.sent().size() == 1U);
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
    BOOST_TEST(stand.token_handler.take_trouble().has_value());
    BOOST_TEST(stand.context.tip.round.value == 0U);
    BOOST_TEST(stand.sent().empty());
}

BOOST_AUTO_TEST_CASE(a_result_that_the_own_table_has_already_changes_nothing) {
    Stand stand;
    stand.greet("c", "id", 7);
    const auto tip = stand.context.tip;
    const auto session = *stand.context.sessions.find("id");
    Session other = session;
    other.last = {9};
    ClosedRound closed;
    closed.opened = {2};
    closed.result = RoundResult{{1}, tip.round, {1}, 9, 0, 10, {{"id", other, {}}}};
    auto token = stand.open_by_other(5);
    token.closed.push_back(std::move(closed));
    stand.take(token);
    BOOST_TEST((stand.context.tip == tip));
    BOOST_TEST((*stand.context.sessions.find("id") == session));
    BOOST_TEST(!stand.token_handler.take_trouble().has_value());
    BOOST_TEST(stand.sent().size() == 1U);
}

BOOST_AUTO_TEST_CASE(only_large_bids_are_placed_and_none_where_it_is_switched_off) {
    for (const auto& [from, placed] :
         {std::pair{std::size_t{1}, true}, {std::size_t{1'000'000}, false}, {std::size_t{0}, false}}) {
        Stand idle{placing(from)};
        idle.take(idle.open_by_other(5));  // nothing to bid
        BOOST_TEST(!idle.acts<SendLink>().at(0).place_bid);
        Stand stand{placing(from)};
        stand.with_work();
        stand.take(stand.open_by_other(8));
        BOOST_TEST(stand.acts<SendLink>().at(0).place_bid == placed);
        stand.wait(stand.context.config.timing.hop_resend);
        BOOST_TEST(stand.acts<SendLink>().at(0).place_bid == placed);  // resent as it was
    }
}

BOOST_AUTO_TEST_CASE(a_placed_bid_that_is_lost_ends_the_epoch_and_none_of_its_round_is_written) {
    Stand stand;
    auto token = stand.open_by_self(3);
    auto lost = bid_of(2, {{1, Blob::copy("three")}});
    lost.placed = PlacedBytes{5, 7};
    lost.chunks.clear();
    token.open->bids = {bid_of(0, {{1, Blob::copy("one")}}), lost};
    stand.take(std::move(token));
    BOOST_TEST(stand.acts<DecideRound>().empty());
    BOOST_TEST(stand.sent().empty());
    const auto trouble = stand.token_handler.take_trouble();
    BOOST_REQUIRE(trouble.has_value());
    BOOST_TEST((trouble->reason == SuspectReason::bid_lost));
    BOOST_TEST(trouble->about.value == 2U);
}

BOOST_AUTO_TEST_CASE(after_a_lost_bid_bids_travel_for_a_while) {
    for (const bool a_while_ago : {false, true}) {
        Stand stand{placing(1)};
        stand.with_work();
        stand.context.bid_was_lost();
        if (a_while_ago) stand.tick(stand.context.config.timing.token_timeout * 200);
        stand.take(stand.open_by_other(5));
        BOOST_TEST(stand.acts<SendLink>().at(0).place_bid == a_while_ago);
    }
}

BOOST_AUTO_TEST_SUITE_END()
