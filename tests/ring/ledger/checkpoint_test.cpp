// Checkpoints preserve the session table and trim the journal. A late checkpoint does no harm.
#include <signal.h>
#include <sys/wait.h>
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <random>

#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(checkpoints)

namespace {

/// `rounds` rounds, a new segment behind each.
SegmentNumber fill(FileLedger& ledger, SegmentNumber segment, std::uint64_t from, std::uint64_t rounds) {
    for (std::uint64_t round = from; round < from + rounds; ++round) {
        must_append(ledger, segment, make_round(round, "a", 200'000));
        auto next = ledger.rotate(segment, {round}, std::nullopt);
        BOOST_REQUIRE(next.has_value());
        segment = *next;
    }
    return segment;
}

void require_clean(const TestFolder& folder) {
    auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_checkpoint_trims_the_segments_that_it_fully_covers) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    segment = fill(*ledger, segment, 1, 8);
    must_append(*ledger, segment, make_round(9));
    must_checkpoint(*ledger, 9);
    BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{9});
    BOOST_TEST(folder.numbers("journal") == std::vector<std::uint64_t>{9});
    require_clean(folder);
    auto report = verify_ledger(folder.path());
    BOOST_TEST(report->exact_from == 8 * text_of(1, "a", 200'000).size());
    BOOST_TEST(report->checked_from == 0U);
    must_append(*ledger, segment, make_round(10));
    must_checkpoint(*ledger, 10);
    BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{10});
    require_clean(folder);
}

// Regression: a node remembers sessions only in memory, or only for a limited time.
BOOST_AUTO_TEST_CASE(a_restart_from_a_checkpoint_restores_the_session_table) {
    const TestFolder folder;
    Tip tip;
    {
        auto ledger = must_open(options_for(folder));
        auto segment = must_grant(*ledger, 0).segment;
        segment = fill(*ledger, segment, 1, 4);
        must_checkpoint(*ledger, 4);
        must_append(*ledger, segment, make_round(5));
        must_append(*ledger, segment, make_round(6));
        tip = ledger->read({4})->tip;
    }
    auto ledger = must_open(options_for(folder));
    auto history = ledger->read({0});
    BOOST_REQUIRE(history.has_value());
    BOOST_REQUIRE(history->snapshot.has_value());
    BOOST_TEST((*history->snapshot == make_snapshot(4)));
    BOOST_REQUIRE(history->rounds.size() == 2U);
    BOOST_TEST((history->rounds.back().changes == make_round(6).changes));
    BOOST_TEST((history->tip == tip));
    const auto grant = must_grant(*ledger, history->tip.epoch.value);
    must_append(*ledger, grant.segment, make_round(7));
    must_checkpoint(*ledger, 7);
    BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{7});
    require_clean(folder);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_keeps_the_start_of_the_idempotency_window) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto folders = DataFolder::open(options_for(folder).folder, Intent::inspect).value();
    Checkpoint written{.mark = {}, .snapshot = make_snapshot(4)};
    written.mark.round = {4};
    written.snapshot.keys = SharedQueue<StoredKey>(std::vector<StoredKey>(5000));
    written.snapshot.window_start_us = 77;
    BOOST_REQUIRE(write_checkpoint(folders, ledger->id(), written).has_value());
    const auto read = newest_checkpoint(folders, ledger->id()).value().value().snapshot;
    BOOST_TEST((read.keys == written.snapshot.keys));
    BOOST_TEST(read.window_start_us == 77);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_is_read_in_parts_wherever_they_cut_its_entries) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto folders = DataFolder::open(options_for(folder).folder, Intent::inspect).value();
    std::mt19937_64 random{1};
    for (std::uint64_t round = 1; round <= 20; ++round) {
        Checkpoint written{.mark = {}, .snapshot = make_snapshot(round)};
        written.mark.round = {round};
        for (auto count = random() % 4000; count > 0; --count)
            written.snapshot.sessions.emplace_back(std::string(1 + random() % 255, 'a'), SessionEntry{});
        for (auto count = random() % 8000; count > 0; --count) written.snapshot.keys.push_back({{random()}, {}, 1, {}});
        written.snapshot.window_start_us = static_cast<WallTime>(round % 2);
        BOOST_REQUIRE(write_checkpoint(folders, ledger->id(), written).has_value());
        const auto read = newest_checkpoint(folders, ledger->id()).value().value().snapshot;
        BOOST_TEST((read.sessions == written.snapshot.sessions && read.keys == written.snapshot.keys));
        BOOST_TEST(read.window_start_us == written.snapshot.window_start_us);
    }
}

BOOST_AUTO_TEST_CASE(a_node_that_was_paused_during_trimming_catches_up_from_the_checkpoint) {
    const TestFolder folder;
    auto sleeper = must_open(options_for(folder));
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    must_append(*ledger, segment, make_round(1));
    BOOST_TEST(sleeper->read({0})->rounds.size() == 1U);
    auto next = ledger->rotate(segment, {1}, std::nullopt);
    segment = fill(*ledger, *next, 2, 3);
    must_checkpoint(*ledger, 4);
    must_append(*ledger, segment, make_round(5));
    auto history = sleeper->read({1});
    BOOST_REQUIRE(history.has_value());
    BOOST_REQUIRE(history->snapshot.has_value());
    BOOST_TEST(history->snapshot->round.value == 4U);
    BOOST_REQUIRE(history->rounds.size() == 1U);
    BOOST_TEST(history->tip.round.value == 5U);
    BOOST_TEST((sleeper->write_record({1}, make_round(2)).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST(sleeper->segment_state({1})->sealed);
}

// Regression: a frozen node publishes an old checkpoint after a newer one has trimmed the journal.
BOOST_AUTO_TEST_CASE(a_delayed_older_checkpoint_changes_nothing) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    segment = fill(*ledger, segment, 1, 2);
    must_checkpoint(*ledger, 2);
    std::filesystem::copy_file(folder.path() / ".anel/checkpoint/2", folder.path() / "late");
    segment = fill(*ledger, segment, 3, 3);
    must_checkpoint(*ledger, 5);
    std::filesystem::rename(folder.path() / "late", folder.path() / ".anel/checkpoint/2");
    auto other = must_open(options_for(folder));
    BOOST_TEST(other->read({0})->snapshot->round.value == 5U);
    require_clean(folder);
}

BOOST_AUTO_TEST_CASE(a_node_uses_the_previous_checkpoint_if_the_newest_is_damaged) {
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        auto segment = must_grant(*ledger, 0).segment;
        must_append(*ledger, segment, make_round(1));
        must_checkpoint(*ledger, 1);
        std::filesystem::copy_file(folder.path() / ".anel/checkpoint/1", folder.path() / "kept");
        must_append(*ledger, segment, make_round(2));
        must_checkpoint(*ledger, 2);
    }
    std::filesystem::rename(folder.path() / "kept", folder.path() / ".anel/checkpoint/1");
    {
        std::fstream file{folder.path() / ".anel/checkpoint/2"};
        file.seekp(125);
        file.put('\x7f');
    }
    auto ledger = must_open(options_for(folder));
    auto history = ledger->read({0});
    BOOST_REQUIRE(history.has_value());
    BOOST_TEST(history->snapshot->round.value == 1U);
    BOOST_TEST(history->rounds.size() == 1U);
}

// Regression: a frozen candidate reuses the number of a segment that has been trimmed.
BOOST_AUTO_TEST_CASE(a_grant_is_void_if_a_paused_node_reuses_a_trimmed_segment_number) {
    const TestFolder folder;
    const auto first = must_grant(*must_open(options_for(folder)), 0);
    // The sleeper stops in front of its link, while the others go on and trim its number.
    const int sleeper = start_process([&] {
        auto slow = FileLedger::open(options_for(folder));
        if (!slow || !(*slow)->read({0}) || !fail_points::arm("grant.before_link=stop")) {
            return 1;
        }
        auto grant = (*slow)->grant({1});
        return !grant && grant.error().code == ErrorCode::epoch_must_end ? 0 : 2;
    });
    int status = 0;
    BOOST_REQUIRE(::waitpid(sleeper, &status, WUNTRACED) == sleeper);
    BOOST_REQUIRE(WIFSTOPPED(status));
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 1).segment;
    BOOST_TEST(segment.value == first.segment.value + 1);
    segment = fill(*ledger, segment, 1, 3);
    must_checkpoint(*ledger, 3);
    BOOST_TEST(folder.numbers("journal") == std::vector<std::uint64_t>{segment.value});
    ::kill(sleeper, SIGCONT);
    BOOST_TEST(wait_process(sleeper) == 0);
    BOOST_TEST(folder.numbers("journal") == std::vector<std::uint64_t>{segment.value});
    must_append(*ledger, segment, make_round(4));
    require_clean(folder);
}

BOOST_AUTO_TEST_CASE(no_checkpoint_is_published_after_a_failed_sync_of_the_output) {
    const TestFolder folder;
    auto options = options_for(folder);
    std::atomic<int> errors{0};
    options.durable = [&](const std::expected<Round, Error>& round) { errors += round ? 0 : 1; };
    auto ledger = must_open(options);
    auto segment = must_grant(*ledger, 0).segment;
    segment = fill(*ledger, segment, 1, 2);
    {
        const ArmedFailPoints armed{"output.sync=error:EIO"};
        must_checkpoint(*ledger, 2);
    }
    BOOST_TEST(errors == 1);
    BOOST_TEST(folder.numbers("checkpoint").empty());
    BOOST_TEST(folder.numbers("journal").size() == 3U);
    BOOST_TEST((ledger->write_record(segment, make_round(3)).error().code == ErrorCode::sync_failed));
}

BOOST_AUTO_TEST_CASE(a_node_survives_a_full_disk_during_its_first_checkpoint) {
    std::atomic<bool> is_full = false;
    const Intercept disk{[&](const FileCall& call, const SystemCall& make) {
        return is_full && call.kind == FileCall::make_folder ? fail_with(ENOSPC) : make();
    }};
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto segment = must_grant(*ledger, 0).segment;
    must_append(*ledger, segment, make_round(1));
    is_full = true;
    must_checkpoint(*ledger, 1);
    BOOST_TEST(folder.numbers("checkpoint").empty());
    is_full = false;
    must_append(*ledger, segment, make_round(2));
    must_checkpoint(*ledger, 2);
    BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{2});
}

/// A checkpoint takes only the headers of most records, but it may have to write the text of the last one.
BOOST_AUTO_TEST_CASE(a_checkpoint_fails_if_its_last_record_was_edited) {
    const TestFolder folder;
    auto options = options_for(folder);
    std::optional<Error> error;
    options.durable = [&](const std::expected<Round, Error>& round) {
        if (!round) error = round.error();
    };
    auto ledger = must_open(options);
    const auto segment = must_grant(*ledger, 0).segment;
    must_append(*ledger, segment, make_round(1));
    must_append(*ledger, segment, make_round(2, "a", 3'000'000));
    std::fstream journal{folder.path() / ".anel" / "journal" / "1"};
    journal.seekp(2'000'000);
    journal << "edited" << std::flush;
    must_checkpoint(*ledger, 2);
    BOOST_REQUIRE(error);
    BOOST_TEST((error->code == ErrorCode::ledger_damaged));
    BOOST_TEST(error->message().find("checksum of its content") != std::string::npos, error->message());
    BOOST_TEST(folder.numbers("checkpoint").empty());
}

/// The checkpoint's thread tells it the node, but the node may decide, rotate or ask for an epoch before it hears.
BOOST_AUTO_TEST_CASE(a_failed_checkpoint_is_reported_by_the_next_ledger_call) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    segment = fill(*ledger, segment, 1, 2);
    {
        const ArmedFailPoints armed{"checkpoint.write=error:EIO"};
        must_checkpoint(*ledger, 2);
    }
    const auto told = [](const auto& refused) {
        BOOST_TEST((refused.error().code == ErrorCode::io_failed));
        BOOST_TEST(refused.error().message().ends_with("/checkpoint: Input/output error"));
    };
    told(ledger->write_record(segment, make_round(3)));
    told(ledger->rotate(segment, Round{2}, std::nullopt));
    told(ledger->grant({1}));
}

BOOST_AUTO_TEST_SUITE_END()
