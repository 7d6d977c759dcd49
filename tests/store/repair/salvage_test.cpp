// Tests `anel repair --accept-loss`, which salvages every round that the journal or the index still describes.
#include <boost/test/unit_test.hpp>
#include <numeric>

#include "common/files/io/bytes.hpp"
#include "store/read/folder_reader.hpp"
#include "store/repair/repair.hpp"
#include "store/retention/prune.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(salvage)

namespace {

using Sequences = std::vector<std::uint64_t>;

Sequences from_to(std::uint64_t first, std::uint64_t last) {
    Sequences all(last + 1 - first);
    std::iota(all.begin(), all.end(), first);
    return all;
}

/// A stopped ledger with one round in each rotated file, and five in output.txt. A checkpoint covers two of those.
struct Damaged {
    explicit Damaged(std::uint64_t rotated = 0) : last{rotated + 5} {
        auto ledger = must_open(options_for(folder));
        auto number = must_grant(*ledger, 0).segment;
        for (std::uint64_t round = 1; round <= last; ++round) {
            must_append(*ledger, number, make_round(round));
            must_sync(*ledger, number, round);
            if (round == rotated + 2) must_checkpoint(*ledger, round);
            if (round <= rotated) number = *ledger->rotate(number, {round}, static_cast<WallTime>(1001 + round));
        }
        segment = folder.path() / ".anel/journal" / std::to_string(number.value);
    }
    /// The offset of a record in the newest segment.
    [[nodiscard]] std::uint64_t record_at(int slot) const {
        const auto content = content_of(segment);
        auto at = content.find("ANLR");
        while (--slot > 0) at = content.find("ANLR", at + 1);
        return at;
    }
    [[nodiscard]] RepairOptions options() const {
        RepairOptions accepting;
        accepting.folder = folder.path();
        accepting.mode = RepairMode::adopt;
        accepting.accept_loss = true;
        return accepting;
    }
    RepairReport salvage() const {
        auto report = repair(options());
        BOOST_REQUIRE_MESSAGE(report, error_text(report));
        const auto verified = verify_ledger(folder.path());
        BOOST_TEST(!verified.value().difference, verified->difference.value_or(""));
        return *report;
    }
    [[nodiscard]] Sequences readable() const {
        FolderReader reader{folder.path()};
        BOOST_REQUIRE(reader.refresh().has_value());
        Sequences found;
        for (std::uint64_t sequence = 1; sequence <= reader.end().value; ++sequence) {
            const auto batch = reader.read({{}, {sequence - 1}, 0}, 1);
            if (!batch) continue;
            BOOST_TEST(batch->rounds.front().text == text_of(sequence));
            found.push_back(sequence);
        }
        return found;
    }
    [[nodiscard]] History history() const { return must_open(options_for(folder))->read({0}).value(); }

    TestFolder folder;
    std::uint64_t last;
    fs::path segment;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_salvage_keeps_the_rounds_after_a_damaged_record_but_drops_the_sessions) {
    const Damaged ledger;
    const auto output = ledger.folder.output();
    overwrite(ledger.segment, ledger.record_at(4) + 20, "!");
    auto refusing = ledger.options();
    refusing.accept_loss = false;
    BOOST_TEST((repair(refusing).error().code == ErrorCode::ledger_damaged));
    const auto report = ledger.salvage();
    BOOST_TEST(report.find(FindingKind::unchecked)->text.starts_with("sequence 4 cannot be read"));
    BOOST_TEST(report.has(FindingKind::sessions));
    BOOST_TEST((ledger.readable() == Sequences{1, 2, 3, 5}));
    BOOST_TEST(ledger.history().snapshot->sessions.empty());
    BOOST_TEST(ledger.folder.output() == output);
}

BOOST_AUTO_TEST_CASE(a_salvage_uses_the_index_in_place_of_a_damaged_record) {
    const Damaged ledger;
    overwrite(ledger.segment, ledger.record_at(2) + 20, "!");
    BOOST_TEST(!ledger.salvage().has(FindingKind::unchecked, FindingKind::sessions));
    BOOST_TEST((ledger.readable() == from_to(1, 5)));
    BOOST_TEST(ledger.history().snapshot->sessions.at(0).second.last.value == 5U);
}

BOOST_AUTO_TEST_CASE(a_salvage_does_not_reuse_the_sequences_of_lost_records) {
    const Damaged ledger;
    const auto old = open_to_read(ledger.folder.path())->file.identity().id;
    fs::resize_file(ledger.segment, ledger.record_at(4));
    ledger.salvage();
    BOOST_TEST((ledger.readable() == from_to(1, 3)));
    BOOST_TEST(ledger.history().tip.sequence.value == 5U);
    BOOST_TEST(open_to_read(ledger.folder.path())->file.identity().left(old).value().value == 3U);
}

BOOST_AUTO_TEST_CASE(a_salvage_never_overwrites_text_with_a_record_outside_the_hash_chain) {
    const Damaged ledger;
    const auto output = ledger.folder.output();
    // An intact record of another round 5, as a reused file or a client's id could contain it.
    const auto other = make_round(5, "b");
    Bytes record;
    encode_record(other, {.round = {4}, .sequence = {4}, .output_end = 4 * other.text.size()}, record);
    overwrite(ledger.segment, ledger.record_at(5), std::string{as_text(record)} + other.text);
    ledger.salvage();
    BOOST_TEST(ledger.folder.output() == output);
    BOOST_TEST((ledger.readable() == from_to(1, 4)));
}

BOOST_AUTO_TEST_CASE(a_salvage_saves_any_text_that_it_overwrites) {
    const Damaged ledger;
    overwrite(ledger.folder.path() / "output.txt", 4 * text_of(1).size(), "a note");
    overwrite(ledger.folder.path() / ".anel/ledger", 4096 + 16, "not this");  // the random id
    BOOST_TEST(ledger.salvage().has(FindingKind::discarded));
    BOOST_TEST((ledger.readable() == from_to(1, 5)));
    BOOST_TEST(
        content_of(fs::directory_iterator{ledger.folder.path() / ".anel.discarded"}->path()).starts_with("a note"));
}

BOOST_AUTO_TEST_CASE(a_salvage_rebuilds_a_manifest_that_retention_has_trimmed) {
    for (const char* lost : {"manifest.34", "manifest.66", "journal"}) {
        BOOST_TEST_INFO_SCOPE(lost);
        const Damaged ledger{70};
        const auto pruned = prune(ledger.folder.path(), {.limits = {.bytes = 32 * 8192}});
        const auto oldest = pruned.value().removed.back().last.next().value;
        BOOST_REQUIRE(fs::exists(ledger.folder.path() / ".anel/manifest.34.first"));
        fs::remove_all(ledger.folder.path() / ".anel" / lost);
        // Without a journal, the newest files are known only by their names.
        const bool has_journal = std::string_view{lost} != "journal";
        if (!has_journal) fs::remove(ledger.folder.path() / ".anel/manifest.66");
        ledger.salvage();
        BOOST_TEST(ledger.readable() == from_to(oldest, has_journal ? 75 : 72), boost::test_tools::per_element());
        BOOST_TEST(ledger.history().tip.sequence.value == 75U);
    }
}

BOOST_AUTO_TEST_CASE(a_crashed_salvage_is_finished_by_the_next_salvage) {
    int code = crash_status;
    for (int calls = 0; code != 0; ++calls) {
        BOOST_TEST_INFO_SCOPE("call " << calls);
        const Damaged ledger{1};
        overwrite(ledger.segment, ledger.record_at(4) + 20, "!");
        fs::resize_file(ledger.folder.path() / "output.txt", 2 * text_of(1).size() + 20);
        code = run_in_child([&] {
            const Intercept crashing{crash_after(calls, CrashPoint::within_write)};
            return repair(ledger.options()) ? 0 : 1;
        });
        BOOST_REQUIRE((code == 0 || code == crash_status));
        ledger.salvage();
        BOOST_TEST((ledger.readable() == Sequences{1, 2, 3, 4, 6}));
        BOOST_TEST(ledger.folder.output().find('\0') == std::string::npos);
    }
}

BOOST_AUTO_TEST_SUITE_END()
