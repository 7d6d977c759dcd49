// What `anel send --resume` rests on: a session that leaves nothing out, and a state file that survives a power cut.
#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <fstream>
#include <memory>

#include "ring/command/send/state_file.hpp"
#include "tests/unit/client/disk.hpp"
#include "tests/unit/client/world.hpp"

using namespace anel;
using namespace anel::client;

BOOST_AUTO_TEST_SUITE(resume)

namespace {

Options pinned_options(Pinned::Purpose purpose) {
    auto options = World::options(1, 4, 64);
    options.pinned = std::make_shared<Pinned>(Pinned{.purpose = purpose, .instance = {42}, .birth = {3}});
    return options;
}

std::string end_of(const World& world) { return world.session.standing().ended.value_or(Refused{}).code; }

/// Lines 1 to 500 are in the ledger. Two portions of 100 lines follow, and a line of the second is cut in three.
command::SendState state_with_portions() {
    return {.client_id = "tea",
            .count = {500},
            .durable = {500},
            .portions = {{7, {6000, 600, 2}, 100, 64}, {7, {7000, 700, 3}, 102, 64}},
            .files = {{.key = 7, .head = {10, 1, 9}, .counted = {5000, 500, 1}}}};
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_client_that_only_asks_takes_no_session_over_and_ends_with_the_count) {
    World world{pinned_options(Pinned::Purpose::ask)};
    world.begin(17);
    BOOST_TEST(world.hellos.at(0).instance.value == 42U);
    BOOST_TEST(world.hellos.at(0).sent.value > 0U);
    BOOST_TEST(world.hellos.at(0).birth.value == 3U);
    BOOST_TEST(world.session.standing().welcomed);
    BOOST_TEST(world.session.standing().durable.value == 17U);
    BOOST_TEST(world.ended.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_pinned_client_names_its_birth_even_if_it_has_pushed_nothing) {
    World world{pinned_options(Pinned::Purpose::take)};
    world.begin(0);
    BOOST_TEST(world.hellos.at(0).sent.value == 0U);
    world.step(Disconnected{"gone"});
    world.tick(std::chrono::milliseconds{400});
    world.step(Connected{});
    BOOST_TEST(world.hellos.at(1).sent.value > 0U);
    BOOST_TEST(world.hellos.at(1).birth.value == 3U);
}

BOOST_AUTO_TEST_CASE(a_pinned_client_ends_where_another_would_go_on_and_counts_only_what_was_acked) {
    for (const auto code : {RejectCode::session_retired, RejectCode::conflict, RejectCode::too_large,
                            RejectCode::malformed, RejectCode::other_history}) {
        for (const std::uint64_t sequence : {0U, 12U}) {
            BOOST_TEST_INFO_SCOPE(name_of(code) << " " << sequence);
            World world{pinned_options(Pinned::Purpose::take)};
            world.begin(10);
            world.push("acked");
            world.ack(11);
            world.push("in flight");
            world.reject(sequence, code);
            BOOST_TEST(end_of(world) == name_of(code));
            BOOST_TEST(world.session.standing().durable.value == 11U);
            BOOST_TEST(world.session.standing().place.sequence.value == 111U);
        }
    }
}

BOOST_AUTO_TEST_CASE(a_pinned_client_does_not_leave_out_a_message_that_its_node_finds_too_large) {
    World world{pinned_options(Pinned::Purpose::take)};
    world.push("too long");
    world.push("x");
    world.tick();
    world.step(Connected{});
    world.welcome(0, {.message_bytes = 4});
    BOOST_TEST(end_of(world) == "too_large");
    BOOST_TEST(world.pushes.empty());
}

BOOST_AUTO_TEST_CASE(a_count_inside_a_portion_says_how_many_of_its_messages_are_in_the_ledger) {
    auto state = state_with_portions();
    BOOST_TEST(state.noted().value == 702U);
    state.settle({599});
    BOOST_TEST(state.durable_lines(state.files[0]) == 599U);
    state.settle({630});
    BOOST_TEST(state.files[0].counted.bytes == 6000U);
    BOOST_TEST(state.begun_of(7) == 30U);
    BOOST_TEST(state.begun_of(8) == 0U);
    BOOST_TEST(state.durable_lines(state.files[0]) == 628U);
    state.settle({702});
    BOOST_TEST(state.portions.empty());
    BOOST_TEST(state.durable_lines(state.files[0]) == 700U);
}

BOOST_AUTO_TEST_CASE(a_state_file_that_is_torn_at_any_byte_of_its_last_line_has_the_state_before) {
    const test_disk::Folder folder;
    const auto before = state_with_portions();
    auto after = before;
    after.settle({630});
    const auto last = command::line_of_state(after);
    for (std::size_t bytes = 0; bytes <= last.size(); ++bytes) {
        std::ofstream{folder.file()} << command::line_of_state(before) << last.substr(0, bytes);
        const auto file = command::StateFile::open(folder.file());
        BOOST_REQUIRE(file);
        BOOST_TEST((file->saved() == (bytes + 1 < last.size() ? before : after)), bytes);
    }
}

BOOST_AUTO_TEST_CASE(a_state_is_synced_with_its_name_and_a_failed_sync_is_never_tried_again) {
    const test_disk::Folder folder;
    auto file = command::StateFile::open(folder.file());
    auto state = state_with_portions();
    test_disk::synced.clear();
    BOOST_REQUIRE(file->save(state));
    BOOST_REQUIRE(test_disk::synced.size() == 2U);  // the file under its hidden name, and then the folder
    BOOST_TEST(test_disk::synced.back() == folder.path);
    state.settle({501});
    BOOST_REQUIRE(file->save(state));
    BOOST_TEST(test_disk::synced_bytes == std::filesystem::file_size(folder.file()));
    state.settle({502});
    test_disk::data_sync_error = EIO;
    BOOST_TEST(!file->save(state));
    BOOST_TEST(!file->save(state));
}

BOOST_AUTO_TEST_SUITE_END()
