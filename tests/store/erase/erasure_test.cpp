// An erasure keeps each line's length, CRC and hash, and survives power cuts and other work that is paused anywhere.
#include <boost/test/unit_test.hpp>
#include <random>
#include <set>

#include "common/hash/crc32c.hpp"
#include "common/reading/erased_line.hpp"
#include "ring/core/output_format.hpp"
#include "store/erase/erase.hpp"
#include "store/erase/rewrite.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/erased_text.hpp"
#include "store/retention/compress.hpp"
#include "store/retention/retention_thread.hpp"
#include "store/signing/tree.hpp"
#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(erasure)

namespace {

constexpr std::string_view secret = "hunter2";

SequenceSet set_of(std::string_view list) { return SequenceSet::parse(list).value(); }

std::string line_of(std::uint64_t sequence, std::string_view payload) {
    std::string line;
    append_message(line, OutputFormat::jsonl,
                   {{0}, "c", {1}, {sequence}, {1}, {0, payload}, "2026-12-26T14:00:05.000000Z"});
    return line;
}

/// File 1 has three messages, of which the second is the secret, and has left the journal.
struct SecretLedger {
    explicit SecretLedger(std::string_view first = "innocent") {
        auto options = options_for(folder);
        options.format = OutputFormat::jsonl;
        const auto node = must_open(options);
        auto segment = must_grant(*node, 0).segment;
        for (std::uint64_t round = 1; round <= 4; ++round) {
            auto record = make_round(round);
            record.text = line_of(round, round == 1 ? first : round == 2 ? secret : "innocent");
            must_append(*node, segment, record);
            must_sync(*node, segment, round);
            if (round == 3) segment = node->rotate(segment, {round}, 1).value();
        }
        must_checkpoint(*node, 4);
    }
    TestFolder folder;
};

/// Whether a file at the top of the folder has the secret, even a hidden or compressed one.
bool has_secret(const std::filesystem::path& folder) {
    const auto data = Folder::open(folder).value();
    const auto names = data.names().value();
    for (const auto& name : names) {
        if (!data.find(name).value().is_regular()) continue;
        for (const bool is_archive : {false, true}) {
            auto stored = StoredText::of(data.open_file(name).value(), is_archive, 0).value();
            Bytes text(2 * archive_frame_bytes);
            text.resize(stored.reader()(text, 0).value());
            if (as_text(text).find(secret) != std::string_view::npos) return true;
        }
    }
    return false;
}

void check_intact(const std::filesystem::path& folder) {
    BOOST_TEST(verify_ledger(folder, VerifyScope::all_of_any_copy).value().difference.value_or("") == "");
}

void check_erased(const std::filesystem::path& folder) {
    BOOST_TEST(!has_secret(folder));
    check_intact(folder);
}

void compress_all(const std::filesystem::path& folder) {
    Backoff backoff;
    BOOST_TEST(compress_rotated(folder, backoff).value().failed.empty());
}

void index_words(const std::filesystem::path& folder) {
    const KnownLedger ledger{folder};
    WordIndexer indexer{ledger};
    indexer.add({1});
    static_cast<void>(indexer.run(1, [] { return true; }));
}

using Work = std::function<void(const std::filesystem::path&)>;

/// Does `work` again and again, each time on a new ledger. The secret is erased before its first file operation, before
/// its second, and so on.
void erase_at_each_step(const Work& work, const std::vector<Work>& preparations = {}) {
    // Archives are read in parts, and this puts the secret into the second.
    const std::string first(archive_frame_bytes, ' ');
    for (int pause_at = 0, calls = 1; pause_at < calls; ++pause_at) {
        BOOST_TEST_INFO_SCOPE("call " << pause_at);
        const SecretLedger ledger{first};
        for (const auto& prepare : preparations) prepare(ledger.folder.path());
        calls = 0;
        {
            const Intercept pause{before_each([&](const FileCall&) {
                if (calls++ != pause_at) return;
                BOOST_TEST(erase_in_files(ledger.folder.path(), set_of("2"), no_progress).has_value());
                BOOST_TEST(!has_secret(ledger.folder.path()));
            })};
            work(ledger.folder.path());
        }
        if (pause_at < calls) check_erased(ledger.folder.path());
    }
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_sequence_set_behaves_like_a_set_of_numbers) {
    std::mt19937_64 random{1};
    for (int turn = 0; turn < 300; ++turn) {
        std::array<SequenceSet, 2> sets;
        std::array<std::set<std::uint64_t>, 2> models;
        for (std::size_t step = 0; step < 8; ++step) {
            const std::uint64_t first = 1 + random() % 40;
            const std::uint64_t last = first + random() % 5;
            sets[step % 2].add({first}, {last});
            for (auto one = first; one <= last; ++one) models[step % 2].insert(one);
        }
        BOOST_TEST(sets[0].count() == models[0].size());
        BOOST_TEST((set_of(sets[0].list()) == sets[0]));
        const auto rest = sets[0].without(sets[1]).within({5}, {30});
        for (std::uint64_t one = 0; one < 50; ++one)
            BOOST_TEST(rest.contains({one}) ==
                       (models[0].contains(one) && !models[1].contains(one) && one >= 5 && one <= 30));
    }
    for (const auto* list : {"0", "3..2", "1..", "..2", "1,,2", "x", "-1"}) BOOST_TEST(!SequenceSet::parse(list), list);
}

BOOST_AUTO_TEST_CASE(stored_records_and_listed_copies_read_back_and_survive_any_damage) {
    const SecretLedger ledger;
    const auto folders = DataFolder::open(ledger.folder.path(), Intent::erase).value();
    std::mt19937_64 random{1};
    const auto any_text = [&] {
        std::string text(random() % 20, ' ');
        for (auto& byte : text) byte = static_cast<char>(1 + random() % 127);
        return text;
    };
    std::vector<StoredRecord> records;
    std::vector<ListedCopy> copies;
    for (std::uint64_t turn = 1; turn <= 40; ++turn) {
        records.push_back(
            {{random()}, {turn}, {set_of(turn % 3 == 0 ? "" : "1,5..9"), any_text(), {turn % 2}}, any_text()});
        copies.push_back({static_cast<CopyKind>(turn % 2), std::format("/{}/{}", turn, any_text())});
        BOOST_REQUIRE(list_copy(folders, copies.back()));
    }
    BOOST_REQUIRE(add_stored_records(folders, records));
    const auto fields = [](const StoredRecord& one) {
        return std::tie(one.ledger, one.sequence, one.erasure.sequences, one.erasure.reason, one.erasure.copy,
                        one.proof);
    };
    BOOST_TEST(std::ranges::equal(read_stored_records(folders).value(), records, {}, fields, fields));
    BOOST_TEST((read_copies(folders).value() == copies));
    for (int turn = 0; turn < 300; ++turn) {
        for (const auto* name : {erasure_records_name, copy_list_name}) {
            const auto file = folders.anel.open_file(name, O_RDWR).value();
            BOOST_REQUIRE(
                file.write({as_bytes(any_text())}, 30 + random() % (file.status().value().bytes - 30), "test"));
        }
        BOOST_TEST((read_stored_records(folders) && read_copies(folders)));
    }
}

BOOST_AUTO_TEST_CASE(an_erased_line_keeps_its_length_its_crc_and_its_hash) {
    std::mt19937_64 random{1};
    for (int turn = 0; turn < 2000; ++turn) {
        std::string payload(random() % 200, ' ');
        for (auto& byte : payload) byte = static_cast<char>(random() % (turn % 2 == 0 ? 256 : 128));
        const auto line = line_of(7, turn == 0 ? "{}" : payload);
        auto erased = line;
        BOOST_TEST((erase_lines(erased, set_of("7")) == set_of("7")));
        BOOST_TEST((hash_of_erased(erased) && !hash_of_erased(line)));
        BOOST_TEST((erased.size() == line.size() && crc32c(as_bytes(erased)) == crc32c(as_bytes(line))));
        BOOST_TEST((signing::leaf_hash(erased) == signing::leaf_hash(line)));
        BOOST_TEST(erase_lines(erased, set_of("7")).empty());
    }
}

BOOST_AUTO_TEST_CASE(a_line_that_carries_a_hash_and_other_text_is_not_an_erased_line) {
    auto line = line_of(7, "a long enough message");
    erase_lines(line, set_of("7"));
    const auto tail = line.substr(line.size() - erased_tail_bytes);
    BOOST_TEST(!hash_of_erased(std::string{kept_part_of(line)} + R"("message":"forged",)" + tail));
    BOOST_TEST(!hash_of_erased("Container 0 \nMensagem: " + tail));
}

BOOST_AUTO_TEST_CASE(any_range_of_the_text_reads_as_it_does_after_an_erasure) {
    std::mt19937_64 random{1};
    std::string text;
    for (std::uint64_t sequence = 1; sequence <= 12; ++sequence)
        text += line_of(sequence, std::string(random() % 20'000, 'x'));
    const auto file = File::in_memory("text", text).value();
    const auto listed = set_of("1,4..6,12");
    erase_lines(text, listed);
    for (int turn = 0; turn < 300; ++turn) {
        const std::size_t at = random() % text.size();
        Bytes got(random() % 30'000);
        const auto expected = text.substr(at, got.size());
        got.resize(with_erasures(file.reader(), listed)(got, at).value());
        BOOST_TEST((as_text(got) == expected));
    }
}

BOOST_AUTO_TEST_CASE(a_compressor_that_is_paused_at_any_step_leaves_no_text) { erase_at_each_step(compress_all); }

BOOST_AUTO_TEST_CASE(an_indexer_that_is_paused_at_any_step_leaves_no_index_of_the_erased_words) {
    erase_at_each_step(index_words, {compress_all});
}

BOOST_AUTO_TEST_CASE(verify_reports_no_damage_if_it_is_paused_at_any_step) {
    erase_at_each_step(check_intact, {compress_all, index_words});
}

BOOST_AUTO_TEST_CASE(an_erasure_can_be_repeated_after_a_power_cut_at_any_step) {
    const EraseOptions options{.record = {}, .rotate = {}, .timeout = {}};
    const auto erase = [&](const std::filesystem::path& folder) {
        const auto done = erase_in_folder(open_to_read(folder).value().folders, {set_of("2"), "why"}, options);
        BOOST_REQUIRE_MESSAGE(done.has_value(), (done ? "" : done.error().text));
    };
    for (const bool is_compressed : {false, true}) {
        const SecretLedger ledger;
        if (is_compressed) compress_all(ledger.folder.path());
        BOOST_REQUIRE(
            write_erasure(open_to_read(ledger.folder.path()).value().folders, erased_list_name, {set_of("2")}));
        RecordingDisk disk;
        disk.put(ledger.folder.path());
        disk.record();
        erase(disk.folder());
        const auto moments = disk.take_moments();
        testing::Dice dice{1};
        const auto outcomes = [&](const PowerCut& cut) {
            return cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 6);
        };
        const auto finished = disk.cut_power();
        for (const auto& outcome : outcomes(finished)) {
            disk.put(finished.image(outcome));
            check_erased(disk.folder());
        }
        for (const auto& moment : moments) {
            for (const auto& outcome : outcomes(moment.cut)) {
                disk.put(moment.cut.image(outcome));
                erase(disk.folder());
                check_erased(disk.folder());
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(a_late_write_of_a_paused_node_does_not_undo_an_erasure) {
    const SecretLedger ledger;
    BOOST_REQUIRE(erase_in_files(ledger.folder.path(), set_of("2"), no_progress));
    auto writer = OutputWriter::reopen(open_to_read(ledger.folder.path()).value().folders).value();
    BOOST_REQUIRE(writer.write_if_missing(line_of(2, secret), line_of(1, "innocent").size()));
    check_erased(ledger.folder.path());
}

BOOST_AUTO_TEST_SUITE_END()
