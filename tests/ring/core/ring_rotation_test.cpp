// Within one epoch, a ring starts new journal segments, rotates the output, and writes checkpoints.
#include "tests/ring/core/fixtures/ring_checks.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(ring)

BOOST_AUTO_TEST_CASE(the_journal_starts_new_segments_within_an_epoch) {
    for (const std::size_t count : {1U, 3U}) {
        auto config = fast_config();
        config.segment_bytes = 2000;
        SmallRing ring{count, config};
        ring.boot_all();
        ring.run(2s);
        check_service(ring, "before");
        for (std::uint64_t sequence = 2; sequence < 40; ++sequence) {
            ring.send_request(0, "before", push("before0", 7, sequence, {std::string(300, 'x')}));
            ring.run(20ms);
        }
        BOOST_TEST(ring.replies_at<Ack>(0, "before").back().last.value == 39U);
        BOOST_TEST(ring.ledger.segments.size() > 4U);
        BOOST_TEST(ring.ledger.segments.back().epoch.value == 1U);
        ring.run(NodeConfig{}.timing.hold_token);
        check_one_ring(ring, count);
        check_service(ring, "after");
    }
}

namespace {

/// The clock of a SmallRing begins at 100 s, so the first period ends at 1000 s.
NodeConfig with_periods() {
    auto config = fast_config();
    config.rotation.seconds = 1000;
    return config;
}
void write_in_the_first_period(SmallRing& ring) {
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
}
void run_until(SmallRing& ring, Duration time) {
    ring.run(time - std::chrono::duration_cast<Duration>(ring.now.time_since_epoch()));
}

}  // namespace

BOOST_AUTO_TEST_CASE(an_idle_ring_rotates_its_output_when_the_rotation_period_ends) {
    auto strict = with_periods();
    strict.mode = Mode::strict;
    auto remote = with_periods();
    remote.remote_ledger = true;
    for (const auto& config : {with_periods(), strict, remote}) {
        for (const std::size_t count : {1U, 3U}) {
            SmallRing ring{count, config};
            if (config.remote_ledger) ring.ledger_delay = 1ms;
            write_in_the_first_period(ring);
            const auto rounds = ring.ledger.rounds.size();
            run_until(ring, 1000s - 1us);
            BOOST_TEST(ring.ledger.files.size() == 1U);
            ring.run(100ms);
            BOOST_TEST(ring.ledger.files.size() == 2U);
            ring.run(10s);
            BOOST_TEST(!ring.next_wakeup());
            run_until(ring, 5500s);
            BOOST_TEST(ring.ledger.rounds.size() == rounds + 1);
            check_service(ring, "after");  // the empty file takes this text, although it was begun four periods ago
            BOOST_TEST(ring.ledger.files.size() == 2U);
            run_until(ring, 6002s);
            BOOST_TEST(ring.ledger.files.size() == 3U);
            BOOST_TEST(ring.ledger.segments.back().epoch.value == 1U);
            check_one_ring(ring, count);
        }
    }
}

BOOST_AUTO_TEST_CASE(an_idle_holder_checks_the_clock_only_while_there_is_text_to_rotate) {
    SmallRing ring{3, with_periods()};
    ring.boot_all();
    ring.run(2s);
    ring.send_request(0, "silent", hello("silent", 7));
    ring.run(10s);
    BOOST_TEST(!ring.next_wakeup());
    check_service(ring, "text");
    ring.run(10s);
    BOOST_TEST((ring.next_wakeup().value() <= ring.now + 60s));
}

BOOST_AUTO_TEST_CASE(a_ring_rotates_its_output_at_startup_if_it_missed_a_scheduled_rotation) {
    SmallRing ring{3, with_periods()};
    write_in_the_first_period(ring);
    for (const std::uint64_t id : {0U, 1U, 2U}) ring.kill(id);
    run_until(ring, 3500s);
    ring.boot_all();
    ring.run(2s);
    BOOST_TEST(ring.ledger.files.size() == 2U);
}

BOOST_AUTO_TEST_CASE(on_a_full_disk_a_periodic_rotation_waits_for_space) {
    for (const std::size_t count : {1U, 3U}) {
        SmallRing ring{count, with_periods()};
        write_in_the_first_period(ring);
        ring.ledger.disk_full = true;
        const auto asked = ring.asked_to_decide;
        run_until(ring, 1030s);
        BOOST_TEST(ring.asked_to_decide == asked + 1);
        ring.ledger.disk_full = false;
        ring.run(2s);
        BOOST_TEST(ring.ledger.files.size() == 2U);
    }
}

BOOST_AUTO_TEST_CASE(the_output_is_rotated_within_an_epoch) {
    for (const std::size_t count : {1U, 3U}) {
        SmallRing ring{count};
        ring.boot_all();
        ring.run(2s);
        check_service(ring, "before");
        const auto made = ring.checkpoints;
        ring.ledger.rounds_in_file = 5;
        for (std::uint64_t sequence = 2; sequence < 40; ++sequence) {
            ring.send_request(0, "before", push("before0", 7, sequence, {"text"}));
            ring.run(20ms);
        }
        BOOST_TEST(ring.replies_at<Ack>(0, "before").back().last.value == 39U);
        BOOST_TEST(ring.ledger.files.size() > 5U);
        BOOST_TEST(ring.checkpoints - made == ring.ledger.files.size() - 1);  // nobody needs a rotated file for long
        BOOST_TEST(ring.ledger.segments.back().epoch.value == 1U);
        for (std::size_t file = 2; file < ring.ledger.files.size(); ++file) {
            BOOST_TEST(ring.ledger.files[file] - ring.ledger.files[file - 1] == 5U);
        }
        // No space for the new file: refused like a round without space, and decided when there is some.
        ring.ledger.rounds_in_file = 1;
        ring.ledger.disk_full = true;
        ring.send_request(0, "before", push("before0", 7, 40, {"text"}));
        ring.run(200ms);
        BOOST_TEST(ring.replies_at<Ack>(0, "before").back().last.value == 39U);
        ring.ledger.disk_full = false;
        ring.send_request(0, "before", push("before0", 7, 40, {"text"}));
        ring.run(200ms);
        BOOST_TEST(ring.replies_at<Ack>(0, "before").back().last.value == 40U);
        ring.run(NodeConfig{}.timing.hold_token);
        check_one_ring(ring, count);
        check_service(ring, "after");
    }
}

BOOST_AUTO_TEST_CASE(all_members_switch_to_a_new_segment_even_while_it_is_empty) {
    auto config = fast_config();
    config.segment_bytes = 2000;
    config.bid_bytes = 1;  // one frame a bid
    SmallRing ring{3, config};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "one");
    check_service(ring, "two");
    ring.send_request(0, "one", push("one0", 7, 2, {std::string(2000, 'x')}));
    ring.run(100ms);
    std::uint64_t holder = 0;
    while (!ring.status(holder).holder) ++holder;
    const auto other = (holder + 1) % 3;
    const auto name = std::to_string(other);
    const auto segments = ring.ledger.segments.size();
    const auto sequence = other == 0 ? 3U : 2U;
    // The holder makes a new segment for the first frame, and finds no space. The second one is closed by its own node.
    ring.ledger.disk_full = ring.ledger.space_for_segments = true;
    for (const int attempt : {1, 2}) {
        ring.send_request(other, "one", push("one" + name, 7, sequence, {"no space"}));
        ring.send_request(other, "two", push("two" + name, 7, 2, {"no space"}));
        ring.run(100ms);
        for (const auto* client : {"one", "two"}) {
            BOOST_REQUIRE_EQUAL(ring.replies_at<Reject>(other, client).size(), static_cast<std::size_t>(attempt));
            BOOST_TEST((ring.replies_at<Reject>(other, client).back().code == RejectCode::disk_full));
        }
    }
    BOOST_TEST(ring.ledger.segments.size() == segments + 1);
    ring.ledger.disk_full = false;
    ring.send_request(other, "two", push("two" + name, 7, 2, {"space"}));
    ring.run(100ms);
    BOOST_TEST(ring.replies_at<Ack>(other, "two").back().last.value == 2U);
    BOOST_TEST(ring.ledger.segments.size() == segments + 1);
    ring.run(NodeConfig{}.timing.hold_token);
    check_one_ring(ring, 3);
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);
}

BOOST_AUTO_TEST_CASE(the_epoch_continues_if_there_is_no_space_for_a_new_segment) {
    auto config = fast_config();
    config.segment_bytes = 2000;
    SmallRing ring{3, config};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "before");
    ring.send_request(0, "before", push("before0", 7, 2, {std::string(2000, 'x')}));
    ring.run(100ms);
    ring.ledger.disk_full = true;
    for (const std::uint64_t node : {0U, 1U, 2U}) {
        const auto name = "before" + std::to_string(node);
        ring.send_request(node, "before", push(name, 7, node == 0 ? 3 : 2, {"no space"}));
        ring.run(100ms);
        BOOST_REQUIRE_EQUAL(ring.replies_at<Reject>(node, "before").size(), 1U);
        BOOST_TEST((ring.replies_at<Reject>(node, "before").back().code == RejectCode::disk_full));
    }
    const auto segments = ring.ledger.segments.size();
    ring.ledger.disk_full = false;
    ring.send_request(1, "before", push("before1", 7, 2, {"space"}));
    ring.run(100ms);
    BOOST_TEST(ring.replies_at<Ack>(1, "before").back().last.value == 2U);
    BOOST_TEST(ring.ledger.segments.size() == segments + 1);
    BOOST_TEST(ring.status(0).view->epoch.value == 1U);
}

BOOST_AUTO_TEST_CASE(the_number_of_checkpoints_does_not_grow_when_the_holder_changes_often) {
    auto config = fast_config();
    config.checkpoint_rounds = 20;
    SmallRing ring{5, config};
    ring.boot_all();
    ring.run(2s);
    check_service(ring, "one");
    const auto made = ring.checkpoints;
    const auto before = ring.ledger.rounds.size();
    for (std::uint64_t turn = 0; turn < 12; ++turn) {
        const auto id = turn % 5;
        for (int message = 0; message < 10; ++message) {
            const auto next = ring.replies_at<Ack>(id, "one").back().last.value + 1;
            ring.send_request(id, "one", push("one" + std::to_string(id), 7, next, {"x"}));
            ring.run(50ms);
        }
        BOOST_REQUIRE_MESSAGE(ring.status(id).holder, "the token has followed the messages");
    }
    const auto rounds = ring.ledger.rounds.size() - before;
    BOOST_TEST(rounds >= 120U);
    BOOST_TEST(ring.checkpoints - made >= rounds / config.checkpoint_rounds - 1);
    BOOST_TEST(ring.checkpoints - made <= rounds / config.checkpoint_rounds + 1);
}

BOOST_AUTO_TEST_SUITE_END()
