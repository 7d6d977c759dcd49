// `anel backup --update` must always leave a usable backup, even if it is interrupted. The backup can then be restored
// or updated again, whatever the ring has done in the meantime.
#include <boost/test/unit_test.hpp>
#include <format>
#include <set>

#include "store/backup/backup.hpp"
#include "store/backup/restore.hpp"
#include "store/backup/set_aside.hpp"
#include "store/read/reader_names.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/retention/compress.hpp"
#include "store/retention/prune.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(backup_updates)

namespace {

/// The ledger that is backed up.
struct Original {
    /// Each letter is a step: `a` adds a round, `s` begins a segment, `r` rotates, `c` makes a checkpoint, `z`
    /// compresses, and `p` removes all rotated files.
    void play(std::string_view steps) {
        const Intercept quick{quick_disk};
        if (!node) node = must_open(options_for(folder));
        for (const char step : steps) {
            if (step == 's' || segment.value == 0) {
                segment = must_grant(*node, node->read({0}).value().tip.epoch.value).segment;
            }
            if (step == 'a') add();
            if (step == 'r') segment = node->rotate(segment, {rounds}, 1).value();
            if (step == 'c') must_checkpoint(*node, rounds);
            if (Backoff backoff; step == 'z') BOOST_REQUIRE(compress_rotated(path(), backoff));
            if (step == 'p') BOOST_REQUIRE(!prune(path(), {.limits = {.bytes = 1}}).value().removed.empty());
        }
    }
    void add() {
        must_append(*node, segment, make_round(++rounds, who, 300));
        must_sync(*node, segment, rounds);
        text += text_of(rounds, who, 300);
    }
    [[nodiscard]] fs::path path() const { return folder.path(); }

    TestFolder folder;
    std::unique_ptr<FileLedger> node;
    SegmentNumber segment;
    std::uint64_t rounds = 0;
    std::string who = "a";
    std::string text;
};

BackupReport must_update(const fs::path& folder, const fs::path& target) {
    const auto report = update_backup(folder, target);
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    return *report;
}

void check_clean(const fs::path& folder) {
    BOOST_REQUIRE_EQUAL(verify_ledger(folder).value().difference.value_or(""), "");
}

std::map<std::string, std::string> files_in(const fs::path& folder) {
    std::map<std::string, std::string> files;
    for (const auto& entry : fs::recursive_directory_iterator{folder}) {
        files[entry.path().lexically_relative(folder)] = entry.is_directory() ? "" : content_of(entry);
    }
    return files;
}

/// A backup, and a ledger that has gone on since.
struct Case {
    /// @param story  the steps before the backup, a `|`, and those after it. Without a `|` there is no backup yet
    explicit Case(std::string_view story) {
        if (const auto bar = story.find('|'); bar != story.npos) {
            original.play(story.substr(0, bar));
            must_update(original.path(), backup.path());
            old_text = original.text;
            story.remove_prefix(bar + 1);
        }
        original.play(story);
        original.node.reset();
    }

    void check_update(const fs::path& target) const {
        must_update(original.path(), target);
        BOOST_REQUIRE((must_read(target) == original.text));
        check_clean(target);
        for (const auto& entry : fs::directory_iterator{target}) {
            const auto name = entry.path().filename().string();
            BOOST_REQUIRE_MESSAGE((!name.starts_with(".anel.") && name != ".unfinished"), name);
        }
    }

    /// @return the messages
    std::string restore(const fs::path& folder) const {
        const auto report = repair({.folder = folder, .mode = RepairMode::adopt, .boot = {}});
        BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
        check_clean(folder);
        auto text = must_read(folder);
        BOOST_REQUIRE((text.starts_with(old_text) && original.text.starts_with(text)));
        return text;
    }

    /// There is one commit point, so the result is the old backup or the new one, and has no other text.
    void check_restore(const fs::path& folder, bool is_complete) const {
        if (!is_complete && old_text.empty() && !fs::exists(folder / ".anel/backup")) return;
        const auto text = restore(folder);
        BOOST_REQUIRE((text == original.text || (!is_complete && text == old_text)));
        BOOST_REQUIRE_EQUAL(verify_ledger(folder).value().output_bytes, text.size());
        BOOST_REQUIRE(text.ends_with(content_of(folder / output_name)));
    }

    void check_refusal(std::string_view reason) const {
        const auto before = files_in(backup.path());
        const auto report = update_backup(original.path(), backup.path());
        BOOST_REQUIRE(!report);
        BOOST_TEST(error_text(report).find(reason) != std::string::npos, error_text(report));
        BOOST_TEST((files_in(backup.path()) == before));
    }

    Original original;
    TestFolder backup;
    std::string old_text;
};

constexpr std::array stories{
    "aaraac",                // the first backup
    "aa|aa",                 // the segment grows
    "aca|acsa",              // and gets a successor
    "aca|asacsaca",          // the journal was trimmed beyond the backup
    "araca|araa",            // one rotation
    "aca|aracz",             // with compression
    "aca|araczaraaracarac",  // several
    "ara|cz",                // a plain file of the backup was compressed, and is still in the backup's journal
    "araca|za",              // the same for an older file
    "aracza|racp",           // retention has removed all that the backup has
};

void add_fingerprint(const simulation::SimFile& file, std::string& to) {
    to += std::format("{}(", std::hash<std::string>{}(file.bytes));
    for (const auto& [name, inner] : file.names) {
        if (name.ends_with(".new") && !inner->is_folder) continue;  // nobody reads it
        add_fingerprint(*inner, to += name);
    }
    to += ')';
}

void cut_the_power_at_each_step(const Case& one, bool has_links) {
    RecordingDisk disk;
    if (!has_links) {
        for (int run = 0; run < 2; ++run) {  // only the first one adds the target to the list of copies
            disk.put(one.backup.path());
            must_update(one.original.path(), disk.folder());
        }
        const auto first = std::ranges::find(disk.calls(), FileCall::link) - disk.calls().begin();
        disk.fail({static_cast<std::size_t>(first), EPERM, Fault::Mode::persistent});
    }
    disk.put(one.backup.path());
    disk.record();
    must_update(one.original.path(), disk.folder());
    disk.heal();
    const auto moments = disk.take_moments();
    testing::Dice dice{1};
    std::set<std::string> seen;
    for (std::size_t step = 0; step < moments.size(); ++step) {
        BOOST_TEST_INFO_SCOPE("after step " << step << " of " << moments.size());
        const bool is_complete = step + 1 == moments.size();
        const auto& cut = moments[step].cut;
        for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 2)) {
            const auto image = cut.image(outcome);
            std::string fingerprint;
            add_fingerprint(*image, fingerprint);
            if (!seen.insert(fingerprint).second && !is_complete) continue;
            disk.put(image);
            one.check_restore(disk.folder(), is_complete);
            disk.put(image);
            one.check_update(disk.folder());
        }
    }
    BOOST_TEST(seen.size() > 10U);
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_backup_stays_usable_after_a_power_cut_at_any_step_of_an_update,
                     *boost::unit_test::label("updates")) {
    for (const auto* story : stories) {
        BOOST_TEST_INFO_SCOPE(story);
        cut_the_power_at_each_step(Case{story}, true);
    }
}

BOOST_AUTO_TEST_CASE(a_backup_survives_power_cuts_on_a_file_system_without_hard_links,
                     *boost::unit_test::label("updates")) {
    for (const auto* story : {"aca|acsa", "araca|araa", "araca|z"}) {
        BOOST_TEST_INFO_SCOPE(story);
        cut_the_power_at_each_step(Case{story}, false);
    }
}

BOOST_AUTO_TEST_CASE(a_backup_stays_usable_if_the_disk_fills_up_during_an_update, *boost::unit_test::label("updates")) {
    for (const auto* story : {"aaraac", "aca|acsa", "aca|aracz", "araca|za"}) {
        const Case one{story};
        RecordingDisk disk;
        disk.put(one.backup.path());
        must_update(one.original.path(), disk.folder());
        for (std::size_t call = 0, calls = disk.calls().size(); call < calls; ++call) {
            BOOST_TEST_INFO_SCOPE(story << ", call " << call);
            for (const bool restores : {true, false}) {
                disk.put(one.backup.path());
                disk.fail({call, ENOSPC, Fault::Mode::persistent});
                const bool is_complete = update_backup(one.original.path(), disk.folder()).has_value();
                disk.heal();
                restores ? one.check_restore(disk.folder(), is_complete) : one.check_update(disk.folder());
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(a_restore_onto_a_log_loses_nothing_after_a_power_cut_at_any_step,
                     *boost::unit_test::label("updates")) {
    Case one{"araca|araa"};
    BOOST_REQUIRE(make_reader(DataFolder::open(one.original.path(), Intent::commit).value(), {"later", {1}, {}}));
    RecordingDisk disk;
    const RestoreOptions options{.backup = one.backup.path(),
                                 .folder = disk.folder(),
                                 .replaces = true,
                                 .erase = [](const fs::path&, const SequenceSet&) { return ReadResult<void>{}; }};
    disk.put(one.original.path());
    disk.record();
    BOOST_REQUIRE(restore(options));
    const auto moments = disk.take_moments();
    testing::Dice dice{1};
    std::set<std::string> seen;
    std::set<FolderKind> kinds;
    for (std::size_t step = 0; step < moments.size(); ++step) {
        BOOST_TEST_INFO_SCOPE("after step " << step << " of " << moments.size());
        const auto& cut = moments[step].cut;
        for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 1)) {
            const auto image = cut.image(outcome);
            std::string fingerprint;
            add_fingerprint(*image, fingerprint);
            if (!seen.insert(fingerprint).second) continue;
            disk.put(image);
            // A node finds the old log, the restored one, or a folder that it refuses.
            const auto kind = DataFolder::open(disk.folder(), Intent::enter).value().kind();
            kinds.insert(kind);
            if (kind != FolderKind::unfinished) {
                const auto text = must_read(disk.folder());
                BOOST_REQUIRE((text == one.old_text || (text == one.original.text && step + 1 < moments.size())));
            }
            const auto again = restore(options);
            BOOST_REQUIRE_MESSAGE(again.has_value(), error_text(again));
            BOOST_REQUIRE((must_read(disk.folder()) == one.old_text));
            check_clean(disk.folder());
            BOOST_REQUIRE((must_read(set_aside_in(disk.folder()).at(0)) == one.original.text));
            BOOST_REQUIRE(fs::exists(disk.folder() / ".anel/readers/later"));
        }
    }
    BOOST_TEST((kinds == std::set{FolderKind::live, FolderKind::unfinished}));
}

BOOST_AUTO_TEST_CASE(an_update_neither_reads_nor_writes_old_text) {
    Case one{"araczaacsaca|aca"};
    overwrite(one.original.path() / output_name, 20, "damage");
    fs::resize_file(one.original.path() / archive_name(1), 10);
    const auto report = must_update(one.original.path(), one.backup.path());
    BOOST_TEST(report.updated_from.value().value == 6U);
    BOOST_TEST(report.check.checked_from == 4 * text_of(1, "a", 300).size());
    one.check_update(one.backup.path());
}

BOOST_AUTO_TEST_CASE(an_update_replaces_a_file_with_its_archive_only_if_both_match) {
    const Case one{"araraca|z"};
    const auto archive = one.original.path() / archive_name(2);
    fs::copy_file(one.original.path() / archive_name(1), archive, fs::copy_options::overwrite_existing);
    one.check_update(one.backup.path());
    const auto files = files_in(one.backup.path());
    BOOST_TEST((files.contains(archive_name(1)) && !files.contains(rotated_name(1))));
    BOOST_TEST((files.contains(rotated_name(2)) && !files.contains(archive_name(2))));
}

BOOST_AUTO_TEST_CASE(a_backup_keeps_old_files_that_retention_has_removed_from_the_original) {
    Original original;
    const TestFolder target;
    original.play("a");
    original.node.reset();
    overwrite(original.path() / output_name, original.text.size(), "{a gap}\n");
    BOOST_REQUIRE(repair({.folder = original.path(), .mode = RepairMode::adopt, .boot = {}}));
    original.play("sarac");
    for (int file = 0; file < 36; ++file) {
        must_update(original.path(), target.path());
        original.play("racp");
    }
    BOOST_REQUIRE(!fs::exists(original.path() / ".anel/manifest.2"));
    must_update(original.path(), target.path());
    check_clean(target.path());
    BOOST_TEST((must_read(target.path()) == original.text));
}

BOOST_AUTO_TEST_CASE(an_update_links_the_full_chunks_of_the_manifest_and_writes_the_others) {
    std::string story;
    for (int file = 1; file <= 70; ++file) story += file == 60 ? "ac|r" : "ar";
    const Case one{story + "ac"};
    const TestFolder links;
    for (const auto* chunk : {"manifest.2", "manifest.34"})
        fs::create_hard_link(one.backup.path() / ".anel" / chunk, links.path() / chunk);
    one.check_update(one.backup.path());
    BOOST_TEST(fs::hard_link_count(links.path() / "manifest.2") == 2U);
    BOOST_TEST(fs::hard_link_count(links.path() / "manifest.34") == 1U);
    BOOST_TEST((one.restore(one.backup.path()) == one.original.text));
}

BOOST_AUTO_TEST_CASE(an_update_rejects_new_text_that_is_damaged_or_truncated) {
    for (const auto* story : {"aca|aaacsaca", "aca|aaarac", "aca|aaaracz"}) {
        for (const bool cuts : {true, false}) {
            BOOST_TEST_INFO_SCOPE(story << (cuts ? ", cut" : ", changed"));
            const Case one{story};
            auto file = one.original.path() / rotated_name(1);
            if (!fs::exists(file)) file += ".zst";
            if (!fs::exists(file)) file.replace_filename(output_name);
            const auto middle = fs::file_size(file) / 2;
            cuts ? fs::resize_file(file, middle) : overwrite(file, middle, "damage");
            one.check_refusal("would be damaged");
        }
    }
}

BOOST_AUTO_TEST_CASE(a_first_backup_is_refused_if_the_text_is_damaged) {
    const Case one{"aaa"};
    overwrite(one.original.path() / output_name, 20, "damage");
    one.check_refusal("would be damaged");
}

BOOST_AUTO_TEST_CASE(an_update_is_refused_if_the_backup_would_miss_some_messages) {
    Case{"aca|aracp"}.check_refusal("has already deleted the messages after that");
    Case{"aca|raracp"}.check_refusal("has already deleted the messages after that");
}

BOOST_AUTO_TEST_CASE(an_update_rejects_a_different_ledger) {
    const Case one{"aa|a"};
    const Case other{"aa|"};
    fs::remove_all(one.backup.path());
    fs::copy(other.backup.path(), one.backup.path(), fs::copy_options::recursive);
    one.check_refusal("a different ledger");
    one.restore(one.backup.path());
    one.check_refusal("is not empty");
}

BOOST_AUTO_TEST_CASE(an_update_rejects_a_ledger_that_has_diverged_from_the_backup) {
    for (const auto* since : {"", "saa", "saaacsac", "saaracp"}) {
        BOOST_TEST_INFO_SCOPE(since);
        Case one{"aa"};
        auto& original = one.original;
        const auto snapshot = files_in(original.path());
        original.play("saa");
        must_update(original.path(), one.backup.path());
        original.node.reset();
        fs::remove(original.path() / ".anel/journal/2");
        for (const auto& [name, bytes] : snapshot) {
            if (bytes.empty()) continue;
            fs::resize_file(original.path() / name, 0);
            overwrite(original.path() / name, 0, bytes);
        }
        original.rounds = 2;
        original.who = "b";
        original.play(since);
        one.check_refusal("a different history");
    }
}

BOOST_AUTO_TEST_SUITE_END()
