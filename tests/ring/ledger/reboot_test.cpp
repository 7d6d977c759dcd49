// After a reboot, recovery trusts the records rather than the segment's counters.
#include <boost/test/unit_test.hpp>
#include <fstream>

#include "ring/ledger/journal/segment.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(reboots)

namespace {

LedgerOptions on(const TestFolder& folder, char boot_name) {
    auto options = options_for(folder);
    options.boot = boot(boot_name);
    return options;
}

/// What a power cut may leave: the words of a segment as they were synced some time before.
void set_words(const TestFolder& folder, std::uint64_t segment, std::uint64_t decided, std::uint64_t durable) {
    std::fstream file{folder.path() / ".anel/journal" / std::to_string(segment)};
    file.write(reinterpret_cast<const char*>(&decided), 8);
    file.write(reinterpret_cast<const char*>(&durable), 8);
}

/// Where the last record of the first segment begins. The file is longer than its records.
std::uint64_t last_record(const TestFolder& folder) {
    return content_of(folder.path() / ".anel/journal/1").rfind("ANLR");
}

/// Rounds 1 to 3, before the restart of the machine.
void decide_three(const TestFolder& folder) {
    auto ledger = must_open(on(folder, 'A'));
    const auto grant = must_grant(*ledger, 0);
    for (std::uint64_t round = 1; round <= 3; ++round) {
        must_append(*ledger, grant.segment, make_round(round));
    }
}

}  // namespace

BOOST_AUTO_TEST_CASE(recovery_after_a_reboot_trusts_the_records_rather_than_the_decided_counter) {
    const TestFolder folder;
    decide_three(folder);
    set_words(folder, 1, 1, 1);
    auto ledger = must_open(on(folder, 'B'));
    BOOST_TEST(ledger->read({0})->tip.round.value == 3U);
    const auto grant = must_grant(*ledger, 1);
    BOOST_TEST(grant.segment.value == 2U);
    must_append(*ledger, grant.segment, make_round(4));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3) + text_of(4));
    BOOST_TEST(ledger->segment_state({1})->durable.value == 3U);
}

// Regression: a read error is mistaken for the end of the records.
BOOST_AUTO_TEST_CASE(a_read_error_is_never_mistaken_for_the_end_of_the_records) {
    int failures = 0;
    for (int read = 1; read < 100; ++read) {
        BOOST_TEST_CONTEXT("read " << read << " of a record fails") {
            const TestFolder folder;
            decide_three(folder);
            set_words(folder, 1, 1, 0);
            auto granted = [&]() -> Result<Grant> {
                const ArmedFailPoints armed{"record.read=error:EIO@" + std::to_string(read)};
                auto ledger = FileLedger::open(on(folder, 'B'));
                return ledger ? (*ledger)->read({0}).and_then([&](const History& history) {
                    BOOST_TEST(history.tip.round.value == 3U);
                    return (*ledger)->grant({1});
                })
                              : std::unexpected<Error>{ledger.error()};
            }();
            auto ledger = must_open(on(folder, 'B'));
            BOOST_TEST(ledger->read({0})->tip.round.value == 3U);
            BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3));
            if (granted) break;
            BOOST_TEST((granted.error().code == ErrorCode::io_failed), granted.error().message());
            ++failures;
        }
    }
    BOOST_TEST(failures > 5);
}

BOOST_AUTO_TEST_CASE(nothing_is_decided_in_a_segment_from_an_earlier_boot) {
    const TestFolder folder;
    {
        auto ledger = must_open(on(folder, 'A'));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
    }
    auto ledger = must_open(on(folder, 'B'));
    BOOST_TEST((ledger->write_record({1}, make_round(2)).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST((ledger->rotate({1}, {1}, std::nullopt).error().code == ErrorCode::epoch_must_end));
}

BOOST_AUTO_TEST_CASE(recovery_reports_damage_if_a_durable_round_is_missing) {
    const TestFolder folder;
    {
        auto ledger = must_open(on(folder, 'A'));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_append(*ledger, grant.segment, make_round(2));
        must_sync(*ledger, grant.segment, 2);
    }
    overwrite(folder.path() / ".anel/journal/1", last_record(folder) + record_header_bytes + 50, "rotten");
    const auto history = FileLedger::open(on(folder, 'B')).and_then([](auto ledger) { return ledger->read({0}); });
    BOOST_REQUIRE(!history);
    BOOST_TEST((history.error().code == ErrorCode::ledger_damaged));
}

// Regression: a candidate computes the end of the output, freezes, and uses that offset after others have written more.
// Promise S5: bytes never change.
BOOST_AUTO_TEST_CASE(after_a_reboot_unacked_trailing_text_is_overwritten_with_spaces) {
    const TestFolder folder;
    {
        auto ledger = must_open(on(folder, 'A'));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_append(*ledger, grant.segment, make_round(2));
    }
    // The record of round 2 never reached the disk, its output did.
    std::filesystem::resize_file(folder.path() / ".anel/journal/1", last_record(folder));
    auto ledger = must_open(on(folder, 'B'));
    auto grant = must_grant(*ledger, 1);
    const std::string blank = std::string(text_of(2).size() - 1, ' ') + "\n";
    BOOST_TEST(folder.output() == text_of(1) + blank);
    must_append(*ledger, grant.segment, make_round(2, "new"));
    BOOST_TEST(folder.output() == text_of(1) + blank + text_of(2, "new"));
    auto report = verify_ledger(folder.path());
    BOOST_TEST(!report->difference);
    BOOST_TEST(report->filler_lines == 1U);
    const auto explanation = "blank filler: 1 line (" + std::to_string(blank.size()) + " bytes) left by power cuts";
    BOOST_TEST(std::ranges::count(describe(*report), explanation) == 1);
    must_checkpoint(*ledger, 2);
    report = verify_ledger(folder.path());
    BOOST_TEST(!report->difference);
    // Who recovers again writes the same.
    ledger = must_open(on(folder, 'C'));
    static_cast<void>(must_grant(*ledger, 2));
    BOOST_TEST(folder.output() == text_of(1) + blank + text_of(2, "new"));
}

BOOST_AUTO_TEST_CASE(recovery_rewrites_all_output_since_the_last_checkpoint) {
    const TestFolder folder;
    {
        auto ledger = must_open(on(folder, 'A'));
        auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_checkpoint(*ledger, 1);
        must_append(*ledger, grant.segment, make_round(2));
        auto next = ledger->rotate(grant.segment, {2}, std::nullopt);
        must_append(*ledger, *next, make_round(3));
        must_append(*ledger, *next, make_round(4));
    }
    std::filesystem::resize_file(folder.path() / "output.txt", text_of(1).size() + 5);
    {
        // The first candidate dies before it has made its segment; the second does it all again.
        BOOST_TEST(run_in_child([&] {
                       auto ledger = FileLedger::open(on(folder, 'B'));
                       static_cast<void>(fail_points::arm("grant.before_link=exit"));
                       return (*ledger)->grant({1}) ? 1 : 2;
                   }) == 77);
    }
    std::filesystem::resize_file(folder.path() / "output.txt", text_of(1).size() + 5);
    auto ledger = must_open(on(folder, 'B'));
    static_cast<void>(must_grant(*ledger, 1));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3) + text_of(4));
}

// Promise S5: bytes never change.
BOOST_AUTO_TEST_CASE(the_next_candidate_blanks_out_unacked_text_if_the_previous_one_died) {
    const TestFolder folder;
    {
        auto ledger = must_open(on(folder, 'A'));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
    }
    overwrite(folder.path() / "output.txt", text_of(1).size(), "leftover");
    BOOST_TEST(run_in_child([&] {
                   auto ledger = FileLedger::open(on(folder, 'B'));
                   static_cast<void>(fail_points::arm("grant.linked=exit"));
                   return (*ledger)->grant({1}) ? 1 : 2;
               }) == 77);
    BOOST_TEST(folder.output() == text_of(1) + "leftover");
    auto ledger = must_open(on(folder, 'B'));
    const auto grant = must_grant(*ledger, 2);
    BOOST_TEST(grant.segment.value == 3U);
    BOOST_TEST(folder.output() == text_of(1) + "       \n");
    must_append(*ledger, grant.segment, make_round(2));
    BOOST_TEST(!verify_ledger(folder.path())->difference);
}

// Regression: a fenced holder's valid record is counted although it comes after the segment's final count.
// Promise S1: one writer.
BOOST_AUTO_TEST_CASE(recovery_ignores_a_record_that_a_fenced_holder_wrote_too_late) {
    const TestFolder folder;
    {
        auto stale = must_open(on(folder, 'A'));
        const auto old = must_grant(*stale, 0);
        must_append(*stale, old.segment, make_round(1));
        BOOST_REQUIRE(stale->write_record(old.segment, make_round(2, "stale")).has_value());
        auto other = must_open(on(folder, 'A'));
        // The record is complete only after the grant.
        const auto begin = last_record(folder);
        overwrite(folder.path() / ".anel/journal/1", begin, "....");
        const auto grant = must_grant(*other, 1);
        overwrite(folder.path() / ".anel/journal/1", begin, "ANLR");
        must_append(*other, grant.segment, make_round(2, "new"));
    }
    auto ledger = must_open(on(folder, 'B'));
    static_cast<void>(must_grant(*ledger, 2));
    BOOST_TEST(ledger->read({0})->rounds.size() == 2U);
    BOOST_TEST(folder.output() == text_of(1) + text_of(2, "new"));
}

// Regression: one descriptor consumes a sync error, and another one then reports the data as durable.
BOOST_AUTO_TEST_CASE(a_node_rewrites_inherited_records_before_it_syncs_them) {
    const TestFolder folder;
    std::uint64_t segment = 0;
    {
        auto ledger = must_open(on(folder, 'A'));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_sync(*ledger, grant.segment, 1);
        must_append(*ledger, grant.segment, make_round(2));
        must_append(*ledger, grant.segment, make_round(3));
        segment = grant.segment.value;
    }
    std::vector<std::string> calls;
    const Intercept recorder{before_each([&](const FileCall& call) {
        if (call.kind == FileCall::write) calls.push_back("write " + std::to_string(call.offset));
        if (syncs_records(call)) calls.emplace_back("sync");
    })};
    auto ledger = must_open(on(folder, 'A'));
    calls.clear();
    must_sync(*ledger, {segment}, 3);
    ledger.reset();
    BOOST_REQUIRE(calls.size() == 2U);
    BOOST_TEST(calls[0].starts_with("write"));  // both records at once
    BOOST_TEST(calls[1] == "sync");
}

BOOST_AUTO_TEST_SUITE_END()
