// Reading a data folder while nodes decide, pause, rotate and trim, and while an operator deletes, edits or restores
// files.
#include <poll.h>

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <numeric>

#include "ring/core/output_format.hpp"
#include "store/backup/backup.hpp"
#include "store/read/folder_source.hpp"
#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(reading)

namespace {

using Sequences = std::vector<std::uint64_t>;

std::string text_up_to(std::uint64_t round) {
    std::string text;
    for (std::uint64_t one = 1; one <= round; ++one) text += text_of(one);
    return text;
}

Sequences from_to(std::uint64_t first, std::uint64_t last) {
    Sequences all(last + 1 - first);
    std::iota(all.begin(), all.end(), first);
    return all;
}

/// Writes rounds with any number of messages and any time. A file has about `file_bytes`.
class Writer {
public:
    explicit Writer(const fs::path& folder, std::uint64_t file_bytes = 0) {
        LedgerOptions options;
        options.folder = folder;
        options.settings.rotation = {.bytes = file_bytes};
        ledger_ = must_open(options);
        const auto tip = ledger_->read({0})->tip;
        segment_ = must_grant(*ledger_, tip.epoch.value).segment;
        end_ = {tip.round, tip.sequence, tip.wall_us, {}};
    }
    void add(std::uint64_t messages, WallTime time = 1000, std::string_view payload = "0123456789") {
        RoundRecord record{end_.round.next(), end_.sequence.next(), messages, time, {}, {}};
        for (std::uint64_t one = 0; one < messages; ++one) {
            append_message(record.text, OutputFormat::classic, {{1}, "", {}, {}, {}, {0, payload}});
        }
        if (messages > 0) append_round_end(record.text, OutputFormat::classic);
        const Sequence last{end_.sequence.value + messages};
        const SessionEntry session{{7}, {1}, {last.value}, last, record.round, time, {}};
        record.changes = {{"c", session, {}}};
        if (const auto done = append(*ledger_, segment_, record); !done) {
            BOOST_REQUIRE_MESSAGE(done.error().code == ErrorCode::output_full, error_text(done));
            rotate(time);
            must_append(*ledger_, segment_, record);
        }
        end_ = {record.round, last, time, {{"c", session}}};
    }
    void sync() { must_sync(*ledger_, segment_, end_.round.value); }
    /// Afterwards only the index knows the rounds so far.
    void trim() {
        rotate(std::nullopt);
        sync();
        ledger_->checkpoint(end_);
        ledger_->wait_for_checkpoint();
    }

private:
    void rotate(std::optional<WallTime> new_file) {
        segment_ = ledger_->rotate(segment_, end_.round, new_file).value();
    }

    std::unique_ptr<FileLedger> ledger_;
    SegmentNumber segment_;
    Snapshot end_;
};

/// Five files with three rounds of two messages each. The journal has none of them.
struct FiveFiles {
    FiveFiles() {
        for (WallTime round = 1; round <= 15; ++round) writer.add(2, 1000 * round);
        writer.trim();
        BOOST_REQUIRE(fs::exists(file(4)) && !fs::exists(file(5)));
    }
    [[nodiscard]] fs::path file(std::uint64_t number) const { return folder.path() / rotated_name(number); }
    [[nodiscard]] ReadOutcome read(const Selection& selection = {}) const {
        return read_from(folder.path(), selection);
    }

    TestFolder folder;
    Writer writer{folder.path(), 400};
};

void change_byte(const fs::path& file, std::streamoff at) {
    std::fstream{file, std::ios::in | std::ios::out | std::ios::binary}.seekp(at).put('?');
}

void check_error(const ReadOutcome& given, ReadFault fault, std::string_view begin, std::uint64_t resume) {
    BOOST_REQUIRE(given.error);
    BOOST_TEST(name_of(given.error->fault) == name_of(fault));
    BOOST_TEST(given.error->text.starts_with(begin), given.error->text);
    BOOST_TEST(given.error->resume.value == resume);
}

/// Returns the number of syncs that `action` makes.
int syncs_of(const std::function<void()>& action) {
    int syncs = 0;
    const Intercept counter{before_each([&](const FileCall& call) { syncs += call.kind == FileCall::sync ? 1 : 0; })};
    action();
    return syncs;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_reader_is_woken_by_a_sync_but_not_by_a_write_or_a_refresh) {
    const TestFolder folder;
    Writer writer{folder.path()};
    FolderReader reader{folder.path()};
    BOOST_REQUIRE(reader.refresh());
    RoundWatch watch{folder.path()};
    const auto is_woken = [&](int within_ms) {
        pollfd events{watch.descriptor(), POLLIN, 0};
        return ::poll(&events, 1, within_ms) == 1;
    };
    for (int round = 0; round < 2; ++round) {
        watch.rearm();
        writer.add(1);
        BOOST_REQUIRE(reader.refresh());
        BOOST_TEST(!is_woken(0));
        writer.sync();
        BOOST_TEST(is_woken(60'000));  // the round is durable a moment before the readers are woken
    }
}

BOOST_AUTO_TEST_CASE(in_a_replica_a_message_is_readable_once_it_is_decided) {
    const TestFolder folder;
    Writer writer{folder.path()};
    writer.add(2);
    DurableRounds rounds{open_to_read(folder.path()).value()};
    BOOST_TEST((rounds.refresh(Evidence::counters) && rounds.last_sequence().value == 0U));
    std::ofstream{folder.path() / ".anel/replica"}.close();
    DurableRounds of_replica{open_to_read(folder.path()).value()};
    BOOST_TEST((of_replica.refresh(Evidence::counters) && of_replica.last_sequence().value == 2U));
}

BOOST_AUTO_TEST_CASE(a_nodes_reader_looks_past_the_durable_counter_only_if_it_may_be_stale) {
    const TestFolder folder;
    Writer writer{folder.path()};
    writer.add(1);
    writer.sync();
    writer.add(1);
    const auto end_if_node_knows = [&](Round durable, const Cursor& cursor = {}) {
        const std::atomic known_durable{durable};
        FolderReader reader{folder.path(), known_durable};
        BOOST_REQUIRE(reader.read(cursor, 0));
        return reader.find({}).value().end.value;
    };
    BOOST_TEST(end_if_node_knows({1}) == 1U);
    BOOST_TEST(end_if_node_knows({1}, {.sequence = {2}}) == 1U);
    BOOST_TEST(end_if_node_knows({2}) == 2U);
    BOOST_TEST(end_if_node_knows(unknown_round) == 2U);
    const auto of_another_reader = FolderReader{folder.path()}.read({}, 1'000'000).value().next;
    BOOST_TEST(end_if_node_knows({1}, of_another_reader) == 2U);
}

BOOST_AUTO_TEST_CASE(in_a_replica_several_cursor_commits_share_one_sync) {
    const TestFolder folder;
    Writer writer{folder.path()};
    std::ofstream{folder.path() / ".anel/replica"}.close();
    int syncs = 0;
    DurableRounds rounds{open_to_read(folder.path()).value()};
    const auto syncs_after_commit = [&](std::uint64_t done) {
        writer.add(2);
        return syncs += syncs_of([&] { BOOST_REQUIRE(rounds.refresh() && rounds.make_durable_here({done})); });
    };
    BOOST_TEST(syncs_after_commit(1) == 1);
    BOOST_TEST(syncs_after_commit(2) == 1);
    BOOST_TEST(syncs_after_commit(3) == 2);
}

// Regression: a reader sees text that a power cut could still undo.
// Promise S5: bytes never change.
BOOST_AUTO_TEST_CASE(a_message_is_readable_once_it_is_durable) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    int syncs = 0;
    DurableRounds rounds{open_to_read(folder.path()).value()};
    const auto last_by = [&](Evidence evidence) {
        syncs += syncs_of([&] { BOOST_REQUIRE(rounds.refresh(evidence)); });
        return rounds.last_round().value;
    };
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    must_append(*ledger, grant.segment, make_round(2));
    BOOST_TEST(last_by(Evidence::counters) == 0U);
    must_sync(*ledger, grant.segment, 2);
    must_append(*ledger, grant.segment, make_round(3));
    BOOST_TEST(last_by(Evidence::counters) == 2U);
    BOOST_TEST(syncs == 0);
    BOOST_TEST(last_by(Evidence::records) == 3U);
    BOOST_TEST(syncs == 1);
}

BOOST_AUTO_TEST_CASE(a_reader_gets_text_from_the_journal_if_the_output_lacks_it) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    BOOST_REQUIRE(ledger->write_record(grant.segment, make_round(2)).has_value());
    BOOST_REQUIRE(ledger->decide(grant.segment, {2}).has_value());
    must_sync(*ledger, grant.segment, 2);
    BOOST_TEST(folder.output() == text_up_to(1));
    BOOST_TEST(must_read(folder.path()) == text_up_to(2));
}

BOOST_AUTO_TEST_CASE(a_reader_tails_the_journal_across_new_and_trimmed_segments) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    FolderSource early{folder.path()};
    auto grant = must_grant(*ledger, 0);
    FolderSource sleeper{folder.path()};
    BOOST_TEST(must_read(sleeper) == "");
    for (std::uint64_t round = 1; round <= 4; ++round) {
        must_append(*ledger, grant.segment, make_round(round));
        grant = must_grant(*ledger, grant.epoch.value);
        BOOST_TEST(must_read(early) == text_up_to(round));
    }
    must_append(*ledger, grant.segment, make_round(5));
    must_sync(*ledger, grant.segment, 5);
    must_checkpoint(*ledger, 5);
    BOOST_REQUIRE(folder.numbers("journal").front() > 2);
    BOOST_TEST(must_read(early) == text_up_to(5));
    BOOST_TEST(must_read(sleeper) == text_up_to(5));
    BOOST_TEST(must_read(folder.path()) == text_up_to(5));
}

BOOST_AUTO_TEST_CASE(a_reader_gets_text_from_the_journal_if_a_reboot_lost_it) {
    const TestFolder folder;
    auto options = options_for(folder);
    options.boot = boot('x');
    {
        auto ledger = must_open(options);
        const auto grant = must_grant(*ledger, 0);
        for (std::uint64_t round = 1; round <= 3; ++round) {
            must_append(*ledger, grant.segment, make_round(round));
            must_sync(*ledger, grant.segment, round);
            if (round == 1) must_checkpoint(*ledger, 1);
        }
    }
    fs::resize_file(folder.path() / "output.txt", text_up_to(1).size() + 3);
    FolderSource source{folder.path()};
    BOOST_TEST(must_read(source) == text_up_to(3));
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 1);
    must_append(*ledger, grant.segment, make_round(4));
    must_sync(*ledger, grant.segment, 4);
    BOOST_TEST(must_read(source) == text_up_to(4));
}

BOOST_AUTO_TEST_CASE(a_search_matches_a_full_scan_even_if_clocks_went_backwards) {
    ANEL_LOG_SEED();
    testing::Dice dice{testing::seed()};
    const TestFolder folder;
    Writer writer{folder.path(), 2000};
    std::vector<WallTime> times;  // of each message
    WallTime now = 500;
    for (int round = 1; round <= 150; ++round) {
        now = dice.once_in(25) ? 1 + static_cast<WallTime>(dice.roll(1000)) : now + static_cast<WallTime>(dice.roll(9));
        const auto messages = dice.roll(4);
        writer.add(messages, now);
        times.insert(times.end(), messages, now);
        if (round == 50 || round == 120) writer.trim();
    }
    writer.sync();
    FolderSource source{folder.path()};
    for (int turn = 0; turn < 300; ++turn) {
        const WallTime since = times[dice.roll(times.size())] - static_cast<WallTime>(dice.roll(2));
        const Search search{dice.once_in(4) ? 0 : since,
                            dice.once_in(4) ? 0 : since + 1 + static_cast<WallTime>(dice.roll(60))};
        Sequences expected;
        for (std::size_t at = 0; at < times.size(); ++at) {
            if (!search.is_early(times[at]) && !search.is_late(times[at])) expected.push_back(at + 1);
        }
        BOOST_REQUIRE(read_from(source, {.search = search}).sequences == expected);
        // Two runs that keep their cursor leave nothing out between them.
        const auto early = read_from(source, {.search = {.until = since}, .without_gaps = true});
        BOOST_REQUIRE(early.sequences == from_to(1, early.cursor.sequence.value));
        const std::uint64_t first = 1 + dice.roll(times.size());
        const std::uint64_t last = first + dice.roll(times.size() + 1 - first);
        BOOST_REQUIRE(read_from(source, {.start = Sequence{first}, .last = Sequence{last}}).sequences ==
                      from_to(first, last));
    }
}

BOOST_FIXTURE_TEST_CASE(a_deleted_output_file_becomes_readable_again_once_it_is_restored, FiveFiles) {
    FolderSource source{folder.path()};
    BOOST_TEST(must_read(source) == folder.output());
    const auto text = content_of(file(2));
    fs::remove(file(2));
    BOOST_TEST(read_from(source).sequences == from_to(1, 6));
    check_error(read_from(source), ReadFault::removed, "sequences 7 to 12 cannot be read: output.000002.txt", 13);
    BOOST_TEST(read({.start = Sequence{13}}).sequences == from_to(13, 30));
    std::ofstream{file(2)} << text;
    BOOST_TEST(read_from(source).sequences == from_to(1, 30));
}

BOOST_FIXTURE_TEST_CASE(files_removed_on_purpose_are_an_error_only_for_a_reader_that_asks_for_them, FiveFiles) {
    const auto cursor = read({.last = Sequence{3}}).cursor;
    fs::remove(file(1));
    check_error(read(), ReadFault::removed, "sequences 1 to 6 cannot be read: output.000001.txt is not there", 7);
    remove_on_purpose(file(2));
    BOOST_TEST(must_read(folder.path()) == folder.output());
    check_error(read({.start = cursor}), ReadFault::removed, "sequences 4 to 12 cannot be read", 13);
    check_error(read({.start = Sequence{12}}), ReadFault::removed, "sequence 12 cannot be read", 13);
    check_error(read({.search = {.since = 2000}}), ReadFault::removed, "sequences 3 to 12 cannot be read", 13);
    check_error(read({.search = {.until = 2000}}), ReadFault::removed, "sequences 1 to 12 cannot be read", 13);
}

BOOST_FIXTURE_TEST_CASE(edited_or_truncated_text_is_reported_with_the_affected_sequences, FiveFiles) {
    change_byte(file(1), 160);
    BOOST_TEST(read().sequences == from_to(1, 2));
    check_error(read(), ReadFault::damaged, "sequences 3 to 4 cannot be read: output.000001.txt", 5);
    fs::resize_file(file(2), 150);
    check_error(read({.start = Sequence{5}}), ReadFault::damaged, "sequences 9 to 12 cannot be read", 13);
    fs::resize_file(folder.path() / "output.txt", 150);
    check_error(read({.start = Sequence{13}}), ReadFault::damaged, "sequences 27 to 30 cannot be read: output.txt", 31);
}

BOOST_FIXTURE_TEST_CASE(a_damaged_index_is_reported_by_readers_and_by_verify, FiveFiles) {
    change_byte(folder.path() / index_name(2), 56 + 9);
    BOOST_TEST(read().sequences == from_to(1, 8));
    check_error(read(), ReadFault::damaged, "sequences 9 to 10 cannot be read: .anel/index/2", 11);
    check_error(read({.search = {.since = 5000}}), ReadFault::damaged, "sequences 9 to 10", 11);
    BOOST_TEST(verify_ledger(folder.path())->difference.value_or("").starts_with(".anel/index/2 is damaged"));
    fs::remove(folder.path() / index_name(2));
    check_error(read(), ReadFault::damaged, "sequences 7 to 12 cannot be read: .anel/index/2", 13);
}

BOOST_FIXTURE_TEST_CASE(a_backup_can_be_searched_like_the_original, FiveFiles) {
    const TestFolder copy;
    BOOST_REQUIRE(backup(folder.path(), copy.path()));
    BOOST_TEST(read_from(copy.path(), {.search = {5000, 11'000}}).sequences == from_to(9, 22));
}

// Here, the ledger has the same id and sequence numbers as before, but different messages.
// Promise S7: one history.
BOOST_AUTO_TEST_CASE(a_cursor_is_rejected_if_its_round_was_rolled_back) {
    const TestFolder folder;
    const TestFolder snapshot;
    const auto copy_over = [](const fs::path& from, const fs::path& to) {
        fs::copy(from, to, fs::copy_options::recursive | fs::copy_options::overwrite_existing);
    };
    const auto write = [&](std::uint64_t messages, std::string_view payload) {
        Writer writer{folder.path()};
        writer.add(messages, 1000, payload);
        writer.sync();
    };
    FolderSource source{folder.path()};
    write(3, "kept");
    const auto early = read_from(source).cursor;
    copy_over(folder.path(), snapshot.path());
    write(2, "lost");
    const auto late = read_from(source).cursor;
    for (const auto* part : {".anel/journal", ".anel/checkpoint"}) fs::remove_all(folder.path() / part);
    copy_over(snapshot.path(), folder.path());
    check_error(read_from(source, {.start = late}), ReadFault::other_history, "a backup or a snapshot", 1);
    write(4, "anew");
    check_error(read_from(source, {.start = late}), ReadFault::other_history, "a backup or a snapshot", 1);
    BOOST_TEST(read_from(source, {.start = early}).sequences == from_to(4, 7));
}

// Promise S7: one history.
BOOST_FIXTURE_TEST_CASE(a_cursor_of_another_ledger_is_refused, FiveFiles) {
    const FiveFiles other;
    check_error(read({.start = other.read().cursor}), ReadFault::other_ledger, "the reader is at sequence 30", 0);
}

BOOST_AUTO_TEST_CASE(an_adoption_never_reuses_an_acked_sequence_for_different_text) {
    const TestFolder copy;
    {
        const FiveFiles original;
        BOOST_REQUIRE(backup(original.folder.path(), copy.path()));
    }
    change_byte(copy.path() / rotated_name(2), 150);  // in a payload
    const auto repaired = repair({.folder = copy.path(), .mode = RepairMode::adopt, .accept_loss = true, .boot = {}});
    BOOST_REQUIRE_MESSAGE(repaired.has_value(), error_text(repaired));
    const auto given = read_from(copy.path());
    BOOST_TEST(given.text.starts_with(content_of(copy.path() / rotated_name(1))));
    check_error(given, ReadFault::removed,
                "sequences 9 to 10 cannot be read: their loss was accepted in a restore or repair", 11);
    BOOST_TEST(read_from(copy.path(), {.start = Sequence{11}}).sequences == from_to(11, 30));
}

BOOST_AUTO_TEST_SUITE_END()
