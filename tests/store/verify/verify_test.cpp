// Verification detects differences between the output and the ledger, and reports their location.
#include <sys/wait.h>

#include <boost/test/unit_test.hpp>
#include <csignal>
#include <fstream>

#include "common/files/io/env.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/fail_points/fail_points.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(verification)

namespace {
VerifyReport must_verify(const TestFolder& folder) {
    auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    return *report;
}

/// Four rounds of more than half a MiB each, below the journal. @return the segment for the next one.
SegmentNumber fill_below_the_journal(FileLedger& ledger) {
    auto segment = must_grant(ledger, 0).segment;
    for (std::uint64_t round = 1; round <= 4; ++round) {
        must_append(ledger, segment, make_round(round, "a", 600'000));
        segment = *ledger.rotate(segment, {round}, std::nullopt);
    }
    must_checkpoint(ledger, 4);
    return segment;
}

void put(const std::filesystem::path& path, std::uint64_t offset, char value) {
    std::fstream file{path};
    file.seekp(static_cast<std::streamoff>(offset));
    file.put(value);
}
}  // namespace

BOOST_AUTO_TEST_CASE(a_running_ledger_passes_verification) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    BOOST_TEST(!must_verify(folder).difference);
    const auto grant = must_grant(*ledger, 0);
    for (std::uint64_t round = 1; round <= 3; ++round) {
        must_append(*ledger, grant.segment, make_round(round));
    }
    const auto report = must_verify(folder);
    BOOST_TEST(!report.difference);
    BOOST_TEST(report.rounds == 3U);
    BOOST_TEST(report.messages == 3U);
    BOOST_TEST(report.exact_from == 0U);
    BOOST_TEST(report.output_bytes == folder.output().size());
    BOOST_TEST(describe(report).back() == "clean: output and ledger agree");
}

BOOST_AUTO_TEST_CASE(a_decided_round_whose_text_is_not_written_yet_is_not_an_error) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    BOOST_REQUIRE(ledger->write_record(grant.segment, make_round(2)).has_value());
    BOOST_REQUIRE(ledger->decide(grant.segment, {2}).has_value());
    const auto report = must_verify(folder);
    BOOST_TEST(!report.difference);
    BOOST_TEST(report.last_round_pending);
}

BOOST_AUTO_TEST_CASE(verify_tolerates_unwritten_text_while_a_grant_is_in_progress) {
    const TestFolder folder;
    const auto grant_until = [&](const char* fail_point) {
        return run_in_child([&] {
            const ArmedFailPoints armed{fail_point};
            (void)must_grant(*must_open(options_for(folder)), 1);
            return 0;
        });
    };
    // A paused holder writes its record after the segment has been sealed.
    const int holder = start_process([&] {
        auto ledger = must_open(options_for(folder));
        must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
        const ArmedFailPoints armed{"record.write=stop"};
        return append(*ledger, {1}, make_round(2)) ? 1 : 0;
    });
    BOOST_REQUIRE(::waitpid(holder, nullptr, WUNTRACED) == holder);
    BOOST_REQUIRE(grant_until("grant.sealed=exit") == 77);
    ::kill(holder, SIGCONT);
    BOOST_REQUIRE(wait_process(holder) == 0);
    BOOST_REQUIRE(grant_until("grant.linked=exit") == 77);
    const auto interrupted = must_verify(folder);
    BOOST_TEST(!interrupted.difference);
    BOOST_TEST(interrupted.last_round_pending);
    (void)must_grant(*must_open(options_for(folder)), 2);
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
    std::filesystem::resize_file(folder.path() / "output.txt", text_of(1).size());
    BOOST_TEST(must_verify(folder).difference.has_value());
}

BOOST_AUTO_TEST_CASE(a_single_changed_byte_in_the_output_is_detected) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    must_append(*ledger, grant.segment, make_round(2));
    put(folder.path() / "output.txt", 17, '!');
    const auto report = must_verify(folder);
    BOOST_REQUIRE(report.difference.has_value());
    BOOST_TEST(report.difference->starts_with(
        "sequence 1: byte 17 of the output differs from what round 1 wrote there: stop all "
        "nodes and run anel repair /"));
}

BOOST_AUTO_TEST_CASE(the_last_round_may_be_incomplete_but_must_not_contain_wrong_bytes) {
    const TestFolder folder;
    const auto output = folder.path() / "output.txt";
    auto ledger = must_open(options_for(folder));
    must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
    for (const auto bytes : {text_of(1).size(), text_of(1).size() / 2}) {
        std::filesystem::resize_file(output, bytes);
        put(output, 3, '\0');
        const auto unfinished = must_verify(folder);
        BOOST_TEST(!unfinished.difference);
        BOOST_TEST(unfinished.last_round_pending);
        put(output, 3, '!');
        const auto edited = must_verify(folder);
        BOOST_TEST(
            edited.difference.value_or("").starts_with("sequence 1: byte 3 of the output differs from what round 1"));
        BOOST_TEST(!edited.last_round_pending);
    }
}

BOOST_AUTO_TEST_CASE(the_last_round_may_contain_any_bytes_after_a_power_cut) {
    const TestFolder folder;
    auto options = options_for(folder);
    options.boot = boot('A');
    auto ledger = must_open(options);
    must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
    put(folder.path() / "output.txt", 3, '!');
    const auto report = must_verify(folder);
    BOOST_TEST(!report.difference);
    BOOST_TEST(report.last_round_pending);
}

BOOST_AUTO_TEST_CASE(verify_reports_the_sequences_of_edited_text_older_than_the_journal) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    (void)fill_below_the_journal(*ledger);
    BOOST_TEST(!must_verify(folder).difference);
    for (const auto offset : {10U, 700'000U, 2'200'000U}) put(folder.path() / "output.txt", offset, '!');
    const auto report = must_verify(folder);
    BOOST_REQUIRE(report.findings.size() == 2U);
    BOOST_TEST(report.difference.value().starts_with(
        "sequences 1 to 2 cannot be read: output.txt was changed in bytes 0 to 1200164: run anel repair /"));
    BOOST_TEST(describe(report).front().starts_with("sequence 4 cannot be read"));
}

BOOST_AUTO_TEST_CASE(bytes_between_rounds_are_checked_even_after_the_journal_is_trimmed) {
    const TestFolder folder;
    const auto output = folder.path() / "output.txt";
    auto options = options_for(folder);
    options.adopt = true;
    for (std::uint64_t round = 1; round <= 3; ++round) {
        std::ofstream{output, std::ios::app} << (round == 1 ? "adopted" : "torn");
        options.boot = boot(static_cast<char>('A' + round));
        auto ledger = must_open(options);
        const auto segment = must_grant(*ledger, round - 1).segment;
        must_append(*ledger, segment, make_round(round));
        BOOST_REQUIRE(ledger->rotate(segment, {round}, std::nullopt));
        must_checkpoint(*ledger, round);
    }
    const auto text = folder.output();
    BOOST_TEST(text == "adopted\n" + text_of(1) + "   \n" + text_of(2) + "   \n" + text_of(3));
    BOOST_TEST(must_verify(folder).exact_from == text.size());
    for (std::size_t at = 0; at < text.size(); ++at) {
        put(output, at, text[at] == '\n' ? ' ' : '\n');
        BOOST_CHECK_MESSAGE(must_verify(folder).has(FindingKind::changed), "byte " << at);
        put(output, at, text[at]);
    }
    BOOST_TEST(!must_verify(folder).difference);
}

// Regression: the appended message is mistaken for text that the ring wrote during verification.
BOOST_AUTO_TEST_CASE(an_externally_appended_message_is_detected_whether_or_not_the_ring_is_running) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
    std::ofstream{folder.path() / "output.txt", std::ios::app} << text_of(2);
    BOOST_TEST(must_verify(folder).difference.has_value());
    ledger.reset();
    BOOST_TEST(must_verify(folder).difference.value_or("").starts_with(
        "the output has 82 bytes after the last round, and they match no journal record"));
}

BOOST_AUTO_TEST_CASE(verify_tolerates_an_undecided_record_while_the_journal_is_trimmed) {
    const TestFolder folder;
    static_cast<void>(wait_process(start_process([&] {
        auto holder = must_open(options_for(folder));
        const auto segment = must_grant(*holder, 0).segment;
        static_cast<void>(fail_points::arm("decide.before=exit"));
        must_append(*holder, segment, make_round(1, "late", 20'000));
        return 0;
    })));
    struct SleepHook : Env {
        std::function<void()> act;
        SleepHook() { set_env(this); }
        ~SleepHook() override { set_env(nullptr); }
        void sleep(std::chrono::nanoseconds) override {
            if (act) std::exchange(act, {})();
        }
    } waiting;
    waiting.act = [&] {
        put(folder.path() / ".anel/journal/1", 20'000, '!');  // as if the grant had come before the record
        auto ledger = must_open(options_for(folder));
        auto segment = must_grant(*ledger, 1).segment;
        for (std::uint64_t round = 1; round <= 3; ++round) {
            must_append(*ledger, segment, make_round(round));
            segment = ledger->rotate(segment, {round}, std::nullopt).value();
            must_checkpoint(*ledger, round);
        }
    };
    BOOST_TEST(must_verify(folder).difference.value_or("") == "");
    BOOST_TEST((!waiting.act && !std::filesystem::exists(folder.path() / ".anel/journal/2")));
}

BOOST_AUTO_TEST_CASE(verifying_only_the_journal_ignores_older_output) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto segment = fill_below_the_journal(*ledger);
    must_append(*ledger, segment, make_round(5));
    must_append(*ledger, segment, make_round(6));
    put(folder.path() / "output.txt", 1'200'000, '!');
    auto report = verify_ledger(folder.path(), VerifyScope::journal);
    BOOST_REQUIRE(report.has_value());
    BOOST_TEST(!report->difference);
    BOOST_TEST(report->checked_from == report->exact_from);
    BOOST_TEST(report->rounds > 0U);
    put(folder.path() / "output.txt", folder.output().size() - make_round(6).text.size() - 2, '!');
    report = verify_ledger(folder.path(), VerifyScope::journal);
    BOOST_REQUIRE(report.has_value());
    BOOST_TEST(report->difference.has_value());
}

BOOST_AUTO_TEST_CASE(a_message_that_was_written_twice_is_detected) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    auto twice = make_round(2);
    twice.changes = make_round(1).changes;
    must_append(*ledger, grant.segment, twice);
    const auto report = must_verify(folder);
    BOOST_REQUIRE(report.difference.has_value());
    BOOST_TEST(report.difference->starts_with("round 2: it has 1 message, but the client sessions account for 0"));
}

BOOST_AUTO_TEST_CASE(a_damaged_record_is_detected) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    put(folder.path() / ".anel/journal/1", 8192 + 180, '!');
    BOOST_TEST(must_verify(folder).difference.has_value());
}

BOOST_AUTO_TEST_CASE(a_checkpoint_with_damaged_sessions_is_detected) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    (void)fill_below_the_journal(*ledger);
    const auto checkpoint = folder.path() / ".anel/checkpoint/4";
    put(checkpoint, std::filesystem::file_size(checkpoint) - 1, '!');
    BOOST_TEST(must_verify(folder).difference.value_or("").starts_with("the newest checkpoint in "));
}

BOOST_AUTO_TEST_CASE(a_folder_without_a_ledger_cannot_be_verified) {
    const TestFolder folder;
    BOOST_TEST((verify_ledger(folder.path()).error().code == ErrorCode::folder_unusable));
    BOOST_TEST((verify_ledger(folder.path() / "missing").error().code == ErrorCode::folder_unusable));
}

BOOST_AUTO_TEST_SUITE_END()
