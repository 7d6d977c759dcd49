// Tests clients that send plain text instead of msgpack. An OK reply must guarantee durability, just as an ack does.
#include <array>
#include <boost/test/data/test_case.hpp>

#include "tests/unit/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;
namespace data = boost::unit_test::data;
BOOST_TEST_DONT_PRINT_LOG_VALUE(anel::RejectCode)

BOOST_AUTO_TEST_SUITE(plain_text)

namespace {

/// What a node says to all when it is in no epoch: in each case, what it had bid may be decided yet.
constexpr std::array refusals_of_all{RejectCode::no_ring, RejectCode::disk_full};

std::size_t count(const std::string& text, const std::string& wanted) {
    std::size_t found = 0;
    for (auto at = text.find(wanted); at != std::string::npos; at = text.find(wanted, at + 1)) ++found;
    return found;
}

void send_request(ClientsFixture& fixture, const std::string& from, const std::string& text) {
    fixture.arrive(from, Blob::copy(text));
}

/// Whoever was told OK finds the text in the output, once.
void check_oks(const std::vector<ReplyClient>& replies, const std::string& output) {
    std::size_t lost = 0;
    for (const auto& reply : replies) {
        if (!std::holds_alternative<TextOk>(reply.reply)) continue;
        lost += count(output, "Mensagem: " + reply.connection.routing_id + "\n") != 1;
    }
    BOOST_TEST(lost == 0U, lost << " texts were told OK and do not stand in the output once");
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_message_is_confirmed_with_its_sequence_once_it_is_durable) {
    ClientsFixture fixture;
    send_request(fixture, "a", "one");
    send_request(fixture, "b", "two");
    fixture.answer_segment_polls();
    fixture.round();  // the hello
    fixture.make_durable();
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.has_no_replies());
    fixture.round();
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    const auto replies = fixture.take_replies();
    BOOST_REQUIRE_EQUAL(replies.size(), 2U);
    BOOST_TEST((replies[0] == ReplyClient{ClientsFixture::connection_of("a"), TextOk{{1}}}));
    BOOST_TEST((replies[1] == ReplyClient{ClientsFixture::connection_of("b"), TextOk{{2}}}));
    BOOST_TEST(fixture.output.find("Mensagem: one\n") < fixture.output.find("Mensagem: two\n"));
    BOOST_TEST(fixture.context.sessions.find(anonymous_client_id({0}, {0xabcd})) != nullptr);
}

BOOST_AUTO_TEST_CASE(sequences_are_correct_when_other_messages_are_interleaved) {
    ClientsFixture fixture;
    send_request(fixture, "warm", "warm");
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.open_session("c", "id", 7);
    send_request(fixture, "a", "a");
    const auto early = Blob::of(encode_push("id", {7}, {1}, {{1, "first"}}));
    fixture.arrive("c", early);
    send_request(fixture, "b", "b");
    fixture.run();
    for (const auto& reply : fixture.take_replies()) {
        if (const auto* ok = std::get_if<TextOk>(&reply.reply)) {
            // The classic format numbers nothing: count the messages before.
            const auto at = fixture.output.find("Mensagem: " + reply.connection.routing_id + "\n");
            BOOST_REQUIRE(at != std::string::npos);
            BOOST_TEST(ok->sequence.value == count(fixture.output.substr(0, at), "Mensagem: ") + 1);
        }
    }
}

BOOST_AUTO_TEST_CASE(text_that_is_empty_or_not_utf8_or_too_long_is_refused) {
    ClientsFixture fixture;
    fixture.arrive("a", Blob{});
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::malformed));
    send_request(fixture, "a", "\xff\xfe");
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::malformed));
    send_request(fixture, "a", std::string(fixture.context.config.client_limits.message_bytes + 1, 'x'));
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::too_large));
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(a_message_of_the_maximum_size_is_accepted) {
    ClientsFixture fixture;
    send_request(fixture, "a", std::string(fixture.context.config.client_limits.message_bytes, 'x'));
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_busy_node_still_replies_correctly_to_messages_that_it_has_accepted) {
    for (std::size_t later = 0; later < 20; ++later) {
        BOOST_TEST_CONTEXT(later << " texts after the first refusal") {
            auto config = three_node_config();
            config.pending_bytes = 2000;
            ClientsFixture fixture{config};
            send_request(fixture, "warm", "warm");
            fixture.run();
            static_cast<void>(fixture.take_replies());
            std::vector<ReplyClient> replies;
            std::size_t said = 0;
            const auto say_next = [&] {
                const auto name = "t" + std::to_string(said++);
                send_request(fixture, name, name);
                for (auto& reply : fixture.take_replies()) replies.push_back(reply);
            };
            while (replies.empty() && said < 100) say_next();
            BOOST_REQUIRE(!replies.empty());
            for (std::size_t more = 0; more < later; ++more) say_next();
            fixture.run();
            for (auto& reply : fixture.take_replies()) replies.push_back(reply);
            check_oks(replies, fixture.output);
            // A busy is a refusal before anything was taken: what is refused so is not written.
            std::size_t wrong = 0;
            for (const auto& reply : replies) {
                const auto* error = std::get_if<TextError>(&reply.reply);
                if (!error || error->code != RejectCode::busy) continue;
                wrong += count(fixture.output, "Mensagem: " + reply.connection.routing_id + "\n");
            }
            BOOST_TEST(wrong == 0U, wrong << " texts were told busy and written");
            BOOST_TEST(replies.size() == said);
        }
    }
}

BOOST_DATA_TEST_CASE(a_new_message_never_gets_the_reply_meant_for_an_earlier_one, data::make(refusals_of_all), code) {
    ClientsFixture fixture;
    send_request(fixture, "warm", "warm");
    fixture.run();
    static_cast<void>(fixture.take_replies());
    send_request(fixture, "old", "old");
    auto bid = fixture.clients.make_bid(1'000'000, true);
    BOOST_REQUIRE(bid);
    fixture.clients.refuse_all(code, "no epoch");
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::unknown));
    fixture.clients.accept_all();
    send_request(fixture, "new", "new");
    fixture.decide({*bid});  // the others decided it; this node learns of it from the ledger
    fixture.view_change();
    fixture.run();
    const auto replies = fixture.take_replies();
    check_oks(replies, fixture.output);
    BOOST_TEST(replies.size() == 1U);
    BOOST_TEST(count(fixture.output, "Mensagem: new\n") == 1U);
}

BOOST_DATA_TEST_CASE(a_message_that_may_have_been_written_is_reported_as_unknown_not_rejected,
                     data::make(std::array{RejectCode::no_ring, RejectCode::disk_full, RejectCode::shutting_down,
                                           RejectCode::ledger_away}),
                     code) {
    ClientsFixture fixture;
    send_request(fixture, "warm", "warm");
    fixture.run();
    static_cast<void>(fixture.take_replies());
    send_request(fixture, "decided", "decided");
    fixture.round();  // but not durable
    send_request(fixture, "bid", "bid");
    BOOST_REQUIRE(fixture.clients.make_bid(1'000'000, true));
    fixture.clients.epoch_left();
    send_request(fixture, "queued", "queued");
    fixture.clients.refuse_all(code, "no epoch");
    send_request(fixture, "late", "late");
    std::map<std::string, RejectCode> told;
    for (const auto& reply : fixture.take_replies())
        told[reply.connection.routing_id] = std::get<TextError>(reply.reply).code;
    const decltype(told) wanted{
        {"decided", RejectCode::unknown}, {"bid", RejectCode::unknown}, {"queued", code}, {"late", code}};
    BOOST_TEST((told == wanted));
    fixture.clients.accept_all();
    fixture.view_change();
    fixture.run();
    BOOST_TEST(fixture.has_no_replies());
    BOOST_TEST(count(fixture.output, "Mensagem: ") == 2U);
}

BOOST_AUTO_TEST_CASE(a_message_is_not_rejected_if_a_checkpoint_hides_its_outcome) {
    const auto own = anonymous_client_id({0}, {0xabcd});
    for (const bool session_is_left : {true, false}) {
        ClientsFixture fixture;
        send_request(fixture, "warm", "warm");
        fixture.run();
        static_cast<void>(fixture.take_replies());
        send_request(fixture, "a", "a");
        send_request(fixture, "b", "b");
        BOOST_REQUIRE(fixture.clients.make_bid(1'000'000, true));
        auto session = *fixture.context.sessions.find(own);
        session.last = {3};
        session.sequence = {3};
        session.round = {3};
        Snapshot snapshot{{3}, {3}, 0, {}};
        if (session_is_left) snapshot.sessions.push_back({own, session});
        fixture.clients.epoch_left();
        fixture.clients.apply_snapshot(snapshot);
        fixture.clients.bid_again();
        fixture.run();
        const auto errors = fixture.take_replies_of<TextError>();
        BOOST_TEST(errors.size() == (session_is_left ? 1U : 2U));  // the session has the sequence of "b"
        for (const auto& error : errors) BOOST_TEST((error.code == RejectCode::unknown));
        send_request(fixture, "c", "c");
        fixture.run();
        BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 1U);
    }
}

BOOST_DATA_TEST_CASE(the_first_message_after_a_rejoin_does_not_crash_the_node, data::make(refusals_of_all), code) {
    ClientsFixture fixture;
    send_request(fixture, "warm", "warm");
    fixture.run();
    static_cast<void>(fixture.take_replies());
    send_request(fixture, "old", "old");
    auto bid = fixture.clients.make_bid(1'000'000, true);
    BOOST_REQUIRE(bid);
    fixture.clients.refuse_all(code, "no epoch");
    static_cast<void>(fixture.take_replies());
    fixture.clients.accept_all();
    fixture.decide({*bid});
    fixture.view_change();
    fixture.run();
    send_request(fixture, "new", "new");
    fixture.run();
    const auto replies = fixture.take_replies();
    check_oks(replies, fixture.output);
    BOOST_TEST(count(fixture.output, "Mensagem: new\n") == 1U);
}

BOOST_AUTO_TEST_CASE(a_node_survives_loading_a_checkpoint_that_covers_its_pending_message) {
    ClientsFixture fixture;
    send_request(fixture, "a", "a");
    fixture.run();
    static_cast<void>(fixture.take_replies());
    send_request(fixture, "b", "b");
    BOOST_REQUIRE(fixture.clients.make_bid(1'000'000, true));
    // This node slept; the round was decided, and the journal trimmed: it learns of it by a snapshot alone.
    auto session = *fixture.context.sessions.find(anonymous_client_id({0}, {0xabcd}));
    session.last = {2};
    session.sequence = {2};
    session.round = {3};
    fixture.clients.epoch_left();
    fixture.clients.apply_snapshot({{3}, {2}, 0, {{anonymous_client_id({0}, {0xabcd}), session}}});
    fixture.clients.bid_again();
    fixture.make_durable();
    fixture.answer_segment_polls();
    BOOST_TEST(fixture.take_replies().size() == 1U);  // an OK or an error, but an answer
}

BOOST_AUTO_TEST_CASE(the_node_accepts_plain_text_again_after_its_own_session_is_evicted) {
    ClientsFixture fixture;
    for (const auto* text : {"a", "b", "c"}) {
        send_request(fixture, text, text);
        fixture.run();
    }
    BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 3U);
    // More than sessions_max, and a day without a text.
    fixture.apply({{1},
                   fixture.context.tip.round.next(),
                   fixture.context.tip.sequence.next(),
                   0,
                   0,
                   0,
                   {{anonymous_client_id({0}, {0xabcd}), std::nullopt, {}}}});
    fixture.make_durable();
    std::size_t oks = 0;
    for (int attempt = 0; attempt < 4; ++attempt) {
        send_request(fixture, "d", "d" + std::to_string(attempt));
        fixture.run();
        oks += fixture.take_replies_of<TextOk>().size();
    }
    BOOST_TEST(oks >= 1U);
}

BOOST_AUTO_TEST_CASE(many_messages_of_various_sizes_each_get_one_reply) {
    auto config = three_node_config();
    config.bid_bytes = 500;
    ClientsFixture fixture{config};
    std::map<std::string, int> answers;
    for (int index = 0; index < 300; ++index) {
        const auto name = "t" + std::to_string(index);
        send_request(fixture, name, name);
        if (index % 7 == 0) fixture.answer_segment_polls();
        if (index % 11 == 0 && fixture.clients.has_work()) fixture.round();
        if (index % 13 == 0) fixture.make_durable();
        if (index % 17 == 0) fixture.view_change();
    }
    for (int turn = 0; turn < 50; ++turn) fixture.run();
    const auto replies = fixture.take_replies();
    check_oks(replies, fixture.output);
    for (const auto& reply : replies) ++answers[reply.connection.routing_id];
    BOOST_TEST(answers.size() == 300U);
    for (const auto& [name, times] : answers) BOOST_TEST(times == 1, name);
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_SUITE_END()
