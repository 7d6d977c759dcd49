// Starting a node on an existing replica: where it resumes in the log, and which folders it rejects.
#include <fstream>
#include <functional>
#include <thread>

#include "store/backup/backup.hpp"
#include "tests/store/replication/machine.hpp"
#include "tests/support/wait_until.hpp"

namespace anel::testing {

BOOST_AUTO_TEST_SUITE(replica_startup)

BOOST_FIXTURE_TEST_CASE(a_node_that_was_down_resumes_where_its_replica_ends, TwoMachines) {
    one.become_holder();
    for (int count = 0; count < 5; ++count) one.must_write();
    BOOST_TEST(two.tip().round.value == 5U);
    two.stop();
    for (int count = 0; count < 50; ++count) one.must_write();
    two.must_start();
    BOOST_TEST((two.tip() == one.tip()));
    BOOST_TEST(two.output() == texts(55));
    two.become_holder();
    two.must_write();
    BOOST_TEST(one.tip().round.value == 56U);
}

/// For example, the backup ran after its node had put round 3 into the journal, and before the text was written.
BOOST_FIXTURE_TEST_CASE(a_backup_with_unwritten_output_text_can_become_a_replica, TwoMachines) {
    one.become_holder();
    for (int count = 0; count < 3; ++count) one.must_write();
    one.stop();
    std::filesystem::resize_file(one.folder.path() / "output.txt", texts(2).size());
    Machine three{server};
    BOOST_REQUIRE(backup(one.folder.path(), three.folder.path()).value().is_intact());
    three.must_start();
    BOOST_TEST(three.output() == texts(3));
}

BOOST_AUTO_TEST_CASE(a_replica_that_is_older_than_the_start_of_the_log_is_refused) {
    MemoryServer server{1};
    Machine one{server};
    Machine two{server};
    one.must_start();
    one.become_holder();
    for (int count = 0; count < 5; ++count) one.must_write();
    server.first = server.entries.size();
    const auto late = two.start();
    BOOST_REQUIRE(!late.has_value());
    BOOST_TEST((late.error().code == ErrorCode::folder_unusable));
    BOOST_TEST(late.error().message().find("has 0 rounds, and the replicated log no longer has the rounds") !=
               std::string::npos);
}

/// For example, a ring moves to three machines, and a node with an empty folder is quicker than the one with the ledger.
BOOST_AUTO_TEST_CASE(an_empty_log_accepts_only_the_folder_that_it_was_created_for) {
    MemoryServer server{1};
    Machine empty{server};
    empty.start_of_log.round = {5};
    const auto refused = empty.start();
    BOOST_REQUIRE(!refused.has_value());
    BOOST_TEST(refused.error().message().find("begins after round 5 of another folder") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_rotation_that_started_before_a_crash_is_not_repeated) {
    MemoryServer server{1};
    Machine one{server, {.bytes = 100}};
    Machine two{server};
    one.must_start();
    one.become_holder();
    for (int count = 0; count < 6; ++count) one.must_write();
    BOOST_REQUIRE(two.start().has_value());
    BOOST_TEST(two.tip().round.value == 6U);
    two.stop();
    // As after a crash between the new file and its first round.
    {
        LedgerOptions options;
        options.folder = two.folder.path();
        options.replica_of = id;
        const auto copy = FileLedger::open(options);
        const auto tip = (*copy)->read({})->tip;
        BOOST_REQUIRE((*copy)->rotate(tip.segment, tip.round, 1).has_value());
    }
    const auto files = [](const Machine& machine) {
        static_cast<void>(machine.tip());  // waits for the copy
        return std::distance(std::filesystem::directory_iterator{machine.folder.path()}, {});
    };
    two.must_start();
    const auto before = files(one);
    while (files(one) == before) one.must_write();
    BOOST_TEST((two.tip() == one.tip()));
    BOOST_TEST(files(two) == files(one));
}

BOOST_FIXTURE_TEST_CASE(a_former_replica_can_start_neither_another_log_nor_a_ring_of_its_own, TwoMachines) {
    one.become_holder();
    one.must_write();
    one.stop();
    const auto may_begin_log = [](const TestFolder& folder) {
        const auto copy = LocalReplica::open({.folder = folder.path(), .id = id, .sync_took = {}, .boot = {}});
        return copy.value()->start_of_new_log().value().has_value();
    };
    LedgerOptions alone;
    alone.folder = one.folder.path();
    BOOST_TEST(error_text(FileLedger::open(alone)).find("set ANEL_LEDGER") != std::string::npos);
    BOOST_TEST(!may_begin_log(one.folder));
    const TestFolder restored;
    std::filesystem::copy(one.folder.path(), restored.path(), std::filesystem::copy_options::recursive);
    BOOST_TEST(!may_begin_log(restored));

    // A backup is the way to a ring of its own.
    const TestFolder copy;
    BOOST_REQUIRE(backup(one.folder.path(), copy.path()).has_value());
    alone.folder = copy.path();
    BOOST_REQUIRE(repair({.folder = alone.folder, .mode = RepairMode::adopt, .boot = {}}).has_value());
    BOOST_TEST(FileLedger::open(alone).has_value());
}

BOOST_FIXTURE_TEST_CASE(a_startup_error_blames_another_node_only_if_one_holds_the_folder, TwoMachines) {
    BOOST_TEST(error_text(one.start()).find("another running node writes") != std::string::npos);
    one.stop();
    const auto lock = one.folder.path() / ".anel/nodes/0";
    std::filesystem::remove(lock);
    std::filesystem::create_directory(lock);
    BOOST_TEST(error_text(one.start()).find(".anel/nodes/0: Is a directory") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_replica_with_more_rounds_than_the_log_is_refused) {
    MemoryServer server{1};
    Machine one{server};
    one.must_start();
    one.become_holder();
    for (int count = 0; count < 5; ++count) one.must_write();
    one.stop();
    server.entries.resize(server.entries.size() - 2);  // the server has lost what it had acked
    const auto again = one.start();
    BOOST_REQUIRE(!again.has_value());
    BOOST_TEST(again.error().message().find("has 5 rounds, and the replicated log ends with round 3: keep this") !=
               std::string::npos);
}

/// For example, a backup was started once with another name in ANEL_LEDGER. Its first grant would end all other nodes.
BOOST_AUTO_TEST_CASE(a_replica_is_refused_if_its_rounds_differ_from_the_log) {
    for (const std::string last : {"that round", "barrier", "grant", "next round"}) {
        TwoMachines ring;
        TwoMachines other;
        ring.one.become_holder();
        ring.one.must_write();
        if (last == "barrier") static_cast<void>(ring.one.tip());
        if (last == "grant") ring.one.become_holder();
        if (last == "next round") ring.one.must_write();
        other.one.become_holder();
        other.one.must_write(5);
        other.one.stop();
        other.one.server = &ring.server;
        BOOST_TEST(error_text(other.one.start()).find("the replicated log has different rounds") != std::string::npos,
                   last);
    }
}

BOOST_FIXTURE_TEST_CASE(a_replica_is_refused_if_the_log_has_only_half_of_its_last_round, TwoMachines) {
    two.stop();
    one.become_holder();
    one.must_write(1'500'000);
    one.stop();
    server.entries.pop_back();
    BOOST_TEST(error_text(one.start()).find("the replicated log has different rounds") != std::string::npos);
}

/// Counts the time that this thread would sleep, and calls `after_each` in its place.
struct SkippedSleep : Env {
    SkippedSleep() { set_env(this); }
    ~SkippedSleep() override { set_env(nullptr); }
    void sleep(std::chrono::nanoseconds length) override {
        if (std::this_thread::get_id() != thread) return Env::sleep(length);
        slept += length;
        after_each();
    }
    std::thread::id thread = std::this_thread::get_id();
    std::chrono::nanoseconds slept{0};
    std::function<void()> after_each = [] {};
};

BOOST_AUTO_TEST_CASE(a_starting_node_keeps_waiting_for_an_entry_during_a_leader_election) {
    SkippedSleep time;
    TwoMachines ring;
    ring.one.become_holder();
    ring.one.must_write();
    const auto position_of_round = [&] {
        const std::lock_guard lock{ring.server.mutex};
        return ring.server.entries.size();
    }();
    static_cast<void>(ring.two.tip());
    ring.two.stop();
    ring.one.stop();
    ring.server.unreadable = position_of_round;
    time.slept = {};
    time.after_each = [&] {
        const std::lock_guard lock{ring.server.mutex};
        if (time.slept > std::chrono::seconds{20}) ring.server.unreadable = 0;
    };
    const auto started = ring.two.start();
    time.after_each = [] {};
    BOOST_TEST(started.has_value(), error_text(started));
    BOOST_TEST(ring.server.unreadable == 0U);
}

BOOST_FIXTURE_TEST_CASE(an_empty_replica_does_not_mistake_a_log_with_unreadable_rounds_for_a_new_one, TwoMachines) {
    two.stop();
    one.become_holder();
    one.must_write();
    static_cast<void>(one.tip());
    one.stop();
    server.unreadable = server.first = server.entries.size();
    const SkippedSleep time;
    BOOST_TEST(error_text(two.start()).find("of the replicated log cannot be read") != std::string::npos);
    two.stop();
    ++server.first;
    BOOST_TEST(error_text(two.start()).find("the replicated log no longer has the rounds") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(text_torn_by_a_power_cut_is_rewritten_at_the_same_offset) {
    MemoryServer server{1};
    Machine one{server};
    one.must_start();
    one.become_holder();
    for (int count = 0; count < 3; ++count) one.must_write();
    one.stop();
    std::ofstream{one.folder.path() / "output.txt", std::ios::app} << std::string(40, '\0');
    const auto again = one.start(BootId{'B'});
    BOOST_REQUIRE_MESSAGE(again.has_value(), error_text(again));
    one.become_holder();
    one.must_write();
    one.stop();
    BOOST_TEST(one.folder.output() == texts(4));
}

/// The entries before the round decide where the halving of the log meets it.
BOOST_AUTO_TEST_CASE(a_starting_node_does_not_resume_in_the_middle_of_a_round) {
    for (int more_entries = 0; more_entries < 4; ++more_entries) {
        TwoMachines ring;
        ring.one.become_holder();
        for (int count = 0; count < more_entries; ++count) static_cast<void>(ring.one.tip());
        ring.one.log->before_append = [&, appends = 0]() mutable {
            if (++appends != 2) return;
            for (int count = 0; count < 6; ++count) static_cast<void>(ring.two.tip());
            ring.two.stop();
        };
        ring.one.must_write(1'500'000);
        ring.two.must_start();
        BOOST_TEST(ring.two.tip().round.value == 1U);
    }
}

BOOST_FIXTURE_TEST_CASE(a_node_that_restarts_repeatedly_does_not_accumulate_segments, TwoMachines) {
    two.stop();
    for (int count = 0; count < 3; ++count) {
        one.stop();
        one.must_start();
    }
    BOOST_TEST(one.folder.numbers("journal").size() == 1U);
    one.become_holder();
    one.must_write();
    one.stop();
    LedgerOptions options = test::options_for(one.folder);
    options.replica_of = id;
    {
        const auto copy = test::must_open(options);
        for (std::uint64_t epoch = 1; epoch <= FileLedger::many_segments; ++epoch) {
            BOOST_REQUIRE(copy->grant({epoch}).has_value());
        }
    }
    one.must_start();
    wait_until([&] { return one.folder.numbers("journal").size() == 1; });
}

BOOST_AUTO_TEST_CASE(a_replica_makes_an_empty_segment_durable_before_it_resumes_there) {
    struct Syncs : Env {
        Syncs() { set_env(this); }
        ~Syncs() override { set_env(nullptr); }
        std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make) override {
            const auto path = [&] { return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(what.fd)); };
            if (what.kind == FileCall::sync && path().filename() == "journal") ++of_journal;
            return make();
        }
        std::atomic<int> of_journal = 0;
    };
    MemoryServer server{1};
    Syncs syncs;
    Machine one{server};
    one.must_start();
    one.stop();
    syncs.of_journal = 0;
    one.must_start();
    BOOST_TEST(one.folder.numbers("journal").size() == 1U);
    BOOST_TEST(syncs.of_journal > 0);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
