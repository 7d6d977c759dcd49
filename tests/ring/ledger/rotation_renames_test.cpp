// Each new file is renamed to output.txt exactly once, even if nodes pause or die at any step of the rotation.
#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <csignal>
#include <fstream>
#include <functional>
#include <mutex>

#include "ring/ledger/output/output_reader.hpp"
#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(rotation_renames)

namespace {

/// Once it is told to: in front of the n-th call that changes the volume, something else happens.
class PausingFiles {
public:
    void sleep_before(int calls, std::function<void()> meanwhile) {
        const std::lock_guard lock{mutex_};
        meanwhile_ = std::move(meanwhile);
        left_ = calls;
    }
    /// The ledger's own threads make calls, too. This waits for one that sleeps, and lets no other one sleep.
    void stay_awake() { sleep_before(0, {}); }

private:
    void before_change() {
        const std::lock_guard lock{mutex_};
        if (meanwhile_ && left_-- == 0) meanwhile_();
    }
    std::mutex mutex_;
    int left_ = 0;
    std::function<void()> meanwhile_;
    Intercept intercept_{before_each_change([this] { before_change(); })};
};

/// Tails a name as `tail -F` does, and is quick: it sees every file that ever has it.
class NameReader {
public:
    explicit NameReader(fs::path file) : file_{std::move(file)} {}
    void refresh() {
        const auto identity = File::open(file_).and_then(&File::identity);
        BOOST_REQUIRE(identity.has_value());
        if (seen_.empty() || seen_.back() != identity->inode) {
            BOOST_TEST(std::count(seen_.begin(), seen_.end(), identity->inode) == 0, "the name went back");
            seen_.push_back(identity->inode);
        }
    }
    [[nodiscard]] std::size_t files() const { return seen_.size(); }

private:
    fs::path file_;
    std::vector<std::uint64_t> seen_;
};

/// Another node takes over, goes on in two more files, makes a checkpoint, and the operator removes the oldest file.
struct RivalNode {
    const TestFolder& folder;
    NameReader& name;
    std::uint64_t round = 0;  ///< the last one
    void operator()() {
        auto other = must_open(options_for(folder));
        const auto tip = other->read({0})->tip;
        auto segment = must_grant(*other, tip.epoch.value).segment;
        round = tip.round.value;
        for (int file = 0; file < 2; ++file) {
            name.refresh();
            must_append(*other, segment, make_round(++round));
            auto next = other->rotate(segment, {round}, 1);
            BOOST_REQUIRE_MESSAGE(next.has_value(), error_text(next));
            segment = *next;
            name.refresh();
        }
        must_append(*other, segment, make_round(++round));
        must_sync(*other, segment, round);
        must_checkpoint(*other, round);
        remove_on_purpose(folder.path() / "output.000001.txt");
    }
};

/// A ledger of one round.
void begin_in(const TestFolder& folder) {
    auto ledger = must_open(options_for(folder));
    must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
}

/// Watches a file, whatever it is named, as many tailers do; and checks it before the first write to output.txt. The
/// ledger's checkpoint thread writes, too.
class Watcher {
public:
    explicit Watcher(const TestFolder& folder) : newest_{folder.path() / "output.txt"} { watch(); }
    void watch() {
        const std::lock_guard lock{mutex_};
        events_ = Descriptor{::inotify_init1(IN_NONBLOCK | IN_CLOEXEC)};
        BOOST_REQUIRE(::inotify_add_watch(events_.get(), newest_.c_str(), IN_MOVE_SELF) > 0);
    }
    void before_write(int fd) {
        struct stat written{};
        struct stat named{};
        const std::lock_guard lock{mutex_};
        if (::fstat(fd, &written) != 0 || ::stat(newest_.c_str(), &named) != 0) {
            ++failed_polls_;
        } else if (written.st_ino == named.st_ino && named.st_size == 0) {
            ++(heard() ? moves_before_first_byte_ : bytes_before_the_move_);
        }
    }
    /// Only the test's own thread may call Boost.Test, so before_write() counts and this judges.
    void check(int new_files) const {
        BOOST_TEST(moves_before_first_byte_ == new_files);
        BOOST_TEST(bytes_before_the_move_ == 0);
        BOOST_TEST(failed_polls_ == 0);
    }

private:
    [[nodiscard]] bool heard() const {
        inotify_event event{};
        return ::read(events_.get(), &event, sizeof event) > 0 && event.mask == IN_MOVE_SELF;
    }
    fs::path newest_;
    std::mutex mutex_;
    Descriptor events_;
    std::atomic<int> moves_before_first_byte_ = 0;
    std::atomic<int> bytes_before_the_move_ = 0;
    std::atomic<int> failed_polls_ = 0;
    Intercept intercept_{before_each([this](const FileCall& call) {
        if (call.kind == FileCall::write) before_write(call.fd);
    })};
};

/// Prepares a process for `work`. A process with threads cannot fork safely, so this comes before a ledger is opened.
/// @return what runs it, and returns its exit code
std::function<int()> prepare_process(const std::function<int()>& work) {
    const int pid = start_process([&] { return ::raise(SIGSTOP) == 0 ? work() : 1; });
    BOOST_REQUIRE(::waitpid(pid, nullptr, WUNTRACED) == pid);
    return [pid] {
        ::kill(pid, SIGCONT);
        return wait_process(pid);
    };
}

std::vector<std::string> names_in(const TestFolder& folder) {
    std::vector<std::string> names;
    for (const auto& entry : fs::directory_iterator{folder.path()}) {
        names.push_back(entry.path().filename());
    }
    std::sort(names.begin(), names.end());
    return names;
}

/// A node sleeps in front of call `calls` of what `work` does. @return whether there were so many calls.
bool sleeps(int calls, const std::function<Result<void>(FileLedger&, SegmentNumber)>& work) {
    const TestFolder folder;
    NameReader name{folder.path() / "output.txt"};
    {
        auto first = must_open(options_for(folder));
        const auto grant = must_grant(*first, 0);
        must_append(*first, grant.segment, make_round(1));
    }
    name.refresh();
    RivalNode meanwhile{folder, name};
    bool asleep = false;
    PausingFiles files;
    auto slow = must_open(options_for(folder));
    const auto segment = must_grant(*slow, slow->read({0})->tip.epoch.value).segment;
    files.sleep_before(calls, [&] {
        asleep = true;
        meanwhile();
    });
    const auto done = work(*slow, segment);
    files.stay_awake();
    name.refresh();
    if (!asleep) {
        return false;
    }
    if (!done) {
        BOOST_TEST((done.error().code == ErrorCode::epoch_must_end), done.error().message());
    }
    // Whoever comes next finds all, and the name of the newest.
    slow.reset();
    auto next = must_open(options_for(folder));
    const auto found = next->read({0})->tip;
    BOOST_TEST(found.round.value == meanwhile.round);
    must_append(*next, must_grant(*next, found.epoch.value).segment, make_round(meanwhile.round + 1));
    must_checkpoint(*next, meanwhile.round + 1);
    name.refresh();
    const auto report = verify_ledger(folder.path());
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    BOOST_TEST(folder.output().ends_with(text_of(meanwhile.round) + text_of(meanwhile.round + 1)));
    BOOST_TEST(name.files() == report->files + report->removed_files);
    return true;
}

/// A holder dies there on its way to a new file, with the power: the journal was synced, the output was not.
void power_goes_at(const std::string& point, bool repaired) {
    const TestFolder folder;
    const int code = run_in_child([&] {
        auto options = options_for(folder);
        options.boot = boot('A');
        auto ledger = must_open(options);
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_append(*ledger, grant.segment, make_round(2));
        static_cast<void>(fail_points::arm(point + "=exit"));
        static_cast<void>(ledger->rotate(grant.segment, {2}, 1));
        return 0;
    });
    BOOST_TEST(code == crash_status);
    const auto named = folder.path() / "output.txt";
    const auto whole = text_of(1) + text_of(2);
    fs::resize_file(named, 10);
    if (repaired) {
        const auto report = repair({.folder = folder.path(), .mode = RepairMode::rewrite, .boot = boot('B')});
        BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
        BOOST_TEST(content_of(named) == whole);
    }
    int renames = 0;
    const Intercept at_rename{before_each([&](const FileCall& call) {
        if (call.kind != FileCall::rename || std::string_view{call.name} != output_name) return;
        BOOST_TEST(content_of(named) == whole);
        ++renames;
    })};
    auto options = options_for(folder);
    options.boot = boot('B');
    auto ledger = must_open(options);
    const auto tip = ledger->read({0})->tip;
    BOOST_TEST(tip.round.value == 2U);
    BOOST_TEST(renames == 0);
    const auto grant = must_grant(*ledger, tip.epoch.value);
    BOOST_TEST(renames == 1);
    must_append(*ledger, grant.segment, make_round(3));
    BOOST_TEST(content_of(named) == text_of(3));
    BOOST_TEST(folder.output() == whole + text_of(3));
}

}  // namespace

// Regression: a node that was paused renames an older file to output.txt, or recreates a deleted file.
BOOST_AUTO_TEST_CASE(a_holder_that_pauses_during_a_rotation_never_replaces_a_newer_file) {
    int calls = 0;
    const auto rotate = [](FileLedger& ledger, SegmentNumber segment) -> Result<void> {
        auto next = ledger.rotate(segment, {1}, 1);
        return next ? Result<void>{} : std::unexpected<Error>{next.error()};
    };
    while (true) {
        BOOST_TEST_CONTEXT("asleep in front of call " << calls) {
            if (!sleeps(calls, rotate)) break;
        }
        ++calls;
    }
    BOOST_TEST(calls > 15);
}

// Regression: two holders both create file 2, and the fenced one cleans up by deleting the file that a segment refers
// to.
BOOST_AUTO_TEST_CASE(a_holder_that_pauses_during_a_rotation_never_deletes_the_next_holders_file) {
    int calls = 0;
    for (bool slept = true; slept; ++calls) {
        BOOST_TEST_CONTEXT("asleep in front of call " << calls) {
            const TestFolder folder;
            begin_in(folder);
            const auto next_holder = prepare_process([&] {
                static_cast<void>(fail_points::arm("output.before_rename=exit"));
                auto ledger = must_open(options_for(folder));
                const auto segment = must_grant(*ledger, ledger->read({0})->tip.epoch.value).segment;
                static_cast<void>(ledger->rotate(segment, {1}, 1));
                return 0;
            });
            PausingFiles files;
            auto slow = must_open(options_for(folder));
            const auto segment = must_grant(*slow, 1).segment;
            std::optional<int> code;
            files.sleep_before(calls, [&] { code = next_holder(); });
            static_cast<void>(slow->rotate(segment, {1}, 1));
            slow.reset();
            slept = code.has_value();
            if (!slept) code = next_holder();
            BOOST_TEST((code == crash_status));

            auto last = must_open(options_for(folder));
            must_append(*last, must_grant(*last, last->read({0})->tip.epoch.value).segment, make_round(2));
            BOOST_TEST(content_of(folder.path() / "output.txt") == text_of(2));
            BOOST_TEST(folder.output() == text_of(1) + text_of(2));
        }
    }
    BOOST_TEST(calls > 15);
}

// Regression: the member's checkpoint thread never got the new file, so it wrote later rounds into the rotated one.
BOOST_AUTO_TEST_CASE(a_member_that_fails_to_open_the_new_file_never_writes_to_the_rotated_one) {
    int calls = 0;
    for (bool has_failed = true; has_failed; ++calls) {
        BOOST_TEST_CONTEXT("open() fails after " << calls << " calls") {
            const TestFolder folder;
            auto holder = must_open(options_for(folder));
            const auto first = must_grant(*holder, 0).segment;
            must_append(*holder, first, make_round(1));
            // One open fails. The error is not EMFILE, because open_at() would simply retry that.
            std::atomic<int> successes_left = -1;
            const Intercept failing_open{[&](const FileCall& call, const SystemCall& make) {
                return call.kind == FileCall::open && successes_left-- == 0 ? fail_with(ENOMEM) : make();
            }};
            auto member = must_open(options_for(folder));
            BOOST_REQUIRE(holder->rotate(first, {1}, 1).has_value());
            holder.reset();

            successes_left = calls;
            BOOST_REQUIRE(member->refresh().has_value());
            has_failed = successes_left.exchange(-1) < 0;
            const auto segment = must_grant(*member, 1).segment;
            must_append(*member, segment, make_round(2));
            must_sync(*member, segment, 2);
            must_checkpoint(*member, 2);
            BOOST_TEST(content_of(folder.path() / "output.000001.txt") == text_of(1));
            BOOST_TEST(content_of(folder.path() / "output.txt") == text_of(2));
            BOOST_TEST(fs::exists(folder.path() / ".anel/checkpoint/2"));
        }
    }
    BOOST_TEST(calls > 5);
}

BOOST_AUTO_TEST_CASE(the_next_node_completes_a_rotation_that_crashed_at_any_point) {
    int code = crash_status;
    for (int calls = 0; code != 0; ++calls) {
        BOOST_TEST_CONTEXT("dead in front of call " << calls) {
            const TestFolder folder;
            NameReader name{folder.path() / "output.txt"};
            SegmentNumber segment;
            {
                auto first = must_open(options_for(folder));
                segment = must_grant(*first, 0).segment;
                must_append(*first, segment, make_round(1));
                must_sync(*first, segment, 1);
            }
            name.refresh();
            code = run_in_child([&] {
                const Intercept crashing{crash_after(calls, CrashPoint::within_write)};
                auto ledger = FileLedger::open(options_for(folder));
                if (!ledger) return 1;
                auto next = (*ledger)->rotate(segment, {1}, 1);
                return next && append(**ledger, *next, make_round(2)) ? 0 : 2;
            });
            BOOST_REQUIRE((code == 0 || code == crash_status));
            BOOST_REQUIRE(calls < 200);
            auto next = must_open(options_for(folder));
            const auto grant = must_grant(*next, next->read({0})->tip.epoch.value);
            // The grant also counts a record that was complete, but not decided, when another thread made the last call.
            const auto tip = next->read({0})->tip;
            must_append(*next, grant.segment, make_round(tip.round.value + 1));
            auto further = next->rotate(grant.segment, {tip.round.value + 1}, 1);
            BOOST_REQUIRE_MESSAGE(further.has_value(), error_text(further));
            must_append(*next, *further, make_round(tip.round.value + 2));
            must_checkpoint(*next, tip.round.value + 2);
            name.refresh();
            const auto report = verify_ledger(folder.path());
            BOOST_TEST(!report->difference, report->difference.value_or(""));
            std::string expected;
            for (std::uint64_t round = 1; round <= tip.round.value + 2; ++round) {
                expected += text_of(round);
            }
            BOOST_TEST(folder.output() == expected);
            // What the dead one left that never became output.txt is gone with the checkpoint.
            for (const auto& one : names_in(folder)) {
                BOOST_TEST(!one.starts_with(".output."), one);
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(a_file_watcher_sees_the_rename_before_any_write_to_the_new_output) {
    const TestFolder folder;
    begin_in(folder);
    Watcher files{folder};
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 1).segment;
    for (std::uint64_t round = 2; round < 5; ++round) {
        segment = ledger->rotate(segment, {round - 1}, 1).value();
        must_append(*ledger, segment, make_round(round));
        files.watch();
    }
    files.check(3);
}

BOOST_AUTO_TEST_CASE(a_file_watcher_sees_the_rename_even_if_the_rotating_node_dies) {
    for (const bool starts_later : {false, true}) {
        const TestFolder folder;
        begin_in(folder);
        auto options = options_for(folder);
        const auto holder = prepare_process([&] {
            static_cast<void>(fail_points::arm("output.renamed=exit"));
            auto ledger = must_open(options_for(folder));
            static_cast<void>(ledger->rotate(must_grant(*ledger, 1).segment, {1}, 1));
            return 0;
        });
        Watcher files{folder};
        auto member = starts_later ? nullptr : must_open(options);
        BOOST_TEST(holder() == crash_status);
        member = starts_later ? must_open(options) : std::move(member);
        must_append(*member, must_grant(*member, member->read({0})->tip.epoch.value).segment, make_round(2));
        files.check(1);
    }
}

// Regression: the power fails after a new file's segment is created but before the file is renamed, and the next node
// completes the rotation although the previous file is torn.
BOOST_AUTO_TEST_CASE(after_a_power_cut_a_torn_file_is_repaired_before_its_rotation_completes) {
    for (const char* point : {"grant.linked", "output.before_rename"}) {
        BOOST_TEST_CONTEXT(point) { power_goes_at(point, false); }
    }
    // A repair before the ring starts again writes, and leaves the name to the ring.
    power_goes_at("output.before_rename", true);
}

BOOST_AUTO_TEST_CASE(a_stray_file_that_blocks_a_rotation_is_reported_before_the_segment_is_sealed) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    must_append(*ledger, grant.segment, make_round(1));
    std::ofstream{folder.path() / "output.000001.txt"} << "mine";
    const auto refused = ledger->rotate(grant.segment, {1}, 1);
    BOOST_TEST((refused.error().code == ErrorCode::modified_externally));
    BOOST_TEST(refused.error().message().find("output.000001.txt already exists") != std::string::npos,
               refused.error().message());
    BOOST_TEST(refused.error().message().find('\n') == std::string::npos);
    fs::remove(folder.path() / "output.000001.txt");
    BOOST_TEST(ledger->rotate(grant.segment, {1}, 1).has_value());
}

BOOST_AUTO_TEST_CASE(a_missing_manifest_is_reported_as_an_error) {
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        auto segment = must_grant(*ledger, 0).segment;
        for (std::uint64_t round = 1; round <= 3; ++round) {
            must_append(*ledger, segment, make_round(round));
            segment = *ledger->rotate(segment, {round}, 1);
        }
        must_append(*ledger, segment, make_round(4));
    }
    fs::rename(folder.path() / ".anel/manifest.2", folder.path() / "kept");
    const auto opened = FileLedger::open(options_for(folder));
    BOOST_REQUIRE(!opened);
    BOOST_TEST(opened.error().message().find(".anel/manifest.* was removed or shortened") != std::string::npos,
               opened.error().message());
    const auto repaired = repair({.folder = folder.path(), .mode = RepairMode::adopt, .boot = {}});
    BOOST_REQUIRE(!repaired);
    BOOST_TEST((repaired.error().code == ErrorCode::ledger_damaged), repaired.error().message());
    fs::rename(folder.path() / "kept", folder.path() / ".anel/manifest.2");
    static_cast<void>(must_open(options_for(folder)));
}

BOOST_AUTO_TEST_CASE(a_member_can_continue_a_rotation_that_the_holder_left_unfinished) {
    const TestFolder folder;
    const auto holder = prepare_process([&] {
        static_cast<void>(fail_points::arm("output.before_rename=exit"));
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        static_cast<void>(ledger->rotate(grant.segment, {1}, 1));
        return 0;
    });
    auto member = must_open(options_for(folder));
    BOOST_TEST(holder() == crash_status);
    BOOST_TEST(member->read({0})->tip.round.value == 1U);
    const auto grant = must_grant(*member, 1);
    must_append(*member, grant.segment, make_round(2));
    BOOST_TEST(content_of(folder.path() / "output.txt") == text_of(2));
    BOOST_TEST(folder.output() == text_of(1) + text_of(2));
}

BOOST_AUTO_TEST_SUITE_END()
