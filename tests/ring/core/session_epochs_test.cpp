// The session epoch, which distinguishes a hello that resumes a session from one that starts a new session.
#include "tests/ring/core/fixtures/clients_fixture.hpp"

using namespace anel;
using namespace anel::testing;

BOOST_AUTO_TEST_SUITE(session_epochs)

namespace {

/// Somewhere else in the ring another instance takes the session of "id" over, and ends it.
void taken_over_and_ended(ClientsFixture& fixture) {
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), bye("id", 8)}})});
    BOOST_REQUIRE(!fixture.context.sessions.find("id"));
}

std::size_t count_in_output(const ClientsFixture& fixture, std::string_view text) {
    std::size_t found = 0;
    for (auto at = fixture.output.find(text); at != std::string::npos; at = fixture.output.find(text, at + 1)) ++found;
    return found;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_client_resumes_its_session_with_the_session_epoch_from_its_welcome) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.run();
    const auto session_epoch = fixture.only_reply<Welcome>().session_epoch;
    BOOST_TEST(session_epoch.value == fixture.session_epoch("id"));
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.arrive("d", hello("id", 7, 1, session_epoch.value));
    fixture.run();
    const auto again = fixture.only_reply<Welcome>();
    BOOST_TEST(again.last.value == 1U);
    BOOST_TEST((again.session_epoch == session_epoch));
}

// Regression: a hello waits in a frozen node's socket until its session has ended elsewhere, then recreates the session
// from zero, and the client continues in it. Here, the client pushes to node 1. Before it gets an ack, another instance
// takes over the session and ends it. When the frozen node resumes, it cannot tell the old hello from a new one.
// Promise S3: exactly once.
BOOST_AUTO_TEST_CASE(a_hello_that_was_delayed_in_a_socket_cannot_cause_duplicates) {
    ClientsFixture fixture;
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    const auto session_epoch = fixture.session_epoch("id");
    fixture.decide({bid_of(1, {{session_epoch, push("id", 7, 1, {"one", "two"})}})});
    taken_over_and_ended(fixture);
    fixture.arrive("old", hello("id", 7));
    fixture.run();
    BOOST_REQUIRE_EQUAL(fixture.take_replies_of<Welcome>().size(), 1U);  // which nobody hears
    fixture.arrive("new", hello("id", 7, 2, session_epoch));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    fixture.arrive("new", push("id", 7, 1, {"one", "two"}));
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::hello_first));
    fixture.run();
    BOOST_TEST(count_in_output(fixture, "one") == 1U);
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_CASE(a_hello_with_a_session_epoch_never_creates_a_session) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7, 0, 5));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(fixture.context.sessions.size() == 0U);
    fixture.open_session("d", "id", 8);
    fixture.arrive("c", hello("id", 7, 0, 5));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::conflict));
    BOOST_TEST(fixture.context.sessions.find("id")->instance.value == 8U);
    BOOST_TEST(fixture.clients.idle());
}

// The hello that slept is proposed already when its client comes to the same node.
BOOST_AUTO_TEST_CASE(a_reconnecting_client_cannot_resume_a_session_opened_by_its_delayed_hello) {
    ClientsFixture fixture;
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    const auto session_epoch = fixture.session_epoch("id");
    fixture.decide({bid_of(1, {{session_epoch, push("id", 7, 1, {"one"})}})});
    taken_over_and_ended(fixture);
    fixture.arrive("old", hello("id", 7));
    fixture.answer_segment_polls();
    BOOST_REQUIRE(fixture.clients.has_work());
    fixture.closed = ClientsFixture::connection_of("old");
    fixture.arrive("new", hello("id", 7, 1, session_epoch));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(fixture.session_epoch("id") != session_epoch);
    BOOST_TEST(fixture.clients.idle());
}

// Two hellos stand in the socket, then pushes: the client went by the welcome that the first one got. The node reads the
// second when that session is over, and the pushes behind it.
BOOST_AUTO_TEST_CASE(a_repeated_hello_on_a_welcomed_connection_resumes_its_session) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), push("id", 7, 1, {"one"})}})});
    taken_over_and_ended(fixture);
    fixture.arrive("c", hello("id", 7));
    fixture.run();
    const auto rejects = fixture.take_replies_of<Reject>();  // beside the ack of what is written
    BOOST_REQUIRE_EQUAL(rejects.size(), 1U);
    BOOST_TEST((rejects.front().code == RejectCode::session_retired));
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    fixture.run();
    BOOST_TEST(count_in_output(fixture, "one") == 1U);
    BOOST_TEST(!fixture.context.sessions.find("id"));
}

BOOST_AUTO_TEST_CASE(a_client_may_start_a_new_session_on_the_same_connection_after_a_bye) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", bye("id", 7));
    fixture.run();
    BOOST_TEST((fixture.only_reply<ByeReply>() == ByeReply{"id"}));
    fixture.open_session("c", "id", 7);
}

// As clients did that know of no session epochs: section 1.6 of docs/reference/protocol.md says what they can rely on.
BOOST_AUTO_TEST_CASE(a_hello_without_a_session_epoch_resumes_if_the_client_has_sent_messages) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("c", push("id", 7, 1, {"one"}));
    fixture.run();
    static_cast<void>(fixture.take_replies());
    fixture.arrive("d", hello("id", 7, 1));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 1U);
    taken_over_and_ended(fixture);
    fixture.arrive("e", hello("id", 7, 1));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    fixture.arrive("f", hello("id", 7));
    fixture.run();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
