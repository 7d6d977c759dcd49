// The servers were rolled back to a snapshot, and the log has since grown again. Nodes must detect the different
// history.
#include "tests/store/replication/machine.hpp"
#include "tests/support/wait_until.hpp"

namespace anel::testing {
namespace {

std::vector<Blob> entries_of(MemoryServer& server) {
    const std::lock_guard lock{server.mutex};
    return server.entries;
}

/// Two histories that share two rounds. `sleeper` has the one that is lost, and `good` the one that survives.
struct Fork {
    Fork() {
        sleeper.verification_ttl = {};  // as after a pause
        sleeper.must_start();
        sleeper.become_holder();
        for (int count = 0; count < 2; ++count) sleeper.must_write();
        restored.entries = entries_of(old);
        good.must_start();
        good.become_holder();
    }
    /// The sleeper finds the restored log, which has `more` entries than it has read.
    void put_back(std::size_t more) {
        while (entries_of(old).size() + more < entries_of(restored).size()) static_cast<void>(sleeper.tip());
        while (entries_of(old).size() + more > entries_of(restored).size()) static_cast<void>(good.tip());
        const auto entries = entries_of(restored);
        const std::lock_guard lock{old.mutex};
        old.entries = entries;
    }
    /// The good node sees what the sleeper has appended.
    void meet() {
        const auto entries = entries_of(old);
        const std::lock_guard lock{restored.mutex};
        restored.entries = entries;
    }

    MemoryServer old{1};
    MemoryServer restored{2};
    Machine sleeper{old};
    Machine good{restored};
};

/// The servers go back by one entry, and another one takes its position. All that the sleeper has taken is still there.
struct LostLastEntry {
    LostLastEntry() {
        sleeper.must_start();
        for (int count = 0; count < 2; ++count) static_cast<void>(sleeper.tip());  // the second barrier is exact
    }
    void lose_it() {
        const std::lock_guard lock{server.mutex};
        server.entries.back() = encode(LogEntry{});
        ++server.starts;
    }

    MemoryServer server{1};
    Machine sleeper{server};
};

bool says(const std::string& text, std::string_view part) { return text.find(part) != std::string::npos; }

}  // namespace

BOOST_AUTO_TEST_SUITE(diverged_log)

BOOST_AUTO_TEST_CASE(a_diverged_node_is_refused_while_the_other_nodes_continue) {
    for (const std::string action : {"write", "grant", "read"}) {
        BOOST_TEST_INFO_SCOPE(action);
        Fork fork;
        fork.sleeper.must_write();
        fork.good.must_write(5);
        fork.put_back(0);
        const auto error = action == "write"   ? error_text(fork.sleeper.write(1'500'000))
                           : action == "grant" ? error_text(fork.sleeper.ledger->grant({9}))
                                               : error_text(fork.sleeper.ledger->read({}));
        BOOST_TEST(says(error, "keep this node's folder"), error);
        BOOST_TEST(says(error, "anel read " + fork.sleeper.folder.path().string() + " --sequence 3.. "), error);
        fork.sleeper.stop();
        BOOST_TEST(fork.sleeper.folder.output() == texts(3));

        BOOST_REQUIRE(entries_of(fork.old).size() > entries_of(fork.restored).size());
        fork.meet();
        fork.good.stop();
        fork.good.must_start();
        BOOST_TEST(fork.good.tip().epoch.value == 2U);
        fork.good.must_write();
        Machine fresh{fork.restored};
        fresh.must_start();
        BOOST_TEST(fresh.output() == texts(2) + text_of(3, "a", 5) + text_of(4));
    }
}

BOOST_FIXTURE_TEST_CASE(a_running_node_ignores_the_grant_of_a_diverged_node, Fork) {
    put_back(0);
    BOOST_TEST(!sleeper.ledger->grant({9}).has_value());
    meet();
    good.must_write();
    BOOST_TEST(good.tip().epoch.value == 2U);
    BOOST_TEST(!good.has_failed);
}

BOOST_FIXTURE_TEST_CASE(an_idle_node_exits_as_soon_as_it_sees_a_diverged_log, Fork) {
    sleeper.stop();
    sleeper.verification_ttl = std::chrono::hours{1};
    sleeper.must_start();
    sleeper.must_write();
    for (int count = 0; count < 6; ++count) good.must_write(5);
    put_back(2);
    wait_until([&] { return sleeper.has_failed.load(); });
    BOOST_TEST(says(sleeper.failed, " --sequence 3.. "), sleeper.failed);
}

BOOST_FIXTURE_TEST_CASE(a_holder_that_was_paused_during_a_log_rollback_decides_no_round, Fork) {
    sleeper.stop();
    sleeper.verification_ttl = std::chrono::hours{1};
    sleeper.must_start();
    sleeper.become_holder();
    sleeper.must_write();
    put_back(0);
    ++old.starts;
    BOOST_TEST(!sleeper.write().has_value());
    BOOST_TEST(says(sleeper.failed, " --sequence 3.. "), sleeper.failed);
}

BOOST_FIXTURE_TEST_CASE(a_node_decides_no_round_if_the_log_has_lost_its_grant, LostLastEntry) {
    sleeper.log->delivery_paused = true;
    sleeper.log->before_answer = [&] { lose_it(); };
    sleeper.segment = sleeper.ledger->grant({}).value_or(Grant{}).segment;
    BOOST_TEST(!sleeper.write().has_value());
    BOOST_TEST(sleeper.has_failed);
}

BOOST_FIXTURE_TEST_CASE(a_node_never_builds_on_an_entry_that_is_lost_during_delivery, LostLastEntry) {
    LogEntry grant;
    grant.kind = LogEntry::Kind::grant;
    grant.epoch = {1};
    grant.after = server.last();
    {
        const std::lock_guard lock{server.mutex};
        sleeper.log->before_delivery = {server.entries.size() + 1, [&] { lose_it(); }};
        server.entries.push_back(encode(grant));
    }
    wait_until([&] { return server.starts == 2; });
    BOOST_TEST(!sleeper.ledger->grant({1}).has_value());
    BOOST_TEST(sleeper.has_failed);
}

BOOST_FIXTURE_TEST_CASE(a_node_does_not_wait_forever_for_a_lost_barrier_entry, LostLastEntry) {
    sleeper.log->delivery_paused = true;
    BOOST_REQUIRE(server.append(encode(LogEntry{})));  // so its first barrier, which is exact, is refused
    const auto lose_the_second = [&] {
        const std::lock_guard lock{server.mutex};
        server.entries.pop_back();
        sleeper.log->delivery_paused = false;
    };
    sleeper.log->before_answer = [&] { sleeper.log->before_answer = lose_the_second; };
    BOOST_TEST(sleeper.ledger->read({}).has_value());
    BOOST_TEST(!sleeper.log->delivery_paused);
}

/// For example, it was paused, and the token that told of round 2 waited in its socket while the log went back.
BOOST_AUTO_TEST_CASE(a_node_exits_if_the_log_has_lost_a_round_from_the_token) {
    const auto lost = make_round(2);
    for (const int rounds : {0, 1, 2, 3}) {
        TwoMachines ring;
        ring.one.become_holder();
        for (int count = 0; count < rounds; ++count) ring.one.must_write();
        const Tip known{.segment = {}, .epoch = {}, .round = {2}, .sequence = {2}, .wall_us = lost.wall_us + 1};
        BOOST_TEST(says(error_text(ring.two.ledger->check_contains(known)), "has lost entries"));
        BOOST_TEST(ring.two.has_failed);
    }
}

BOOST_FIXTURE_TEST_CASE(a_node_does_not_mistake_an_unread_round_for_a_lost_one, TwoMachines) {
    one.become_holder();
    two.log->delivery_paused = true;
    one.must_write();
    two.log->before_answer = [&] { two.log->delivery_paused = false; };
    BOOST_TEST(two.ledger->check_contains(one.tip()).has_value());
    BOOST_TEST(!two.log->delivery_paused);
}

/// Regression: two nodes know only the lost history. One appends a barrier that is identical to the lost log's last
/// one, at the same position, and the other appends a grant that refers to it. A new node would then start at that
/// grant, exit, and restart forever.
BOOST_AUTO_TEST_CASE(nodes_in_the_same_state_never_append_identical_entries) {
    LostLastEntry one;
    LostLastEntry two;
    const auto first = entries_of(one.server);
    const auto second = entries_of(two.server);
    const auto is_exact = [](const Blob& entry) { return decode_log_entry(entry.bytes())->exact; };
    BOOST_REQUIRE(std::ranges::any_of(first, is_exact));
    for (const auto& entry : first) BOOST_TEST((!is_exact(entry) || std::ranges::count(second, entry) == 0));
}

BOOST_AUTO_TEST_CASE(a_resent_part_of_a_round_is_distinguishable_from_the_original) {
    LoggedRound round{{}, make_round(1, "a", 10'000), false};
    RoundParts parts{round, {}, {.kind = LogEntry::Kind::part, .epoch = {1}, .round = {}}, 1 << 20};
    const Blob first = parts.entry(0, {});
    const Blob second = parts.entry(0, {});
    BOOST_TEST((link_to(1, first) != link_to(1, second)));
    BOOST_TEST(std::ranges::equal(decode_log_entry(first.bytes())->bytes, decode_log_entry(second.bytes())->bytes));
}

BOOST_FIXTURE_TEST_CASE(an_idle_node_exits_if_the_log_has_become_shorter, TwoMachines) {
    two.stop();
    one.become_holder();
    for (int count = 0; count < 5; ++count) one.must_write();
    {
        const std::lock_guard lock{server.mutex};
        server.entries.resize(server.entries.size() - 2);
    }
    wait_until([&] { return one.has_failed.load(); });
    BOOST_TEST(says(one.failed, " --sequence 4.. "), one.failed);
}

BOOST_FIXTURE_TEST_CASE(a_node_can_restart_after_a_rollback_that_lost_none_of_its_rounds, Fork) {
    put_back(0);
    const auto written = sleeper.write();
    BOOST_REQUIRE(!written.has_value());
    BOOST_TEST((written.error().code == ErrorCode::unreachable), written.error().message());
    sleeper.stop();
    sleeper.must_start();
    BOOST_TEST(sleeper.tip().epoch.value == 2U);
    BOOST_TEST(sleeper.output() == texts(2));
}

/// With 45 rounds of its own, the folder has to ask its index: a checkpoint has trimmed the round where they part.
BOOST_AUTO_TEST_CASE(a_starting_node_reports_the_first_sequence_that_exists_only_in_its_folder) {
    for (const auto& [own, others] : {std::pair{1, 0}, {1, 1}, {1, 4}, {45, 3}, {3, 45}}) {
        Fork fork;
        for (int count = 0; count < own; ++count) fork.sleeper.must_write();
        for (int count = 0; count < others; ++count) fork.good.must_write(5);
        fork.sleeper.stop();
        fork.sleeper.server = &fork.restored;
        const auto error = error_text(fork.sleeper.start());
        BOOST_TEST(says(error, "keep this node's folder"), error);
        BOOST_TEST(says(error, " --sequence 3.. "), error);
    }
}

BOOST_FIXTURE_TEST_CASE(a_node_suggests_replacing_its_folder_only_if_no_messages_would_be_lost, Fork) {
    RoundRecord silent{.round = {3}, .first = {3}, .count = 0, .wall_us = 5'000'000, .text = {}, .changes = {}};
    BOOST_REQUIRE(sleeper.ledger->commit(sleeper.segment, std::move(silent)).has_value());
    for (int count = 0; count < 4; ++count) good.must_write();
    sleeper.stop();
    good.stop();
    sleeper.server = &restored;
    BOOST_TEST(says(error_text(sleeper.start()), "the folder has no messages of its own, so move it aside"));
    restored.first = restored.entries.size();
    const auto error = error_text(sleeper.start());
    BOOST_TEST(says(error, "keep this node's folder"), error);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
