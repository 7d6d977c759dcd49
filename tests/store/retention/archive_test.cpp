// Compressing rotated files, despite crashes, pauses, power cuts, and concurrent reads, copies and deletions.
#include <fcntl.h>

#include <boost/test/unit_test.hpp>
#include <cstring>
#include <fstream>
#include <set>

#include "store/backup/backup.hpp"
#include "store/repair/healing/heal.hpp"
#include "store/retention/compress.hpp"
#include "store/retention/prune.hpp"
#include "store/search/word_index.hpp"
#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(archives)

namespace {

using Numbers = std::vector<std::uint64_t>;
using Names = std::set<std::string>;
constexpr std::size_t large = 200'000;  ///< then a file has three frames

/// A ledger whose rotated files have three rounds each, of one message. One more round is in output.txt.
struct Ledger {
    explicit Ledger(std::uint64_t finished, std::size_t filler = 100, std::string_view sender = "a") : who{sender} {
        const Intercept quick{quick_disk};
        node = must_open(options_for(folder));
        segment = must_grant(*node, 0).segment;
        add(filler);
        for (std::uint64_t file = 0; file < finished; ++file) rotate_file(filler);
        must_checkpoint(*node, rounds);
    }
    void add(std::size_t filler) {
        must_append(*node, segment, make_round(++rounds, who, filler));
        must_sync(*node, segment, rounds);
        text += text_of(rounds, who, filler);
    }
    void rotate_file(std::size_t filler) {
        add(filler);
        add(filler);
        segment = node->rotate(segment, {rounds}, 1).value();
        add(filler);
    }
    [[nodiscard]] fs::path plain(std::uint64_t file) const { return folder.path() / rotated_name(file); }
    [[nodiscard]] fs::path archive(std::uint64_t file) const { return folder.path() / archive_name(file); }

    CompressReport compress() {
        Backoff backoff;
        const auto report = compress_rotated(folder.path(), backoff);
        BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
        return *report;
    }
    /// All names in the folder but those of ledgers and of output.txt.
    [[nodiscard]] Names names() const {
        Names found;
        for (const auto& entry : fs::directory_iterator{folder.path()}) found.insert(entry.path().filename());
        for (const char* name : {".anel", ".anel.old-1", "output.txt"}) found.erase(name);
        return found;
    }
    [[nodiscard]] std::string difference() const {
        return verify_ledger(folder.path()).value().difference.value_or("");
    }
    void check_whole() const {
        BOOST_TEST((must_read(folder.path()) == text));
        BOOST_TEST(difference() == "");
    }

    TestFolder folder;
    std::unique_ptr<FileLedger> node;
    SegmentNumber segment;
    std::uint64_t rounds = 0;
    std::string text;
    std::string who;
};

/// Freezes before one call that changes the folder. Something else happens meanwhile.
class Frozen {
public:
    Frozen(int calls, std::function<void()> meanwhile) : left_{calls}, meanwhile_{std::move(meanwhile)} {}
    /// Ends the freezing, and returns whether it happened.
    [[nodiscard]] bool finish() { return std::exchange(left_, -1) < 0; }

private:
    int left_;
    std::function<void()> meanwhile_;
    Intercept intercept_{before_each_change([this] {
        if (left_-- == 0) meanwhile_();
    })};
};

/// Compresses one file again and again, each time frozen at a later call.
void at_each_step(const std::function<void(Ledger&)>& meanwhile, const std::function<void(Ledger&)>& afterwards) {
    for (int calls = 0;; ++calls) {
        BOOST_TEST_INFO_SCOPE("frozen at call " << calls);
        Ledger ledger{1};
        Frozen files{calls, [&] { meanwhile(ledger); }};
        BOOST_TEST(ledger.compress().failed.empty());
        if (!files.finish()) {
            BOOST_TEST(calls > 8);
            return;
        }
        afterwards(ledger);
    }
}

void flip(const fs::path& file, std::uintmax_t at) {
    const auto other = static_cast<char>(content_of(file).at(at) ^ 1);
    std::fstream{file, std::ios::in | std::ios::out | std::ios::binary}
        .seekp(static_cast<std::streamoff>(at))
        .put(other);
}

RepairReport must_adopt(const fs::path& folder) {
    const auto report = repair({.folder = folder, .mode = RepairMode::adopt, .boot = {}});
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    return *report;
}

}  // namespace

BOOST_AUTO_TEST_CASE(any_range_of_an_archive_can_be_read_with_or_without_its_seek_table) {
    Ledger ledger{2, large};
    BOOST_TEST(ledger.compress().archived == (Numbers{2, 1}));
    BOOST_TEST(ledger.names() == (Names{archive_name(1), archive_name(2)}));
    fs::resize_file(ledger.archive(2), fs::file_size(ledger.archive(2)) - 8 - 3 * 8 - 9);
    const auto opened = open_to_read(ledger.folder.path()).value();
    const std::size_t second = opened.output.manifest().file(2).base;
    for (const std::size_t at : {second + 500'000, archive_frame_bytes, second + 1, std::size_t{0}, second - 1,
                                 archive_frame_bytes - 1, ledger.text.size() - 250'000}) {
        for (const std::size_t bytes : {std::size_t{1}, archive_frame_bytes, std::size_t{700'000}}) {
            Bytes got(bytes);
            got.resize(opened.output.read(got, at).value());
            BOOST_CHECK_MESSAGE((as_text(got) == ledger.text.substr(at, bytes)), bytes << " bytes at " << at);
        }
    }
    ledger.check_whole();
    const auto report = verify_ledger(ledger.folder.path()).value();
    BOOST_TEST(report.archives == 2U);
    BOOST_TEST(report.slow_archives == 1U);
}

// Regression: a sequential check finds the right text, but a reader that seeks to a frame gets different text.
BOOST_AUTO_TEST_CASE(a_wrong_frame_size_in_the_seek_table_is_reported_as_damage) {
    const std::string text(2000, 'x');
    for (const std::size_t first_frame_bytes : {999U, 1000U, 1001U}) {
        BOOST_TEST_INFO_SCOPE("the table gives the first frame " << first_frame_bytes << " bytes");
        ArchiveEncoder encoder;
        std::string packed{as_text(encoder.frame(as_bytes(text).first(1000)).value())};
        packed += as_text(encoder.frame(as_bytes(text).last(1000)).value());
        Bytes table = encoder.table();
        const auto set_text_bytes = [&](std::size_t frame, std::size_t bytes) {
            const auto number = static_cast<std::uint32_t>(bytes);
            std::memcpy(&table.at(12 + 8 * frame), &number, sizeof number);
        };
        set_text_bytes(0, first_frame_bytes);
        set_text_bytes(1, text.size() - first_frame_bytes);
        const TestFolder folder;
        const auto path = folder.path() / archive_name(1);
        std::ofstream{path, std::ios::binary} << packed << as_text(table);

        const auto file = File::open(path).value();
        auto reader = ArchiveReader::open(file, text.size()).value();
        Bytes got(text.size());
        const bool is_right = first_frame_bytes == 1000;
        BOOST_TEST((reader.read(file, got, 0).value() == text.size()) == is_right);
        BOOST_TEST(reader.has_met_damage() == !is_right);
    }
}

BOOST_AUTO_TEST_CASE(a_file_is_not_compressed_until_a_checkpoint_covers_it) {
    Ledger ledger{1};
    ledger.rotate_file(100);
    BOOST_TEST(ledger.compress().archived == Numbers{1});
    BOOST_TEST(ledger.compress().failed.empty());
    must_checkpoint(*ledger.node, ledger.rounds);
    BOOST_TEST(ledger.compress().archived == Numbers{2});
}

BOOST_AUTO_TEST_CASE(a_crash_at_any_step_of_compression_loses_nothing) {
    for (int calls = 0, code = crash_status; code == crash_status; ++calls) {
        BOOST_TEST_INFO_SCOPE("died at call " << calls);
        Ledger ledger{1};
        ledger.node.reset();
        code = run_in_child([&] {
            const Intercept crashing{crash_after(calls, CrashPoint::within_write)};
            return ledger.compress().archived == Numbers{1} ? 0 : 1;
        });
        BOOST_TEST((code == crash_status || (code == 0 && calls > 8)));
        ledger.check_whole();
        ledger.compress();
        BOOST_TEST(ledger.names() == Names{archive_name(1)});
        ledger.check_whole();
    }
}

BOOST_AUTO_TEST_CASE(a_power_cut_during_compression_leaves_one_complete_copy_of_the_text) {
    Ledger ledger{1, 1000};
    ledger.node.reset();
    const auto text = content_of(ledger.plain(1));
    RecordingDisk disk;
    disk.put(ledger.folder.path());
    disk.record();
    Backoff backoff;
    BOOST_REQUIRE(compress_rotated(disk.folder(), backoff).value().archived == Numbers{1});
    const auto packed = content_of(disk.folder() / archive_name(1));
    testing::Dice dice{1};
    for (const auto& [cut, last_durable] : disk.take_moments()) {
        for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 20)) {
            const auto image = cut.image(outcome);
            const auto plain = image->find(rotated_name(1));
            const auto archive = image->find(archive_name(1));
            BOOST_TEST((archive ? archive->bytes == packed : plain && plain->bytes == text));
        }
    }
}

BOOST_AUTO_TEST_CASE(a_node_that_freezes_during_compression_blocks_no_other_process) {
    const auto meanwhile = [](Ledger& ledger) {
        ledger.rotate_file(100);
        must_checkpoint(*ledger.node, ledger.rounds);
        BOOST_TEST(ledger.compress().archived == Numbers{2});
        ledger.check_whole();
        const TestFolder copy;
        BOOST_TEST(backup(ledger.folder.path(), copy.path()).value().is_intact());
        BOOST_TEST((must_read(copy.path()) == ledger.text));
    };
    at_each_step(meanwhile, [](Ledger& ledger) {
        ledger.compress();  // the checkpoint may have removed the hidden name
        BOOST_TEST(ledger.names() == (Names{archive_name(1), archive_name(2)}));
        ledger.check_whole();
    });
}

BOOST_AUTO_TEST_CASE(compression_does_not_recreate_a_file_that_retention_has_removed) {
    const auto meanwhile = [](Ledger& ledger) {
        BOOST_TEST(prune(ledger.folder.path(), {.limits = {.bytes = 1}}).value().removed.size() == 1U);
    };
    at_each_step(meanwhile, [](Ledger& ledger) { BOOST_TEST(ledger.names().empty()); });
}

BOOST_AUTO_TEST_CASE(repairing_an_archive_does_not_recreate_a_file_that_retention_has_removed) {
    for (const bool is_missing : {false, true}) {
        for (int calls = 0;; ++calls) {
            BOOST_TEST_INFO_SCOPE("missing: " << is_missing << ", frozen at call " << calls);
            Ledger ledger{2};
            const TestFolder copy;
            BOOST_TEST(backup(ledger.folder.path(), copy.path()).value().is_intact());
            ledger.compress();
            flip(ledger.archive(2), 20);
            if (is_missing) fs::remove(ledger.archive(2));
            Frozen files{calls, [&] { BOOST_TEST(prune(ledger.folder.path(), {.limits = {.bytes = 1}}).has_value()); }};
            BOOST_TEST(heal({.folder = ledger.folder.path(), .source = copy.path()}).value().left.empty());
            if (!files.finish()) {
                BOOST_TEST(calls > 4);
                ledger.check_whole();
                break;
            }
            BOOST_TEST(ledger.names().empty());
        }
    }
}

BOOST_AUTO_TEST_CASE(compression_does_not_recreate_a_file_that_was_removed_by_hand) {
    const auto meanwhile = [](Ledger& ledger) {
        fs::remove(ledger.plain(1));
        fs::remove(ledger.archive(1));
        ledger.compress();
    };
    at_each_step(meanwhile, [](Ledger& ledger) { BOOST_TEST(ledger.names().empty()); });
}

BOOST_AUTO_TEST_CASE(a_reader_continues_when_its_file_is_replaced_by_an_archive) {
    Ledger ledger{2, large};
    FolderSource source{ledger.folder.path()};
    std::string text;
    for (Tailer tailer{source, {}}; !tailer.is_done(); ledger.compress()) {
        const auto rounds = tailer.next({}).value();
        for (const auto& round : rounds) text += round.text;
    }
    BOOST_TEST((text == ledger.text));
    BOOST_TEST(!fs::exists(ledger.plain(1)));
}

BOOST_AUTO_TEST_CASE(an_edited_or_truncated_file_is_not_compressed) {
    Ledger ledger{4, large};
    flip(ledger.plain(1), 30);
    flip(ledger.plain(2), 30);
    fs::resize_file(ledger.plain(4), 30);
    Backoff backoff;
    const auto report = compress_rotated(ledger.folder.path(), backoff).value();
    BOOST_TEST(report.archived == Numbers{3});
    BOOST_TEST(report.failed.size() == 3U);
    BOOST_TEST(
        report.failed.at(2).message().starts_with("output.000002.txt is not compressed: its text differs from what"));
    BOOST_TEST(ledger.names() == (Names{rotated_name(1), rotated_name(2), archive_name(3), rotated_name(4)}));
    backoff.at(1) = backoff.at(4) = Env::Time::max();
    backoff.at(2) = {};
    flip(ledger.plain(2), 30);
    const auto again = compress_rotated(ledger.folder.path(), backoff).value();
    BOOST_TEST(again.archived == Numbers{2});
    BOOST_TEST(again.failed.empty());
}

BOOST_AUTO_TEST_CASE(text_that_is_appended_during_compression_is_not_deleted_with_the_file) {
    Ledger ledger{1};
    Frozen files{3, [&] { std::ofstream{ledger.plain(1), std::ios::app} << "a note"; }};
    BOOST_TEST(ledger.compress().archived.empty());
    BOOST_REQUIRE(files.finish());
    BOOST_TEST(content_of(ledger.plain(1)).ends_with("a note"));
}

BOOST_AUTO_TEST_CASE(an_interrupted_compression_leaves_the_uncompressed_file_unchanged) {
    Ledger ledger{1, large};
    {
        const ArmedFailPoints full{"archive.write=error:ENOSPC@2"};
        BOOST_TEST((ledger.compress().failed.at(1).code == ErrorCode::disk_full));
    }
    Backoff backoff;
    int calls = 0;
    BOOST_TEST(compress_rotated(ledger.folder.path(), backoff, [&] { return ++calls < 3; }).has_value());
    BOOST_TEST(ledger.names() == Names{rotated_name(1)});
    ledger.check_whole();
}

BOOST_AUTO_TEST_CASE(a_damaged_compression_frame_loses_only_its_own_messages) {
    Ledger ledger{2, large};
    ledger.compress();
    ledger.node.reset();
    flip(ledger.archive(1), 20);
    const auto given = read_from(ledger.folder.path());
    BOOST_REQUIRE(given.error);
    BOOST_TEST(given.error->text.starts_with("sequences 1 to 2 cannot be read: output.000001.txt.zst"),
               given.error->text);
    const auto rest = ledger.text.substr(2 * text_of(1, "a", large).size());
    BOOST_TEST((must_read(ledger.folder.path(), {.start = Sequence{3}}) == rest));
    BOOST_TEST(ledger.difference() != "");

    BOOST_TEST(must_adopt(ledger.folder.path()).archives_put_aside.size() == 1U);
    BOOST_TEST(ledger.difference() == "");
    BOOST_TEST(ledger.compress().archived == Numbers{1});
    BOOST_TEST(ledger.names() == (Names{archive_name(1), ".anel.discarded", archive_name(2)}));
    BOOST_TEST((must_read(ledger.folder.path(), {.start = Sequence{3}}) == rest));
}

BOOST_AUTO_TEST_CASE(verify_detects_an_archive_that_is_truncated_or_has_extra_bytes) {
    Ledger ledger{1};
    ledger.compress();
    const auto packed = content_of(ledger.archive(1));
    const std::size_t frame = packed.size() - 8 - 8 - 9;
    for (const auto& bytes : {std::string{}, packed.substr(0, 20), packed.substr(0, frame - 1),
                              packed.substr(0, packed.size() - 1), packed + "more", packed + packed}) {
        std::ofstream{ledger.archive(1), std::ios::binary} << bytes;
        BOOST_CHECK_MESSAGE(ledger.difference() != "", bytes.size() << " bytes");
    }
}

BOOST_AUTO_TEST_CASE(a_backup_with_archives_can_be_used_to_run_a_ring) {
    Ledger ledger{2};
    ledger.compress();
    const TestFolder copy;
    BOOST_TEST(backup(ledger.folder.path(), copy.path()).value().is_intact());
    BOOST_TEST(must_adopt(copy.path()).archives_put_aside.empty());
    BOOST_TEST(content_of(copy.path() / archive_name(1)) == content_of(ledger.archive(1)));
    BOOST_TEST(!fs::exists(copy.path() / rotated_name(1)));
    const auto node = must_open(options_for(copy));
    const auto segment = must_grant(*node, 1).segment;
    must_append(*node, segment, make_round(8));
    must_sync(*node, segment, 8);
    BOOST_TEST(must_read(copy.path()) == ledger.text + text_of(8));
    BOOST_TEST(!verify_ledger(copy.path()).value().difference);
}

// A backup has such a file if it was compressed while the backup ran.
BOOST_AUTO_TEST_CASE(recovery_never_writes_journal_text_into_an_archive) {
    Ledger ledger{0};
    ledger.rotate_file(100);
    ArchiveEncoder encoder;
    std::string packed{as_text(encoder.frame(as_bytes(content_of(ledger.plain(1)))).value())};
    packed += as_text(encoder.table());
    std::ofstream{ledger.archive(1), std::ios::binary} << packed;
    fs::remove(ledger.plain(1));
    ledger.node.reset();
    auto options = options_for(ledger.folder);
    options.boot = boot('B');
    BOOST_TEST(must_grant(*must_open(options), 1).epoch.value == 2U);
    BOOST_TEST(content_of(ledger.archive(1)) == packed);
    ledger.check_whole();

    flip(ledger.archive(1), 20);
    const auto report = repair({.folder = ledger.folder.path(), .boot = boot('B')});
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(ledger.names() == (Names{rotated_name(1), ".anel.discarded"}));
    ledger.check_whole();
}

BOOST_AUTO_TEST_CASE(a_stray_archive_with_the_current_files_number_blocks_the_next_rotation) {
    Ledger ledger{1};
    std::ofstream{ledger.archive(2)} << "of another history";
    BOOST_TEST(error_text(ledger.node->rotate(ledger.segment, {ledger.rounds}, 1)).find(".zst already exists") !=
               std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_word_index_is_written_and_read_in_parts) {
    Ledger ledger{1, 300'000, "0"};  // each round is a block, and parses as a message of node 0
    ledger.compress();
    FolderReader reader{ledger.folder.path()};
    BOOST_REQUIRE(reader.refresh());
    std::string bytes;
    int parts = 0;
    const auto take = [&](BytesView part) -> ReadResult<void> {
        bytes += as_text(part);
        ++parts;
        return {};
    };
    const auto crc = make_word_index(reader, 1, [] { return true; }, take).value();
    BOOST_TEST(parts == 4);  // the header and three blocks
    std::memcpy(bytes.data(), &crc, sizeof crc);
    const auto path = ledger.folder.path() / word_index_name(1);
    fs::create_directory(path.parent_path());
    std::ofstream{path} << bytes;
    BOOST_TEST(!has_wrong_word_index(reader, 1));

    WordQuery absent;
    absent.require_text("absent", true);
    for (const auto& query : {WordQuery{}, absent}) {
        const auto blocks = read_word_index(reader, 1, query).value();
        BOOST_REQUIRE(blocks.size() == 3U);
        for (std::size_t at = 0; at < blocks.size(); ++at) {
            BOOST_TEST(blocks[at].end.sequence.value == at + 1);
            BOOST_TEST(blocks[at].may_match == !query.is_selective());
        }
    }
    overwrite(path, bytes.size() - 1, std::string(1, static_cast<char>(~bytes.back())));
    BOOST_TEST(!read_word_index(reader, 1));
    BOOST_TEST(has_wrong_word_index(reader, 1));
}

BOOST_AUTO_TEST_SUITE_END()
