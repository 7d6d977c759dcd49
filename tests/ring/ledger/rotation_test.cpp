// Output rotation: when it happens, what each file contains, and what happens when the oldest files are deleted.
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <functional>

#include "ring/ledger/output/output_reader.hpp"
#include "store/backup/backup.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(rotation)

namespace {

/// A holder that does as a node does: where a round begins a new file, it rotates first.
class Holder {
public:
    explicit Holder(const LedgerOptions& options) : ledger{must_open(options)} {
        const auto tip = ledger->read({0})->tip;
        segment_ = must_grant(*ledger, tip.epoch.value).segment;
        round = tip.round.value;
    }
    void add(std::size_t filler = 0) {
        const auto record = make_round(++round, "a", filler);
        auto written = ledger->write_record(segment_, RoundRecord{record});
        if (!written && written.error().code == ErrorCode::output_full) {
            continue_in_new_file();
            written = ledger->write_record(segment_, RoundRecord{record});
        }
        BOOST_REQUIRE_MESSAGE(written.has_value(), error_text(written));
        BOOST_REQUIRE(ledger->decide(segment_, record.round).has_value());
        BOOST_REQUIRE(ledger->write_output(record.round).has_value());
    }
    void continue_in_new_file() {
        auto next = ledger->rotate(segment_, {round - 1}, 1000);
        BOOST_REQUIRE_MESSAGE(next.has_value(), error_text(next));
        segment_ = *next;
    }
    void checkpoint() {
        must_sync(*ledger, segment_, round);
        must_checkpoint(*ledger, round);
    }
    std::unique_ptr<FileLedger> ledger;
    std::uint64_t round = 0;

private:
    SegmentNumber segment_;
};

/// In front of the n-th time from now that a file of this name is opened, something else happens.
class OpenHook {
public:
    void before_open(std::string name, int times, std::function<void()> act) {
        name_ = std::move(name);
        left_ = times;
        act_ = std::move(act);
    }
    [[nodiscard]] bool done() const { return left_ == 0; }

private:
    std::string name_;
    int left_ = 0;
    std::function<void()> act_;
    Intercept intercept_{before_each([this](const FileCall& call) {
        if (call.kind == FileCall::open && left_ > 0 && name_ == call.name && --left_ == 0) act_();
    })};
};

LedgerOptions rotating(const TestFolder& folder, const OutputRotation& rotation) {
    auto options = options_for(folder);
    options.settings.rotation = rotation;
    return options;
}

std::string rounds_of(std::uint64_t first, std::uint64_t last, std::size_t filler = 0) {
    std::string text;
    for (auto round = first; round <= last; ++round) {
        text += text_of(round, "a", filler);
    }
    return text;
}

/// A file has the text of two rounds without filler.
OutputRotation two_rounds() { return {.bytes = rounds_of(1, 2).size()}; }

Result<RepairReport> repair_of(const TestFolder& folder, RepairMode mode) {
    return repair({.folder = folder.path(), .mode = mode, .boot = {}});
}

VerifyReport verify_clean(const TestFolder& folder) {
    const auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    return *report;
}

}  // namespace

BOOST_AUTO_TEST_CASE(rotation_is_triggered_by_size_or_time_but_never_for_an_empty_file) {
    constexpr std::int64_t day = std::int64_t{86'400} * 1'000'000;
    const auto round = [](WallTime wall_us) {
        auto record = make_round(5);
        record.wall_us = wall_us;
        return record;
    };
    const OutputFill fill{.bytes = 1000, .begun_us = day - 1, .last_us = day - 1};
    const auto size = text_of(5).size();
    BOOST_TEST(!OutputRotation{}.begins_file(fill, round(9 * day)));
    BOOST_TEST(!(OutputRotation{.bytes = 1000 + size}.begins_file(fill, round(1))));
    BOOST_TEST((OutputRotation{.bytes = 999 + size}.begins_file(fill, round(1))));
    BOOST_TEST(!(OutputRotation{.seconds = 86'400}.begins_file(fill, round(day - 1))));
    BOOST_TEST((OutputRotation{.seconds = 86'400}.begins_file(fill, round(day))));
    BOOST_TEST(!(OutputRotation{.bytes = 1}.begins_file({}, round(1))));
    auto silent = round(9 * day);
    silent.text.clear();
    BOOST_TEST(!(OutputRotation{.bytes = 1}.begins_file(fill, silent)));
    BOOST_TEST((OutputRotation{.seconds = 1}.begins_file(fill, silent)));
    BOOST_TEST(!(OutputRotation{.seconds = 1}.begins_file({}, silent)));
    // The file was empty for eight days, and has text of today.
    const OutputFill late{.bytes = 1000, .begun_us = day, .last_us = 9 * day};
    BOOST_TEST(!(OutputRotation{.seconds = 86'400}.begins_file(late, round(9 * day + 1))));
}

BOOST_AUTO_TEST_CASE(nodes_with_disagreeing_clocks_do_not_rotate_the_output_repeatedly) {
    constexpr std::int64_t day = 86'400'000'000;
    const auto begins = [](WallTime last_us, WallTime own_us, WallTime now_us) {
        auto record = make_round(5);
        record.wall_us = now_us;
        return OutputRotation{.seconds = 86'400}.begins_file({.bytes = 1, .last_us = last_us, .own_us = own_us},
                                                             record);
    };
    BOOST_TEST(begins(9 * day, 0, 400 * day));
    BOOST_TEST(!begins(9 * day, 400 * day, 400 * day + 1));
    BOOST_TEST(!begins(400 * day, 9 * day, 9 * day + 1));
    BOOST_TEST(begins(400 * day, 9 * day, 10 * day));
}

BOOST_AUTO_TEST_CASE(the_rotate_command_triggers_exactly_one_rotation) {
    const auto begins = [](std::uint64_t bytes, const char* client_id, std::optional<SessionEntry> session) {
        auto record = make_round(5);
        record.changes.push_back({client_id, session, {}});
        return OutputRotation{.seconds_min = 10}.begins_file({.bytes = bytes, .begun_us = record.wall_us}, record);
    };
    SessionEntry born;
    born.session_epoch = {5};
    BOOST_TEST(begins(1, "rotate/1", born));
    BOOST_TEST(!begins(0, "rotate/1", born));
    BOOST_TEST(!begins(1, "rotate", born));
    BOOST_TEST(!begins(1, "rotate/1", SessionEntry{}));
    BOOST_TEST(!begins(1, "rotate/1", std::nullopt));
}

BOOST_AUTO_TEST_CASE(rotation_by_size_respects_the_minimum_time_between_rotations) {
    constexpr std::int64_t second = 1'000'000;
    constexpr std::int64_t day = 86'400 * second;
    const OutputFill full{.bytes = 1000, .begun_us = day, .last_us = day + second};
    const auto begins = [](const OutputRotation& rotation, const OutputFill& fill, WallTime now) {
        auto record = make_round(5);
        record.wall_us = now;
        return rotation.begins_file(fill, record);
    };
    const OutputRotation by_bytes{.bytes = 900, .seconds_min = 10};
    BOOST_TEST(!begins(by_bytes, full, day));
    BOOST_TEST(!begins(by_bytes, full, day + 10 * second - 1));
    BOOST_TEST(begins(by_bytes, full, day + 10 * second));
    BOOST_TEST(begins(by_bytes, full, day - 1));  // the clock was set back: it may be as old as it likes
    // The first file is older than anybody knows.
    auto first = full;
    first.begun_us = 0;
    BOOST_TEST(begins(by_bytes, first, day + second));
    const OutputRotation daily{.bytes = 900, .seconds = 86'400, .seconds_min = 10};
    BOOST_TEST(begins(daily, full, 2 * day - 10 * second));
    BOOST_TEST(!begins(daily, full, 2 * day - 10 * second + 1));
    BOOST_TEST(begins(daily, full, 2 * day));
    // Whoever asks for a new file each second gets it.
    BOOST_TEST(begins({.seconds = 1, .seconds_min = 10}, full, day + 2 * second));
}

BOOST_AUTO_TEST_CASE(rotated_files_are_numbered_and_the_newest_file_keeps_the_plain_name) {
    const TestFolder folder;
    Holder holder{rotating(folder, two_rounds())};
    for (int count = 0; count < 5; ++count) {
        holder.add();
    }
    BOOST_TEST(content_of(folder.path() / "output.000001.txt") == rounds_of(1, 2));
    BOOST_TEST(content_of(folder.path() / "output.000002.txt") == rounds_of(3, 4));
    BOOST_TEST(content_of(folder.path() / "output.txt") == rounds_of(5, 5));
    holder.checkpoint();
    const auto report = verify_clean(folder);
    BOOST_TEST(report.files == 3U);
    BOOST_TEST(report.output_bytes == rounds_of(1, 5).size());
    Holder next{rotating(folder, two_rounds())};
    next.add();
    next.add();
    BOOST_TEST(content_of(folder.path() / "output.000003.txt") == rounds_of(5, 6));
    BOOST_TEST(content_of(folder.path() / "output.txt") == rounds_of(7, 7));
    BOOST_TEST(folder.output() == rounds_of(1, 7));
    verify_clean(folder);
}

BOOST_AUTO_TEST_CASE(rotation_is_off_by_default_and_creates_no_extra_files) {
    const TestFolder folder;
    Holder holder{options_for(folder)};
    holder.add(700'000);
    holder.add(700'000);
    holder.checkpoint();
    BOOST_TEST(!fs::exists(folder.path() / ".anel/manifest.2"));
    for (const auto& entry : fs::directory_iterator{folder.path()}) {
        BOOST_TEST((entry.path().filename() == "output.txt" || entry.path().filename() == ".anel"));
    }
}

BOOST_AUTO_TEST_CASE(rotation_continues_after_the_oldest_files_are_deleted) {
    const TestFolder folder;
    {
        Holder holder{rotating(folder, {.bytes = 900'000})};
        for (int count = 0; count < 5; ++count) {
            holder.add(700'000);
        }
        holder.checkpoint();
        remove_on_purpose(folder.path() / "output.000001.txt");
        remove_on_purpose(folder.path() / "output.000002.txt");
        holder.add(700'000);
        holder.checkpoint();
    }
    Holder next{rotating(folder, {.bytes = 900'000})};
    const auto report = verify_clean(folder);
    BOOST_TEST(report.removed_files == 2U);
    BOOST_TEST(report.removed_bytes == rounds_of(1, 2, 700'000).size());
    BOOST_TEST(report.files == 4U);
}

BOOST_AUTO_TEST_CASE(an_edited_or_missing_rotated_file_is_detected) {
    const TestFolder folder;
    Holder holder{rotating(folder, {.bytes = 900'000})};
    for (int count = 0; count < 5; ++count) {
        holder.add(700'000);
    }
    holder.checkpoint();
    const auto finds = [&](const std::string& what) {
        const auto report = verify_ledger(folder.path());
        BOOST_REQUIRE(report->difference.has_value());
        BOOST_TEST(report->difference->find(what) != std::string::npos, report->difference.value_or(""));
    };
    /// Puts a byte into the third file. @return the one that was there
    const auto put = [&](char byte) {
        constexpr std::streamoff place = 10'000;
        std::fstream file{folder.path() / "output.000003.txt", std::ios::in | std::ios::out | std::ios::binary};
        file.seekg(place);
        const auto before = static_cast<char>(file.get());
        file.seekp(place);
        file.put(byte);
        return before;
    };
    const char right = put('!');
    finds("sequence 3 cannot be read: output.000003.txt was changed");
    remove_on_purpose(folder.path() / "output.000001.txt");
    finds("sequence 3 cannot be read: output.000003.txt was changed");
    put(right);
    fs::rename(folder.path() / "output.000002.txt", folder.path() / "kept");
    finds("output.000002.txt (sequence 2) is missing, and neither retention nor anel prune deleted it");
    fs::rename(folder.path() / "kept", folder.path() / "output.000002.txt");
    verify_clean(folder);
    fs::rename(folder.path() / "output.000003.txt", folder.path() / "kept");
    finds("output.000003.txt is missing, although older and newer files exist: run anel repair " +
          folder.path().string() + " --from BACKUP");
    fs::rename(folder.path() / "kept", folder.path() / "output.000003.txt");
    std::ofstream{folder.path() / "output.000003.txt", std::ios::app} << "more";
    finds("output.000003.txt has 700086 bytes, but the ring wrote 700082");
}

BOOST_AUTO_TEST_CASE(verify_sees_files_that_were_created_after_it_opened_the_output) {
    const TestFolder folder;
    Holder holder{rotating(folder, {.bytes = 900'000})};
    holder.add(700'000);
    auto opened = open_to_read(folder.path());
    BOOST_REQUIRE(opened.has_value());
    for (int count = 0; count < 4; ++count) {
        holder.add(700'000);
    }
    holder.checkpoint();
    const auto report = verify_ledger(opened->view(), opened->output);
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    BOOST_TEST(report->files == 5U);
}

BOOST_AUTO_TEST_CASE(a_node_starts_normally_if_the_output_rotates_during_its_startup) {
    const TestFolder folder;
    Holder holder{rotating(folder, two_rounds())};
    holder.add();
    holder.checkpoint();
    OpenHook files;
    files.before_open("output.txt", 2, [&] {
        for (int round = 0; round < 4; ++round) holder.add(1000);
        holder.checkpoint();
    });
    const auto opened = FileLedger::open(options_for(folder));
    BOOST_TEST(files.done());
    BOOST_TEST(opened.has_value(), error_text(opened));
}

BOOST_AUTO_TEST_CASE(a_node_tolerates_its_segment_being_trimmed_while_it_reads) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto segment = must_grant(*ledger, 0).segment;
    must_append(*ledger, segment, make_round(1));
    must_checkpoint(*ledger, 1);
    must_append(*ledger, segment, make_round(2));
    OpenHook files;
    auto reader = must_open(options_for(folder));
    BOOST_REQUIRE(reader->read({0}).has_value());
    // It knows the newest segment and is about to read the checkpoint. A new one is made, of the round that it has.
    files.before_open("1", 1, [&] {
        BOOST_REQUIRE(ledger->rotate(segment, {2}, std::nullopt).has_value());
        must_checkpoint(*ledger, 2);
    });
    const auto history = reader->read({2});
    BOOST_TEST(files.done());
    BOOST_REQUIRE_MESSAGE(history.has_value(), error_text(history));
    BOOST_TEST(history->rounds.empty());
}

BOOST_AUTO_TEST_CASE(verify_reports_no_error_for_a_file_that_is_renamed_while_it_runs) {
    const TestFolder folder;
    const int code = run_in_child([&] {
        auto ledger = must_open(options_for(folder));
        const auto segment = must_grant(*ledger, 0).segment;
        must_append(*ledger, segment, make_round(1));
        static_cast<void>(fail_points::arm("output.before_rename=exit"));
        static_cast<void>(ledger->rotate(segment, {1}, 1));
        return 0;
    });
    BOOST_TEST(code == 77);
    OpenHook files;
    auto opened = open_to_read(folder.path());
    BOOST_REQUIRE_MESSAGE(opened.has_value(), error_text(opened));
    files.before_open("2", 1, [&] {
        auto other = must_open(options_for(folder));
        static_cast<void>(other->read({0}));
        for (std::uint64_t round = 2; round <= 4; ++round) {
            must_append(*other, {2}, make_round(round));
        }
    });
    const auto report = verify_ledger(opened->view(), opened->output);
    BOOST_TEST(files.done());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    BOOST_TEST(report->last_round.value == 4U);
}

BOOST_AUTO_TEST_CASE(a_repair_restores_a_rotated_file_from_the_journal) {
    const TestFolder folder;
    {
        Holder holder{rotating(folder, two_rounds())};
        for (int count = 0; count < 5; ++count) {
            holder.add();
        }
    }
    fs::resize_file(folder.path() / "output.000001.txt", 10);
    BOOST_TEST(verify_ledger(folder.path())->difference.has_value());
    const auto report = repair_of(folder, RepairMode::rewrite);
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(folder.output() == rounds_of(1, 5));
    verify_clean(folder);
}

BOOST_AUTO_TEST_CASE(a_backup_has_all_files_and_can_be_used_as_a_ledger) {
    const TestFolder folder;
    const TestFolder target;
    Holder holder{rotating(folder, {.bytes = 900'000})};
    for (int count = 0; count < 4; ++count) {
        holder.add(700'000);
    }
    holder.checkpoint();
    holder.add(700'000);
    remove_on_purpose(folder.path() / "output.000001.txt");
    const auto report = backup(folder.path(), target.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(report->is_intact());
    BOOST_TEST(target.output() == rounds_of(2, 5, 700'000));
    BOOST_REQUIRE(repair_of(target, RepairMode::adopt).has_value());
    Holder copy{rotating(target, {.bytes = 900'000})};
    copy.add(700'000);
    copy.add(700'000);
    copy.checkpoint();
    BOOST_TEST(target.output() == rounds_of(2, 7, 700'000));
    BOOST_TEST(verify_clean(target).removed_files == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
