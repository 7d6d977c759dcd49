// The order of system calls matters in a power cut. Data must be synced before it is reported as durable or relied on.
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <mutex>

#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(sync_order)

namespace {

using Calls = std::vector<std::string>;

/// Writes down each call that makes something durable, gives or takes a name, or writes to output.txt.
class Recorder {
public:
    [[nodiscard]] Calls take() {
        const std::scoped_lock guard{mutex_};
        return std::exchange(calls_, {});
    }

private:
    void record(const FileCall& call) {
        if (call.kind == FileCall::write && name_of(call.fd) == "output.txt") note("write output.txt");
        if (call.kind == FileCall::sync) note("sync " + name_of(call.fd));
        if (call.kind == FileCall::link) note("link " + name_of(call.folder) + "/" + call.name);
        if (call.kind != FileCall::unlink) return;
        const bool is_hidden = std::string_view{call.name}.ends_with(".new");
        note(is_hidden ? "unlink hidden" : "unlink " + name_of(call.folder) + "/" + call.name);
    }
    void note(std::string call) {
        const std::scoped_lock guard{mutex_};
        calls_.push_back(std::move(call));
    }
    /// The last part of the path; a file that does not have its real name yet is `hidden`, a segment is told from a checkpoint.
    static std::string name_of(int fd) {
        const auto path = path_of(fd);
        const std::string name = path.filename().string();
        if (name.ends_with(".new")) return "hidden";
        const std::string folder = path.parent_path().filename().string();
        return folder == "journal" || folder == "checkpoint" || folder == "index" ? folder + "/" + name : name;
    }
    std::mutex mutex_;
    Calls calls_;
    Intercept intercept_{before_each([this](const FileCall& call) { record(call); })};
};

/// Two nodes share segment 1, and round 1 is decided. `slow` syncs it, and while it does, `meanwhile` is done with the
/// other's ledger. @return what is durable then.
std::uint64_t durable_after(const std::function<void(FileLedger&, SegmentNumber)>& meanwhile) {
    const TestFolder folder;
    auto other = must_open(options_for(folder));
    const auto segment = must_grant(*other, 0).segment;
    must_append(*other, segment, make_round(1));
    std::atomic<bool> told{false};
    std::atomic<bool> is_first{true};
    const Intercept interrupted{before_each([&](const FileCall& call) {
        if (syncs_records(call) && is_first.exchange(false)) meanwhile(*other, segment);
    })};
    auto options = options_for(folder);
    options.durable = [&](const std::expected<Round, Error>&) { told = true; };
    auto slow = must_open(options);
    slow->sync(segment, {1}, false);
    testing::wait_until([&] { return told.load(); });
    return other->segment_state(segment)->durable.value;
}

}  // namespace

// Regression: acked rounds are in a segment whose name was never synced.
BOOST_AUTO_TEST_CASE(a_grant_syncs_its_prerequisites_before_it_publishes_its_segment) {
    const TestFolder folder;
    auto holder = must_open(options_for(folder));
    must_append(*holder, must_grant(*holder, 0).segment, make_round(1));
    Recorder files;
    auto candidate = must_open(options_for(folder));
    static_cast<void>(files.take());
    static_cast<void>(must_grant(*candidate, 1));
    const Calls expected{"sync journal/1", "sync hidden",  "sync journal",
                         "link journal/2", "sync journal", "unlink hidden"};
    BOOST_TEST(files.take() == expected, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_checkpoint_is_durable_before_the_files_that_it_replaces_are_deleted) {
    const TestFolder folder;
    auto writer = must_open(options_for(folder));
    auto segment = must_grant(*writer, 0).segment;
    must_append(*writer, segment, make_round(1));
    must_checkpoint(*writer, 1);
    segment = *writer->rotate(segment, {1}, std::nullopt);
    must_append(*writer, segment, make_round(2));
    must_append(*writer, segment, make_round(3));
    // Another node, whose descriptor of output.txt is younger than all that: it writes those rounds again.
    Recorder files;
    auto other = must_open(options_for(folder));
    static_cast<void>(files.take());
    must_checkpoint(*other, 3);
    const Calls expected{"sync journal/2",  "write output.txt", "write output.txt",
                         "sync output.txt", "sync index/1",     "sync hidden",
                         "sync tail",       "sync hidden",      "link checkpoint/3",
                         "unlink hidden",   "sync checkpoint",  "unlink checkpoint/1",
                         "link spare/1",    "unlink journal/1", "unlink tail/" + std::to_string(text_of(1).size())};
    BOOST_TEST(files.take() == expected, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_checkpoint_syncs_a_folder_only_if_it_may_have_an_unsynced_entry) {
    const TestFolder folder;
    Recorder files;
    auto ledger = must_open(options_for(folder));
    const auto segment = must_grant(*ledger, 0).segment;
    const auto folders_synced_for = [&](std::uint64_t round) {
        must_append(*ledger, segment, make_round(round));
        static_cast<void>(files.take());
        must_checkpoint(*ledger, round);
        auto calls = files.take();
        std::erase_if(calls, [](const auto& call) {
            return call != "sync .anel" && call != "sync index" && call != "sync journal";
        });
        return calls;
    };
    BOOST_TEST(folders_synced_for(1) == (Calls{"sync .anel", "sync index", "sync .anel"}));  // for tail/
    BOOST_TEST(folders_synced_for(2) == Calls{});
    std::filesystem::remove(folder.path() / ".anel/index/1");
    BOOST_TEST(folders_synced_for(3) == (Calls{"sync .anel", "sync index"}));
    // Here, another node has recreated the file, and died before syncing the folder.
    std::filesystem::resize_file(folder.path() / ".anel/index/1", 0);
    BOOST_TEST(folders_synced_for(4) == (Calls{"sync .anel", "sync index"}));
    // The word is as if the node that made the segment were paused before its sync of the folder.
    std::fstream{folder.path() / ".anel/ledger"}.put(0);
    BOOST_TEST(folders_synced_for(5) == Calls{"sync journal"});
}

// Regression: a power cut keeps the deletion but loses the checkpoint, whose writer had not synced the folder yet.
BOOST_AUTO_TEST_CASE(a_paused_candidate_syncs_the_checkpoint_that_covers_its_segment_before_deleting_it) {
    const TestFolder folder;
    auto paused = must_open(options_for(folder));
    auto other = must_open(options_for(folder));
    std::atomic<bool> has_linked{false};
    std::atomic<bool> has_resumed{false};
    Calls calls;
    const Intercept pause{[&](const FileCall& call, const SystemCall& make) {
        if (has_resumed && call.kind == FileCall::sync) calls.push_back("sync " + path_of(call.fd).filename().string());
        if (has_resumed && call.kind == FileCall::unlink) calls.push_back(std::string{"unlink "} + call.name);
        const auto result = make();
        if (call.kind == FileCall::link && !has_linked.exchange(true)) {
            const auto segment = must_grant(*other, 1).segment;
            must_append(*other, segment, make_round(1));
            must_sync(*other, segment, 1);
            must_checkpoint(*other, 1);
            other.reset();
            has_resumed = true;
        }
        return result;
    }};
    BOOST_TEST((paused->grant({0}).error().code == ErrorCode::epoch_must_end));
    calls.resize(3);
    BOOST_TEST(calls == (Calls{"sync journal", "sync checkpoint", "unlink 1"}), boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(a_node_syncs_a_newer_checkpoint_before_deleting_the_block_copies_that_it_replaces) {
    const TestFolder folder;
    auto other = must_open(options_for(folder));
    const auto segment = must_grant(*other, 0).segment;
    for (const auto round : {1U, 2U}) must_append(*other, segment, make_round(round));
    must_checkpoint(*other, 2);
    other.reset();
    const auto newer = folder.path() / ".anel/checkpoint/2";
    std::filesystem::rename(newer, folder.path() / "newer");
    std::atomic<int> syncs{0};
    const Intercept overtake{[&](const FileCall& call, const SystemCall& make) {
        const auto result = make();
        // Right after the slow node's sync, the other one links its checkpoint, and dies.
        if (call.kind == FileCall::sync && path_of(call.fd).filename() == "checkpoint" && ++syncs == 1)
            std::filesystem::rename(folder.path() / "newer", newer);
        return result;
    }};
    const auto slow = must_open(options_for(folder));
    must_checkpoint(*slow, 1);
    BOOST_TEST(syncs.load() == 2);
}

BOOST_AUTO_TEST_CASE(the_output_is_written_back_block_by_block_before_a_checkpoint_syncs_it) {
    constexpr off_t block = OutputWriter::write_back_bytes;
    const TestFolder folder;
    std::vector<std::pair<off_t, off_t>> blocks;
    const Intercept recorder{before_each([&](const FileCall& call) {
        if (call.kind == FileCall::write_back) blocks.emplace_back(call.offset, call.bytes);
    })};
    auto writer = must_open(options_for(folder));
    const auto segment = must_grant(*writer, 0).segment;
    const auto quarter = OutputWriter::write_back_bytes / 4;
    std::uint64_t round = 0;
    while (folder.output().size() < OutputWriter::write_back_bytes) {
        BOOST_TEST(blocks.empty());
        must_append(*writer, segment, make_round(++round, "a", quarter));
    }
    must_append(*writer, segment, make_round(++round, "a", 9 * quarter));
    const std::vector<std::pair<off_t, off_t>> expected{{0, block}, {block, 2 * block}};
    BOOST_TEST((blocks == expected));
}

BOOST_AUTO_TEST_CASE(a_sync_reports_only_rounds_that_were_decided_before_it_started) {
    std::atomic<bool> decided{false};
    const auto durable = durable_after(
        [&](FileLedger& other, SegmentNumber segment) { decided = append(other, segment, make_round(2)).has_value(); });
    BOOST_TEST(decided.load());
    BOOST_TEST(durable == 1U);
}

BOOST_AUTO_TEST_CASE(a_slow_sync_does_not_lower_the_durable_round_that_a_faster_one_reported) {
    std::atomic<bool> decided{false};
    std::atomic<bool> overtaken{false};
    const auto durable = durable_after([&](FileLedger& other, SegmentNumber segment) {
        decided = append(other, segment, make_round(2)).has_value();
        other.sync(segment, {2}, false);
        overtaken = testing::eventually([&] { return other.segment_state(segment)->durable.value >= 2; });
    });
    BOOST_TEST(decided.load());
    BOOST_TEST(overtaken.load());
    BOOST_TEST(durable == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
