// The saved state of a producer and of `anel send --resume`, which must survive a power cut.
#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <format>
#include <fstream>

#include "client/src/producer_state.hpp"
#include "common/hash/xxh3.hpp"
#include "programs/anel/send/state.hpp"
#include "tests/support/sync_hooks.hpp"

using namespace anel;
using namespace anel::client;

BOOST_AUTO_TEST_SUITE(resume)

namespace {

/// Lines 1 to 500 are in the ledger. Two batches of 100 lines follow.
command::SendState state_with_batches() {
    command::SendState state{.client_id = "tea",
                             .count = 500,
                             .durable = 500,
                             .batches = {{7, 5000, {6000, 600, 2}, 100}, {7, 6000, {7000, 700, 3}, 100}}};
    state.files.change(7) = {.first_batch = {10, 1, 9}, .counted = {5000, 500, 1}};
    return state;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_producer_state_round_trips_as_text_and_corruption_is_detected) {
    const std::string text = "1 40 42 7 3 0 5 142 99 2 8 9 4 2091385942";  // python_session_test.py has the same
    BOOST_TEST(to_text(ProducerState{40, {42}, {7}, {3}, false, {{5}, {142}, 99}, {{8}, {9}}, {{4}}}) == text);
    BOOST_TEST(to_text(parse_producer_state(text).value()) == text);
    for (std::size_t at = 0; at < text.size(); ++at) {
        auto flipped = text;
        flipped[at] ^= 2;
        for (const auto& damaged : {flipped, text.substr(at + 1) + " "})
            BOOST_TEST((parse_producer_state(damaged).error().code == Code::state_damaged), damaged);
    }
    BOOST_TEST((parse_producer_state(with_crc("2 more to come")).error().code == Code::state_newer));
}

BOOST_AUTO_TEST_CASE(a_state_file_is_refused_if_a_newer_version_has_appended_to_it) {
    const test_disk::TestFolder folder;
    const std::string newer = R"({"version":2})";
    std::ofstream{folder.file()} << command::line_of_state({}, {})
                                 << std::format("{} {:016x}\n", newer, XXH3_64bits(newer.data(), newer.size()));
    const auto file = command::read_state(folder.file());
    BOOST_REQUIRE(!file);
    BOOST_TEST(file.error().message().find("is newer than this program") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(pieces_in_a_batch_of_version_1_2_do_not_count_as_lines) {
    auto state = state_with_batches();
    state.batches.back().messages = 102;
    state.settle(630);
    BOOST_TEST(state.durable_lines(7) == 628U);
    state.drop_batches();
    BOOST_TEST(state.durable_lines(7) == 628U);
}

BOOST_AUTO_TEST_CASE(a_file_that_version_1_0_could_not_read_is_not_finished) {
    auto state = state_with_batches();
    state.files.change(7).finished = true;
    auto line = command::line_of_state(state, {7});
    line.resize(line.rfind(' '));
    line.insert(line.find(R"("finished")"), R"("is_unreadable":true,)");
    line += std::format(" {:016x}", XXH3_64bits(line.data(), line.size()));
    BOOST_REQUIRE(command::apply_line(line, state).value());
    BOOST_TEST(!state.files.at(7).finished);
}

BOOST_AUTO_TEST_CASE(the_saved_state_counts_the_durable_messages_of_a_partly_stored_batch) {
    auto state = state_with_batches();
    BOOST_TEST(state.saved_count() == 700U);
    state.settle(599);
    BOOST_TEST(state.durable_lines(7) == 599U);
    state.settle(630);
    BOOST_TEST(state.files.at(7).counted.bytes == 6000U);
    auto next_run = state;
    next_run.drop_batches();
    BOOST_TEST(next_run.files.at(7).begun_messages == 30U);
    BOOST_TEST(next_run.durable_lines(7) == 630U);
    BOOST_TEST(state.durable_lines(7) == 630U);
    state.settle(700);
    BOOST_TEST(state.batches.empty());
    BOOST_TEST(state.durable_lines(7) == 700U);
}

BOOST_AUTO_TEST_CASE(a_state_file_with_a_torn_last_line_yields_the_previous_state) {
    const test_disk::TestFolder folder;
    const auto before = state_with_batches();
    auto after = before;
    after.settle(630);
    const auto last = command::line_of_state(after, {7});
    for (std::size_t bytes = 0; bytes <= last.size(); ++bytes) {
        std::ofstream{folder.file()} << command::line_of_state(before, {7}) << last.substr(0, bytes);
        const auto file = command::read_state(folder.file());
        BOOST_REQUIRE(file);
        BOOST_TEST((*file == (bytes + 1 < last.size() ? before : after)), bytes);
    }
}

BOOST_AUTO_TEST_CASE(saving_a_state_syncs_its_file_and_never_retries_a_failed_sync) {
    const test_disk::TestFolder folder;
    auto file = command::StateFile::open(folder.file());
    auto state = state_with_batches();
    test_disk::synced.clear();
    BOOST_REQUIRE(file->save(state));
    BOOST_REQUIRE(test_disk::synced.size() == 2U);  // the file under its hidden name, and then the folder
    BOOST_TEST(test_disk::synced.back() == folder.path);
    state.settle(501);
    BOOST_REQUIRE(file->save(state));
    BOOST_TEST(test_disk::synced_bytes == std::filesystem::file_size(folder.file()));
    state.settle(502);
    test_disk::data_sync_error = EIO;
    BOOST_TEST(!file->save(state));
    BOOST_TEST(!file->save(state));
}

BOOST_AUTO_TEST_SUITE_END()
