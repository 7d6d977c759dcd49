// Tests clients that send plain text instead of msgpack. An OK reply must guarantee durability, just as an ack does.
#include <array>
#include <boost/test/data/test_case.hpp>
#include <format>

#include "tests/common/seed.hpp"
#include "tests/ring/core/fixtures/clients_fixture.hpp"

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
void check_oks(const std::vector<Received>& replies, const std::string& output) {
    std::size_t lost = 0;
    for (const auto& reply : replies) {
        if (!std::holds_alternative<TextOk>(reply.reply)) continue;
        lost += count(output, "Mensagem: " + reply.connection.routing_id + "\n") != 1;
    }
    BOOST_CHECK_MESSAGE(lost == 0U, lost << " texts were told OK and do not stand in the output once");
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_message_is_confirmed_with_its_sequence_once_it_is_durable) {
    ClientsFixture fixture;
    send_request(fixture, "a", "one");
    send_request(fixture, "b", "two");
    fixture.round();
    BOOST_TEST(fixture.has_no_replies());
    fixture.make_durable();
    const auto replies = fixture.take_replies();
    BOOST_REQUIRE_EQUAL(replies.size(), 2U);
    BOOST_TEST((replies[0] == Received{ClientsFixture::connection_of("a"), TextOk{{1}}}));
    BOOST_TEST((replies[1] == Received{ClientsFixture::connection_of("b"), TextOk{{2}}}));
    BOOST_TEST(fixture.output.find("Mensagem: one\n") < fixture.output.find("Mensagem: two\n"));
    BOOST_TEST(fixture.context.sessions.size() == 0U);
    BOOST_TEST(fixture.context.keys.size() == 0U);
}

BOOST_AUTO_TEST_CASE(consecutive_texts_share_one_entry_in_the_record) {
    ClientsFixture fixture;
    for (const auto* text : {"one", "two", "three"}) send_request(fixture, "a", text);
    const auto record = build_round(fixture.context, {fixture.clients.make_bid({.capacity = 1000}).value()});
    BOOST_REQUIRE_EQUAL(record.value().keys.size(), 1U);
    BOOST_TEST(record->keys.front().count == 3U);
}

BOOST_AUTO_TEST_CASE(pipelined_texts_keep_their_order_across_epochs_and_when_the_clock_steps_back) {
    ANEL_LOG_SEED();
    Dice dice{seed()};
    auto config = three_node_config();
    config.bid_bytes = 2000;  // so that the senders take turns
    ClientsFixture fixture{config};
    std::map<std::string, std::vector<std::string>> sent;
    for (int number = 0; number < 3000; ++number) {
        const std::string sender = dice.once_in(5) ? "light" : "heavy";
        send_request(fixture, sender, sent[sender].emplace_back(std::format("{} {}", sender, number)));
        fixture.context.now.wall_us += dice.once_in(60) ? -3'600'000'000 : static_cast<WallTime>(dice.roll(3));
        if (dice.once_in(40)) fixture.round();
        if (dice.once_in(90)) fixture.make_durable();
        if (dice.once_in(70)) {
            const auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
            fixture.clients.epoch_left();
            if (bid && dice.once_in(2)) fixture.decide({*bid});  // this node learns of it from the ledger
            fixture.clients.bid_again();
        }
    }
    while (!fixture.clients.idle()) fixture.run();

    std::vector<std::string> stored;
    for (std::string_view rest = fixture.output; !rest.empty();) {
        if (auto line = take_until('\n', rest); take_until(' ', line) == "Mensagem:") stored.emplace_back(line);
    }
    BOOST_TEST(stored.size() == 3000U);
    std::map<std::string, std::vector<std::string>> acked;
    std::map<std::string, Sequence> last;
    for (const auto& [connection, reply] : fixture.take_replies()) {
        const auto sequence = std::get<TextOk>(reply).sequence;
        BOOST_REQUIRE(std::exchange(last[connection.routing_id], sequence) < sequence);
        acked[connection.routing_id].push_back(stored.at(sequence.value - 1));
    }
    BOOST_TEST((acked == sent));
}

BOOST_AUTO_TEST_CASE(sequences_are_correct_when_other_messages_are_interleaved) {
    ClientsFixture fixture;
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
            std::vector<Received> replies;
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
            BOOST_CHECK_MESSAGE(wrong == 0U, wrong << " texts were told busy and written");
            BOOST_TEST(replies.size() == said);
        }
    }
}

BOOST_DATA_TEST_CASE(a_new_message_never_gets_the_reply_meant_for_an_earlier_one, data::make(refusals_of_all), code) {
    ClientsFixture fixture;
    send_request(fixture, "old", "old");
    auto bid = fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true});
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
    send_request(fixture, "decided", "decided");
    fixture.round();  // but not durable
    send_request(fixture, "bid", "bid");
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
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
    BOOST_TEST(count(fixture.output, "Mensagem: ") == 1U);
}

BOOST_AUTO_TEST_CASE(after_a_checkpoint_only_the_texts_that_were_bid_are_reported_as_unknown) {
    ClientsFixture fixture;
    send_request(fixture, "bid", "bid");
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    send_request(fixture, "queued", "queued");
    // This node slept while the journal was trimmed, so it cannot find out whether its bid was decided.
    fixture.clients.epoch_left();
    fixture.clients.apply_snapshot({{3}, {3}, 0, {}});
    fixture.clients.bid_again();
    BOOST_TEST((fixture.only_reply<TextError>().code == RejectCode::unknown));
    fixture.run();
    BOOST_TEST(fixture.only_reply<TextOk>().sequence.value == 4U);
    BOOST_TEST(count(fixture.output, "Mensagem: ") == 1U);
    BOOST_TEST(count(fixture.output, "Mensagem: queued\n") == 1U);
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
