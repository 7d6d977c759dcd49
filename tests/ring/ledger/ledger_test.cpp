// Tests the ledger's basic operations, in the order in which a node uses them.
#include <unistd.h>

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <chrono>
#include <fstream>
#include <thread>

#include "common/files/io/env.hpp"
#include "common/files/io/system_calls.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(file_ledger)

BOOST_AUTO_TEST_CASE(a_new_ledger_is_empty) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto history = ledger->read({0});
    BOOST_REQUIRE(history.has_value());
    BOOST_TEST(!history->snapshot);
    BOOST_TEST(history->rounds.empty());
    BOOST_TEST((history->tip == Tip{}));
    BOOST_TEST(folder.output().empty());
}

BOOST_AUTO_TEST_CASE(appended_rounds_can_be_read_back) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    BOOST_TEST(grant.epoch.value == 1U);
    BOOST_TEST(grant.segment.value == 1U);
    for (std::uint64_t round = 1; round <= 3; ++round) {
        must_append(*ledger, grant.segment, make_round(round));
    }
    BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3));
    auto history = ledger->read({1});
    BOOST_REQUIRE(history.has_value());
    BOOST_REQUIRE(history->rounds.size() == 2U);
    const auto expected = make_round(3);
    const RoundResult result{.segment = {1},
                             .round = {3},
                             .first = {3},
                             .count = 1,
                             .wall_us = expected.wall_us,
                             .output_bytes = expected.text.size(),
                             .changes = expected.changes};
    BOOST_TEST((history->rounds[1] == result));
    BOOST_TEST((history->tip == Tip{{1}, {1}, {3}, {3}, expected.wall_us}));
}

BOOST_AUTO_TEST_CASE(another_node_can_read_the_ledger_and_continue_it) {
    const TestFolder folder;
    auto first = must_open(options_for(folder));
    auto second = must_open(options_for(folder));
    BOOST_TEST(first->id().value == second->id().value);
    const auto grant = must_grant(*first, 0);
    must_append(*first, grant.segment, make_round(1));
    BOOST_REQUIRE(second->read({0})->rounds.size() == 1U);
    must_append(*second, grant.segment, make_round(2, "b"));
    must_append(*first, grant.segment, make_round(3));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2, "b") + text_of(3));
}

BOOST_AUTO_TEST_CASE(a_round_with_only_session_changes_leaves_the_output_unchanged) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    RoundRecord hello{.round = {1}, .first = {1}, .count = 0, .wall_us = 5, .text = "", .changes = {}};
    hello.changes = {{.client_id = "gone", .session = std::nullopt, .runs = {}},
                     {.client_id = "anon:1:2", .session = SessionEntry{}, .runs = {{{4}, 2}, {{9}, 1}}}};
    must_append(*ledger, grant.segment, hello);
    auto second = make_round(2);
    second.first = {1};
    must_append(*ledger, grant.segment, second);
    auto history = ledger->read({0});
    BOOST_TEST((history->rounds[0].changes == hello.changes));
    BOOST_TEST(history->tip.sequence.value == 1U);
    BOOST_TEST(folder.output() == text_of(2));
}

// Promise S1: one writer.
BOOST_AUTO_TEST_CASE(a_sealed_segment_fences_its_holder) {
    const TestFolder folder;
    auto stale = must_open(options_for(folder));
    auto candidate = must_open(options_for(folder));
    const auto old = must_grant(*stale, 0);
    must_append(*stale, old.segment, make_round(1));
    const auto record = make_round(2, "stale");
    BOOST_REQUIRE(stale->write_record(old.segment, RoundRecord{record}).has_value());
    const auto grant = must_grant(*candidate, old.epoch.value);
    BOOST_TEST(grant.epoch.value == 2U);
    BOOST_TEST(grant.segment.value == 2U);
    BOOST_TEST((stale->decide(old.segment, {2}).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST((stale->write_record(old.segment, RoundRecord{record}).error().code == ErrorCode::epoch_must_end));
    // Its record was complete, so the grant has counted it.
    must_append(*candidate, grant.segment, make_round(3, "new"));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2, "stale") + text_of(3, "new"));
    BOOST_TEST(stale->read({1})->rounds.size() == 2U);
}

// Promise S1: one writer.
BOOST_AUTO_TEST_CASE(the_second_node_to_decide_a_slot_is_fenced) {
    const TestFolder folder;
    auto first = must_open(options_for(folder));
    auto second = must_open(options_for(folder));
    const auto grant = must_grant(*first, 0);
    BOOST_REQUIRE(second->read({0}).has_value());
    BOOST_REQUIRE(second->write_record(grant.segment, make_round(1)).has_value());
    must_append(*first, grant.segment, make_round(1));
    BOOST_TEST((second->decide(grant.segment, {1}).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST((second->write_record(grant.segment, make_round(1)).error().code == ErrorCode::epoch_must_end));
}

// Regression: a candidate that was paused seals a healthy epoch.
BOOST_AUTO_TEST_CASE(a_stale_candidate_learns_of_the_newer_epoch_and_does_not_seal_it) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto other = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 4);
    BOOST_TEST(grant.epoch.value == 5U);
    BOOST_TEST((other->grant({4}).error().code == ErrorCode::newer_epoch));
    BOOST_TEST(!ledger->segment_state(grant.segment)->sealed);
}

// Three traps: the offset of a round is computed from the length of the file; text that is written again is appended,
// as O_APPEND does whatever the offset; a reader sees zeros where space is reserved but nothing is written.
BOOST_AUTO_TEST_CASE(a_candidate_writes_the_text_that_the_previous_holder_left_unwritten) {
    const TestFolder folder;
    auto holder = must_open(options_for(folder));
    auto candidate = must_open(options_for(folder));
    const auto grant = must_grant(*holder, 0);
    must_append(*holder, grant.segment, make_round(1));
    BOOST_REQUIRE(holder->write_record(grant.segment, make_round(2)).has_value());
    BOOST_REQUIRE(holder->decide(grant.segment, {2}).has_value());
    static_cast<void>(must_grant(*candidate, 1));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
    // The sleeper wakes and writes what stands there already.
    BOOST_REQUIRE(holder->write_output({2}).has_value());
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
}

// Regression: an epoch lasts for months, and its only segment can never be trimmed.
BOOST_AUTO_TEST_CASE(starting_a_new_segment_does_not_change_the_epoch) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto other = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    auto next = ledger->rotate(grant.segment, {1}, std::nullopt);
    BOOST_REQUIRE(next.has_value());
    BOOST_TEST(next->value == 2U);
    must_append(*ledger, *next, make_round(2));
    auto history = other->read({0});
    BOOST_TEST(history->rounds.size() == 2U);
    BOOST_TEST(history->tip.epoch.value == 1U);
    BOOST_TEST(history->tip.segment.value == 2U);
    BOOST_TEST((ledger->rotate(grant.segment, {1}, std::nullopt).error().code == ErrorCode::epoch_must_end));
    const auto words = ledger->segment_state(grant.segment);
    BOOST_TEST(words->sealed);
    BOOST_TEST(words->durable.value == 1U);
}

BOOST_AUTO_TEST_CASE(a_node_with_an_outdated_last_round_cannot_start_a_new_segment) {
    const TestFolder folder;
    auto slow = must_open(options_for(folder));
    auto other = must_open(options_for(folder));
    const auto grant = must_grant(*slow, 0);
    must_append(*slow, grant.segment, make_round(1));
    BOOST_REQUIRE(other->read({0}).has_value());
    must_append(*other, grant.segment, make_round(2));
    BOOST_TEST((slow->rotate(grant.segment, {1}, std::nullopt).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST(!other->segment_state(grant.segment)->sealed);
    must_append(*other, grant.segment, make_round(3));
}

BOOST_AUTO_TEST_CASE(a_decided_round_is_not_reported_as_rejected_if_the_output_has_no_space) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    BOOST_REQUIRE(ledger->write_record(grant.segment, make_round(1)).has_value());
    BOOST_REQUIRE(ledger->decide(grant.segment, {1}).has_value());
    const ArmedFailPoints armed{"output.write=error:ENOSPC"};
    BOOST_TEST((ledger->write_output({1}).error().code == ErrorCode::epoch_must_end));
}

BOOST_AUTO_TEST_CASE(a_sync_reports_that_rounds_are_durable) {
    const TestFolder folder;
    auto options = options_for(folder);
    std::atomic<std::uint64_t> heard{0};
    options.durable = [&](const std::expected<Round, Error>& round) { heard = round->value; };
    auto ledger = must_open(options);
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    must_append(*ledger, grant.segment, make_round(2));
    ledger->sync(grant.segment, {1}, false);
    testing::wait_until([&] { return heard >= 2; });
    BOOST_TEST(ledger->segment_state(grant.segment)->durable.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_sync_covers_every_record_however_much_the_segment_has_grown) {
    std::atomic<int> right{0};
    const Intercept disk{[&](const FileCall& call, const SystemCall& make) -> std::int64_t {
        if (!syncs_records(call)) return make();
        const auto size = static_cast<off_t>(status_at(call.fd, "")->bytes);
        const auto end = call.offset + call.bytes;
        // Address space may be limited, so the map is not much larger than the file.
        if (call.offset == Segment::records_begin && end >= size && end <= 2 * size) ++right;
        return 0;
    }};
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto segment = must_grant(*ledger, 0).segment;
    for (std::uint64_t round = 1; round <= 5; ++round) {
        must_append(*ledger, segment, make_round(round, "a", round * 50'000));
        must_sync(*ledger, segment, round);
    }
    BOOST_TEST(right == 5);
}

BOOST_AUTO_TEST_CASE(a_small_round_is_synced_on_the_calling_thread_if_the_disk_is_fast) {
    /// Time passes only in its syncs, so a busy machine cannot make one look slow.
    struct Disk : Env {
        std::chrono::milliseconds takes{0};
        std::atomic<Time> time{};
        std::atomic<std::thread::id> asked_by;
        Disk() { set_env(this); }
        ~Disk() override { set_env(nullptr); }
        Time now() override { return time; }
        std::int64_t call(const FileCall& what, const SystemCall& make) override {
            if (!syncs_records(what)) return make();
            time = now() + takes;
            asked_by = std::this_thread::get_id();
            return 0;
        }
    };
    const TestFolder folder;
    Disk disk;
    std::atomic<std::uint64_t> heard{0};
    auto options = options_for(folder);
    options.durable = [&](const std::expected<Round, Error>& round) { heard = round->value; };
    auto ledger = must_open(options);
    const auto segment = must_grant(*ledger, 0).segment;
    std::uint64_t rounds = 0;
    /// @return whether the sync was done on this thread.
    const auto syncs_here = [&](bool is_idle, std::size_t filler = 0) {
        must_append(*ledger, segment, make_round(++rounds, "a", filler));
        ledger->sync(segment, {rounds}, is_idle);
        testing::wait_until([&] { return heard >= rounds; });
        return disk.asked_by.load() == std::this_thread::get_id();
    };
    const auto does_so_soon = [&] {  // the thread may still be busy with the last request, but not each time
        for (int tries = 0; tries < 1000; ++tries) {
            if (syncs_here(true)) return true;
        }
        return false;
    };
    BOOST_TEST(!syncs_here(true));  // this node does not know the disk yet
    BOOST_TEST(does_so_soon());
    BOOST_TEST(!syncs_here(false));
    BOOST_TEST(!syncs_here(true, 300'000));
    disk.takes = std::chrono::milliseconds{20};
    BOOST_TEST(!syncs_here(false));
    BOOST_TEST(!syncs_here(true));
    disk.takes = std::chrono::milliseconds{0};
    BOOST_TEST(does_so_soon());

    // After a stall, quick syncs prove nothing for ten minutes.
    disk.takes = std::chrono::milliseconds{100};
    BOOST_TEST(!syncs_here(false));
    disk.takes = std::chrono::milliseconds{0};
    disk.time = disk.now() + std::chrono::minutes{9};
    for (int sync = 0; sync < 20; ++sync) BOOST_TEST(!syncs_here(true));
    disk.time = disk.now() + std::chrono::minutes{1};
    BOOST_TEST(does_so_soon());
}

// Promise S6: honest failure.
BOOST_AUTO_TEST_CASE(a_failed_sync_is_reported_once_and_never_retried) {
    const TestFolder folder;
    auto options = options_for(folder);
    std::atomic<int> errors{0};
    std::atomic<int> rounds{0};
    options.durable = [&](const std::expected<Round, Error>& round) { ++(round ? rounds : errors); };
    auto ledger = must_open(options);
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    {
        const ArmedFailPoints armed{"segment.sync=error:EIO"};
        ledger->sync(grant.segment, {1}, false);
        testing::wait_until([&] { return errors > 0; });
    }
    ledger->sync(grant.segment, {1}, false);
    BOOST_TEST((ledger->write_record(grant.segment, make_round(2)).error().code == ErrorCode::sync_failed));
    BOOST_TEST((ledger->grant({1}).error().code == ErrorCode::sync_failed));
    BOOST_TEST(ledger->segment_state(grant.segment)->durable.value == 0U);
    ledger.reset();
    BOOST_TEST(errors == 1);
    BOOST_TEST(rounds == 0);
}

// Promise S6: honest failure.
BOOST_AUTO_TEST_CASE(a_full_disk_rejects_the_round_and_decides_nothing) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    for (const char* point : {"record.reserve=error:ENOSPC", "output.reserve=error:EDQUOT"}) {
        const ArmedFailPoints armed{point};
        const auto large = make_round(2, "a", 9'000'000);
        BOOST_TEST((ledger->write_record(grant.segment, RoundRecord{large}).error().code == ErrorCode::disk_full));
    }
    BOOST_TEST(ledger->segment_state(grant.segment)->decided.value == 1U);
    must_append(*ledger, grant.segment, make_round(2));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
}

// Regression: on a full disk, the node fell back to reserving zero bytes, got EINVAL, and exited.
BOOST_AUTO_TEST_CASE(a_round_without_text_needs_no_space_in_the_output) {
    const TestFolder folder;
    auto first = must_open(options_for(folder));
    must_append(*first, must_grant(*first, 0).segment, make_round(1));
    auto second = must_open(options_for(folder));
    const auto grant = must_grant(*second, 1);
    const ArmedFailPoints armed{"output.reserve=error:ENOSPC"};
    auto hello = make_round(2);
    hello.count = 0;
    hello.text.clear();
    must_append(*second, grant.segment, hello);
    BOOST_TEST(folder.output() == text_of(1));
}

BOOST_AUTO_TEST_CASE(a_grant_on_a_full_disk_does_not_seal_the_segment) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    const ArmedFailPoints armed{"segment.reserve=error:ENOSPC"};
    BOOST_TEST((ledger->rotate(grant.segment, {0}, std::nullopt).error().code == ErrorCode::disk_full));
    BOOST_TEST((ledger->grant({1}).error().code == ErrorCode::disk_full));
    BOOST_TEST(!ledger->segment_state(grant.segment)->sealed);
}

// Regression: a short write leaves a record incomplete.
BOOST_AUTO_TEST_CASE(short_writes_are_completed) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const ArmedFailPoints armed{"record.write=short,output.first_half=short,output.middle=short,segment.write=short"};
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    must_append(*ledger, grant.segment, make_round(2, "a", 100'000));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2, "a", 100'000));
    BOOST_TEST(ledger->read({0})->rounds.size() == 2U);
}

// Here, a decided record cannot be read back.
BOOST_AUTO_TEST_CASE(a_damaged_record_stops_the_ring) {
    for (const int where : {8192 + 4, 8192 + 40, 8192 + 100, 8192 + 200}) {
        const TestFolder folder;
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_append(*ledger, grant.segment, make_round(2));
        must_sync(*ledger, grant.segment, 2);
        {
            std::fstream file{folder.path() / ".anel/journal/1"};
            file.seekp(where);
            file.put('\x7f');
        }
        BOOST_TEST((ledger->read({0}).error().code == ErrorCode::ledger_damaged));
        auto other = FileLedger::open(options_for(folder));
        if (other) {
            BOOST_TEST(((*other)->read({0}).error().code == ErrorCode::ledger_damaged));
        } else {
            BOOST_TEST((other.error().code == ErrorCode::ledger_damaged));
        }
    }
}

BOOST_AUTO_TEST_CASE(deleted_or_truncated_files_are_detected_before_the_next_round_is_decided) {
    for (const char* name : {"output.txt", ".anel/journal/1"}) {
        const TestFolder folder;
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        std::filesystem::remove(folder.path() / name);
        BOOST_TEST((ledger->write_record(grant.segment, make_round(2)).error().code == ErrorCode::modified_externally));
    }
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    std::filesystem::resize_file(folder.path() / "output.txt", 3);
    BOOST_TEST((ledger->write_record(grant.segment, make_round(2)).error().code == ErrorCode::modified_externally));
}

// Regression: numbering starts over after a restart.
BOOST_AUTO_TEST_CASE(a_ledger_continues_after_all_nodes_have_restarted) {
    const TestFolder folder;
    std::uint64_t id = 0;
    for (std::uint64_t life = 0; life < 5; ++life) {
        auto ledger = must_open(options_for(folder));
        id = id == 0 ? ledger->id().value : id;
        BOOST_TEST(ledger->id().value == id);
        const auto history = ledger->read({0});
        BOOST_TEST(history->tip.round.value == life);
        const auto grant = must_grant(*ledger, history->tip.epoch.value);
        must_append(*ledger, grant.segment, make_round(life + 1));
        must_sync(*ledger, grant.segment, life + 1);
    }
    BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3) + text_of(4) + text_of(5));
}

BOOST_AUTO_TEST_SUITE_END()
