// The replicated ledger fences old holders, copes with unacknowledged appends, and keeps all replicas identical.
#include <boost/test/unit_test.hpp>
#include <future>

#include "common/files/io/fail_points.hpp"
#include "tests/store/replication/machine.hpp"
#include "tests/support/wait_until.hpp"

namespace anel::testing {
namespace {

/// While it lives, no copy can write a record.
struct HangingDisk {
    HangingDisk() {
        hangs = true;
        fail_points::hook = [](std::string_view place) {
            if (place == "record.write" && !eventually([] { return !hangs; })) hangs = false;
            return fail_points::Effect{};
        };
    }
    HangingDisk(const HangingDisk&) = delete;
    HangingDisk& operator=(const HangingDisk&) = delete;
    ~HangingDisk() {
        fail_points::hook = nullptr;
        const bool has_hung_to_the_end = hangs.exchange(false);
        BOOST_TEST(has_hung_to_the_end, "the test has waited for the disk that hangs");
    }
    static inline std::atomic<bool> hangs;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(log_ledger)

BOOST_FIXTURE_TEST_CASE(every_machine_has_the_same_output, TwoMachines) {
    one.become_holder();
    for (int count = 0; count < 3; ++count) one.must_write();
    BOOST_TEST(two.tip().round.value == 3U);
    two.become_holder();
    two.must_write();
    BOOST_TEST(one.tip().round.value == 4U);
    BOOST_TEST(one.output() == texts(4));
    BOOST_TEST(two.output() == texts(4));
}

BOOST_FIXTURE_TEST_CASE(a_holder_of_an_older_epoch_is_refused, TwoMachines) {
    one.become_holder();
    one.must_write();
    two.become_holder();
    BOOST_TEST((one.write().error().code == ErrorCode::epoch_must_end));
    BOOST_TEST((one.ledger->grant({1}).error().code == ErrorCode::newer_epoch));
    two.must_write();
    BOOST_TEST(one.tip().round.value == 2U);
    BOOST_TEST(one.output() == texts(2));
}

BOOST_FIXTURE_TEST_CASE(a_large_round_is_split_into_parts, TwoMachines) {
    one.become_holder();
    one.must_write(1'300'000);
    BOOST_TEST(decode_log_entry(server.entries.back().bytes())->parts == 2U);
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, 1'300'000)));
}

BOOST_FIXTURE_TEST_CASE(a_holder_uses_smaller_parts_after_the_server_refuses_a_large_round, TwoMachines) {
    one.become_holder();
    one.log->before_append = [this] { server.entry_bytes_max = 2000; };
    const auto refused = one.write(3000);  // too small to be compressed
    BOOST_TEST((!refused && refused.error().code == ErrorCode::cancelled));
    one.become_holder();
    one.must_write(3000);
    BOOST_TEST(decode_log_entry(server.entries.back().bytes())->parts == 2U);
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, 3000)));
}

BOOST_AUTO_TEST_CASE(every_machine_rotates_the_output_at_the_same_offset) {
    MemoryServer server{1};
    Machine one{server, {.bytes = 200}};
    Machine two{server};  // the holder's settings count
    one.must_start();
    two.must_start();
    one.become_holder();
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

BOOST_AUTO_TEST_CASE(an_empty_round_can_rotate_the_output_on_every_machine) {
    for (const bool asked : {false, true}) {
        MemoryServer server{1};
        Machine one{server, {.seconds = asked ? 0U : 1U}};
        Machine two{server};
        one.must_start();
        two.must_start();
        one.become_holder();
        one.must_write();
        RoundRecord silent{.round = {2}, .first = {2}, .count = 0, .wall_us = 5'000'000, .text = {}, .changes = {}};
        if (asked) silent.changes.push_back({"rotate/1", SessionEntry{{7}, {2}, {}, {}, {2}, silent.wall_us, {}}, {}});
        BOOST_REQUIRE(one.ledger->commit(one.segment, std::move(silent)).has_value());
        for (auto* machine : {&one, &two}) {
            BOOST_TEST(machine->output() == texts(1));
            machine->stop();
            machine->must_start();
            BOOST_TEST(machine->tip().round.value == 2U);
            BOOST_TEST(test::content_of(machine->folder.path() / "output.000001.txt") == texts(1));
            BOOST_TEST(std::filesystem::file_size(machine->folder.path() / "output.txt") == 0U);
        }
    }
}

BOOST_AUTO_TEST_CASE(a_running_node_exits_on_its_next_operation_if_the_log_gets_shorter) {
    for (const bool writes : {false, true}) {
        TwoMachines ring;
        ring.one.become_holder();
        for (int count = 0; count < 5; ++count) ring.one.must_write();
        {
            const std::lock_guard lock{ring.server.mutex};
            ring.server.entries.resize(ring.server.entries.size() - 2);
        }
        const auto error = writes ? error_text(ring.one.write()) : error_text(ring.one.ledger->read({}));
        BOOST_TEST(error.find("has lost entries") != std::string::npos, error);
        BOOST_TEST(ring.one.has_failed);
    }
}

BOOST_FIXTURE_TEST_CASE(no_node_starts_on_a_log_that_contains_a_misplaced_entry, TwoMachines) {
    one.become_holder();
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    two.stop();
    const auto shared = server.entries.size();
    one.must_write();
    one.stop();
    // On this replica round 2 is one position late, and does not count. The second folder has all that does.
    server.entries.insert(server.entries.begin() + static_cast<std::ptrdiff_t>(shared) - 1, server.entries[shared - 2]);
    server.misplaced = shared;
    for (auto* machine : {&one, &two}) {
        const auto started = machine->start();
        const auto error = started ? error_text(machine->ledger->read({})) : error_text(started);
        BOOST_TEST(error.find("replicas differ") != std::string::npos, error);
    }
}

BOOST_FIXTURE_TEST_CASE(a_running_node_exits_when_it_receives_a_misplaced_log_entry, TwoMachines) {
    one.become_holder();
    one.must_write();
    {
        const std::lock_guard lock{server.mutex};
        server.entries.push_back(server.entries.back());
        server.misplaced = server.entries.size();
    }
    BOOST_REQUIRE(eventually([&] { return one.has_failed.load(); }));
    BOOST_TEST(one.failed.find("replicas differ") != std::string::npos, one.failed);
    BOOST_TEST(test::output_of(one.folder.path()) == texts(1));
}

BOOST_FIXTURE_TEST_CASE(a_missing_entry_stops_the_node, TwoMachines) {
    one.become_holder();
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    two.log->subscribe_from(server.entries.size() + 2);
    one.must_write();
    one.must_write();
    BOOST_TEST((two.ledger->read({}).error().code == ErrorCode::ledger_damaged));
    BOOST_TEST(two.failed.find("of the replicated log is missing") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(a_barrier_entry_may_appear_between_the_parts_of_a_round, TwoMachines) {
    constexpr std::size_t two_parts = 1'500'000;
    one.become_holder();
    const auto before = server.entries.size();
    server.barrier_at = before + 2;
    one.must_write(two_parts);
    BOOST_TEST(server.entries.size() == before + 3);  // no part is there twice
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, two_parts)));
}

BOOST_FIXTURE_TEST_CASE(a_missing_round_stops_the_node, TwoMachines) {
    one.become_holder();
    const LogEntry second{.kind = LogEntry::Kind::part, .epoch = {1}, .round = {2}, .parts = 1, .after = server.last()};
    BOOST_REQUIRE(server.append(encode(second)).has_value());
    BOOST_TEST(error_text(two.ledger->read({})).find("round 1 of the replicated log is missing") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_round_with_a_flipped_bit_or_from_another_history_stops_the_node) {
    for (const bool flipped : {false, true}) {
        TwoMachines ring;
        ring.one.become_holder();
        LoggedRound round{{}, make_round(1, "a"), false};
        Position before;
        before.hash = flipped ? 0 : 5;
        RoundParts parts{round, before, {.kind = LogEntry::Kind::part, .epoch = {1}, .round = {1}}, 1 << 20};
        const auto whole = parts.entry(0, ring.server.last()).bytes();
        Bytes entry{whole.begin(), whole.end()};
        if (flipped) entry[entry.size() - 20] ^= std::byte{1};
        BOOST_REQUIRE(ring.server.append(Blob::of(std::move(entry))).has_value());
        const auto error = error_text(ring.two.ledger->read({}));
        BOOST_TEST(error.find("round 1 of the replicated log is corrupt") != std::string::npos, error);
        BOOST_TEST(error.find(flipped ? "checksum" : "previous record") != std::string::npos, error);
        BOOST_TEST(ring.two.folder.output().empty());
    }
}

/// The leader of NATS compares positions before an entry has a majority (seen with nats-server 2.15.1).
BOOST_AUTO_TEST_CASE(an_append_succeeds_after_rejections_caused_by_an_uncommitted_entry) {
    for (const bool vanishes : {false, true}) {
        TwoMachines ring;
        ring.one.become_holder();
        ring.server.holds_next = {.refusals = 3, .vanishes = vanishes};
        ring.one.must_write();
        ring.one.must_write();
        BOOST_TEST(!ring.server.holds_next.has_value());
        BOOST_TEST(ring.one.output() == texts(2));
        BOOST_TEST(ring.two.output() == texts(2));
    }
}

BOOST_FIXTURE_TEST_CASE(all_nodes_ignore_a_part_of_a_round_if_the_previous_part_is_missing, TwoMachines) {
    one.become_holder();
    const LogEntry second{.kind = LogEntry::Kind::part, .epoch = one.tip().epoch, .round = {1}, .part = 1, .parts = 2};
    BOOST_REQUIRE(server.append(encode(second)).has_value());
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST(two.output() == texts(1));
}

BOOST_FIXTURE_TEST_CASE(a_holder_resends_all_parts_of_a_round_after_a_rejected_part, TwoMachines) {
    constexpr std::size_t four_parts = 3'500'000;
    one.become_holder();
    const auto before = server.entries.size();
    server.barrier_at = before + 2;
    one.must_write(four_parts);
    BOOST_TEST(server.entries.size() == before + 7);  // 0, the barrier, 2, 3, and then 1, 2, 3
    BOOST_TEST(two.tip().round.value == 1U);
    BOOST_TEST((two.output() == texts(1, four_parts)));
}

BOOST_FIXTURE_TEST_CASE(all_nodes_ignore_entries_that_a_fenced_holder_appends_after_the_grant, TwoMachines) {
    one.become_holder();
    static_cast<void>(two.tip());
    static_cast<void>(one.tip());
    one.log->delivery_paused = true;
    two.segment = two.ledger->grant({1}).value().segment;
    BOOST_TEST((one.write(1'500'000).error().code == ErrorCode::epoch_must_end));
    BOOST_REQUIRE_EQUAL(decode_log_entry(server.entries.back().bytes())->part, 1U);
    two.must_write(1'600'000);
    for (const auto* machine : {&one, &two}) {
        BOOST_TEST(machine->tip().round.value == 1U);
        BOOST_TEST((machine->output() == texts(1, 1'600'000)));
    }
}

BOOST_FIXTURE_TEST_CASE(a_part_that_cannot_be_decompressed_stops_the_node, TwoMachines) {
    one.become_holder();
    const LogEntry part{.kind = LogEntry::Kind::part,
                        .epoch = {1},
                        .round = {1},
                        .compressed = true,
                        .parts = 1,
                        .bytes = as_bytes("plain text"),
                        .after = server.last()};
    BOOST_REQUIRE(server.append(encode(part)).has_value());
    BOOST_TEST(error_text(two.ledger->read({})).find("round 1 of the replicated log is corrupt") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(rounds_are_decided_while_the_replica_waits_for_its_disk, TwoMachines) {
    one.become_holder();
    {
        const HangingDisk disk;
        for (int count = 0; count < 30; ++count) one.must_write();
        BOOST_TEST(one.folder.output().empty());
    }
    one.stop();
    BOOST_TEST(one.folder.output() == texts(30));
}

BOOST_FIXTURE_TEST_CASE(a_view_change_completes_while_the_disk_hangs, TwoMachines) {
    one.become_holder();
    one.must_write();
    const auto known = two.tip();
    BOOST_TEST((one.tip() == known));
    std::vector<History> histories;
    {
        const HangingDisk disk;
        for (int count = 0; count < 5; ++count) one.must_write();
        const auto epoch = one.ledger->grant(known.epoch).value().epoch;
        for (auto* machine : {&one, &two}) {
            BOOST_TEST(machine->ledger->check_contains(known).has_value());
            histories.push_back(machine->ledger->read_until(known.round, epoch).value());
        }
    }
    const auto stored = two.ledger->read(known.round).value();
    BOOST_TEST(stored.rounds.size() == 5U);
    for (const auto& history : histories) {
        BOOST_TEST((history.rounds == stored.rounds));
        BOOST_TEST((history.tip == stored.tip));
    }
}

BOOST_FIXTURE_TEST_CASE(rounds_from_before_a_restart_are_read_from_the_disk, TwoMachines) {
    one.become_holder();
    one.must_write();
    const auto known = two.tip();
    one.must_write();
    BOOST_TEST(two.tip().round.value == 2U);
    two.stop();
    two.must_start();
    BOOST_TEST(two.ledger->check_contains(known).has_value());
    BOOST_TEST(two.ledger->read_until(known.round, known.epoch).value().rounds.size() == 1U);
}

BOOST_AUTO_TEST_CASE(only_the_newest_results_stay_in_memory) {
    RecentRounds recent{Position{}};
    for (std::uint64_t number = 1; number <= 5; ++number) {
        LoggedRound round{{}, make_round(number), false};
        round.record.changes.front().runs.resize(RecentRounds::bytes_max / 3 / sizeof(SequenceRun));
        recent.add(round);
    }
    BOOST_TEST(!recent.after({2}).has_value());
    BOOST_TEST(recent.after({3}).value().rounds.front().round.value == 4U);
    BOOST_TEST(recent.after({5}).value().rounds.empty());
    BOOST_TEST(!recent.after({6}).has_value());
    Tip oldest{.segment = {}, .epoch = {}, .round = {3}, .sequence = {3}, .wall_us = make_round(3).wall_us};
    BOOST_TEST(recent.contains(oldest));
    oldest.sequence = {4};
    BOOST_TEST(!recent.contains(oldest));
}

BOOST_FIXTURE_TEST_CASE(the_queue_of_rounds_that_wait_for_the_disk_is_bounded, TwoMachines) {
    two.stop();
    one.become_holder();
    std::future<bool> written;
    {
        const HangingDisk disk;
        one.must_write(ReplicaThread::waiting_bytes_max);
        written = std::async(std::launch::async, [&] { return one.write().has_value(); });
        BOOST_TEST((written.wait_for(std::chrono::milliseconds{100}) == std::future_status::timeout));
    }
    BOOST_TEST(await_value(written));
}

BOOST_FIXTURE_TEST_CASE(an_unwritable_replica_stops_even_an_idle_node, TwoMachines) {
    one.become_holder();
    std::filesystem::remove(two.folder.path() / "output.txt");
    one.must_write();
    wait_until([&] { return two.has_failed.load(); });
    BOOST_TEST(two.failed.find("output.txt") != std::string::npos);
    BOOST_TEST((two.ledger->read({}).error().code == ErrorCode::modified_externally));
}

// Regression: the node sees a history that is one round short, and mistakes the round in the log for its own next
// round.
BOOST_FIXTURE_TEST_CASE(a_node_exits_if_its_disk_has_lost_its_last_round, TwoMachines) {
    one.become_holder();
    one.must_write();
    BOOST_TEST(two.tip().round.value == 1U);
    const auto segment = two.folder.path() / ".anel/journal" / std::to_string(two.folder.numbers("journal").back());
    // Once the durable word is raised, nothing writes this file any more.
    wait_until([&] { return test::content_of(segment).at(sizeof(std::uint64_t)) == 1; });
    test::overwrite(segment, 0, std::string(2 * sizeof(std::uint64_t), '\0'));
    test::overwrite(segment, Segment::records_begin, std::string(record_header_bytes, '\0'));
    BOOST_TEST(error_text(two.ledger->read({})).find("the disk lost round 1") != std::string::npos);
    BOOST_TEST(two.has_failed);
}

BOOST_FIXTURE_TEST_CASE(a_round_whose_number_is_already_in_the_log_is_rejected, TwoMachines) {
    one.become_holder();
    one.must_write();
    const auto again = one.ledger->commit(one.segment, make_round(1, "b"));
    BOOST_TEST(error_text(again).find("already has a different round 1") != std::string::npos);
    BOOST_TEST(one.has_failed);
}

// Regression: a holder that was restored from a memory snapshot reads a round that it wrote before the restore, and
// acks its new round instead.
BOOST_FIXTURE_TEST_CASE(a_holder_does_not_mistake_another_round_of_its_epoch_for_its_own, TwoMachines) {
    one.become_holder();
    static_cast<void>(two.tip());
    two.segment = one.segment;  // it plays the earlier life
    one.log->before_append = [&] {
        if (two.round == 0) two.must_write();
    };
    const auto written = one.ledger->commit(one.segment, make_round(1, "b"));
    BOOST_TEST(error_text(written).find("already has a different round 1") != std::string::npos);
    one.stop();
    one.must_start();
    BOOST_TEST(one.output() == texts(1));
}

BOOST_FIXTURE_TEST_CASE(a_node_brings_its_replica_up_to_date_at_shutdown, TwoMachines) {
    one.become_holder();
    two.log->delivery_paused = true;
    for (int count = 0; count < 30; ++count) one.must_write();
    two.log->delivery_paused = false;
    BOOST_REQUIRE(two.ledger->finish({30}).has_value());
    BOOST_TEST(two.folder.output() == texts(30));
}

BOOST_AUTO_TEST_CASE(a_node_reports_a_failed_write_or_sync_at_shutdown) {
    for (const auto* fault : {"record.write=error:EIO", "segment.sync=error:EIO"}) {
        TwoMachines ring;
        ring.two.stop();
        ring.one.become_holder();
        const test::ArmedFailPoints armed{fault};
        static_cast<void>(ring.one.write());  // which may hear of it already
        BOOST_TEST(error_text(ring.one.ledger->finish({1})).find("Input/output error") != std::string::npos);
    }
}

/// Three machines, and a server that does all to appends that memory_log.hpp knows. Whoever is
/// next leads, writes a few rounds and is stopped or not. Whatever was acked is in each output, once.
BOOST_AUTO_TEST_CASE(no_round_is_lost_if_server_replies_are_late_duplicated_or_missing) {
    for (std::uint64_t seed = 1; seed <= 6; ++seed) {
        std::mt19937_64 random{seed};
        MemoryServer server{seed};
        std::vector<std::unique_ptr<Machine>> machines;
        for (int count = 0; count < 3; ++count) {
            machines.push_back(std::make_unique<Machine>(server));
            machines.back()->must_start();
        }
        server.faults = 0.2;
        std::uint64_t last = 0;
        for (int turn = 0; turn < 10; ++turn) {
            auto& leader = *machines[random() % machines.size()];
            leader.become_holder();
            BOOST_REQUIRE_EQUAL(leader.round, last);
            for (auto count = random() % 6; count > 0; --count) leader.must_write(random() % 4 == 0 ? 2'000'000 : 0);
            last = leader.round;
            if (random() % 3 == 0) {
                leader.stop();
                leader.must_start();
            }
        }
        server.faults = 0;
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
