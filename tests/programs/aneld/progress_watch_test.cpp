// When a node warns that its folder lags behind the ring, and which cause it reports.
#include "programs/aneld/progress_watch.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;

BOOST_AUTO_TEST_SUITE(progress_watch)

namespace {

struct WatchedReplica {
    NodeConfig config{.self = NodeId{2}, .client_limits = {}};
    Node node{config, Incarnation{1}, History{}, std::mt19937_64{1}, Moment{}};
    ProgressWatch watch{node, config, {}, {}};
    ReplicaProgress replica;

    /// One second passes, in which one round arrives.
    void poll() {
        replica.received = replica.received.next();
        watch.poll(replica);
    }
    [[nodiscard]] bool blames_disk() const {
        return watch.warnings().size() == 1 && watch.warnings().front().find("its disk is slow") != std::string::npos;
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_slow_disk_warning_persists_between_syncs_and_clears_when_the_disk_is_fast, WatchedReplica) {
    for (int second = 1; second <= 100; ++second) {
        if (second % 12 == 0) replica.stored = replica.received;
        poll();
        BOOST_CHECK_MESSAGE(blames_disk() == (second > 8), "after " << second << " s");
    }
    for (int second = 0; second < 8; ++second) {
        replica.stored = replica.received;
        poll();
    }
    BOOST_TEST(watch.warnings().empty());
}

BOOST_AUTO_TEST_SUITE_END()
