// Which file operations count as a hung disk, and which as a slow one.
#include "programs/aneld/disk_watch.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;

BOOST_AUTO_TEST_SUITE(disk_watch)

namespace {

struct WatchedDisk {
    DiskWatch watch;

    /// Runs an operation for this many polls, and returns whether the disk counted as hung at its end.
    bool hangs(FileCall::Kind kind, int polls, const std::function<void()>& meanwhile = [] {}) {
        return file_call({.kind = kind}, [&] {
            bool is_hung = false;
            for (; polls > 0; --polls, meanwhile()) is_hung = watch.poll_is_hung();
            return is_hung;
        });
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_stalled_disk_operation_counts_as_hung_until_it_completes, WatchedDisk) {
    BOOST_TEST(!hangs(FileCall::lock, 100));
    for (const auto kind : {FileCall::write, FileCall::read, FileCall::exchange, FileCall::sync}) {
        BOOST_TEST(hangs(kind, 16));
        BOOST_TEST(!watch.poll_is_hung());
    }
}

BOOST_FIXTURE_TEST_CASE(the_hang_threshold_rises_while_the_disk_is_slow, WatchedDisk) {
    for (const int polls : {14, 40, 0, 100}) BOOST_TEST(!hangs(FileCall::sync, polls));
    for (int count = 0; count < 8; ++count) hangs(FileCall::sync, 0);
    BOOST_TEST(hangs(FileCall::sync, 16));
}

BOOST_FIXTURE_TEST_CASE(a_very_long_hang_raises_the_threshold_only_by_a_bounded_amount, WatchedDisk) {
    BOOST_TEST(hangs(FileCall::sync, 3600));
    BOOST_TEST(!hangs(FileCall::write, 3 * 16));
    BOOST_TEST(hangs(FileCall::write, 3 * 16 + 1));
}

/// A frozen file system blocks writes, but completes syncs.
BOOST_FIXTURE_TEST_CASE(a_long_sync_is_tolerated_while_other_syncs_complete, WatchedDisk) {
    const auto quick_sync = [&] { hangs(FileCall::sync, 0); };
    BOOST_TEST(hangs(FileCall::write, 16, quick_sync));
    BOOST_TEST(!hangs(FileCall::sync, 100, quick_sync));
}

BOOST_AUTO_TEST_SUITE_END()
