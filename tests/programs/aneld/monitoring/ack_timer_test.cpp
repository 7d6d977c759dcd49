// Measuring the latency from a push to its ack.
#include <boost/test/unit_test.hpp>

#include "programs/aneld/monitoring/observer.hpp"

using namespace anel;

namespace {

struct AckTimerFixture {
    AckTimer timer;
    Histogram latencies;
    Histogram batches;

    static Instant at(std::int64_t us) { return Instant{Duration{us}}; }
    void push(const std::string& client, std::uint64_t first, std::size_t count, std::int64_t us) {
        const std::vector<Message> messages(count, Message{0, "text"});
        timer.arrived({{"c", {}}, Blob::of(encode_push(client, Instance{1}, ClientSequence{first}, messages))}, at(us),
                      batches);
    }
    void reply(Reply reply, std::int64_t us, const std::string& connection = "c") {
        timer.replied({{connection, {}}, std::move(reply)}, at(us), latencies);
    }
    void ack(const std::string& client, std::uint64_t last, std::int64_t us) {
        reply(Ack{client, ClientSequence{last}, {}, {}}, us);
    }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(ack_timer, AckTimerFixture)

BOOST_AUTO_TEST_CASE(a_push_is_timed_until_an_ack_covers_all_of_it) {
    push("a", 1, 3, 1000);
    ack("a", 2, 1500);
    BOOST_TEST(latencies.count() == 0U);
    ack("a", 3, 1700);
    BOOST_TEST(latencies.count() == 1U);
    BOOST_TEST(latencies.sum() == 700U);
    ack("a", 4, 9000);
    BOOST_TEST(latencies.count() == 1U);
    BOOST_TEST(batches.sum() == 3U);
}

BOOST_AUTO_TEST_CASE(only_one_push_per_client_is_timed_at_once) {
    push("a", 1, 1, 1000);
    push("a", 2, 1, 2000);
    ack("a", 2, 3000);
    BOOST_TEST(latencies.count() == 1U);
    BOOST_TEST(latencies.sum() == 2000U);
    BOOST_TEST(batches.count() == 2U);
}

BOOST_AUTO_TEST_CASE(the_timer_restarts_when_a_client_is_rejected_or_starts_over) {
    push("a", 1, 1, 1000);
    reply(Refusal{RejectCode::busy, "", RequestId::session("a", {1})}, 1100);
    push("a", 1, 1, 5000);
    ack("a", 1, 5200);
    BOOST_TEST(latencies.sum() == 200U);
    push("a", 2, 1, 6000);
    reply(Welcome{"a", ClientSequence{1}, {}, {}}, 7000);
    ack("a", 2, 90'000);
    BOOST_TEST(latencies.count() == 1U);
}

BOOST_AUTO_TEST_CASE(plain_text_messages_are_timed_per_connection) {
    const std::string_view text = "hello";
    timer.arrived({{"x", {}}, Blob::copy(text)}, at(10), batches);
    reply(TextOk{Sequence{1}}, 40, "y");
    BOOST_TEST(latencies.count() == 0U);
    reply(TextOk{Sequence{1}}, 50, "x");
    BOOST_TEST(latencies.sum() == 40U);
    BOOST_TEST(batches.sum() == 1U);
}

BOOST_AUTO_TEST_CASE(requests_other_than_pushes_are_ignored) {
    for (const std::string_view frame :
         {std::string_view{"\x92\x01\xa4push", 7}, std::string_view{"\x92\x01\xa6status", 9}}) {
        timer.arrived({{"c", {}}, Blob::copy(frame)}, at(0), batches);
    }
    BOOST_TEST(batches.count() == 0U);
}

BOOST_AUTO_TEST_CASE(the_timer_samples_many_clients_at_once) {
    for (int client = 0; client < 10'000; ++client) push(std::to_string(client), 1, 1, 1000);
    for (int client = 0; client < 10'000; ++client) ack(std::to_string(client), 1, 2000);
    BOOST_TEST(latencies.count() > 1000U);
}

BOOST_AUTO_TEST_SUITE_END()
