// Nodes never write to a rotated file or keep it open, and it uses no more disk space than its text needs.
#include <fcntl.h>
#include <sys/stat.h>

#include <atomic>
#include <boost/test/unit_test.hpp>

#include "common/files/io/system_calls.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "store/retention/removed_files.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(rotated_files)

namespace {

std::vector<fs::path> rotated_in(const TestFolder& folder) {
    std::vector<fs::path> finished;
    for (const auto& entry : fs::directory_iterator{folder.path()}) {
        if (entry.path().filename().string().starts_with("output.0")) finished.push_back(entry.path());
    }
    return finished;
}

/// Counts the writes to files that have a number and are not output.txt any more.
class Guard {
public:
    explicit Guard(const TestFolder& folder) : folder_{folder} {}
    std::atomic<int> writes{0};

private:
    void count(int fd) {
        const fs::path written{"/proc/self/fd/" + std::to_string(fd)};
        if (same(written, folder_.path() / "output.txt")) return;
        for (const auto& file : rotated_in(folder_)) writes += same(written, file) ? 1 : 0;
    }
    static bool same(const fs::path& left, const fs::path& right) {
        std::error_code ignored;
        return fs::equivalent(left, right, ignored);
    }
    const TestFolder& folder_;
    Intercept intercept_{before_each([this](const FileCall& call) {
        if (call.kind == FileCall::write) count(call.fd);
    })};
};

/// A ring whose nodes write in turn, each in two files, with a checkpoint where the second one begins.
class Ring {
public:
    explicit Ring(const TestFolder& folder) {
        for (std::uint64_t node = 0; node < 3; ++node) {
            nodes_.push_back(must_open(options_for(folder)));
        }
    }
    void turn(bool checkpoint) {
        auto& node = *nodes_[turns_++ % nodes_.size()];
        const auto tip = node.read({0})->tip;
        auto segment = must_grant(node, tip.epoch.value).segment;
        auto round = tip.round.value;
        must_append(node, segment, make_round(++round));
        must_append(node, segment, make_round(++round));
        segment = node.rotate(segment, {round}, 1).value();
        must_append(node, segment, make_round(++round));
        for (auto& other : nodes_) {
            static_cast<void>(other->read({round - 1}));
            other->wait_for_checkpoint();  // it has the new file open, and heard of all that is there
        }
        must_sync(node, segment, round);
        if (checkpoint) must_checkpoint(node, round);
    }

private:
    std::vector<std::unique_ptr<FileLedger>> nodes_;
    std::size_t turns_ = 0;
};

/// Rotated files of this folder that this process has open, also removed ones.
std::size_t open_files(const TestFolder& folder) {
    std::size_t found = 0;
    for (const auto& entry : fs::directory_iterator{"/proc/self/fd"}) {
        std::error_code gone;
        const auto target = fs::read_symlink(entry.path(), gone).string();
        found += target.starts_with((folder.path() / "output.0").string()) ? 1 : 0;
        found += target.starts_with((folder.path() / "output.txt (deleted)").string()) ? 1 : 0;
    }
    return found;
}

}  // namespace

BOOST_AUTO_TEST_CASE(rotated_files_are_not_written_again_by_checkpoints_and_new_epochs) {
    const TestFolder folder;
    Guard guard{folder};
    Ring ring{folder};
    for (int turn = 0; turn < 7; ++turn) ring.turn(true);
    BOOST_TEST(guard.writes == 0);
    BOOST_TEST(rotated_in(folder).size() == 7U);
    BOOST_TEST(!verify_ledger(folder.path())->difference);
}

BOOST_AUTO_TEST_CASE(nodes_close_a_rotated_file_once_a_checkpoint_covers_it) {
    const TestFolder folder;
    Ring ring{folder};
    for (int turn = 0; turn < 4; ++turn) ring.turn(true);
    testing::wait_until([&] { return open_files(folder) == 0; });
}

BOOST_AUTO_TEST_CASE(deleting_a_rotated_file_frees_its_space_even_if_checkpoints_fail) {
    const TestFolder folder;
    Ring ring{folder};
    for (int turn = 0; turn < 4; ++turn) ring.turn(false);
    BOOST_TEST(open_files(folder) > 0U);
    for (const auto& file : rotated_in(folder)) remove_on_purpose(file);
    testing::wait_until([&] { return open_files(folder) == 0; });
    ring.turn(true);
    BOOST_TEST(!verify_ledger(folder.path())->difference);
}

BOOST_AUTO_TEST_CASE(an_idle_node_closes_a_deleted_file_without_rewriting_any_text) {
    const TestFolder folder;
    const auto busy = must_open(options_for(folder));
    auto segment = must_grant(*busy, 0).segment;
    std::atomic<int> writes{0};  // to output.txt
    const Intercept counter{before_each([&](const FileCall& call) {
        if (call.kind == FileCall::write && path_of(call.fd).filename() == "output.txt") ++writes;
    })};
    const auto idle = must_open(options_for(folder));
    must_append(*busy, segment, make_round(1));
    segment = busy->rotate(segment, {1}, 1).value();
    must_append(*busy, segment, make_round(2));
    must_sync(*busy, segment, 2);
    must_checkpoint(*busy, 2);
    must_append(*busy, segment, make_round(3));
    BOOST_REQUIRE(fs::remove(folder.path() / "output.000001.txt"));

    writes = 0;
    BOOST_REQUIRE(idle->refresh());
    idle->wait_for_checkpoint();
    testing::wait_until([&] { return open_files(folder) == 0; });
    BOOST_TEST(writes == 0);
    BOOST_REQUIRE(idle->read({2}).has_value());
    idle->wait_for_checkpoint();
    BOOST_TEST(writes == 1);  // round 3, which no checkpoint covers
}

BOOST_AUTO_TEST_CASE(a_deleted_file_is_freed_gradually_once_no_process_has_it_open) {
    const TestFolder folder;
    const auto path = folder.path() / "removed";
    for (const int closed_after : {3, 1'000'000}) {
        auto own = File::open(path, O_RDWR | O_CREAT, 0600).value();
        std::optional<Descriptor> other{::open(path.c_str(), O_RDONLY)};
        fs::resize_file(path, 3 * free_step_bytes);
        fs::remove(path);
        int pauses = 0;
        std::vector<std::uint64_t> steps_left;
        const int fd = own.fd();
        const auto pause = [&] {
            if (!other) steps_left.push_back(status_at(fd, "")->bytes / free_step_bytes);
            if (++pauses == closed_after) other.reset();
            return true;
        };
        bool waits = true;
        BOOST_TEST(free_in_steps(std::move(own), pause, waits));
        BOOST_TEST(waits == (closed_after == 3), "after a wait in vain, the next file is not waited for");
        if (closed_after == 3) {
            BOOST_TEST(steps_left == (std::vector<std::uint64_t>{2, 1}));
        } else {
            BOOST_TEST(status_at(other->get(), "")->bytes == 3 * free_step_bytes);
        }
    }
}

BOOST_AUTO_TEST_CASE(deletion_does_not_wait_if_the_kernel_cannot_tell_whether_a_file_is_open) {
    int pauses = 0;
    bool waits = true;
    const auto pause = [&] { return ++pauses > 0; };
    BOOST_TEST(free_in_steps(File::open_input("/dev/null", O_RDWR).value(), pause, waits));
    BOOST_TEST(pauses == 0);
}

BOOST_AUTO_TEST_CASE(rotated_files_waste_no_disk_space_and_keep_the_journal_small) {
    const TestFolder folder;
    Ring ring{folder};
    ring.turn(false);
    const auto space_of = [&](const char* name) {
        struct stat status{};
        BOOST_REQUIRE(::stat((folder.path() / name).c_str(), &status) == 0);
        return std::pair{status.st_blocks * 512, status.st_size};
    };
    const auto [space, size] = space_of("output.000001.txt");
    BOOST_TEST(space < size + 4096);
    BOOST_TEST(space_of(".anel/journal/1").first <= 32 * 1024);
}

BOOST_AUTO_TEST_CASE(a_known_manifest_saves_reading_old_chunks_unless_it_belongs_to_another_history) {
    const TestFolder folder;
    const auto ledger = must_open(options_for(folder));
    const auto& anel = ledger->folders().anel;
    const auto manifest_of = [](std::uint64_t newest, std::uint64_t tag) {
        Manifest manifest;
        for (std::uint64_t number = 2; number <= newest; ++number) manifest.push_back({.number = number, .tag = tag});
        return manifest;
    };
    const auto stored = manifest_of(200, 1);
    BOOST_REQUIRE(write_manifest(anel, stored));
    for (const auto& known : {manifest_of(33, 1), manifest_of(34, 1), manifest_of(150, 2), manifest_of(300, 1), stored})
        BOOST_TEST(std::ranges::equal(read_manifest(anel, known).value(), stored));
    BOOST_TEST(&read_manifest(anel, stored)->back() == &stored.back());  // an unchanged manifest is not even copied
    for (const auto& known : {Manifest{}, manifest_of(33, 1), stored, manifest_of(300, 1)})
        BOOST_TEST(read_manifest_range(anel, known)->newest == 200U);
    overwrite(folder.path() / ".anel/manifest.34", 0, "torn");
    BOOST_TEST(!read_manifest(anel));
    BOOST_TEST(std::ranges::equal(read_manifest(anel, manifest_of(150, 1)).value(), stored));
    BOOST_REQUIRE(trim_manifest(anel, 70));
    BOOST_TEST(std::ranges::equal(read_manifest(anel, stored).value(), read_manifest(anel).value()));
}

BOOST_AUTO_TEST_CASE(a_manifest_that_is_repaired_and_extended_during_a_read_is_not_reported_as_damaged) {
    const TestFolder folder;
    const auto ledger = must_open(options_for(folder));
    const auto& anel = ledger->folders().anel;
    BOOST_REQUIRE(write_manifest_entry(anel, {.number = 2}));
    overwrite(folder.path() / ".anel/manifest.2", 0, "torn");
    bool is_repaired = false;
    const Intercept repair{before_each([&](const FileCall& call) {
        if (call.kind != FileCall::read || call.offset == 0 || std::exchange(is_repaired, true)) return;
        for (const auto number : {2U, 3U}) BOOST_REQUIRE(write_manifest_entry(anel, {.number = number}));
    })};
    const auto manifest = read_manifest(anel);
    BOOST_REQUIRE(manifest);
    BOOST_TEST(manifest->back().number == 3U);
}

BOOST_AUTO_TEST_SUITE_END()
