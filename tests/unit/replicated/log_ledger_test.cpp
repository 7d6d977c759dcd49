// A ledger over a replicated log: who may write, what becomes of appends without an answer, and equal copies.
#define BOOST_TEST_MODULE replicated
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <future>

#include "ring/inspect/backup.hpp"
#include "ring/ledger/disk/fail_points.hpp"
#include "ring/replicated/log_ledger.hpp"
#include "tests/unit/ledger/world/world.hpp"
#include "tests/unit/replicated/memory_log.hpp"
#include "tests/unit/why.hpp"

namespace anel::testing {
namespace {

using test::Folder;
using test::make_round;
using test::text_of;

constexpr LedgerId id{77};

/// One machine: its folder, and the ledger that a node has open there.
struct Machine {
    explicit Machine(MemoryEngine& the_engine, OutputRotation the_rotation = {})
        : engine{&the_engine}, rotation{the_rotation} {}
    ~Machine() { stop(); }  // its ledger's thread writes to the other members

    [[nodiscard]] Result<void> start(std::optional<BootId> boot = {}) {
        auto copy = LocalCopy::open(
            {.folder = folder.path(), .id = id, .checkpoint_rounds = 20, .sync_took = {}, .boot = boot});
        if (!copy) return tl::unexpected{copy.error()};
        auto own = std::make_unique<MemoryLog>(*engine);
        log = own.get();
        auto opened = LogLedger::open(std::move(own), std::move(*copy), start_of_log,
                                      {.rotation = rotation, .durable = [this](const Result<Round>& result) {
                                           if (result) return;
                                           failed = result.error().text;
                                           has_failed = true;
                                           has_failed.notify_all();
                                       }});
        if (!opened) return tl::unexpected{opened.error()};
        ledger = std::move(*opened);
        return {};
    }
    void must_start() {
        const auto started = start();
        BOOST_REQUIRE_MESSAGE(started.has_value(), why(started));
    }
    void stop() { ledger.reset(); }
    /// Is granted the next epoch, and knows all rounds.
    void lead() {
        const auto tip = this->tip();
        const auto granted = ledger->grant(tip.epoch);
        BOOST_REQUIRE_MESSAGE(granted.has_value(), why(granted));
        segment = granted->segment;
        round = tip.round.value;
    }
    [[nodiscard]] Tip tip() const {
        const auto history = ledger->read(Round{});
        BOOST_REQUIRE_MESSAGE(history.has_value(), why(history));
        return history->tip;
    }
    /// All of its output, once it has read the log to the end. A round is in the folder some time after it was decided.
    [[nodiscard]] std::string output() const {
        static_cast<void>(tip());
        return test::output_of(folder.path());
    }
    [[nodiscard]] Result<void> write(std::size_t filler = 0) {
        auto done = ledger->commit(segment, make_round(round + 1, "a", filler));
        if (done) ++round;
        return done;
    }
    void must_write(std::size_t filler = 0) {
        const auto written = write(filler);
        BOOST_REQUIRE_MESSAGE(written.has_value(), why(written));
    }

    MemoryEngine* engine;
    OutputRotation rotation;
    Folder folder;
    MemoryLog* log = nullptr;
    std::unique_ptr<LogLedger> ledger;
    SegmentNumber segment;
    std::uint64_t round = 0;
    std::string failed;
    std::atomic<bool> has_failed = false;
    LogStart start_of_log{id, {}, 0};
};

std::string texts(std::uint64_t last, std::size_t filler = 0) {
    std::string text;
    for (std::uint64_t round = 1; round <= last; ++round) text += text_of(round, "a", filler);
    return text;
}

/// Two machines of one ring that have started.
struct TwoMachines {
    TwoMachines() {
        one.must_start();
        two.must_start();
    }
    MemoryEngine engine{1};
    Machine one{engine};
    Machine two{engine};
};

/// While it lives, no copy can write a record.
struct HangingDisk {
    HangingDisk() {
        hangs = true;
        fail_points::hook = [](std::string_view place) {
            if (place == "record.write") hangs.wait(true);
            return fail_points::Effect{};
        };
    }
    HangingDisk(const HangingDisk&) = delete;
    HangingDisk& operator=(const HangingDisk&) = delete;
    ~HangingDisk() {
        fail_points::hook = nullptr;
        hangs = false;
        hangs.notify_all();
    }
    static inline std::atomic<bool> hangs;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(log_ledger)

BOOST_FIXTURE_TEST_CASE(every_machine_has_the_same_output, TwoMachines) {
    one.lead();
    for (int count = 0; count < 3; ++count) one.must_write();
    BOOST_TEST(two.tip().round.value == 3U);
    two.lead();
    two.must_write();
    BOOST_TEST(one.tip().round.value == 4U);
    BOOST_TEST(one.output() == texts(4));
    BOOST_TEST(two.output() == texts(4));
}

BOOST_FIXTURE_TEST_CASE(a_holder_of_an_older_epoch_is_refused, TwoMachines) {
    one.lead();
    one.must_write();
    two.lead();
    BOOST_TEST((one.write().error().code == ErrorCode::fenced));
    BOOST_TEST((one.ledger->grant({1}).error().code == ErrorCode::newer_epoch));
    two.must_write();
    BOOST_TEST(one.tip().round.value == 2U);
    BOOST_TEST(one.output() == texts(2));
}

BOOST_FIXTURE_TEST_CASE(a_large_round_is_cut_into_parts, TwoMachines) {
    one.lead();
    one.must_write(1'300'000);
    BOOST_TEST(decode_log_entry(engine.entries.back().bytes())->parts == 2U);
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, 1'300'000)));
}

BOOST_AUTO_TEST_CASE(new_files_of_the_output_begin_at_the_same_byte) {
    MemoryEngine engine{1};
    Machine one{engine, {.bytes = 200}};
    Machine two{engine};  // the holder's settings count
    one.must_start();
    two.must_start();
    one.lead();
    for (int count = 0; count < 12; ++count) one.must_write();
    BOOST_TEST(one.tip().round.value == 12U);
    BOOST_TEST(two.tip().round.value == 12U);
    std::size_t files = 0;
    for (const auto& entry : std::filesystem::directory_iterator{one.folder.path()}) {
        const auto name = entry.path().filename();
        if (!name.string().starts_with("output")) continue;
        ++files;
        BOOST_REQUIRE(std::filesystem::exists(two.folder.path() / name));
        BOOST_TEST(std::filesystem::file_size(entry.path()) == std::filesystem::file_size(two.folder.path() / name));
    }
    BOOST_TEST(files > 2U);
    BOOST_TEST(two.output() == texts(12));
}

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
    BOOST_TEST(late.error().text.find("has 0 rounds, and the log does not reach back so far") != std::string::npos);
}

/// For example, a ring moves to three machines, and a node with an empty folder is quicker than the one with the ledger.
BOOST_AUTO_TEST_CASE(a_log_without_rounds_takes_only_the_folder_that_it_was_made_for) {
    MemoryEngine engine{1};
    Machine empty{engine};
    empty.start_of_log.round = {5};
    const auto refused = empty.start();
    BOOST_REQUIRE(!refused.has_value());
    BOOST_TEST(refused.error().text.find("begins after round 5 of another folder") != std::string::npos);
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
        options.copy_of = id;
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

BOOST_FIXTURE_TEST_CASE(a_folder_that_has_followed_a_log_begins_no_other_one_and_no_ring_of_its_own, TwoMachines) {
    one.lead();
    one.must_write();
    one.stop();
    const auto may_begin_log = [](const Folder& folder) {
        const auto copy = LocalCopy::open({.folder = folder.path(), .id = id, .sync_took = {}, .boot = {}});
        return copy.value()->start_of_new_log().value().has_value();
    };
    LedgerOptions alone;
    alone.folder = one.folder.path();
    BOOST_TEST(why(FileLedger::open(alone)).find("set ANEL_LEDGER") != std::string::npos);
    BOOST_TEST(!may_begin_log(one.folder));
    const Folder restored;
    std::filesystem::copy(one.folder.path(), restored.path(), std::filesystem::copy_options::recursive);
    BOOST_TEST(!may_begin_log(restored));

    // Backups are the way to do either on purpose.
    const std::array<Folder, 2> backups;
    for (const auto& target : backups) BOOST_REQUIRE(backup(one.folder.path(), target.path()).has_value());
    BOOST_TEST(may_begin_log(backups[0]));
    alone.folder = backups[1].path();
    BOOST_REQUIRE(repair({.folder = alone.folder, .mode = RepairMode::adopt, .boot = {}}).has_value());
    BOOST_TEST(FileLedger::open(alone).has_value());
}

BOOST_FIXTURE_TEST_CASE(another_node_is_blamed_only_if_it_has_the_folder, TwoMachines) {
    BOOST_TEST(why(one.start()).find("another living node writes") != std::string::npos);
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
    BOOST_TEST(again.error().text.find("has 5 rounds, and the replicated log ends with round 3: keep this") !=
               std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_log_that_gets_shorter_ends_a_running_node_whatever_it_does_next) {
    for (const bool writes : {false, true}) {
        TwoMachines ring;
        ring.one.lead();
        for (int count = 0; count < 5; ++count) ring.one.must_write();
        {
            const std::lock_guard lock{ring.engine.mutex};
            ring.engine.entries.resize(ring.engine.entries.size() - 2);
        }
        const auto error = writes ? why(ring.one.write()) : why(ring.one.ledger->read({}));
        BOOST_TEST(error.find("has lost entries") != std::string::npos, error);
        BOOST_TEST(ring.one.has_failed);
    }
}

/// For example, a backup was started once with another name in ANEL_LEDGER. Its first grant would end all other nodes.
BOOST_AUTO_TEST_CASE(a_copy_with_other_rounds_is_refused_whatever_the_log_ends_with) {
    for (const std::string last : {"that round", "mark", "grant", "next round"}) {
        TwoMachines ring;
        TwoMachines other;
        ring.one.lead();
        ring.one.must_write();
        if (last == "mark") static_cast<void>(ring.one.tip());
        if (last == "grant") ring.one.lead();
        if (last == "next round") ring.one.must_write();
        other.one.lead();
        other.one.must_write(5);
        other.one.stop();
        other.one.engine = &ring.engine;
        BOOST_TEST(why(other.one.start()).find("the replicated log has other ones") != std::string::npos, last);
    }
}

BOOST_FIXTURE_TEST_CASE(a_copy_is_refused_if_the_log_has_only_half_of_its_last_round, TwoMachines) {
    two.stop();
    one.lead();
    one.must_write(1'500'000);
    one.stop();
    engine.entries.pop_back();
    BOOST_TEST(why(one.start()).find("the replicated log has other ones") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(an_empty_copy_does_not_take_a_log_for_new_whose_rounds_it_cannot_see, TwoMachines) {
    two.stop();
    one.lead();
    one.must_write();
    static_cast<void>(one.tip());
    one.stop();
    engine.unreadable = engine.first = engine.entries.size();
    BOOST_TEST(why(two.start()).find("of the replicated log cannot be read") != std::string::npos);
    two.stop();
    ++engine.first;
    BOOST_TEST(why(two.start()).find("the log does not reach back so far") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(text_that_a_power_cut_tore_is_written_again_at_the_same_place) {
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

BOOST_FIXTURE_TEST_CASE(an_entry_that_is_missing_ends_the_node, TwoMachines) {
    one.lead();
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    two.log->follow_from(engine.entries.size() + 2);
    one.must_write();
    one.must_write();
    BOOST_TEST((two.ledger->read({}).error().code == ErrorCode::ledger_damaged));
    BOOST_TEST(two.failed.find("of the replicated log is missing") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(a_mark_may_stand_between_the_parts_of_a_round, TwoMachines) {
    constexpr std::size_t two_parts = 1'500'000;
    one.lead();
    const auto before = engine.entries.size();
    engine.mark_at = before + 2;
    one.must_write(two_parts);
    BOOST_TEST(engine.entries.size() == before + 3);  // no part is there twice
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, two_parts)));
}

/// The entries before the round decide where the halving of the log meets it.
BOOST_AUTO_TEST_CASE(a_node_that_starts_does_not_begin_at_a_mark_inside_a_round) {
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

BOOST_FIXTURE_TEST_CASE(a_round_that_is_missing_ends_the_node, TwoMachines) {
    one.lead();
    const LogEntry second{.kind = LogEntry::Kind::part, .epoch = {1}, .round = {2}, .parts = 1};
    BOOST_REQUIRE(engine.append(encode(second)).has_value());
    BOOST_TEST(why(two.ledger->read({})).find("round 1 of the replicated log is missing") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_round_with_a_flipped_bit_or_of_another_history_ends_the_node) {
    for (const bool flipped : {false, true}) {
        TwoMachines ring;
        ring.one.lead();
        LoggedRound round{{}, make_round(1, "a"), false};
        Position before;
        before.hash = flipped ? 0 : 5;
        RoundParts parts{round, before, {.kind = LogEntry::Kind::part, .epoch = {1}, .round = {1}}};
        Bytes entry{parts.entry(0).bytes().begin(), parts.entry(0).bytes().end()};
        if (flipped) entry[entry.size() - 20] ^= std::byte{1};
        BOOST_REQUIRE(ring.engine.append(Blob::of(std::move(entry))).has_value());
        const auto error = why(ring.two.ledger->read({}));
        BOOST_TEST(error.find("round 1 of the replicated log cannot be used") != std::string::npos, error);
        BOOST_TEST(error.find(flipped ? "checksum" : "before") != std::string::npos, error);
        BOOST_TEST(ring.two.folder.output().empty());
    }
}

/// The leader of NATS compares positions before an entry has a majority (seen with nats-server 2.15.1).
BOOST_AUTO_TEST_CASE(a_refusal_because_of_an_entry_that_then_vanishes_decides_nothing) {
    for (const bool vanishes : {false, true}) {
        TwoMachines ring;
        ring.one.lead();
        ring.engine.holds_next = {.refusals = 3, .vanishes = vanishes};
        ring.one.must_write();
        ring.one.must_write();
        BOOST_TEST(!ring.engine.holds_next.has_value());
        BOOST_TEST(ring.one.output() == texts(2));
        BOOST_TEST(ring.two.output() == texts(2));
    }
}

BOOST_FIXTURE_TEST_CASE(a_part_without_the_one_before_counts_for_nobody, TwoMachines) {
    one.lead();
    const LogEntry second{.kind = LogEntry::Kind::part, .epoch = one.tip().epoch, .round = {1}, .part = 1, .parts = 2};
    BOOST_REQUIRE(engine.append(encode(second)).has_value());
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST(two.output() == texts(1));
}

BOOST_FIXTURE_TEST_CASE(parts_that_got_in_after_a_refused_one_are_sent_again, TwoMachines) {
    constexpr std::size_t four_parts = 3'500'000;
    one.lead();
    const auto before = engine.entries.size();
    engine.mark_at = before + 2;
    one.must_write(four_parts);
    BOOST_TEST(engine.entries.size() == before + 7);  // 0, the mark, 2, 3, and then 1, 2, 3
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, four_parts)));
}

BOOST_FIXTURE_TEST_CASE(parts_of_a_fenced_holder_that_got_in_after_the_grant_count_for_nobody, TwoMachines) {
    one.lead();
    static_cast<void>(two.tip());
    static_cast<void>(one.tip());
    one.log->deaf = true;
    two.segment = two.ledger->grant({1}).value().segment;
    BOOST_TEST((one.write(1'500'000).error().code == ErrorCode::fenced));
    BOOST_REQUIRE_EQUAL(decode_log_entry(engine.entries.back().bytes())->part, 1U);
    two.must_write(1'600'000);
    for (const auto* machine : {&one, &two}) {
        BOOST_TEST(machine->tip().round.value == 1U);
        BOOST_TEST((machine->output() == texts(1, 1'600'000)));
    }
}

BOOST_FIXTURE_TEST_CASE(a_part_that_cannot_be_decompressed_ends_the_node, TwoMachines) {
    one.lead();
    const LogEntry part{.kind = LogEntry::Kind::part,
                        .epoch = {1},
                        .round = {1},
                        .compressed = true,
                        .parts = 1,
                        .bytes = as_bytes("plain text")};
    BOOST_REQUIRE(engine.append(encode(part)).has_value());
    BOOST_TEST(why(two.ledger->read({})).find("round 1 of the replicated log cannot be used") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(rounds_are_decided_while_the_copy_waits_for_its_disk, TwoMachines) {
    one.lead();
    {
        const HangingDisk disk;
        for (int count = 0; count < 30; ++count) one.must_write();
        BOOST_TEST(one.folder.output().empty());
    }
    one.stop();
    BOOST_TEST(one.folder.output() == texts(30));
}

BOOST_FIXTURE_TEST_CASE(not_more_than_a_limit_waits_for_the_disk, TwoMachines) {
    two.stop();
    one.lead();
    std::future<bool> written;
    {
        const HangingDisk disk;
        one.must_write(CopyThread::waiting_bytes_max);
        written = std::async(std::launch::async, [&] { return one.write().has_value(); });
        BOOST_TEST((written.wait_for(std::chrono::milliseconds{100}) == std::future_status::timeout));
    }
    BOOST_TEST(written.get());
}

BOOST_FIXTURE_TEST_CASE(a_copy_that_cannot_be_written_ends_an_idle_node_too, TwoMachines) {
    one.lead();
    std::filesystem::remove(two.folder.path() / "output.txt");
    one.must_write();
    two.has_failed.wait(false);
    BOOST_TEST(two.failed.find("output.txt") != std::string::npos);
    BOOST_TEST((two.ledger->read({}).error().code == ErrorCode::modified_externally));
}

BOOST_FIXTURE_TEST_CASE(a_node_that_ends_completes_its_copy, TwoMachines) {
    one.lead();
    two.log->deaf = true;
    for (int count = 0; count < 30; ++count) one.must_write();
    two.log->deaf = false;
    BOOST_REQUIRE(two.ledger->finish({30}).has_value());
    BOOST_TEST(two.folder.output() == texts(30));
}

BOOST_AUTO_TEST_CASE(a_node_that_ends_tells_of_a_failed_write_or_sync) {
    for (const auto* fault : {"record.write=error:EIO", "segment.sync=error:EIO"}) {
        TwoMachines ring;
        ring.two.stop();
        ring.one.lead();
        const test::Armed armed{fault};
        static_cast<void>(ring.one.write());  // which may hear of it already
        BOOST_TEST(why(ring.one.ledger->finish({1})).find("Input/output error") != std::string::npos);
    }
}

/// Three machines, and an engine that does all to appends that memory_log.hpp knows. Whoever is
/// next leads, writes a few rounds and is stopped or not. Whatever was acked is in each output, once.
BOOST_AUTO_TEST_CASE(an_engine_that_answers_late_twice_or_never_loses_nothing) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        std::mt19937_64 random{seed};
        MemoryEngine engine{seed};
        std::vector<std::unique_ptr<Machine>> machines;
        for (int count = 0; count < 3; ++count) {
            machines.push_back(std::make_unique<Machine>(engine));
            machines.back()->must_start();
        }
        engine.faults = 0.2;
        std::uint64_t last = 0;
        for (int turn = 0; turn < 10; ++turn) {
            auto& leader = *machines[random() % machines.size()];
            leader.lead();
            BOOST_REQUIRE_EQUAL(leader.round, last);
            for (auto count = random() % 6; count > 0; --count) leader.must_write(random() % 4 == 0 ? 2'000'000 : 0);
            last = leader.round;
            if (random() % 3 == 0) {
                leader.stop();
                leader.must_start();
            }
        }
        engine.faults = 0;
        const auto expected = machines.front()->tip();
        BOOST_TEST(expected.round.value == last);
        const auto text = machines.front()->output();
        for (auto& machine : machines) {
            BOOST_TEST((machine->tip() == expected));
            BOOST_TEST((machine->output() == text));
            BOOST_TEST(machine->failed.empty());
        }
        std::size_t at = 0;
        for (std::uint64_t round = 1; round <= last; ++round) {
            for (const std::size_t filler : {std::size_t{2'000'000}, std::size_t{0}}) {
                const auto wanted = text_of(round, "a", filler);
                if (text.compare(at, wanted.size(), wanted) != 0) continue;
                at += wanted.size();
                break;
            }
        }
        BOOST_TEST(at == text.size());
    }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
