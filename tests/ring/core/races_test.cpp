// Reproduces race conditions step by step. Each test shows why one rule of the ring protocol is needed.
#include <boost/test/data/test_case.hpp>

#include "tests/ring/core/fixtures/clients_fixture.hpp"
#include "tests/ring/core/fixtures/ring_checks.hpp"
#include "tests/ring/core/fixtures/small_ring.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(races)

namespace {

SmallRing standing_ring() {
    SmallRing ring{3};
    ring.boot_all();
    ring.run(2s);
    BOOST_REQUIRE_EQUAL(ring.running(), 3U);
    return ring;
}

std::uint64_t parked_at(const SmallRing& ring) {
    for (const auto& [id, host] : ring.hosts) {
        if (host.node->status().parked) return id.value;
    }
    BOOST_FAIL("no token is parked");
    return 0;
}

template <class Kind>
std::size_t count_in_flight(const SmallRing& ring) {
    std::size_t count = 0;
    for (const auto& in_flight : ring.in_flight) {
        const auto* control = std::get_if<ControlArrived>(&in_flight.input);
        count += control && std::holds_alternative<Kind>(control->message);
    }
    return count;
}

}  // namespace

// Regression: the holder decides another node's bid and dies before announcing it, and the bidder bids it again. The
// bidder must first learn of the round from the ledger, or its messages would be written twice. This also applies to
// plain text.
BOOST_AUTO_TEST_CASE(a_bid_is_acked_and_not_repeated_if_the_holder_dies_after_deciding_it) {
    auto ring = standing_ring();
    const auto holder = parked_at(ring);
    const auto bidder = (holder + 1) % 3;
    ring.send_request(bidder, "c", hello("id", 7));
    ring.run(500ms);
    BOOST_REQUIRE_EQUAL(ring.replies_at<Welcome>(bidder, "c").size(), 1U);
    const auto holds_now = parked_at(ring);
    const auto other = (holds_now + 1) % 3;
    std::size_t deaths = 0;
    ring.decided = [&](NodeId node) {
        if (deaths++ == 0) ring.kill(node.value);
    };
    ring.send_request(other, "t", Blob::copy("a text"));
    ring.send_request(bidder, "c", push("id", 7, 1, {"a batch"}));
    ring.run(2s);
    BOOST_TEST(deaths >= 1U);
    BOOST_TEST(count_in_output(ring, "a text") == 1U);
    BOOST_TEST(count_in_output(ring, "a batch") <= 1U);
    if (ring.hosts[NodeId{other}].node) {
        const auto told = ring.replies_at<TextOk>(other, "t");
        BOOST_REQUIRE_EQUAL(told.size(), 1U);
        BOOST_TEST(told.front().sequence.value >= 1U);
    }
    if (ring.hosts[NodeId{bidder}].node) BOOST_TEST(ring.replies_at<Ack>(bidder, "c").size() == 1U);
}

// Regression: two nodes that cannot reach each other keep ending each other's epochs. This would happen if a candidate
// could break up a working ring. Here, nodes 0 and 2 cannot reach each other, but both reach node 1.
BOOST_AUTO_TEST_CASE(two_nodes_that_cannot_reach_each_other_do_not_fence_each_other_forever) {
    SmallRing ring{3};
    ring.partitioned.insert({NodeId{0}, NodeId{2}});
    ring.boot_all();
    ring.run(5s);
    BOOST_TEST(ring.running() == 2U);
    const auto epoch = ring.ledger.tip().epoch;
    ring.run(60s);
    BOOST_TEST((ring.ledger.tip().epoch == epoch));
    ring.partitioned.clear();
    ring.run(5s);
    BOOST_TEST(ring.running() == 3U);
}

// Regression: a member answers every call but its links fail, so every view that includes it fails. Its links either
// never come up, or are refused immediately, before or after its predecessor's own link comes up. The member is
// excluded for increasingly long periods.
BOOST_DATA_TEST_CASE(a_member_that_refuses_incoming_links_does_not_block_the_ring,
                     boost::unit_test::data::make({false, true}) * boost::unit_test::data::make({0U, 1U, 2U}), refused,
                     bad) {
    SmallRing ring{3};
    (refused ? ring.refusing_links : ring.never_linked).insert(NodeId{bad});
    const std::uint64_t good = bad == 0 ? 1 : 0;
    ring.boot_all();
    ring.run(10s);
    BOOST_TEST(ring.status(good).view->members.size() == 2U);
    const auto early = ring.ledger.segments.size();
    ring.run(30s);
    BOOST_TEST(ring.ledger.segments.size() - early <= early + 3);
    ring.send_request(good, "t", Blob::copy("served"));
    ring.run(1s);
    BOOST_TEST(ring.replies_at<TextOk>(good, "t").size() == 1U);
    ring.never_linked.clear();
    ring.refusing_links.clear();
    ring.run(60s);
    BOOST_TEST(ring.running() == 3U);
    BOOST_TEST(ring.status(good).view->members.size() == 3U);
}

// Regression: a single member excludes the coordinator, but keeps asking to join although it would not answer the call.
// Here, one node's link to its successor never comes up and its report is lost, so only that node excludes the
// successor.
BOOST_AUTO_TEST_CASE(a_member_that_excludes_the_coordinator_does_not_break_up_its_ring) {
    SmallRing ring{3};
    ring.one_way.insert({NodeId{2}, NodeId{0}});
    ring.should_drop = [](const Control& message) {
        const auto* suspect = std::get_if<Suspect>(&message);
        return suspect && suspect->reason == SuspectReason::link_failed;
    };
    ring.boot_all();
    ring.run(60s);
    const auto before = ring.ledger.segments.size();
    ring.run(15s);
    BOOST_TEST(ring.ledger.segments.size() - before <= 6U);
    BOOST_TEST(ring.running() == 2U);
}

// Regression: a member whose links all fail accuses every other member in turn. Only its link messages are lost. No
// view could succeed unless that member is eventually excluded itself.
BOOST_DATA_TEST_CASE(a_member_whose_outgoing_links_fail_does_not_block_the_others,
                     boost::unit_test::data::make({3U, 5U}) * boost::unit_test::data::make({0U, 1U, 2U}), count, bad) {
    SmallRing ring{count};
    for (const auto& [other, host] : ring.hosts) {
        if (other != NodeId{bad}) ring.one_way.insert({NodeId{bad}, other});
    }
    const std::uint64_t good = bad == 0 ? 1 : 0;
    ring.boot_all();
    ring.run(30s);
    Duration longest{};
    for (auto last = ring.now; ring.now < Instant{160s};) {
        const auto before = ring.ledger.rounds.size();
        ring.send_request(good, "t", Blob::copy("a text"));
        ring.run(100ms);
        if (ring.ledger.rounds.size() > before) last = ring.now;
        longest = std::max(longest, ring.now - last);
    }
    BOOST_TEST(std::chrono::duration_cast<std::chrono::milliseconds>(longest).count() < 3'000);
    ring.one_way.clear();
    ring.run(60s);
    BOOST_TEST(ring.running() == count);
}

// Regression: links are slower than the timeout, so each node accuses its successor. Here, the link handshake takes
// slightly too long. Unless that raises the timeout, no ring can form while the links are slow.
BOOST_DATA_TEST_CASE(a_ring_raises_its_timeout_when_its_links_are_slow, boost::unit_test::data::make({3U, 5U}), count) {
    SmallRing ring{count};
    ring.link_delay = 160ms;
    ring.boot_all();
    ring.run(10s);
    BOOST_TEST(ring.running() == count);
    ring.send_request(0, "t", Blob::copy("served"));
    ring.run(5s);
    BOOST_TEST(ring.replies_at<TextOk>(0, "t").size() == 1U);
}

// Regression: a node accepts calls and views that belong to an older ring, or to its own earlier incarnation.
BOOST_AUTO_TEST_CASE(a_node_ignores_stale_views_and_stale_failure_reports) {
    auto ring = standing_ring();
    const auto before = ring.status(1);
    auto view = *before.view;
    view.epoch = view.epoch.next();
    for (auto& member : view.members) {
        if (member.id == NodeId{1}) member.incarnation = {999};
    }
    const auto from = view.coordinator;
    ring.step(NodeId{1}, ControlArrived{from, Incarnation{1}, NewView{view}});
    ring.step(NodeId{1}, ControlArrived{from, Incarnation{1}, NewView{*before.view}});
    ring.step(NodeId{1},
              ControlArrived{NodeId{2}, Incarnation{3},
                             Suspect{Epoch{before.view->epoch.value - 1}, SuspectReason::token_overdue, NodeId{0}}});
    ring.step(NodeId{1}, ControlArrived{NodeId{2}, Incarnation{3}, Ready{before.view->epoch}});
    ring.run(2s);
    BOOST_TEST((ring.status(1).view == before.view));
    BOOST_TEST((ring.ledger.tip().epoch == before.view->epoch));
}

// Its word that it leaves the epoch is lost, so the others count it in and answer that all is well; it asks to be admitted,
// and they answer that all is well.
BOOST_AUTO_TEST_CASE(a_node_repeats_its_failure_report_if_the_coordinator_missed_it) {
    auto ring = standing_ring();
    const auto epoch = ring.status(0).view->epoch;
    const auto coordinator = ring.status(0).view->coordinator;
    const NodeId leaver{(coordinator.value + 1) % 3};
    ring.should_drop = [](const Control& message) {
        return std::holds_alternative<Suspect>(message) || std::holds_alternative<Call>(message);
    };
    const auto links = ring.peers;
    for (const auto& [link, peer] : links) {
        if (link.first == leaver) ring.step(leaver, LinkDropped{link.second});
    }
    BOOST_REQUIRE((ring.status(leaver.value).phase == Phase::seeking));
    ring.should_drop = [](const Control& message) { return std::holds_alternative<Call>(message); };
    ring.post(leaver, ControlArrived{coordinator, ring.hosts[coordinator].incarnation, RingWorks{epoch, coordinator}});
    ring.run(1ms);
    BOOST_TEST((ring.status(coordinator.value).phase != Phase::operational));
    ring.should_drop = nullptr;
    ring.run(2s);
    BOOST_TEST(ring.running() == 3U);
    BOOST_TEST(ring.status(0).view->members.size() == 3U);
}

// Regression: the last durable notice is lost while the ring is idle. The waiting node must check for itself.
BOOST_AUTO_TEST_CASE(an_ack_arrives_even_if_the_durable_notice_is_lost_on_an_idle_ring) {
    auto ring = standing_ring();
    const auto bidder = (parked_at(ring) + 1) % 3;
    std::size_t lost = 0;
    ring.should_drop = [&](const Control& message) {
        const bool is = std::holds_alternative<DurableNotice>(message);
        lost += is;
        return is;
    };
    ring.send_request(bidder, "t", Blob::copy("who waits"));
    ring.run(1s);
    BOOST_TEST(lost >= 1U);
    BOOST_TEST(ring.replies_at<TextOk>(bidder, "t").size() == 1U);
}

// Regression: a copy of a rejected plain text message is still in flight when its number is reused. Here, the message
// is rejected because the disk is full, and its copy in a wake is decided once there is space. The new message must not
// be confirmed in its place.
BOOST_AUTO_TEST_CASE(a_plain_text_message_gets_no_ok_for_an_earlier_rejected_message) {
    ClientsFixture fixture;
    const auto send_request = [&](const std::string& from, const std::string& text) {
        fixture.arrive(from, Blob::copy(text));
        fixture.answer_segment_polls();
    };
    send_request("a", "one");
    fixture.run();
    BOOST_REQUIRE_EQUAL(fixture.take_replies_of<TextOk>().size(), 1U);
    send_request("b", "two");
    Wake late{Epoch{1}, {}, {}};
    fixture.clients.add_copies(late);
    BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    fixture.clients.bid_round_closed(true);
    BOOST_REQUIRE_EQUAL(fixture.take_replies_of<TextError>().size(), 1U);
    if (!late.entries.empty()) fixture.decide({Bid{NodeId{0}, late.entries, {late.frames}}});
    send_request("c", "three");
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 1U);
    BOOST_TEST(fixture.output.find("two") == std::string::npos);  // its client was told so
    BOOST_TEST(fixture.output.find("three") != std::string::npos);
}

// What clients with sessions push is copied, so the case above is not empty.
BOOST_AUTO_TEST_CASE(a_wake_carries_client_pushes_that_are_queued_after_plain_text) {
    ClientsFixture fixture;
    fixture.open_session("c", "id", 7);
    fixture.arrive("t", Blob::copy(std::string{"text"}));
    fixture.answer_segment_polls();
    fixture.run();
    fixture.arrive("t", Blob::copy(std::string{"another"}));
    fixture.arrive("c", push("id", 7, 1, {"x"}));
    Wake wake{Epoch{1}, {}, {}};
    fixture.clients.add_copies(wake);
    BOOST_REQUIRE_EQUAL(wake.entries.size(), 1U);
    BOOST_TEST((wake.frames == push("id", 7, 1, {"x"})));
}

// Regression: a client's messages are reordered when two nodes have them with the same timestamp. Node 2 has message 1.
// The client then failed over to node 1, and pushed messages 1 and 2. Node 2's copy must not be sorted after message 2.
BOOST_AUTO_TEST_CASE(a_client_that_failed_over_keeps_its_order_within_one_round) {
    ClientsFixture fixture;
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    const auto session_epoch = fixture.session_epoch("id");
    fixture.decide({bid_of(2, {{session_epoch, push("id", 7, 1, {"first"})}}),
                    bid_of(1, {{session_epoch, push("id", 7, 1, {"first", "second"})}})});
    const auto first = fixture.output.find("first");
    const auto second = fixture.output.find("second");
    BOOST_REQUIRE(first != std::string::npos);
    BOOST_REQUIRE(second != std::string::npos);
    BOOST_TEST(first < second);
    BOOST_TEST(fixture.output.find("first", first + 1) == std::string::npos);
}

// Regression: a hello waits in a frozen node until its session has ended elsewhere, and then recreates the session from
// zero. The client's messages would be written twice. Here, the hello waits in node 0 while the client pushes to node
// 1. Before the client gets an ack, another instance takes over the session and ends it.
BOOST_DATA_TEST_CASE(a_delayed_hello_does_not_revive_an_ended_session,
                     boost::unit_test::data::make({"in the queue", "in a bid", "not judged yet"}), where) {
    const std::string place{where};
    ClientsFixture fixture;
    fixture.arrive("old", hello("id", 7));
    if (place == "not judged yet") {
        fixture.answer_segment_polls(false);
    } else {
        fixture.answer_segment_polls();
        BOOST_REQUIRE(fixture.clients.has_work());
    }
    if (place == "in a bid") BOOST_REQUIRE(fixture.clients.make_bid({.capacity = 1'000'000, .token_is_empty = true}));
    fixture.clients.epoch_left();
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    const auto session_epoch = fixture.session_epoch("id");
    fixture.decide({bid_of(1, {{session_epoch, push("id", 7, 1, {"one", "two"})}})});
    fixture.decide({bid_of(1, {{session_epoch, hello("id", 8)}})});
    fixture.decide({bid_of(1, {{fixture.session_epoch("id"), bye("id", 8)}})});
    BOOST_REQUIRE(!fixture.context.sessions.find("id"));
    fixture.clients.bid_again();
    fixture.tick(1s);
    fixture.run();
    BOOST_TEST(!fixture.context.sessions.find("id"));
    const auto rejects = fixture.take_replies_of<Reject>();  // beside the ack of what is written
    BOOST_REQUIRE_EQUAL(rejects.size(), 1U);
    BOOST_TEST((rejects.front().code == RejectCode::hello_first));
    fixture.arrive("new", hello("id", 7, 2));
    fixture.run();
    BOOST_TEST((fixture.only_reply<Reject>().code == RejectCode::session_retired));
    BOOST_TEST(fixture.clients.idle());
}

// The same where the node learns of it all from a checkpoint: no round says that the session was there.
BOOST_AUTO_TEST_CASE(a_hello_that_was_delayed_past_a_checkpoint_must_be_sent_again) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    fixture.arrive("d", hello("other", 9));
    fixture.answer_segment_polls(false);
    fixture.arrive("t", Blob::copy("a text"));
    fixture.clients.epoch_left();
    const auto tip = fixture.context.tip.round.next().next();
    fixture.clients.apply_snapshot({tip, {}, 0, {}});
    fixture.clients.bid_again();
    BOOST_TEST(fixture.take_replies_of<Reject>().size() == 2U);
    fixture.tick(1s);
    fixture.run();
    BOOST_TEST(fixture.take_replies_of<TextOk>().size() == 1U);
    BOOST_TEST(!fixture.context.sessions.find("id"));
    BOOST_TEST(!fixture.context.sessions.find("other"));
    BOOST_TEST(fixture.clients.idle());
}

// Changes of other sessions, and its own client's session made by way of another node, are no reason to refuse a hello.
BOOST_AUTO_TEST_CASE(a_waiting_hello_is_rejected_only_if_its_own_session_changes) {
    ClientsFixture fixture;
    fixture.arrive("c", hello("id", 7));
    fixture.answer_segment_polls();
    fixture.decide({bid_of(1, {{0, hello("other", 9)}})});
    BOOST_TEST(fixture.clients.has_work());
    fixture.decide({bid_of(1, {{0, hello("id", 7)}})});
    BOOST_TEST(!fixture.clients.has_work());
    fixture.run();
    BOOST_TEST(fixture.only_reply<Welcome>().last.value == 0U);
    BOOST_TEST(fixture.clients.idle());
}

BOOST_AUTO_TEST_SUITE_END()
