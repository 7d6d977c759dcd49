// `anel repair` restores or adopts a folder that another program has changed, so that the ring can continue.
#include <fcntl.h>

#include <algorithm>
#include <boost/test/unit_test.hpp>
#include <format>
#include <fstream>

#include "ring/core/sessions.hpp"
#include "store/backup/backup.hpp"
#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(repairs)

namespace {

using enum FindingKind;

constexpr std::size_t large = 600'000;

/// Rounds 1 to 4, each in a segment of its own; the journal below round 3 is trimmed.
void make_long_ledger(const TestFolder& folder) {
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    for (std::uint64_t round = 1; round <= 4; ++round) {
        must_append(*ledger, segment, make_round(round, "a", large));
        must_sync(*ledger, segment, round);
        if (round == 3) {
            must_checkpoint(*ledger, 3);
        }
        segment = *ledger->rotate(segment, {round}, std::nullopt);
    }
}
std::string long_output() {
    std::string text;
    for (std::uint64_t round = 1; round <= 4; ++round) {
        text += text_of(round, "a", large);
    }
    return text;
}
const std::uint64_t third = 3 * text_of(1, "a", large).size();  ///< where round 4 begins

RepairOptions options_of(const TestFolder& folder, RepairMode mode) {
    RepairOptions options;
    options.folder = folder.path();
    options.mode = mode;
    return options;
}
RepairReport must_repair(const TestFolder& folder, RepairMode mode = RepairMode::rewrite) {
    auto report = repair(options_of(folder, mode));
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    return *report;
}
VerifyReport must_be_clean(const TestFolder& folder) {
    auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    return *report;
}
/// Starts a new epoch, which appends one more round.
void write_next_round(const TestFolder& folder, std::uint64_t round, const std::string& before,
                      std::optional<BootId> boot_id = {}) {
    auto options = options_for(folder);
    options.boot = boot_id;
    auto ledger = must_open(options);
    const auto tip = ledger->read({0})->tip;
    BOOST_REQUIRE(tip.round.value == round - 1);
    BOOST_REQUIRE(tip.sequence.value == round - 1);
    const auto grant = must_grant(*ledger, tip.epoch.value);
    must_append(*ledger, grant.segment, make_round(round, "b"));
    BOOST_TEST((folder.output() == before + text_of(round, "b")));
    must_be_clean(folder);
    must_checkpoint(*ledger, round);
    must_be_clean(folder);
}
void put(const TestFolder& folder, std::uint64_t offset, std::string_view text) {
    std::fstream file{folder.path() / "output.txt"};
    file.seekp(static_cast<std::streamoff>(offset));
    file.write(text.data(), static_cast<std::streamsize>(text.size()));
}
/// As cp does: other files with the same bytes.
void copy_over(const fs::path& from, const fs::path& to) {
    fs::remove_all(to);
    // The numbers of the files that went must not come back to the new ones.
    const std::ofstream held{to.string() + ".held"};
    fs::copy(from, to, fs::copy_options::recursive);
    fs::remove(to.string() + ".held");
}
void copy_folder(const TestFolder& from, const TestFolder& to) {
    for (const char* name : {".anel", "output.txt"}) {
        copy_over(from.path() / name, to.path() / name);
    }
}
Error refusal(const TestFolder& folder) {
    auto ledger = FileLedger::open(options_for(folder));
    BOOST_REQUIRE(!ledger);
    return ledger.error();
}

/// The .anel of an older copy beside an output.txt that has one round more, and some text behind that.
void restore_older_ledger(const TestFolder& folder, std::string_view end) {
    make_long_ledger(folder);
    const TestFolder backup;
    copy_folder(folder, backup);
    {
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 1);
        must_append(*ledger, grant.segment, make_round(5));
    }
    std::ofstream{folder.path() / "output.txt", std::ios::app} << "no line feed" << end;
    copy_over(backup.path() / ".anel", folder.path() / ".anel");
}

}  // namespace

BOOST_AUTO_TEST_CASE(repairing_an_intact_folder_does_nothing) {
    const TestFolder folder;
    make_long_ledger(folder);
    for (const auto mode : {RepairMode::rewrite, RepairMode::adopt}) {
        const auto report = must_repair(folder, mode);
        BOOST_TEST(report.ranges(differs).empty());
        BOOST_TEST(!report.needs_adoption());
        BOOST_TEST(!report.adopted);
        BOOST_TEST(describe(report, options_of(folder, mode)).back() == "nothing to do");
    }
    BOOST_TEST(!fs::exists(folder.path() / ".anel.old-1"));
    write_next_round(folder, 5, long_output());
}

BOOST_AUTO_TEST_CASE(a_repair_restores_text_from_the_journal_and_reports_the_bytes) {
    const TestFolder folder;
    make_long_ledger(folder);
    put(folder, third + 100, "edited");
    fs::resize_file(folder.path() / "output.txt", third + 5000);
    const auto options = options_of(folder, RepairMode::rewrite);
    const std::vector<ByteRange> expected{{third + 100, third + 106}, {third + 5000, long_output().size()}};
    const auto dry = preview_repair(options);
    BOOST_TEST(fs::file_size(folder.path() / "output.txt") == third + 5000);
    BOOST_TEST(describe(*dry, options).back() == "can be repaired");
    // One record was cut and edited: from the first to behind the last byte that differs.
    BOOST_REQUIRE(dry->ranges(differs).size() == 1U);
    BOOST_TEST((dry->ranges(differs)[0] == ByteRange{expected[0].begin, expected[1].end}));
    const auto report = must_repair(folder);
    BOOST_TEST((report.ranges(differs) == dry->ranges(differs)));
    BOOST_TEST(!report.needs_adoption());
    BOOST_TEST((folder.output() == long_output()));
    write_next_round(folder, 5, long_output());
}

BOOST_AUTO_TEST_CASE(a_repair_and_a_node_cannot_run_at_the_same_time) {
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        auto report = repair(options_of(folder, RepairMode::rewrite));
        BOOST_REQUIRE(!report);
        BOOST_TEST((report.error().code == ErrorCode::folder_unusable));
        BOOST_TEST(report.error().message().find(std::format("process {}", ::getpid())) != std::string::npos,
                   report.error().message());
        BOOST_TEST(preview_repair(options_of(folder, RepairMode::rewrite)).has_value());
    }
    static_cast<void>(must_repair(folder));
    const auto locked = DataFolder::open(folder.path(), Intent::repair);
    BOOST_REQUIRE(locked.has_value());
    const auto error = refusal(folder);
    BOOST_TEST((error.code == ErrorCode::folder_unusable));
    BOOST_TEST(error.message().find("anel repair or migrate is running") != std::string::npos, error.message());
}

BOOST_AUTO_TEST_CASE(an_adopted_copy_of_a_folder_continues_its_sequence_numbers) {
    const TestFolder original;
    make_long_ledger(original);
    const TestFolder copy;
    copy_folder(original, copy);
    const auto error = refusal(copy);
    BOOST_TEST((error.code == ErrorCode::modified_externally));
    BOOST_TEST(error.message().find("anel repair --adopt " + copy.path().string()) != std::string::npos,
               error.message());
    const auto plain = must_repair(copy);
    BOOST_TEST(plain.needs_adoption());
    BOOST_TEST(!plain.adopted);
    BOOST_TEST(plain.ranges(differs).empty());
    const auto adopted = must_repair(copy, RepairMode::adopt);
    BOOST_TEST(adopted.old_ledger.value() == ".anel.old-1");
    BOOST_TEST(fs::exists(copy.path() / ".anel.old-1/ledger"));
    BOOST_TEST(must_be_clean(copy).adopted_bytes == long_output().size());
    BOOST_TEST(!must_repair(copy, RepairMode::adopt).adopted);
    write_next_round(copy, 5, long_output());
    // The original is not touched by that, and goes on by itself.
    write_next_round(original, 5, long_output());
}

BOOST_AUTO_TEST_CASE(a_repair_can_accept_edits_of_text_older_than_the_journal) {
    const TestFolder folder;
    make_long_ledger(folder);
    put(folder, 700'000, "edited");
    put(folder, third + 10, "edited");
    auto text = long_output();
    auto plain = must_repair(folder);
    BOOST_TEST((plain.ranges(differs) == std::vector<ByteRange>{{third + 10, third + 16}}));
    BOOST_TEST((plain.ranges(changed) == std::vector<ByteRange>{{third / 3, 2 * third / 3}}));
    BOOST_TEST(plain.needs_adoption());
    BOOST_TEST(verify_ledger(folder.path())->difference.has_value());
    const auto report = must_repair(folder, RepairMode::adopt);
    BOOST_TEST(report.ranges(differs).empty());
    BOOST_TEST(report.adopted);
    must_be_clean(folder);
    text.replace(700'000, 6, "edited");
    write_next_round(folder, 5, text);
    put(folder, 700'000, "again!");
    BOOST_TEST(
        verify_ledger(folder.path())->difference->starts_with("output.txt was changed in bytes 600082 to 1200164"));
    BOOST_TEST((must_repair(folder).ranges(changed) == std::vector<ByteRange>{{third / 3, 2 * third / 3}}));
    BOOST_TEST(must_repair(folder, RepairMode::adopt).old_ledger.value() == ".anel.old-2");
    must_be_clean(folder);
}

BOOST_AUTO_TEST_CASE(a_repair_replaces_permanently_lost_text_with_spaces) {
    const TestFolder folder;
    make_long_ledger(folder);
    fs::resize_file(folder.path() / "output.txt", 1'000'000);
    const auto begin = 2 * text_of(1, "a", large).size();  // of what the journal has
    const auto plain = must_repair(folder);
    BOOST_TEST((plain.ranges(lost) == std::vector<ByteRange>{{1'000'000, begin}}));
    BOOST_TEST(plain.ranges(changed).empty());
    BOOST_TEST((plain.ranges(unchecked) == std::vector<ByteRange>{{third / 3, 1'000'000}}));
    BOOST_TEST(fs::file_size(folder.path() / "output.txt") == 1'000'000U);
    const auto report = must_repair(folder, RepairMode::adopt);
    BOOST_TEST(report.adopted);
    auto text = long_output();
    text.replace(1'000'000, begin - 1'000'000, std::string(begin - 1'000'001, ' ') + "\n");
    BOOST_TEST((folder.output() == text));
    must_be_clean(folder);
    write_next_round(folder, 5, text);
}

BOOST_AUTO_TEST_CASE(a_repair_recreates_a_missing_output_if_the_journal_has_all_of_it) {
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_append(*ledger, grant.segment, make_round(2));
    }
    fs::remove(folder.path() / "output.txt");
    BOOST_TEST(refusal(folder).message().find("is missing") != std::string::npos);
    const auto plain = must_repair(folder);
    BOOST_TEST(plain.has(output_missing));
    BOOST_TEST(plain.ranges(lost).empty());
    BOOST_TEST(!fs::exists(folder.path() / "output.txt"));
    const auto report = must_repair(folder, RepairMode::adopt);
    BOOST_TEST(report.ranges(lost).empty());
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
    write_next_round(folder, 3, text_of(1) + text_of(2));
}

BOOST_AUTO_TEST_CASE(a_repair_keeps_output_text_that_is_newer_than_a_restored_ledger) {
    for (const std::string_view end : {"\n", ""}) {
        const TestFolder folder;
        restore_older_ledger(folder, end);
        BOOST_TEST(refusal(folder).message().find(".anel was copied or restored") != std::string::npos);
        const auto before = folder.output();
        const auto report = must_repair(folder, RepairMode::adopt);
        BOOST_TEST((report.ranges(trailing) == std::vector{ByteRange{long_output().size(), before.size()}}));
        const auto whole = before + (end.empty() ? "\n" : "");
        BOOST_TEST(folder.output() == whole);
        write_next_round(folder, 5, whole);
        write_next_round(folder, 6, whole + text_of(5, "b"));
    }
}

BOOST_AUTO_TEST_CASE(a_second_adoption_preserves_the_text_that_the_first_one_kept) {
    for (const auto& later : {std::optional<BootId>{}, std::optional{boot('B')}}) {
        const TestFolder folder;
        restore_older_ledger(folder, "");
        const auto before = folder.output() + "\n";
        static_cast<void>(must_repair(folder, RepairMode::adopt));
        for (int again = 0; again < 2; ++again) {
            fs::remove(folder.path() / index_name(1));
            auto options = options_of(folder, RepairMode::adopt);
            options.boot = later;
            const auto report = repair(options);
            BOOST_REQUIRE_MESSAGE(report, error_text(report));
            BOOST_TEST(report->adopted);
            BOOST_TEST(folder.output() == before);
        }
        write_next_round(folder, 5, before, later);
    }
}

BOOST_AUTO_TEST_CASE(a_repair_detects_changes_to_adopted_text_before_the_ring_has_resumed) {
    const TestFolder folder;
    restore_older_ledger(folder, "\n");
    auto text = folder.output();
    static_cast<void>(must_repair(folder, RepairMode::adopt));
    must_be_clean(folder);
    put(folder, text.size() - 8, "edited");
    BOOST_TEST(verify_ledger(folder.path())->difference.has_value());
    BOOST_TEST(!must_repair(folder).ranges(changed).empty());
    BOOST_TEST(must_repair(folder, RepairMode::adopt).adopted);
    must_be_clean(folder);
    fs::resize_file(folder.path() / "output.txt", text.size() - 7);
    BOOST_TEST(refusal(folder).message().find("was shortened to") != std::string::npos);
    BOOST_TEST((must_repair(folder).ranges(lost) == std::vector{ByteRange{text.size() - 7, text.size()}}));
    static_cast<void>(must_repair(folder, RepairMode::adopt));
    text.replace(text.size() - 8, 8, "e      \n");
    BOOST_TEST((folder.output() == text));
    must_be_clean(folder);
    write_next_round(folder, 5, text);
}

BOOST_AUTO_TEST_CASE(a_repair_keeps_every_session) {
    const TestFolder original;
    make_long_ledger(original);
    const TestFolder copy;
    copy_folder(original, copy);
    const auto sessions_of = [](const TestFolder& folder) {
        auto ledger = must_open(options_for(folder));
        auto history = ledger->read({0});
        BOOST_REQUIRE(history.has_value());
        SessionTable table;
        if (history->snapshot) table.reset(*history->snapshot);
        for (const auto& round : history->rounds) {
            for (const auto& change : round.changes) table.change(change);
        }
        return std::vector(table.by_idleness().begin(), table.by_idleness().end());
    };
    static_cast<void>(must_repair(copy, RepairMode::adopt));
    const auto kept = sessions_of(copy);
    BOOST_TEST(!kept.empty());
    BOOST_TEST((kept == sessions_of(original)));
}

BOOST_AUTO_TEST_CASE(a_repair_keeps_externally_appended_text_on_request) {
    const TestFolder folder;
    make_long_ledger(folder);
    std::ofstream{folder.path() / "output.txt", std::ios::app} << "a note\n";
    BOOST_TEST(must_repair(folder, RepairMode::adopt).ranges(appended).at(0).begin == long_output().size());
    write_next_round(folder, 5, long_output() + "a note\n");
}

BOOST_AUTO_TEST_CASE(a_repair_does_not_cut_off_messages_that_an_insertion_has_moved) {
    const TestFolder folder;
    make_long_ledger(folder);
    std::ofstream{folder.path() / "output.txt", std::ios::app} << "a note\n";
    static_cast<void>(must_repair(folder, RepairMode::adopt));  // the journal is empty now
    const auto edited = "inserted\n" + folder.output();
    overwrite(folder.path() / "output.txt", 0, edited);
    BOOST_TEST(must_repair(folder).has(appended));
    BOOST_TEST((folder.output() == edited));
}

BOOST_AUTO_TEST_CASE(a_repair_that_was_interrupted_while_swapping_ledgers_can_be_completed) {
    const TestFolder folder;
    make_long_ledger(folder);
    fs::rename(folder.path() / ".anel", folder.path() / ".anel.new");
    const auto error = refusal(folder);
    BOOST_TEST(error.message().find("was interrupted") != std::string::npos, error.message());
    BOOST_TEST(must_repair(folder).ranges(differs).empty());
    write_next_round(folder, 5, long_output());
}

BOOST_AUTO_TEST_CASE(an_unfinished_repair_is_ignored_once_the_ring_has_resumed) {
    const TestFolder folder;
    make_long_ledger(folder);
    fs::copy(folder.path() / ".anel", folder.path() / ".anel.new", fs::copy_options::recursive);
    write_next_round(folder, 5, long_output());
    BOOST_TEST(!fs::exists(folder.path() / ".anel.new/ledger"));
    // Without its ledger a folder is not taken for one that the interrupted repair left.
    fs::rename(folder.path() / ".anel", folder.path() / "moved");
    BOOST_TEST(!repair(options_of(folder, RepairMode::rewrite)).has_value());
    BOOST_TEST(!fs::exists(folder.path() / ".anel"));
}

BOOST_AUTO_TEST_CASE(a_repair_refuses_an_output_whose_text_is_at_the_wrong_offsets) {
    for (const auto mode : {RepairMode::rewrite, RepairMode::adopt}) {
        const TestFolder folder;
        make_long_ledger(folder);
        auto text = folder.output();
        text.insert(10, "a line that somebody inserted\n");
        std::ofstream{folder.path() / "output.txt", std::ios::binary} << text;
        const auto report = repair(options_of(folder, mode));
        BOOST_REQUIRE(!report);
        BOOST_TEST(report.error().message().find("does not match the journal at the expected offsets") !=
                   std::string::npos);
        BOOST_TEST((folder.output() == text));
    }
}

BOOST_AUTO_TEST_CASE(a_repair_reports_a_damaged_checkpoint) {
    const TestFolder folder;
    make_long_ledger(folder);
    fs::resize_file(folder.path() / ".anel/checkpoint/3", 120);
    const auto read = must_open(options_for(folder))->read({0});
    BOOST_REQUIRE(!read);
    BOOST_TEST(read.error().message().find("is damaged") != std::string::npos, read.error().message());
    for (const auto mode : {RepairMode::rewrite, RepairMode::adopt}) {
        const auto report = repair(options_of(folder, mode));
        BOOST_REQUIRE(!report);
        BOOST_TEST(report.error().message().find("checkpoint") != std::string::npos, report.error().message());
    }
}

BOOST_AUTO_TEST_CASE(a_backup_right_after_a_repair_includes_the_trailing_text) {
    const TestFolder folder;
    restore_older_ledger(folder, "\n");
    const auto before = folder.output();
    BOOST_TEST(must_repair(folder, RepairMode::adopt).adopted);
    const TestFolder target;
    const auto copied = backup(folder.path(), target.path());
    BOOST_REQUIRE_MESSAGE(copied, error_text(copied));
    BOOST_TEST(target.output() == before);
    BOOST_TEST(copied->check.ranges(lost).empty());
    BOOST_TEST(must_repair(target, RepairMode::adopt).adopted);
    write_next_round(target, 5, before);
}

BOOST_AUTO_TEST_CASE(an_adoption_gives_the_same_ledger_with_or_without_a_reboot) {
    // When the machine starts anew: never, before the repair, or between it and the start of the ring.
    const std::optional<BootId> here;
    const std::optional<BootId> next = boot('B');
    for (const auto& [adopted_in, started_in] : {std::pair{here, here}, std::pair{next, next}, std::pair{here, next}}) {
        const TestFolder folder;
        std::string before;
        {
            auto ledger = must_open(options_for(folder));
            const auto grant = must_grant(*ledger, 0);
            must_append(*ledger, grant.segment, make_round(1));
            must_append(*ledger, grant.segment, make_round(2));
            must_sync(*ledger, grant.segment, 2);
        }
        // The record of round 3 is whole, and nobody decided it.
        BOOST_REQUIRE(run_in_child([&] {
                          const ArmedFailPoints armed{"decide.before=exit"};
                          auto ledger = must_open(options_for(folder));
                          must_append(*ledger, {1}, make_round(3));
                          return 0;
                      }) == 77);
        std::ofstream{folder.path() / "output.txt", std::ios::app} << "what was acked after the copy was taken\n";
        before = folder.output();
        const TestFolder copy;
        copy_folder(folder, copy);
        auto options = options_of(copy, RepairMode::adopt);
        options.boot = adopted_in;
        const auto report = repair(options);
        BOOST_REQUIRE_MESSAGE(report, error_text(report));
        BOOST_TEST(report->adopted);
        BOOST_TEST((copy.output() == before));
        write_next_round(copy, 3, before, started_in);
    }
}

BOOST_AUTO_TEST_CASE(a_repair_continues_if_the_checksums_were_deleted) {
    const TestFolder folder;
    make_long_ledger(folder);
    fs::remove(folder.path() / index_name(1));
    BOOST_TEST((must_repair(folder).ranges(unchecked) == std::vector{ByteRange{0, 2 * third / 3}}));
    BOOST_TEST(must_repair(folder, RepairMode::adopt).adopted);
    must_be_clean(folder);
    write_next_round(folder, 5, long_output());
    put(folder, 20, "edited");
    BOOST_TEST(verify_ledger(folder.path())->difference.has_value());
}

BOOST_AUTO_TEST_CASE(a_repair_reports_damage_that_nothing_can_restore) {
    const TestFolder folder;
    make_long_ledger(folder);
    {
        std::fstream file{folder.path() / ".anel/journal/4"};
        file.seekp(8192 + 100);  // in the session changes, which the output does not have
        file.put('!');
    }
    const auto report = repair(options_of(folder, RepairMode::adopt));
    BOOST_REQUIRE(!report);
    BOOST_TEST((report.error().code == ErrorCode::ledger_damaged));
}

BOOST_AUTO_TEST_CASE(a_crashed_repair_is_finished_by_the_next_repair) {
    // Everything at once: copied, edited and cut.
    const TestFolder source;
    make_long_ledger(source);
    for (const CrashPoint cut : {CrashPoint::before, CrashPoint::within_write}) {
        int code = crash_status;
        for (int calls = 0; code != 0; ++calls) {
            BOOST_TEST_CONTEXT("call " << calls << (cut == CrashPoint::before ? ", before" : ", within a write")) {
                const TestFolder folder;
                copy_folder(source, folder);
                put(folder, 10, "edited");
                fs::resize_file(folder.path() / "output.txt", 1'000'000);
                code = run_in_child([&] {
                    const Intercept crashing{crash_after(calls, cut)};
                    return repair(options_of(folder, RepairMode::adopt)) ? 0 : 1;
                });
                BOOST_REQUIRE((code == 0 || code == crash_status));
                BOOST_REQUIRE(calls < 200);
                static_cast<void>(must_repair(folder, RepairMode::adopt));
                auto text = long_output();
                const auto begin = 2 * text_of(1, "a", large).size();
                text.replace(10, 6, "edited");
                text.replace(1'000'000, begin - 1'000'000, std::string(begin - 1'000'001, ' ') + "\n");
                BOOST_TEST((folder.output() == text));
                BOOST_TEST(fs::exists(folder.path() / ".anel.old-1"));
                BOOST_TEST(!fs::exists(folder.path() / ".anel.old-2"));
                BOOST_TEST(!fs::exists(folder.path() / ".anel.new"));
                write_next_round(folder, 5, text);
            }
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()
