// Retention and named readers on a real folder: which files are deleted, and how that affects readers, verification and
// backups.
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <format>
#include <fstream>
#include <functional>
#include <random>
#include <set>
#include <thread>

#include "common/files/io/system_calls.hpp"
#include "store/backup/backup.hpp"
#include "store/repair/repair.hpp"
#include "store/retention/disk_space.hpp"
#include "store/retention/prune.hpp"
#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(retention)

namespace {

using Numbers = std::vector<std::uint64_t>;
using Obstacle = PruneReport::Obstacle;
constexpr WallTime one_day = 86'400'000'000;
constexpr RetentionLimits nearly_nothing{.bytes = 1, .days = 0};

/// Four rotated files and output.txt. Each has two rounds of one message, so file 2 has the sequences 3 and 4.
struct RetentionFixture {
    RetentionFixture() { add_up_to(10); }
    void add_up_to(std::uint64_t last, bool with_checkpoint = true) {
        while (rounds < last) {
            if (rounds > 0 && rounds % 2 == 0) segment = ledger->rotate(segment, {rounds}, one_day).value();
            must_append(*ledger, segment, make_round(++rounds));
        }
        must_sync(*ledger, segment, last);
        if (with_checkpoint) must_checkpoint(*ledger, last);
    }
    PruneReport pruned(const PruneOptions& options = {nearly_nothing}) {
        auto report = prune(folder.path(), options);
        BOOST_REQUIRE_MESSAGE(report, error_text(report));
        return *report;
    }
    [[nodiscard]] Numbers finished() const {
        Numbers there;
        for (std::uint64_t file = 1; file <= rounds; ++file) {
            if (std::filesystem::exists(folder.path() / rotated_name(file))) there.push_back(file);
        }
        return there;
    }
    [[nodiscard]] Numbers indexed() { return list_indexed(ledger->folders()).value(); }
    ReadResult<CommittedCursor> commit_cursor(const std::string& name, std::uint64_t done,
                                              const NameUser& user = {}) const {
        return FolderReader{folder.path()}.commit_cursor({name, Cursor{.sequence = {done}}, true}, user);
    }
    [[nodiscard]] Cursor cursor_after(std::uint64_t sequence) const {
        return read_from(folder.path(), {.last = Sequence{sequence}}).cursor;
    }
    void check_clean() const {
        const auto report = verify_ledger(folder.path(), VerifyScope::all, no_progress).value();
        BOOST_TEST(!report.difference, report.difference.value_or(""));
    }

    TestFolder folder;
    std::unique_ptr<FileLedger> ledger = must_open(options_for(folder));
    SegmentNumber segment = must_grant(*ledger, 0).segment;
    std::uint64_t rounds = 0;
};

/// Runs `action` before the n-th change, counted from 1.
Hook before_change(int change, std::function<void()> action) {
    return before_each_change([left = change, action = std::move(action)]() mutable {
        if (--left == 0) action();
    });
}

/// Calls `action` whenever this thread is about to open a file.
struct BeforeOpen {
    std::thread::id thread = std::this_thread::get_id();
    std::function<void()> action;
    Intercept intercept{before_each([this](const FileCall& call) {
        if (call.kind == FileCall::open && std::this_thread::get_id() == thread && action) action();
    })};
};

/// Makes a backup again and again, and demands that it is sound. The ring goes on during each: before its first open,
/// before its second, and so on, until it begins to copy the output.
/// @param prepare  gets a new folder, and returns what the ring does in it
void check_backups(const std::function<std::function<void()>(RetentionFixture&)>& prepare) {
    BeforeOpen before_open;
    bool copies = false;
    for (int open = 1; !copies; ++open) {
        BOOST_TEST_INFO_SCOPE("before open " << open);
        RetentionFixture committed;
        const TestFolder target;
        const auto interfere = prepare(committed);
        int left = open;
        before_open.action = [&] {
            if (--left == 0) interfere();
        };
        const auto report = backup(committed.folder.path(), target.path(), [&](auto...) {
            if (std::exchange(left, 0) <= 0) return;
            copies = true;
            interfere();
        });
        before_open.action = {};
        BOOST_REQUIRE_MESSAGE(report, error_text(report));
        BOOST_TEST(report->is_intact());
        const auto checked = verify_ledger(target.path()).value();
        BOOST_TEST((!checked.difference && !checked.last_round_pending), checked.difference.value_or("pending"));
        const auto given = read_from(target.path());
        BOOST_REQUIRE(!given.error && !given.sequences.empty());
        BOOST_TEST(given.sequences.back() == report->last_sequence.value);
        if (copies) BOOST_TEST(given.sequences == (Numbers{9, 10}));
    }
}

std::uint64_t old_files(const std::vector<WallTime>& begun_on_days, WallTime today, std::uint64_t days = 2) {
    Manifest manifest;
    for (const auto day : begun_on_days)
        manifest.push_back({.number = manifest.back().number + 1, .begun_us = day * one_day});
    return count_old_files(manifest, days, today * one_day);
}

std::string fault_of(const ReadResult<CommittedCursor>& committed) {
    return committed ? "none" : std::string{name_of(committed.error().fault)};
}

}  // namespace

BOOST_FIXTURE_TEST_CASE(retention_deletes_the_oldest_files_until_the_rest_fit_the_limit, RetentionFixture) {
    const auto all = pruned({{}}).retained_bytes;
    BOOST_TEST(pruned({{all, 0}}).removed.empty());
    const auto trial = pruned({.limits = {all - 1, 0}, .dry_run = true});
    BOOST_REQUIRE(trial.removed.size() == 1U);
    BOOST_TEST(finished() == (Numbers{1, 2, 3, 4}));
    const auto report = pruned({{trial.retained_bytes - 1, 0}});
    BOOST_TEST((report.obstacle == Obstacle::none));
    BOOST_TEST(finished() == (Numbers{3, 4}));
    BOOST_TEST(indexed() == (Numbers{3, 4, 5}));
    BOOST_TEST(!std::filesystem::exists(folder.path() / ".anel/index/1.last"));
    BOOST_TEST((pruned().obstacle == Obstacle::not_rotated));
    BOOST_TEST(read_from(folder.path()).sequences == (Numbers{9, 10}));
    check_clean();
}

BOOST_FIXTURE_TEST_CASE(a_file_is_kept_until_a_checkpoint_covers_it, RetentionFixture) {
    add_up_to(12, false);
    BOOST_TEST((pruned().obstacle == Obstacle::checkpoint));
    BOOST_TEST(finished() == Numbers{5});
}

BOOST_AUTO_TEST_CASE(a_wrong_clock_shortens_retention_by_at_most_one_day) {
    BOOST_TEST(old_files({101, 102}, 102) == 0U);
    BOOST_TEST(old_files({101, 102, 103}, 103) == 1U);
    BOOST_TEST(old_files({101, 102, 103}, 9000) == 2U);                    // only the pruner's clock
    BOOST_TEST(old_files({101, 102, 103, 9000}, 9000) == 2U);              // the ring's, too
    BOOST_TEST(old_files({101, 9001, 102, 9002, 103, 9003}, 9003) == 3U);  // two machines that disagree
    BOOST_TEST(old_files({101, 102, 103, 1}, 103) == 1U);                  // a clock that went back
    BOOST_TEST(old_files({9000, 101, 102, 103}, 103) == 2U);               // one that was put right
    BOOST_TEST(old_files({101, 102, 103}, 1) == 0U);
}

BOOST_AUTO_TEST_CASE(a_gap_counts_in_full_up_to_four_days_and_a_fifth_of_the_limit) {
    BOOST_TEST(old_files({100, 104, 108, 112, 116}, 120, 20) == 1U);
    BOOST_TEST(old_files({100, 104, 108, 112, 116}, 120, 19) == 0U);
    BOOST_TEST(old_files({100, 105, 110, 115, 120, 125}, 130, 25) == 0U);
    std::vector<WallTime> weekdays;
    for (WallTime day = 7; day < 3653; ++day) {
        if (day % 7 < 5) weekdays.push_back(day);
    }
    const auto old = old_files(weekdays, weekdays.back(), 7 * 365);
    BOOST_TEST(weekdays.back() - weekdays.at(old - 1) >= 7 * 365);
    BOOST_TEST(weekdays.back() - weekdays.at(old) < 7 * 365);
    BOOST_TEST(old_files(weekdays, 9000, 7 * 365) <= old + 1);
}

BOOST_AUTO_TEST_CASE(retention_by_age_stays_accurate_when_two_clocks_disagree) {
    constexpr WallTime hour = one_day / 24;
    constexpr WallTime days = 8;
    for (std::uint64_t seed = 0; seed < 500; ++seed) {
        BOOST_TEST_INFO_SCOPE("seed " << seed);
        std::mt19937_64 random{seed};
        const auto up_to = [&](WallTime most) { return std::uniform_int_distribution<WallTime>{0, most}(random); };
        const WallTime offset = (seed % 2 == 0 ? 1 : -1) * up_to(seed % 4 < 2 ? 3 * one_day : 400 * one_day);
        WallTime now = 1000 * one_day;
        Manifest manifest;
        std::vector<WallTime> rotated_at;
        for (; now < 1030 * one_day; now += hour + up_to(6 * hour)) {
            manifest.push_back({.number = manifest.back().number + 1, .begun_us = now + up_to(1) * offset});
            rotated_at.push_back(now);
        }
        for (const WallTime clock : {now, now + offset}) {
            const auto old = count_old_files(manifest, days, clock);
            BOOST_REQUIRE(old > 0U);
            BOOST_TEST(now - rotated_at[old - 1] >= days * one_day - (seed % 4 < 2 ? days * one_day / 5 : one_day));
            BOOST_TEST(now - rotated_at[old] < (days + 4) * one_day);
        }
    }
}

BOOST_FIXTURE_TEST_CASE(without_a_sweep_pruning_and_finding_the_oldest_file_list_no_rotated_files, RetentionFixture) {
    std::atomic<int> listings = 0;
    const Intercept counter{before_each([&](const FileCall& call) {
        if (call.kind != FileCall::list) return;
        const auto name = std::filesystem::read_symlink(std::format("/proc/self/fd/{}", call.fd)).filename();
        if (name == folder.path().filename() || name == index_folder) ++listings;
    })};
    BOOST_REQUIRE(commit_cursor("slow", 4));
    listings = 0;
    BOOST_TEST(pruned({.limits = nearly_nothing, .sweeps = false}).removed.size() == 2U);
    BOOST_TEST(open_to_read(folder.path())->output.oldest()->number == 3U);
    BOOST_TEST(listings.load() == 0);
    BOOST_TEST(finished() == (Numbers{3, 4}));
    check_clean();
    BOOST_TEST(std::filesystem::exists(folder.path() / ".anel/index/1.last"));
    BOOST_TEST(pruned().removed.empty());
    BOOST_TEST(!std::filesystem::exists(folder.path() / ".anel/index/1.last"));
}

BOOST_AUTO_TEST_CASE(sweeps_list_about_the_same_number_of_files_for_each_rotation_however_long_the_series_is) {
    for (const auto& [files, sweeps] : {std::pair{200U, 80}, {1000U, 20}, {10'200U, 2}}) {
        std::vector<OutputFile> entries;
        for (std::uint64_t number = 2; number <= files; ++number) entries.push_back({.number = number});
        Manifest manifest{entries};
        int due = 0;
        for (int rotation = 0; rotation < 80; ++rotation, manifest.pop_back()) due += manifest.is_sweep_due() ? 1 : 0;
        BOOST_TEST(due == sweeps);
    }
}

BOOST_FIXTURE_TEST_CASE(retention_defaults_to_the_limits_that_are_stored_in_the_ledger, RetentionFixture) {
    BOOST_TEST(pruned({}).removed.empty());
    BOOST_TEST(count_due(folder.path(), {.bytes = 5 * 8192}, 0)->messages == 0U);
    BOOST_TEST(count_due(folder.path(), {.bytes = 3 * 8192}, 0)->messages == 4U);
    BOOST_TEST(count_due(folder.path(), nearly_nothing, 0)->messages == 10U);
    BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = {.bytes = 3 * 8192}}));
    pruned({});
    BOOST_TEST(finished() == (Numbers{3, 4}));
}

BOOST_FIXTURE_TEST_CASE(raising_the_retention_limit_stops_a_deletion_pass_in_progress, RetentionFixture) {
    BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = nearly_nothing}));
    const Intercept raising{before_change(1, [&] { BOOST_REQUIRE(replace_settings(ledger->folders(), {})); })};
    BOOST_REQUIRE(prune(folder.path(), {}));
    BOOST_TEST(finished().size() >= 3U);
}

/// File 5 grew to four times the limit, and one message came after it.
struct OversizedFolder : RetentionFixture {
    static constexpr std::uint64_t limit = 64 * 1024;
    OversizedFolder() {
        for (int round = 0; round < 4; ++round) add_round(limit);
        rotate_and_add(100);
        BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = {.bytes = limit}}));
    }
    void add_round(std::size_t bytes) {
        auto record = make_round(++rounds);
        record.text.insert(0, bytes, 'x');
        must_append(*ledger, segment, std::move(record));
    }
    void rotate_and_add(std::size_t bytes) {
        segment = ledger->rotate(segment, {rounds}, one_day).value();
        add_round(bytes);
        add_up_to(rounds);
    }
};

BOOST_FIXTURE_TEST_CASE(a_file_larger_than_the_retention_limit_stays_until_newer_files_fill_it, OversizedFolder) {
    BOOST_TEST((pruned({}).obstacle == Obstacle::oversized));
    BOOST_TEST(finished() == Numbers{5});
    rotate_and_add(limit / 2);
    pruned({});
    BOOST_TEST(finished() == (Numbers{5, 6}));
    rotate_and_add(limit / 4);
    BOOST_TEST((pruned({}).obstacle == Obstacle::none));
    BOOST_TEST(finished() == (Numbers{7}));
}

BOOST_FIXTURE_TEST_CASE(a_file_larger_than_the_retention_limit_is_deleted_with_the_operators_consent, OversizedFolder) {
    BOOST_TEST(pruned({.limits = {limit}, .dry_run = true}).removed.size() == 5U);
    BOOST_TEST(count_due(folder.path(), {limit}, 0)->last_file == 5U);
    for (const auto& [file, bytes] : {std::pair{4U, limit}, {5U, 2 * limit}}) {
        BOOST_REQUIRE(allow_removal(ledger->folders(), file, bytes));
        BOOST_TEST((pruned({}).obstacle == Obstacle::oversized));
    }
    BOOST_REQUIRE(allow_removal(ledger->folders(), 5, limit));
    pruned({});
    BOOST_TEST(finished().empty());
}

BOOST_FIXTURE_TEST_CASE(a_file_larger_than_the_retention_limit_still_expires_by_age, OversizedFolder) {
    BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = {.bytes = limit, .days = 1}}));
    pruned({.now_us = 2 * one_day});
    BOOST_TEST(finished().empty());
}

BOOST_FIXTURE_TEST_CASE(a_large_file_is_deleted_normally_if_rotation_could_not_have_split_it, OversizedFolder) {
    rotate_and_add(2 * limit);
    rotate_and_add(100);
    BOOST_TEST((pruned({}).obstacle == Obstacle::none));
    BOOST_TEST(finished().empty());
}

BOOST_FIXTURE_TEST_CASE(nothing_is_deleted_if_the_settings_are_damaged, RetentionFixture) {
    BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = {.bytes = 1 << 24}}));
    std::fstream{folder.path() / ".anel/settings"}.seekp(40).write("\1\0\0\0", 4);
    const auto report = prune(folder.path(), {});
    BOOST_REQUIRE(!report);
    BOOST_TEST((report.error().code == ErrorCode::ledger_damaged));
    BOOST_TEST(finished() == (Numbers{1, 2, 3, 4}));
}

/// It would not rotate for as long as it runs, and nothing would say so once the file can be read again.
BOOST_FIXTURE_TEST_CASE(no_node_starts_while_the_settings_cannot_be_read, RetentionFixture) {
    std::filesystem::remove(folder.path() / ".anel/settings");
    std::filesystem::create_directory(folder.path() / ".anel/settings");
    LedgerOptions options;
    options.folder = folder.path();
    const auto opened = FileLedger::open(options);
    BOOST_REQUIRE(!opened);
    BOOST_TEST(error_text(opened).find(".anel/settings") != std::string::npos, error_text(opened));
}

BOOST_FIXTURE_TEST_CASE(the_size_limit_does_not_delete_files_that_await_compression, RetentionFixture) {
    BOOST_REQUIRE(replace_settings(ledger->folders(), {.retention = {.bytes = 7 * 4096}, .compress = Compress::zstd}));
    if (!disk_space_at(ledger->folders().data).has_headroom()) return;  // process.retention has a disk of its own
    BOOST_TEST((pruned({}).obstacle == Obstacle::compression));
    BOOST_TEST(finished() == (Numbers{1, 2, 3, 4}));
    pruned({.not_compressible = {3, 4}});
    BOOST_TEST(finished() == (Numbers{2, 3, 4}));
}

BOOST_FIXTURE_TEST_CASE(an_overdue_rotation_does_not_make_retention_delete_more_files, RetentionFixture) {
    std::filesystem::resize_file(folder.path() / output_name, 100 * 4096);
    BOOST_REQUIRE(
        replace_settings(ledger->folders(),
                         {.rotation = {.bytes = 4096}, .retention = {.bytes = 7 * 4096}, .compress = Compress::zstd}));
    if (!disk_space_at(ledger->folders().data).has_headroom()) return;
    BOOST_TEST(pruned({}).removed.empty());
}

BOOST_FIXTURE_TEST_CASE(retention_reports_an_expired_file_that_reappears_but_does_not_delete_it, RetentionFixture) {
    const TestFolder saved;
    std::filesystem::copy(folder.path(), saved.path());
    pruned({{.bytes = 3 * 8192}});
    for (const std::uint64_t file : {2U, 1U}) {
        std::filesystem::copy(saved.path() / rotated_name(file), folder.path());
        const auto given = read_from(folder.path());
        BOOST_TEST(!given.error);
        BOOST_TEST(given.sequences == (Numbers{5, 6, 7, 8, 9, 10}));
        BOOST_TEST(verify_ledger(folder.path()).value().has(FindingKind::file_expired));
        check_clean();
    }
    pruned();
    BOOST_TEST(finished() == (Numbers{1, 2}));
}

BOOST_AUTO_TEST_CASE(retention_does_not_delete_a_file_of_adopted_text_that_reappears) {
    const TestFolder folder;
    std::ofstream{folder.path() / output_name} << "adopted\n";
    BOOST_REQUIRE(repair({.folder = folder.path(), .mode = RepairMode::adopt, .boot = {}}));
    const auto ledger = must_open(options_for(folder));
    const auto segment = ledger->rotate(must_grant(*ledger, 0).segment, {0}, one_day).value();
    must_append(*ledger, segment, make_round(1));
    must_sync(*ledger, segment, 1);
    must_checkpoint(*ledger, 1);
    BOOST_TEST(prune(folder.path(), {nearly_nothing})->removed.size() == 1U);
    std::ofstream{folder.path() / rotated_name(1)} << "adopted\n";
    BOOST_TEST(prune(folder.path(), {nearly_nothing})->removed.empty());
    BOOST_TEST(verify_ledger(folder.path())->has(FindingKind::file_expired));
    BOOST_TEST(read_from(folder.path()).sequences == Numbers{1});
}

BOOST_FIXTURE_TEST_CASE(a_file_is_kept_until_every_named_reader_has_read_it, RetentionFixture) {
    BOOST_REQUIRE(commit_cursor("fast", 10) && commit_cursor("slow", 3));
    const auto report = pruned();
    BOOST_TEST((report.obstacle == Obstacle::reader));
    BOOST_TEST(report.held_text().starts_with("the reader slow has not read output.000002.txt"));
    BOOST_TEST(commit_cursor("slow", 4)->cursor->sequence.value == 4U);
    BOOST_TEST(commit_cursor("slow", 1)->cursor->sequence.value == 4U);
    pruned();
    BOOST_TEST(finished() == (Numbers{3, 4}));
    std::filesystem::resize_file(folder.path() / ".anel/readers/slow", 0);
    BOOST_TEST((pruned().obstacle == Obstacle::reader));
    BOOST_TEST(fault_of(commit_cursor("slow", 10)) == "name_refused");
    BOOST_TEST(remove_reader(ledger->folders(), "slow").value());
    BOOST_TEST(fault_of(FolderReader{folder.path()}.commit_cursor({"slow", Cursor{}, false})) == "name_refused");
    pruned();
    BOOST_TEST(finished().empty());
}

// Regression: a power cut rewinds a committed cursor into a file that has been deleted.
// Promise S2: no loss.
BOOST_FIXTURE_TEST_CASE(retention_syncs_a_readers_cursor_before_it_deletes_a_file, RetentionFixture) {
    BOOST_REQUIRE(commit_cursor("billing", 0) && commit_cursor("billing", 2));
    Numbers synced;
    std::optional<Numbers> before_unlink;
    const Intercept watching{before_each([&](const FileCall& call) {
        const auto file = call.kind == FileCall::sync ? status_at(call.fd, "") : std::nullopt;
        if (file && file->is_regular()) synced.push_back(file->inode);
        if (call.kind == FileCall::unlink && !before_unlink) before_unlink = synced;
    })};
    BOOST_REQUIRE(prune(folder.path(), {nearly_nothing}));
    const auto place = ledger->folders().anel.find("readers/billing")->inode;
    BOOST_TEST(before_unlink.value() == Numbers{place});
}

// Regression: after a failed sync, the kernel marks the page as clean, and the next sync succeeds without writing it.
BOOST_FIXTURE_TEST_CASE(a_cursor_whose_sync_failed_is_rewritten_before_a_file_is_deleted, RetentionFixture) {
    const NameUser user{true, std::string(40, 'k')};
    BOOST_REQUIRE(commit_cursor("billing", 0, user) && commit_cursor("billing", 2, user));
    const auto before = content_of(folder.path() / ".anel/readers/billing");
    const auto place = ledger->folders().anel.find("readers/billing")->inode;
    bool is_dirty = true;
    bool is_stored = false;
    bool has_failed = false;
    const Intercept failing_once{[&](const FileCall& call, const SystemCall& make) -> std::int64_t {
        const auto is_on_cursor = [&] { return status_at(call.fd, "")->inode == place; };
        if (call.kind == FileCall::write && is_on_cursor() && call.offset < 512) is_dirty = true;
        if (call.kind != FileCall::sync || !is_on_cursor()) return make();
        is_stored = std::exchange(is_dirty, false) && has_failed;
        return std::exchange(has_failed, true) ? 0 : fail_with(EIO);
    }};
    BOOST_TEST(!prune(folder.path(), {nearly_nothing}));
    BOOST_TEST(finished() == (Numbers{1, 2, 3, 4}));
    BOOST_REQUIRE(prune(folder.path(), {nearly_nothing}));
    BOOST_TEST(finished() == (Numbers{2, 3, 4}));
    BOOST_TEST(is_stored);
    BOOST_TEST((content_of(folder.path() / ".anel/readers/billing") == before));
}

// Regression: the second attempt finds the unsynced name from the first attempt, and a power cut then removes it.
BOOST_FIXTURE_TEST_CASE(a_new_named_reader_is_stored_durably_before_it_gets_a_cursor, RetentionFixture) {
    {
        const ArmedFailPoints failing{"sync readers=error:EIO"};
        BOOST_TEST(!commit_cursor("billing", 1));
        BOOST_REQUIRE(std::filesystem::exists(folder.path() / ".anel/readers/billing"));
        BOOST_TEST(!commit_cursor("billing", 1));
        BOOST_TEST(!FolderReader{folder.path()}.commit_cursor({"billing"}));
    }
    BOOST_TEST(fault_of(FolderReader{folder.path()}.commit_cursor({"billing"})) == "none");
}

// Regression: a replica serves a round before it is on the local disk, and a power cut leaves the cursor ahead of the
// folder.
BOOST_FIXTURE_TEST_CASE(a_replica_commits_a_cursor_only_after_it_has_stored_that_round, RetentionFixture) {
    BOOST_REQUIRE(commit_cursor("billing", 9));
    must_append(*ledger, segment, make_round(11));
    ledger.reset();
    std::ofstream{folder.path() / ".anel/replica"}.close();
    const auto commit = [&](std::uint64_t done) {
        return FolderReader{folder.path()}.commit_cursor({"billing", Cursor{.sequence = {done}}});
    };
    {
        const Intercept disk{failing(FileCall::sync, EIO)};
        BOOST_TEST(!commit(11));
        BOOST_TEST(commit(9).value().cursor.value().sequence.value == 9U);
    }
    BOOST_TEST(commit(11).value().cursor.value().sequence.value == 11U);
}

BOOST_FIXTURE_TEST_CASE(a_named_readers_cursor_is_writable_by_everyone_who_can_write_to_the_folder, RetentionFixture) {
    using std::filesystem::perms;
    const auto umask_before = ::umask(022);
    for (const auto mode : {0755, 0775, 0777}) {
        const auto name = std::to_string(mode);
        std::filesystem::permissions(folder.path() / ".anel", perms(mode));
        BOOST_TEST(fault_of(commit_cursor(name, 1)) == "none");
        const auto given = std::filesystem::status(folder.path() / ".anel/readers" / name).permissions();
        BOOST_TEST((given == perms(mode & 0666)));
    }
    ::umask(umask_before);
}

BOOST_FIXTURE_TEST_CASE(a_cursor_into_deleted_messages_gets_an_error, RetentionFixture) {
    const auto early = cursor_after(3);
    auto border = cursor_after(8);
    FolderReader slow{folder.path()};
    BOOST_REQUIRE(slow.refresh());
    pruned();
    BOOST_TEST(read_from(folder.path(), {.start = border}).sequences == (Numbers{9, 10}));
    ++border.hash;
    BOOST_TEST(name_of(read_from(folder.path(), {.start = border}).error.value().fault) == "other_history");
    for (const auto& selection : {Selection{.start = early}, Selection{.search = {.since = 1}}}) {
        const auto error = read_from(folder.path(), selection).error.value();
        BOOST_TEST(name_of(error.fault) == "removed");
        BOOST_TEST(error.resume.value == 9U);
    }
    BOOST_TEST(commit_cursor("late", 1)->cursor->sequence.value == 8U);
    BOOST_REQUIRE(commit_cursor("late", 99)->cursor->sequence.value == 10U);
    add_up_to(14);
    BOOST_REQUIRE(commit_cursor("late", 14));
    pruned();
    BOOST_TEST(name_of(slow.read({.sequence = {8}}, 1).error().fault) == "removed");
}

BOOST_AUTO_TEST_CASE(the_next_retention_pass_finishes_the_work_of_a_crashed_one) {
    struct Died {};
    for (int change = 1;; ++change) {
        RetentionFixture committed;
        BOOST_REQUIRE(committed.commit_cursor("billing", 4));
        const auto border = committed.cursor_after(4);
        bool has_died = false;
        try {
            const Intercept dying{before_change(change, [] { throw Died{}; })};
            BOOST_REQUIRE(prune(committed.folder.path(), {nearly_nothing}));
        } catch (const Died&) {
            has_died = true;
            committed.check_clean();
        }
        committed.pruned();
        BOOST_TEST(committed.indexed() == (Numbers{3, 4, 5}));
        BOOST_TEST(read_from(committed.folder.path(), {.start = border}).sequences.size() == 6U);
        if (!has_died) break;
    }
}

BOOST_FIXTURE_TEST_CASE(retention_trims_the_manifest_along_with_the_deleted_files, RetentionFixture) {
    const auto manifest_files = [](const TestFolder& of) {
        auto names = Folder::open(of.path() / ".anel")->names().value();
        std::erase_if(names, [](const auto& name) { return !name.starts_with("manifest"); });
        return std::set(names.begin(), names.end());
    };
    const auto sleeper = must_open(options_for(folder));
    const auto early = cursor_after(3);
    const auto fifth = read_manifest(ledger->folders().anel)->back();
    add_up_to(140);
    const auto border = cursor_after(138);
    pruned();
    const std::set<std::string> left{"manifest.66", "manifest.66.first"};
    BOOST_TEST(manifest_files(folder) == left);

    BOOST_REQUIRE(write_manifest_entry(ledger->folders().anel, fifth));
    std::ofstream{folder.path() / index_name(5)} << "late";
    BOOST_TEST(sleeper->read({10})->tip.round.value == 140U);
    BOOST_TEST(verify_ledger(folder.path())->removed_files == 69U);
    check_clean();
    BOOST_TEST(read_from(folder.path(), {.start = border}).sequences == (Numbers{139, 140}));
    BOOST_TEST(read_from(folder.path(), {.start = early}).error.value().resume.value == 139U);
    add_up_to(142);
    pruned();
    BOOST_TEST(manifest_files(folder) == left);
    BOOST_TEST(indexed() == Numbers{71});

    const TestFolder copy;
    BOOST_TEST(backup(folder.path(), copy.path()).value().is_intact());
    BOOST_TEST(repair({.folder = copy.path(), .mode = RepairMode::adopt, .boot = {}}).value().adopted);
    BOOST_TEST(manifest_files(copy) == left);
    BOOST_TEST(read_from(copy.path()).sequences == (Numbers{141, 142}));
    std::ofstream{copy.path() / rotated_name(1)} << "put back";
    BOOST_TEST(verify_ledger(copy.path())->has(FindingKind::file_expired));
    std::filesystem::remove(copy.path() / ".anel/manifest.66.first");
    BOOST_TEST((FileLedger::open(options_for(copy)).error().code == ErrorCode::ledger_damaged));
}

BOOST_FIXTURE_TEST_CASE(a_trimmed_manifest_stays_valid_after_a_power_cut, RetentionFixture) {
    add_up_to(68);
    pruned();
    add_up_to(70);
    ledger.reset();  // its threads must not run while the disk takes the place of the system
    RecordingDisk disk;
    disk.put(folder.path());
    disk.record();
    BOOST_REQUIRE(prune(disk.folder(), {nearly_nothing}));
    BOOST_REQUIRE(!std::filesystem::exists(disk.folder() / ".anel/manifest.2"));
    testing::Dice dice{1};
    for (const auto& [cut, last_durable] : disk.take_moments()) {
        for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 20)) {
            const auto image = cut.image(outcome);
            const auto anel = image->find(".anel");
            BOOST_TEST(
                (anel->find("manifest.2") || (anel->find("manifest.34.first") && !image->find(rotated_name(33)))));
        }
    }
}

BOOST_FIXTURE_TEST_CASE(a_backup_stays_valid_if_retention_deletes_files_during_the_copy, RetentionFixture) {
    const TestFolder target;
    int steps = 0;
    const auto report = backup(folder.path(), target.path(), [&](std::string_view, std::uint64_t, std::uint64_t) {
        if (++steps == 4) pruned();
    });
    BOOST_REQUIRE_MESSAGE(report, error_text(report));
    BOOST_TEST(finished().empty());
    BOOST_TEST(report->is_intact());
    BOOST_TEST(read_from(target.path()).sequences == (Numbers{5, 6, 7, 8, 9, 10}));
}

BOOST_AUTO_TEST_CASE(a_backup_stays_valid_if_its_newest_file_expires_during_the_copy,
                     *boost::unit_test::label("backups")) {
    check_backups([](RetentionFixture& committed) {
        return [&] {
            committed.add_up_to(14);
            committed.pruned();
            BOOST_TEST(committed.indexed() == Numbers{7});
        };
    });
}

BOOST_AUTO_TEST_CASE(a_backup_stays_valid_if_a_rotation_completes_and_retention_runs_meanwhile,
                     *boost::unit_test::label("backups")) {
    check_backups([](RetentionFixture& committed) {
        // The folder as it is just before the new file gets its name.
        committed.segment = committed.ledger->rotate(committed.segment, {committed.rounds}, one_day).value();
        const auto manifest = read_manifest(committed.ledger->folders().anel).value();
        const auto newest = committed.folder.path() / output_name;
        const auto waiting = committed.folder.path() / waiting_name(manifest.back());
        std::filesystem::rename(newest, waiting);
        std::filesystem::create_hard_link(committed.folder.path() / rotated_name(5), newest);
        return [&committed, waiting, newest] {
            std::filesystem::rename(waiting, newest);
            must_append(*committed.ledger, committed.segment, make_round(++committed.rounds));
            committed.add_up_to(11);
            committed.pruned();
            BOOST_TEST(committed.indexed() == Numbers{6});
        };
    });
}

BOOST_FIXTURE_TEST_CASE(a_backup_includes_decided_text_that_the_output_still_lacks, RetentionFixture) {
    BOOST_REQUIRE(ledger->write_record(segment, make_round(11)) && ledger->decide(segment, {11}));
    const TestFolder target;
    BOOST_TEST(backup(folder.path(), target.path()).value().last_round.value == 11U);
    BOOST_TEST(!verify_ledger(target.path()).value().last_round_pending);
}

BOOST_AUTO_TEST_CASE(verify_passes_if_its_newest_file_expires_while_it_runs, *boost::unit_test::label("backups")) {
    BeforeOpen before_open;
    for (int open = 1, left = 0; left <= 0; ++open) {
        BOOST_TEST_INFO_SCOPE("before open " << open);
        RetentionFixture committed;
        left = open;
        before_open.action = [&] {
            if (--left != 0) return;
            committed.add_up_to(14);
            committed.pruned();
        };
        committed.check_clean();
        before_open.action = {};
    }
}

BOOST_FIXTURE_TEST_CASE(an_adoption_adds_nothing_to_an_empty_output_whose_predecessors_were_deleted, RetentionFixture) {
    segment = ledger->rotate(segment, {rounds}, one_day).value();
    const TestFolder target;
    BOOST_REQUIRE(backup(folder.path(), target.path()));
    for (const auto file : finished()) std::filesystem::remove(target.path() / rotated_name(file));
    RepairOptions options;
    options.accept_loss = true;
    options.folder = target.path();
    options.mode = RepairMode::adopt;
    const auto report = repair(options);
    BOOST_REQUIRE_MESSAGE(report, error_text(report));
    BOOST_TEST(report->adopted);
    BOOST_TEST(std::filesystem::file_size(target.path() / "output.txt") == 0U);
}

BOOST_FIXTURE_TEST_CASE(a_reader_name_can_be_used_only_with_the_key_that_owns_it, RetentionFixture) {
    const NameUser alice{true, "alice"};
    const NameUser stranger{true, ""};
    BOOST_REQUIRE(commit_cursor("own", 1, alice) && commit_cursor("local", 1));
    BOOST_TEST(fault_of(commit_cursor("own", 5, {true, "bob"})) == "name_refused");
    BOOST_TEST(fault_of(commit_cursor("own", 5, {true, "bob", {"*", "alice*", "alice/*", "own"}})) == "name_refused");
    BOOST_TEST(fault_of(commit_cursor("own", 1, {true, "alice-2", {"web", "alice"}})) == "none");
    BOOST_TEST(fault_of(commit_cursor("local", 5, alice)) == "name_refused");
    BOOST_TEST(commit_cursor("own", 2)->cursor->sequence.value == 2U);
    BOOST_TEST(fault_of(commit_cursor("../ledger", 1, stranger)) == "malformed");
    const auto made_by = [&](const NameUser& user) {
        std::size_t made = 0;
        while (made < 1000 && commit_cursor(user.key + std::to_string(made), 1, user)) ++made;
        return made;
    };
    BOOST_TEST(made_by(alice) == limits::reader_names_of_key_max - 1);
    BOOST_TEST(made_by(stranger) == limits::reader_names_feed_max - limits::reader_names_of_key_max - 1);
    BOOST_TEST(fault_of(commit_cursor("own", 3, alice)) == "none");
    BOOST_TEST(fault_of(commit_cursor("operator", 3)) == "none");
    const Cursor of_another_history{cursor_after(9).ledger, {9}, 1};
    BOOST_TEST(fault_of(FolderReader{folder.path()}.commit_cursor({"own", of_another_history})) == "other_history");
}

BOOST_AUTO_TEST_SUITE_END()
