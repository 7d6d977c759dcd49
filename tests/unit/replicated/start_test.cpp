// A node starts on its folder: where it goes on in the log, and which folders are refused.
#include <fstream>
#include <functional>
#include <thread>

#include "ring/services/backup/backup.hpp"
#include "tests/unit/replicated/machine.hpp"
#include "tests/unit/wait_until.hpp"

namespace anel::testing {

BOOST_AUTO_TEST_SUITE(start_on_a_folder)

BOOST_FIXTURE_TEST_CASE(a_node_that_was_away_goes_on_where_its_copy_ends, TwoMachines) {
    one.lead();
    for (int count = 0; count < 5; ++count) one.must_write();
    BOOST_TEST(two.tip().round.value == 5U);
    two.stop();
    for (int count = 0; count < 50; ++count) one.must_write();
    two.must_start();
    BOOST_TEST((two.tip() == one.tip()));
    BOOST_TEST(two.output() == texts(55));
    two.lead();
    two.must_write();
    BOOST_TEST(one.tip().round.value == 56U);
}

/// For example, the backup ran after its node had put round 3 into the journal, and before the text was written.
BOOST_FIXTURE_TEST_CASE(a_backup_whose_last_text_is_only_in_the_journal_is_taken_over, TwoMachines) {
    one.lead();
    for (int count = 0; count < 3; ++count) one.must_write();
    one.stop();
    std::filesystem::resize_file(one.folder.path() / "output.txt", texts(2).size());
    Machine three{engine};
    BOOST_REQUIRE(backup(one.folder.path(), three.folder.path()).value().sound());
    three.must_start();
    BOOST_TEST(three.output() == texts(3));
}

BOOST_AUTO_TEST_CASE(a_copy_that_is_older_than_the_log_is_refused) {
    MemoryEngine engine{1};
    Machine one{engine};
    Machine two{engine};
    one.must_start();
    one.lead();
    for (int count = 0; count < 5; ++count) one.must_write();
    engine.first = engine.entries.size();
    const auto late = two.start();
    BOOST_REQUIRE(!late.has_value());
    BOOST_TEST((late.error().code == ErrorCode::folder_unusable));
    BOOST_TEST(late.error().message().find("has 0 rounds, and the replicated log no longer has the rounds") !=
               std::string::npos);
}

/// For example, a ring moves to three machines, and a node with an empty folder is quicker than the one with the ledger.
BOOST_AUTO_TEST_CASE(a_log_without_rounds_takes_only_the_folder_that_it_was_made_for) {
    MemoryEngine engine{1};
    Machine empty{engine};
    empty.start_of_log.round = {5};
    const auto refused = empty.start();
    BOOST_REQUIRE(!refused.has_value());
    BOOST_TEST(refused.error().message().find("begins after round 5 of another folder") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_file_that_was_begun_before_a_crash_is_not_begun_twice) {
    MemoryEngine engine{1};
    Machine one{engine, {.bytes = 100}};
    Machine two{engine};
    one.must_start();
    one.lead();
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

BOOST_FIXTURE_TEST_CASE(a_folder_that_was_a_replica_of_a_log_begins_no_other_one_and_no_ring_of_its_own, TwoMachines) {
    one.lead();
    one.must_write();
    one.stop();
    const auto may_begin_log = [](const Folder& folder) {
        const auto copy = LocalReplica::open({.folder = folder.path(), .id = id, .sync_took = {}, .boot = {}});
        return copy.value()->start_of_new_log().value().has_value();
    };
    LedgerOptions alone;
    alone.folder = one.folder.path();
    BOOST_TEST(why(FileLedger::open(alone)).find("set ANEL_LEDGER") != std::string::npos);
    BOOST_TEST(!may_begin_log(one.folder));
    const Folder restored;
    std::filesystem::copy(one.folder.path(), restored.path(), std::filesystem::copy_options::recursive);
    BOOST_TEST(!may_begin_log(restored));

    // A backup is the way to a ring of its own.
    const Folder copy;
    BOOST_REQUIRE(backup(one.folder.path(), copy.path()).has_value());
    alone.folder = copy.path();
    BOOST_REQUIRE(repair({.folder = alone.folder, .mode = RepairMode::adopt, .boot = {}}).has_value());
    BOOST_TEST(FileLedger::open(alone).has_value());
}

BOOST_FIXTURE_TEST_CASE(another_node_is_blamed_only_if_it_has_the_folder, TwoMachines) {
    BOOST_TEST(why(one.start()).find("another running node writes") != std::string::npos);
    one.stop();
    const auto lock = one.folder.path() / ".anel/nodes/0";
    std::filesystem::remove(lock);
    std::filesystem::create_directory(lock);
    BOOST_TEST(why(one.start()).find(".anel/nodes/0: Is a directory") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_copy_with_more_rounds_than_the_log_is_refused) {
    MemoryEngine engine{1};
    Machine one{engine};
    one.must_start();
    one.lead();
    for (int count = 0; count < 5; ++count) one.must_write();
    one.stop();
    engine.entries.resize(engine.entries.size() - 2);  // the engine has lost what it had acked
    const auto again = one.start();
    BOOST_REQUIRE(!again.has_value());
    BOOST_TEST(again.error().message().find("has 5 rounds, and the replicated log ends with round 3: keep this") !=
               std::string::npos);
}

/// For example, a backup was started once with another name in ANEL_LEDGER. Its first grant would end all other nodes.
BOOST_AUTO_TEST_CASE(a_copy_with_other_rounds_is_refused_whatever_the_log_ends_with) {
    for (const std::string last : {"that round", "barrier", "grant", "next round"}) {
        TwoMachines ring;
        TwoMachines other;
        ring.one.lead();
        ring.one.must_write();
        if (last == "barrier") static_cast<void>(ring.one.tip());
        if (last == "grant") ring.one.lead();
        if (last == "next round") ring.one.must_write();
        other.one.lead();
        other.one.must_write(5);
        other.one.stop();
        other.one.engine = &ring.engine;
        BOOST_TEST(why(other.one.start()).find("the replicated log has different rounds") != std::string::npos, last);
    }
}

BOOST_FIXTURE_TEST_CASE(a_copy_is_refused_if_the_log_has_only_half_of_its_last_round, TwoMachines) {
    two.stop();
    one.lead();
    one.must_write(1'500'000);
    one.stop();
    engine.entries.pop_back();
    BOOST_TEST(why(one.start()).find("the replicated log has different rounds") != std::string::npos);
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

BOOST_AUTO_TEST_CASE(a_node_that_starts_waits_for_an_entry_through_an_election_of_the_servers) {
    SkippedSleep time;
    TwoMachines ring;
    ring.one.lead();
    ring.one.must_write();
    const auto position_of_round = [&] {
        const std::lock_guard lock{ring.engine.mutex};
        return ring.engine.entries.size();
    }();
    static_cast<void>(ring.two.tip());
    ring.two.stop();
    ring.one.stop();
    ring.engine.unreadable = position_of_round;
    time.slept = {};
    time.after_each = [&] {
        const std::lock_guard lock{ring.engine.mutex};
        if (time.slept > std::chrono::seconds{20}) ring.engine.unreadable = 0;
    };
    const auto started = ring.two.start();
    time.after_each = [] {};
    BOOST_TEST(started.has_value(), why(started));
    BOOST_TEST(ring.engine.unreadable == 0U);
}

BOOST_FIXTURE_TEST_CASE(an_empty_copy_does_not_take_a_log_for_new_whose_rounds_it_cannot_see, TwoMachines) {
    two.stop();
    one.lead();
    one.must_write();
    static_cast<void>(one.tip());
    one.stop();
    engine.unreadable = engine.first = engine.entries.size();
    const SkippedSleep time;
    BOOST_TEST(why(two.start()).find("of the replicated log cannot be read") != std::string::npos);
    two.stop();
    ++engine.first;
    BOOST_TEST(why(two.start()).find("the replicated log no longer has the rounds") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(text_that_a_power_cut_tore_is_written_again_at_the_same_offset) {
    MemoryEngine engine{1};
    Machine one{engine};
    one.must_start();
    one.lead();
    for (int count = 0; count < 3; ++count) one.must_write();
    one.stop();
    std::ofstream{one.folder.path() / "output.txt", std::ios::app} << std::string(40, '\0');
    const auto again = one.start(BootId{'B'});
    BOOST_REQUIRE_MESSAGE(again.has_value(), why(again));
    one.lead();
    one.must_write();
    one.stop();
    BOOST_TEST(one.folder.output() == texts(4));
}

/// The entries before the round decide where the halving of the log meets it.
BOOST_AUTO_TEST_CASE(a_node_that_starts_does_not_begin_at_a_barrier_inside_a_round) {
    for (int more_entries = 0; more_entries < 4; ++more_entries) {
        TwoMachines ring;
        ring.one.lead();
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

BOOST_FIXTURE_TEST_CASE(a_node_that_starts_again_and_again_does_not_pile_up_segments, TwoMachines) {
    two.stop();
    for (int count = 0; count < 3; ++count) {
        one.stop();
        one.must_start();
    }
    BOOST_TEST(one.folder.numbers("journal").size() == 1U);
    one.lead();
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

BOOST_AUTO_TEST_CASE(a_copy_that_goes_on_in_an_empty_segment_makes_its_name_durable_first) {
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
    MemoryEngine engine{1};
    Syncs syncs;
    Machine one{engine};
    one.must_start();
    one.stop();
    syncs.of_journal = 0;
    one.must_start();
    BOOST_TEST(one.folder.numbers("journal").size() == 1U);
    BOOST_TEST(syncs.of_journal > 0);
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
