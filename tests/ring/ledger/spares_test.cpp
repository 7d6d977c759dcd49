// The file of a trimmed segment is reused for a new segment, and its old records never count as new ones.
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <fstream>
#include <future>
#include <set>
#include <thread>

#include "common/files/io/env.hpp"
#include "common/files/io/system_calls.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/ring/ledger/fixtures/read_messages.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(spares)

namespace {

/// How many descriptors this process has of the same file as `fd`, that one included.
std::size_t descriptors_of(int fd) {
    const auto own = status_at(fd, "").value();
    return static_cast<std::size_t>(
        std::count_if(std::filesystem::directory_iterator{"/proc/self/fd"}, {}, [&](const auto& entry) {
            const auto other = status_at(AT_FDCWD, entry.path().c_str());
            return other && other->inode == own.inode && other->device == own.device;
        }));
}

/// A folder whose nodes take turns, and what they have written.
struct SparesFixture {
    TestFolder folder;
    Intercept quick{quick_disk};
    char boot_name = 'A';
    std::uint64_t round = 0;
    std::string text;
    SegmentNumber segment;

    std::unique_ptr<FileLedger> open() {
        auto options = options_for(folder);
        options.boot = boot(boot_name);
        return must_open(options);
    }
    void grant(FileLedger& node) { segment = must_grant(node, node.read({0}).value().tip.epoch.value).segment; }
    /// A new node that has a new epoch.
    std::unique_ptr<FileLedger> granted() {
        auto node = open();
        grant(*node);
        return node;
    }
    void say(FileLedger& node) {
        must_append(node, segment, make_round(++round));
        text += text_of(round);
    }
    void rotate(FileLedger& node) { segment = node.rotate(segment, {round}, std::nullopt).value(); }
    /// Each time a round, a new segment, and a checkpoint that trims the old one.
    void work(FileLedger& node, int times) {
        for (int time = 0; time < times; ++time) {
            say(node);
            rotate(node);
            must_checkpoint(node, round);
        }
    }
    /// Segment 1 is a spare, and no node runs.
    void leave_a_spare() { work(*granted(), 1); }

    [[nodiscard]] std::filesystem::path file(const char* in, std::uint64_t number) const {
        return folder.path() / ".anel" / in / std::to_string(number);
    }
    [[nodiscard]] Descriptor descriptor(const char* in, std::uint64_t number) const {
        return Descriptor{::open(file(in, number).c_str(), O_RDWR | O_CLOEXEC)};
    }
    /// Of the newest segment; 0: its file is new.
    std::uint64_t life() {
        const auto opened = open_to_read(folder.path()).value();
        return opened.view().open_segment(segment, Access::read).value()->header().life;
    }
    void check() {
        granted().reset();  // makes all rounds durable
        const auto report = verify_ledger(folder.path());
        BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
        BOOST_TEST(!report->difference, report->difference.value_or(""));
        BOOST_TEST(folder.output() == text);
        BOOST_TEST(must_read(folder.path()) == text);
    }

    /// Leaves a record that nobody decided at the start of a segment, and returns a node whose new segment is that file.
    std::unique_ptr<FileLedger> reuse_after(RoundRecord undecided) {
        auto node = granted();
        BOOST_REQUIRE(node->write_record(segment, std::move(undecided)).has_value());
        const auto inode = status_at(AT_FDCWD, file("journal", segment.value).c_str()).value().inode;
        // The grant comes before the record is complete, or it would count it.
        const auto path = file("journal", segment.value);
        overwrite(path, Segment::records_begin, "....");
        grant(*node);
        overwrite(path, Segment::records_begin, "ANLR");
        must_checkpoint(*node, round);
        node.reset();
        node = granted();
        BOOST_REQUIRE(find_file(file("journal", segment.value)).value().inode == inode);
        return node;
    }
    std::uint64_t rounds_after_a_power_cut() {
        ++boot_name;
        return open()->read({0}).value().tip.round.value;
    }
};

struct FillingDisk {
    std::function<bool()> is_full = [] { return false; };
    Intercept intercept{[this](const FileCall& call, const SystemCall& make) {
        return reserves_space(call) && is_full() ? fail_with(ENOSPC) : make();
    }};
};

/// Is paused once, in front of one of the calls that this thread makes to change the volume.
struct Paused {
    std::function<void()> meanwhile;
    int calls_before = 0;
    std::thread::id thread = std::this_thread::get_id();
    Intercept intercept{before_each_change([this] {
        if (std::this_thread::get_id() != thread || !meanwhile || calls_before-- > 0) return;
        std::exchange(meanwhile, nullptr)();
    })};
};

bool takes_lease(const FileCall& call) { return call.kind == FileCall::lock && call.flags == F_SETLEASE; }

}  // namespace

BOOST_FIXTURE_TEST_CASE(nodes_under_load_reuse_spares_instead_of_creating_segment_files, SparesFixture) {
    const std::array nodes{granted(), open(), open()};
    std::set<std::pair<std::uint64_t, std::uint64_t>> files;
    for (int turn = 0; turn < 12; ++turn) {
        for (const auto& node : nodes) {
            say(*node);
            node->wait_for_checkpoint();
        }
        work(*nodes.at(static_cast<std::size_t>(turn) % nodes.size()), 1);
        const auto identity = File::open(file("journal", segment.value))->identity().value();
        files.emplace(identity.inode, identity.created_ns);
        BOOST_TEST((life() != 0) == (turn >= 2));
    }
    BOOST_TEST(files.size() == 3U);
    BOOST_TEST(folder.numbers("spare").size() == 2U);
    check();
}

BOOST_FIXTURE_TEST_CASE(only_the_newest_spares_are_kept, SparesFixture) {
    const auto node = granted();
    for (int time = 0; time < 8; ++time) rotate(*node);
    work(*node, 1);
    BOOST_TEST(folder.numbers("spare") == (std::vector<std::uint64_t>{4, 5, 6, 7, 8, 9}));
}

// Regression: the page in which the old records ended stayed cached, although its write-back may have failed.
BOOST_FIXTURE_TEST_CASE(reusing_a_spare_drops_the_whole_page_in_which_its_records_end, SparesFixture) {
    std::atomic<std::int64_t> last_offset{-1};
    const Intercept drops{before_each([&](const FileCall& call) {
        if (call.kind == FileCall::drop_cache) last_offset = call.offset;
    })};
    leave_a_spare();
    granted().reset();
    BOOST_REQUIRE(life() != 0U);
    BOOST_REQUIRE(last_offset >= 0);
    BOOST_TEST(last_offset % 4096 == 0);
}

// Regression: old text stays forever at the end of a file that is reused only for shorter segments.
BOOST_FIXTURE_TEST_CASE(a_spare_older_than_a_day_is_deleted_along_with_its_old_text, SparesFixture) {
    struct Aging : Env {
        std::uint64_t old_inode = 0;
        std::atomic<int> hours{0};
        Aging() { set_env(this); }
        ~Aging() override { set_env(nullptr); }
        int status(int fd, const char* name, int flags, unsigned mask, struct statx& into) override {
            const int result = Env::status(fd, name, flags, mask | STATX_INO, into);
            if (const int age = hours; age > 0 && into.stx_ino == old_inode) into.stx_btime.tv_sec -= age * 3600;
            return result;
        }
    } aging;
    const auto node = granted();
    const auto identity = File::open(file("journal", 1))->identity().value();
    if (identity.created_ns == 0) return;  // this file system does not tell the age of a file
    aging.old_inode = identity.inode;
    auto secret = make_round(++round);
    secret.text = std::string(20'000, 'x') + "secret\n";
    must_append(*node, segment, std::move(secret));
    const auto is_kept_after = [&](int hours) {
        aging.hours = hours;
        work(*node, 6);
        const std::filesystem::recursive_directory_iterator all{folder.path() / ".anel"};
        return std::any_of(begin(all), end(all), [](const auto& entry) {
            return entry.is_regular_file() && content_of(entry.path()).find("secret") != std::string::npos;
        });
    };
    BOOST_TEST(is_kept_after(23));
    BOOST_TEST(!is_kept_after(25));
}

// --- old bytes -----------------------------------------------------------------------------------

// Here, both uses of the file start after the same round, so the old record has the expected round number and hash.
BOOST_FIXTURE_TEST_CASE(an_old_record_in_a_reused_spare_is_ignored_after_a_power_cut, SparesFixture) {
    for (int time = 0; time < 3; ++time) {
        work(*granted(), 1);
        say(*granted());
        reuse_after(make_round(round + 1, "never decided")).reset();
        BOOST_TEST(rounds_after_a_power_cut() == round);
    }
    check();
}

BOOST_FIXTURE_TEST_CASE(a_record_forged_inside_an_old_payload_is_ignored_after_a_power_cut, SparesFixture) {
    say(*granted());
    // The forger knows all of round 2 in advance, and so where round 3 will begin and what it has to continue.
    auto before = open()->end().value().position;
    before.file_offset = Segment::records_begin;
    Bytes head;
    const auto after = position_after(encode_record(make_round(2), before, head), before);
    const auto third = make_round(3, "forged");
    Bytes forged;
    encode_record(third, after, forged);
    const auto record = std::string{as_text(forged)} + third.text;
    auto carrier = make_round(2);
    carrier.text = std::string(after.file_offset - before.file_offset - head.size(), 'x') + record;

    say(*reuse_after(std::move(carrier)));
    BOOST_REQUIRE(content_of(file("journal", segment.value)).find(record) == after.file_offset);
    BOOST_TEST(rounds_after_a_power_cut() == 2U);
    check();
}

// --- those who knew the file before --------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_file_is_not_reused_while_it_is_open_mapped_or_linked_elsewhere, SparesFixture) {
    leave_a_spare();
    const auto bytes = content_of(file("spare", 1));
    const auto is_left_alone = [&] {
        granted().reset();
        return life() == 0 && content_of(file("spare", 1)) == bytes;
    };
    Descriptor reader{::open(file("spare", 1).c_str(), O_RDONLY | O_CLOEXEC)};
    BOOST_TEST(is_left_alone());
    void* map = ::mmap(nullptr, 4096, PROT_READ, MAP_SHARED, reader.get(), 0);
    BOOST_REQUIRE(map != MAP_FAILED);
    reader = Descriptor{};
    BOOST_TEST(is_left_alone());
    ::munmap(map, 4096);
    std::filesystem::create_hard_link(file("spare", 1), folder.path() / "backup");
    BOOST_TEST(is_left_alone());
    std::filesystem::remove(folder.path() / "backup");
    BOOST_TEST(!is_left_alone());
}

BOOST_FIXTURE_TEST_CASE(a_spare_is_not_reused_if_a_backup_has_a_hard_link_to_it, SparesFixture) {
    leave_a_spare();
    std::filesystem::create_hard_link(file("spare", 1), folder.path() / "backup");
    const auto bytes = content_of(folder.path() / "backup");
    const Intercept removing{[](const FileCall& call, const SystemCall& make) {
        const auto result = make();
        const bool opens_spare = call.kind == FileCall::open && path_of(call.folder).filename() == "spare";
        if (opens_spare && (call.flags & O_NONBLOCK) != 0) ::unlinkat(call.folder, call.name, 0);
        return result;
    }};
    granted().reset();
    BOOST_TEST(folder.numbers("spare").empty());
    BOOST_TEST((content_of(folder.path() / "backup") == bytes));
}

// An open that began before the trim and ends late sees the same, and so does a start after a power cut.
BOOST_FIXTURE_TEST_CASE(a_segment_whose_file_was_reused_counts_as_trimmed_rather_than_damaged, SparesFixture) {
    leave_a_spare();
    say(*granted());
    BOOST_REQUIRE(life() != 0U);
    std::filesystem::create_hard_link(file("journal", segment.value), file("journal", 1));
    const auto opened = open_to_read(folder.path()).value();
    const auto old = opened.view().open_segment({1}, Access::read);
    BOOST_REQUIRE_MESSAGE(old.has_value(), error_text(old));
    BOOST_TEST((*old == nullptr));
    work(*granted(), 4);
    check();
}

BOOST_AUTO_TEST_CASE(a_paused_node_never_corrupts_a_segment_that_reuses_its_file) {
    for (int calls = 0;; ++calls) {
        BOOST_TEST_INFO_SCOPE("paused after " << calls << " calls");
        SparesFixture yard;
        yard.work(*yard.granted(), 3);
        Paused files;
        const auto sleeper = yard.granted();
        const auto segment = yard.segment;
        const auto round = yard.round + 1;
        std::unique_ptr<FileLedger> other;
        files.calls_before = calls;
        files.meanwhile = [&] {
            other = yard.granted();
            if (other->end().value().position.round.value == round) yard.text += text_of(++yard.round, "sleeper");
            yard.work(*other, 5);
            BOOST_TEST(yard.life() != 0U);
            // The last segment is offered only files that are as old as the sleeper's.
            for (const auto spare : yard.folder.numbers("spare")) {
                if (spare > segment.value) std::filesystem::remove(yard.file("spare", spare));
            }
            yard.rotate(*other);
            yard.say(*other);
        };
        const auto done = append(*sleeper, segment, make_round(round, "sleeper")).and_then([&] {
            return sleeper->rotate(segment, {round}, std::nullopt);
        });
        if (files.meanwhile) {
            BOOST_TEST(calls > 8);
            return;
        }
        BOOST_TEST((done || done.error().code == ErrorCode::epoch_must_end), error_text(done));
        BOOST_TEST(yard.rounds_after_a_power_cut() == yard.round);
        yard.check();
    }
}

// --- two nodes want one spare --------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(a_spare_is_not_reused_if_another_node_has_just_taken_it, SparesFixture) {
    leave_a_spare();
    const auto late = open();
    // The first node has taken the spare, and waits until the late one has opened it, too.
    auto first = open();
    std::promise<void> is_taken;
    std::promise<void> is_opened;
    auto granting = std::async(std::launch::async, [&] {
        Paused paused;
        paused.meanwhile = [&] {
            is_taken.set_value();
            is_opened.get_future().wait();
        };
        return first->grant({1});
    });
    is_taken.get_future().wait();
    std::function<void()> before_lease = [&] {
        is_opened.set_value();
        segment = granting.get().value().segment;
        // The first node exits before it writes the round's text. The late node would notice that text, and give up
        // before it touches the spare.
        BOOST_REQUIRE(first->write_record(segment, make_round(++round)).has_value());
        BOOST_REQUIRE(first->decide(segment, {round}).has_value());
        text += text_of(round);
        first.reset();
    };
    const Intercept lease_hook{before_each([&](const FileCall& call) {
        if (takes_lease(call)) std::exchange(before_lease, [] {})();
    })};
    BOOST_TEST(!late->grant({1}).has_value());
    // If the grant skipped is_sole_opener(), release the first node, so that the test fails instead of hanging.
    before_lease();
    BOOST_TEST(life() != 0U);
    check();
}

BOOST_FIXTURE_TEST_CASE(a_paused_node_with_a_file_lease_on_a_spare_blocks_nobody, SparesFixture) {
    leave_a_spare();
    const auto paused = descriptor("spare", 1);
    BOOST_REQUIRE(::fcntl(paused.get(), F_SETSIG, SIGURG) == 0 && ::fcntl(paused.get(), F_SETLEASE, F_WRLCK) == 0);
    granted().reset();
    BOOST_TEST(::fcntl(paused.get(), F_SETLEASE, F_UNLCK) == 0, "the kernel has not had to take the lease away");
}

BOOST_FIXTURE_TEST_CASE(a_rotation_creates_a_new_file_if_its_spare_is_deleted_concurrently, SparesFixture) {
    Paused files;
    const auto node = granted();
    work(*node, 2);
    files.meanwhile = [&] { std::filesystem::remove_all(folder.path() / ".anel/spare"); };
    BOOST_REQUIRE(folder.numbers("spare").size() == 2U);
    rotate(*node);
    BOOST_TEST(life() == 0U);
    work(*node, 2);
    BOOST_TEST(life() != 0U);
    check();
}

// --- space and time ------------------------------------------------------------------------------

BOOST_FIXTURE_TEST_CASE(on_a_full_disk_spares_are_deleted_until_there_is_space, SparesFixture) {
    FillingDisk files;
    const auto node = granted();
    for (int time = 0; time < 4; ++time) rotate(*node);
    work(*node, 1);
    files.is_full = [&] { return folder.numbers("spare").size() > 2; };
    BOOST_TEST(node->commit(segment, make_round(++round)).has_value());
    text += text_of(round);
    BOOST_TEST(folder.numbers("spare").size() == 2U);
    files.is_full = [&] { return folder.numbers("spare").size() > 1; };
    BOOST_TEST(node->has_free_space(1));
    BOOST_TEST(folder.numbers("spare").size() == 1U);
    files.is_full = [] { return true; };
    BOOST_TEST((node->commit(segment, make_round(round + 1, "a", 100'000)).error().code == ErrorCode::disk_full));
    BOOST_TEST(folder.numbers("spare").empty());
    files.is_full = [] { return false; };
    check();
}

BOOST_FIXTURE_TEST_CASE(spares_that_cannot_be_reused_are_deleted_to_make_space_for_a_new_segment, SparesFixture) {
    FillingDisk files;
    const Intercept without_leases{
        [](const FileCall& call, const SystemCall& make) { return takes_lease(call) ? fail_with(EINVAL) : make(); }};
    const auto node = granted();
    work(*node, 4);
    const auto has_space_with = [&](std::size_t spares) {
        files.is_full = [this, spares] { return folder.numbers("spare").size() > spares; };
    };
    has_space_with(3);
    rotate(*node);
    BOOST_TEST(folder.numbers("spare").size() == 3U);
    has_space_with(2);
    grant(*node);
    BOOST_TEST(folder.numbers("spare").size() == 2U);
    check();
}

BOOST_FIXTURE_TEST_CASE(a_node_closes_old_segments_outside_its_main_loop, SparesFixture) {
    std::promise<void> has_begun;
    std::promise<void> may_end;
    std::atomic<bool> must_hold = false;
    // Hold the idle node's checkpoint thread in its sync of the output.
    const Intercept held{before_each([&](const FileCall& call) {
        if (call.kind != FileCall::sync || path_of(call.fd).filename() != "output.txt") return;
        if (!must_hold.exchange(false)) return;
        has_begun.set_value();
        may_end.get_future().wait();
    })};
    const auto idle = granted();
    say(*idle);
    const auto old = descriptor("journal", 1);
    must_hold = true;
    idle->checkpoint(make_snapshot(1));
    has_begun.get_future().wait();
    work(*granted(), 2);
    const auto before = descriptors_of(old.get());
    BOOST_TEST(idle->segment_state(segment).has_value());
    BOOST_TEST(descriptors_of(old.get()) == before);
    may_end.set_value();
    idle->wait_for_checkpoint();
    BOOST_TEST(descriptors_of(old.get()) == 1U);
}

// Here, the node's own segment still exists as a spare, so it appears to be part of the journal.
BOOST_FIXTURE_TEST_CASE(a_node_detects_a_journal_rollback_even_if_its_segment_became_a_spare, SparesFixture) {
    const auto sleeper = granted();
    say(*sleeper);
    const TestFolder copy;
    std::filesystem::copy(folder.path() / ".anel/journal/1", copy.path());
    rotate(*sleeper);
    say(*sleeper);
    const auto known = sleeper->read({0}).value().tip;
    auto other = granted();
    must_checkpoint(*other, round);
    other.reset();
    std::filesystem::remove(file("checkpoint", round));
    std::filesystem::remove(file("journal", segment.value));
    std::filesystem::copy(copy.path() / "1", file("journal", 1));
    std::fstream{folder.path() / ".anel/ledger"}.put(1);  // its newest segment
    const auto contained = sleeper->check_contains(known);
    BOOST_TEST((!contained && contained.error().code == ErrorCode::modified_externally), error_text(contained));
}

BOOST_AUTO_TEST_SUITE_END()
