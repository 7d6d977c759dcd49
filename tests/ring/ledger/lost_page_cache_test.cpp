// Tests recovery when unsynced data is lost without a reboot, which can happen after an unmount or a failed disk write.
#include <fcntl.h>

#include <boost/test/data/test_case.hpp>
#include <boost/test/unit_test.hpp>

#include "store/backup/backup.hpp"
#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(lost_page_cache)

namespace {

struct ThreeRounds {
    ThreeRounds() {
        static_cast<void>(must_grant(*holder, 0));
        for (std::uint64_t round = 1; round <= 3; ++round) must_append(*holder, {1}, make_round(round));
        must_sync(*holder, {1}, 3);
    }
    void set_words(std::uint64_t decided, std::uint64_t durable) const {
        const std::array words{decided, durable};
        overwrite(segment, 0, as_text(std::as_bytes(std::span{words})));
    }
    void lose_last_record() const { overwrite(segment, content_of(segment).rfind("ANLR"), std::string(8, '\0')); }
    /// A new node gets an epoch, and writes this round.
    void continue_with(std::uint64_t round) const {
        const auto node = must_open(options_for(folder));
        const auto grant = must_grant(*node, node->read({0})->tip.epoch.value);
        BOOST_REQUIRE(node->read({0})->tip.round.value == round - 1);
        must_append(*node, grant.segment, make_round(round, "new"));
        BOOST_TEST(verify_ledger(folder.path())->difference.value_or("") == "");
    }

    const TestFolder folder;
    const std::filesystem::path segment = folder.path() / ".anel/journal/1";
    const std::filesystem::path output = folder.path() / "output.txt";
    const std::string text = text_of(1) + text_of(2) + text_of(3);
    std::unique_ptr<FileLedger> holder = must_open(options_for(folder));
};

/// The journal no longer has rounds 1 to 3, whose text shares a block with round 4.
struct SharedBlock : ThreeRounds {
    SharedBlock() {
        must_checkpoint(*holder, 3);
        BOOST_REQUIRE(!std::filesystem::exists(segment));
        must_append(*holder, second, make_round(4));
        must_sync(*holder, second, 4);
    }
    /// As f2fs does if it cannot write the block.
    void lose_block(char with) const { overwrite(output, 0, std::string(all.size(), with)); }

    const SegmentNumber second = must_grant(*holder, 1).segment;
    const std::string all = text + text_of(4);
};

}  // namespace

BOOST_DATA_TEST_CASE_F(ThreeRounds, all_records_are_found_even_if_the_segments_counters_are_lost,
                       boost::unit_test::data::xrange(6U) * boost::unit_test::data::xrange(3U), decided, lost_text) {
    holder.reset();
    set_words(decided, std::min(decided, 2U));
    if (lost_text == 1) std::filesystem::resize_file(output, 5);
    if (lost_text == 2) overwrite(output, 5, std::string(text_of(1).size(), '\0'));
    BOOST_TEST(must_read(folder.path()) == text);
    const auto report = verify_ledger(folder.path());
    BOOST_TEST(report->last_round.value == 3U);
    BOOST_TEST((!report->difference || report->awaits_recovery));
    const TestFolder copy;
    BOOST_TEST(backup(folder.path(), copy.path())->is_intact());
    BOOST_TEST(copy.output() == text);
    continue_with(4);
    BOOST_TEST(folder.output() == text + text_of(4, "new"));
}

BOOST_FIXTURE_TEST_CASE(a_holder_whose_counter_went_backwards_is_fenced_and_loses_no_round, ThreeRounds) {
    set_words(1, 1);
    BOOST_TEST((append(*holder, {1}, make_round(4)).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST(holder->segment_state({1})->decided.value == 3U);
    BOOST_TEST(holder->read({3})->tip.round.value == 3U);
    must_append(*holder, must_grant(*holder, 1).segment, make_round(4));
    BOOST_TEST(folder.output() == text + text_of(4));
}

BOOST_FIXTURE_TEST_CASE(a_paused_holder_is_fenced_even_if_the_page_cache_loses_the_seal, ThreeRounds) {
    static_cast<void>(must_grant(*must_open(options_for(folder)), 1));
    set_words(3, 3);
    BOOST_TEST((append(*holder, {1}, make_round(4)).error().code == ErrorCode::epoch_must_end));
}

// Regression: the holder resumes, and overwrites the text of a newer round.
BOOST_FIXTURE_TEST_CASE(a_grant_is_refused_while_a_paused_holder_could_still_write_stale_text, ThreeRounds) {
    BOOST_REQUIRE(holder->write_record({1}, make_round(4)));
    BOOST_REQUIRE(holder->decide({1}, {4}));
    lose_last_record();
    const auto refused = must_open(options_for(folder))->grant({1});
    BOOST_REQUIRE(!refused);
    BOOST_TEST(refused.error().message().ends_with("resume or kill the paused node"));
    holder.reset();
    continue_with(4);
}

BOOST_FIXTURE_TEST_CASE(a_read_lock_on_the_segment_blocks_neither_a_holder_nor_a_grant, ThreeRounds) {
    const Descriptor reader{::open(segment.c_str(), O_RDONLY | O_CLOEXEC)};
    struct flock all{};
    all.l_type = F_RDLCK;
    BOOST_REQUIRE(::fcntl(reader.get(), F_OFD_SETLK, &all) == 0);
    must_append(*holder, {1}, make_round(4));
    BOOST_TEST(holder->segment_state({1})->durable.value == 4U);  // it had no pin, so it has synced first
    continue_with(5);
}

BOOST_FIXTURE_TEST_CASE(the_text_of_a_lost_round_is_overwritten_with_spaces, ThreeRounds) {
    holder.reset();
    const std::string torn = "Container 0 \nMensagem: nev";
    overwrite(output, text.size(), torn);
    const auto report = verify_ledger(folder.path());
    BOOST_TEST(report->has(FindingKind::trailing));
    BOOST_TEST(report->difference.value().find("truncate") == std::string::npos);
    continue_with(4);
    BOOST_TEST(folder.output() == text + std::string(torn.size() - 1, ' ') + "\n" + text_of(4, "new"));
}

// A node that starts compares the whole output with the journal. One that is running already does not.
BOOST_FIXTURE_TEST_CASE(a_running_node_blanks_out_lost_text_if_the_candidate_failed_to, ThreeRounds) {
    const std::string torn = "Container 0 \nMensagem: nev";
    overwrite(output, text.size(), torn);
    static_cast<void>(must_grant(*must_open(options_for(folder)), 1));
    overwrite(output, text.size(), torn);  // as if the candidate had died right after it named its segment
    static_cast<void>(must_grant(*holder, 2));
    BOOST_TEST(folder.output() == text + std::string(torn.size() - 1, ' ') + "\n");
}

BOOST_FIXTURE_TEST_CASE(a_round_that_a_grant_discarded_is_never_reported_as_durable, ThreeRounds) {
    must_append(*holder, {1}, make_round(4));
    lose_last_record();
    std::filesystem::resize_file(output, text.size());
    continue_with(4);
    BOOST_TEST(holder->segment_state({2}).has_value());  // it learns of the new segment
    BOOST_TEST(!holder->make_durable({1}, {4}));
    BOOST_TEST(holder->segment_state({1})->durable.value == 3U);
}

BOOST_DATA_TEST_CASE_F(SharedBlock, a_node_starts_even_if_the_last_checkpointed_output_block_is_lost,
                       boost::unit_test::data::make({0, 63}), stale_byte) {
    holder.reset();
    lose_block(static_cast<char>(stale_byte));
    continue_with(5);
    BOOST_TEST(folder.output() == all + text_of(5, "new"));
}

BOOST_FIXTURE_TEST_CASE(a_node_copies_the_last_output_block_at_startup_if_no_copy_exists, SharedBlock) {
    holder.reset();
    std::filesystem::remove_all(folder.path() / ".anel/tail");
    static_cast<void>(must_open(options_for(folder)));
    lose_block('?');
    continue_with(5);
}

BOOST_FIXTURE_TEST_CASE(a_repair_restores_a_lost_output_block, SharedBlock) {
    holder.reset();
    lose_block('?');
    BOOST_TEST(!repair({.folder = folder.path(), .boot = {}}).value().needs_adoption());
    BOOST_TEST(folder.output() == all);
}

BOOST_FIXTURE_TEST_CASE(restoring_an_output_block_never_undoes_an_edit_or_uses_a_damaged_copy, SharedBlock) {
    holder.reset();
    const auto is_refused = [&] {
        const auto before = folder.output();
        const auto node = FileLedger::open(options_for(folder));
        return !node && node.error().code == ErrorCode::modified_externally && folder.output() == before;
    };
    overwrite(output, 5, "!");
    BOOST_TEST(is_refused());
    overwrite(folder.path() / ".anel/tail" / std::to_string(text.size()), 5, "!");
    lose_block('\0');
    BOOST_TEST(is_refused());
}

BOOST_FIXTURE_TEST_CASE(a_checkpoint_restores_the_lost_last_block_of_a_rotated_file, SharedBlock) {
    const auto third = holder->rotate(second, {4}, 1).value();
    must_append(*holder, third, make_round(5));
    must_sync(*holder, third, 5);
    const auto rotated = folder.path() / rotated_name(1);
    overwrite(rotated, 0, std::string(all.size(), '\0'));
    must_checkpoint(*holder, 5);
    BOOST_TEST(content_of(rotated).starts_with(text));
    BOOST_TEST(!std::filesystem::exists(folder.path() / ".anel/tail" / std::to_string(text.size())));
}

BOOST_AUTO_TEST_SUITE_END()
