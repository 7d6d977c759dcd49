// What a node logs about clients and view changes. Repeated messages are limited to one line every few seconds.
#include <sys/mman.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>
#include <functional>
#include <string>

#include "programs/aneld/monitoring/observer.hpp"

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(observer)

static SendControl report(Epoch epoch, SuspectReason reason, std::uint64_t about) {
    SendControl send;
    send.message = Suspect{epoch, reason, NodeId{about}};
    return send;
}

/// Returns what `work` writes to the log.
static std::string log_of(const std::function<void()>& work) {
    const int usual = ::dup(STDERR_FILENO);
    const int captured = ::memfd_create("log", 0);
    BOOST_REQUIRE(::dup2(captured, STDERR_FILENO) >= 0);
    work();
    std::string log(static_cast<std::size_t>(::lseek(captured, 0, SEEK_END)), ' ');
    BOOST_TEST(::pread(captured, log.data(), log.size(), 0) == std::ssize(log));
    ::dup2(usual, STDERR_FILENO);
    ::close(usual);
    ::close(captured);
    return log;
}

BOOST_AUTO_TEST_CASE(every_kind_of_request_is_counted_and_only_invalid_ones_as_unusable) {
    Observer observer{NodeId{0}};
    const auto answer = [&](Reply reply) {
        observer.observe(Action{ReplyClient{{"c", {}}, std::move(reply)}}, Moment{Instant{1000s}, 0});
    };
    answer(Refusal{RejectCode::too_large, "a message of 9 bytes, 5 are allowed", RequestId::session("id", {1})});
    answer(Refusal{RejectCode::malformed, "the request is a map", RequestId::session("id", {1})});
    answer(Refusal{RejectCode::malformed, "plain text must be UTF-8", RequestId::plain_text()});
    answer(Refusal{RejectCode::gap, "expected client sequence 1", RequestId::session("id", {1})});
    answer(Refusal{RejectCode::busy, "try again in a moment", RequestId::plain_text()});
    answer(Refusal{RejectCode::conflict, "another body", {RequestId::Kind::keyed_push, "id", 1}});
    answer(TextOk{{1}});
    answer(ByeReply{"id"});
    BOOST_TEST(observer.counters().unusable == 3U);
    BOOST_TEST(observer.counters().rejects == 5U);
    BOOST_TEST(observer.counters().busys == 1U);
    BOOST_TEST(observer.counters().acks == 1U);
}

BOOST_AUTO_TEST_CASE(the_reason_for_the_end_of_each_epoch_is_logged_once) {
    Observer observer{NodeId{0}};
    const auto now_in = [&](Phase phase, std::optional<Epoch> epoch) {
        NodeStatus status;
        status.phase = phase;
        if (epoch) status.view = View{*epoch, NodeId{0}, {}, {Member{}}};
        observer.after(status, {});
    };
    const auto log = log_of([&] {
        now_in(Phase::operational, Epoch{1});
        observer.observe(Action{report(Epoch{1}, SuspectReason::token_overdue, 0)}, Moment{});
        now_in(Phase::seeking, std::nullopt);
        now_in(Phase::calling, std::nullopt);
        now_in(Phase::entering, Epoch{2});
        now_in(Phase::seeking, std::nullopt);
    });
    BOOST_TEST(log ==
               "epoch 1: nodes 0, coordinator 0; why: node 0 started\n"
               "epoch 1 ends: node 0 timed out waiting for the token\n"
               "epoch 2: nodes 0, coordinator 0; why: node 0 timed out waiting for the token\n"
               "epoch 2 ends: a node asked for a new epoch\n");
}

BOOST_AUTO_TEST_CASE(the_log_explains_why_each_node_left_the_view) {
    Observer observer{NodeId{0}};
    Epoch epoch;
    const auto enter = [&](std::initializer_list<std::uint64_t> ids) {
        NodeStatus status;
        epoch = epoch.next();
        status.view = View{epoch, NodeId{0}, {}, {}};
        for (const auto id : ids) status.view->members.emplace_back().id = NodeId{id};
        observer.after(status, {});
        return observer.views().back().why;
    };
    const auto hear = [&](SuspectReason reason, std::uint64_t about) {
        observer.observe(Action{report(epoch, reason, about)}, Moment{});
    };
    enter({0, 1, 2, 3, 4});
    hear(SuspectReason::token_overdue, 0);  // the node that waits does not know where the token is stuck
    BOOST_TEST(enter({0, 1, 2, 3}) == "node 4 was dropped because it stopped responding");
    hear(SuspectReason::link_dropped, 3);
    hear(SuspectReason::leave, 3);
    hear(SuspectReason::link_dropped, 3);
    hear(SuspectReason::link_dropped, 2);
    BOOST_TEST(enter({0, 1}) == "node 2 was dropped because its connection was lost; node 3 left gracefully");
    hear(SuspectReason::link_failed, 1);
    BOOST_TEST(enter({0, 3}) == "node 1 was dropped because its link did not come up; node 3 joined");
    observer.observe(Action{report(Epoch{2}, SuspectReason::leave, 3)}, Moment{});  // a report from an earlier epoch
    BOOST_TEST(enter({0}) == "node 3 was dropped because it stopped responding");
}

BOOST_AUTO_TEST_CASE(a_node_that_was_away_does_not_guess_why_others_left) {
    Observer observer{NodeId{0}};
    const auto enter = [&](std::uint64_t epoch, std::uint64_t nodes) {
        NodeStatus status;
        status.view = View{Epoch{epoch}, NodeId{0}, {}, {}};
        for (std::uint64_t id = 0; id < nodes; ++id) status.view->members.emplace_back().id = NodeId{id};
        observer.after(status, {});
        return observer.views().back().why;
    };
    const auto hear_of = [&](std::uint64_t epoch) {
        observer.observe(Input{ControlArrived{NodeId{1}, {}, RingWorks{Epoch{epoch}, NodeId{1}}}}, Moment{});
    };
    enter(1, 5);
    hear_of(3);
    BOOST_TEST(enter(4, 4) == "node 0 joined");
    BOOST_TEST(observer.views().back().departures.empty());
    hear_of(6);  // the answer has overtaken the view, and epoch 5 never had a ring
    BOOST_TEST(enter(6, 3) == "node 3 was dropped because it stopped responding");
    observer.awake(Instant{1s});
    observer.awake(Instant{9s});
    BOOST_TEST(enter(9, 2) == "node 0 joined");
}

BOOST_AUTO_TEST_CASE(a_killed_node_that_is_slow_to_leave_the_register_is_not_called_frozen) {
    bool has_died = false;
    Observer observer{NodeId{0}, [](const Member&) { return false; },
                      [&](const Member& member) { return member.id != NodeId{1} || !has_died; }};
    NodeStatus status;
    status.view = View{Epoch{1}, NodeId{0}, {}, {Member{}, {NodeId{1}, {}, {}}, {NodeId{2}, {}, {}}}};
    observer.after(status, {});
    status.view = View{Epoch{2}, NodeId{0}, {}, {Member{}}};
    observer.after(status, {});
    const auto& departures = observer.views().back().departures;
    BOOST_TEST((departures.at(NodeId{1}) == Departure::lost));
    has_died = true;
    observer.awake(Instant{10s});
    BOOST_TEST((departures.at(NodeId{1}) == Departure::died));
    BOOST_TEST((departures.at(NodeId{2}) == Departure::silent));
}

BOOST_AUTO_TEST_CASE(a_slow_start_is_not_reported_as_a_missing_ring) {
    Observer observer{NodeId{0}};
    NodeStatus status;
    status.refuses_all = true;
    Moment now;
    const auto warns_within = [&](int steps, Duration each) {
        const auto log = log_of([&] {
            for (int step = 0; step < steps; ++step) {
                observer.awake(now.steady += each);
                observer.after(status, now);
            }
        });
        return log.find("not part of a ring") != std::string::npos;
    };
    BOOST_TEST(!warns_within(90, 100ms));
    BOOST_TEST(!warns_within(3, 20s));  // the node itself got no CPU time
    BOOST_TEST(warns_within(20, 100ms));
    BOOST_TEST(!warns_within(200, 100ms));
}

BOOST_AUTO_TEST_CASE(a_node_that_was_paused_does_not_blame_its_neighbour) {
    Observer observer{NodeId{0}};
    auto why_after_a_gap_of = [&, now = Moment{}, epoch = Epoch{}](Duration gap) mutable {
        observer.awake(now.steady += gap);
        observer.observe(Action{report(epoch, SuspectReason::link_dropped, 1)}, now);
        NodeStatus status;
        status.view = View{epoch = epoch.next(), NodeId{0}, {}, {Member{}}};
        observer.after(status, now);
        return observer.views().back().why;
    };
    why_after_a_gap_of(0s);
    BOOST_TEST(why_after_a_gap_of(4s) == "node 0 was paused");
    BOOST_TEST(why_after_a_gap_of(150ms) == "node 0 lost its connection to node 1");
}

BOOST_AUTO_TEST_CASE(a_missing_link_port_is_logged_once_and_reported_until_the_node_enters_a_view) {
    Observer observer{NodeId{2}};
    const std::string warning = "node 2 cannot join the ring, because no link port is free: widen the range";
    const auto logs_failure_at = [&](Duration time) {
        const Error error{ErrorCode::address_in_use, "no link port is free", "widen the range"};
        return log_of([&] { observer.link_bind_failed(error, Instant{time}); }).find(warning) != std::string::npos;
    };
    const auto logs_recovery_in = [&](std::optional<Epoch> epoch) {
        NodeStatus status;
        if (epoch) status.view = View{*epoch, NodeId{2}, {}, {Member{}}};
        return log_of([&] { observer.after(status, {}); }).find("has a link port again") != std::string::npos;
    };
    BOOST_TEST(logs_failure_at(0s));
    BOOST_TEST(!logs_recovery_in(std::nullopt));
    BOOST_TEST(!logs_failure_at(60s));
    BOOST_TEST(observer.link_port_warning().value_or("") == warning);
    BOOST_TEST(logs_recovery_in(Epoch{1}));
    BOOST_TEST(!observer.link_port_warning().has_value());

    // A node that keeps gaining and losing a port does not flood the log, but a lasting failure is still logged.
    BOOST_TEST(logs_failure_at(61s));
    BOOST_TEST(logs_recovery_in(Epoch{2}));
    BOOST_TEST(!logs_failure_at(62s));
    BOOST_TEST(!logs_recovery_in(Epoch{3}));
    BOOST_TEST(!logs_failure_at(63s));
    BOOST_TEST(observer.link_port_warning().has_value());
    BOOST_TEST(logs_failure_at(66s));
}

BOOST_AUTO_TEST_SUITE_END()
