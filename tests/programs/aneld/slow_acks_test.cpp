// When the warning about slow acks starts and ends, and which cause it reports.
#include "programs/aneld/progress_watch.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(slow_acks)

namespace {

using Cause = SlowAcks::Cause;

struct Timeline {
    SlowAcks acks;
    Instant now{1h};
    Round durable;

    void wait(std::optional<Cause> cause, Duration time, Duration step = 50ms) {
        acks.update(cause, durable, now);
        for (const auto until = now + time; now < until;) acks.update(cause, durable, now += step);
    }
    void ack(int count, Cause cause, Duration latency, Duration pause = 0s) {
        for (; count > 0; --count) {
            wait(cause, latency);
            durable = durable.next();
            wait(std::nullopt, pause);
        }
    }
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_slow_ack_warning_starts_within_half_a_minute_and_clears_afterwards, Timeline) {
    ack(20, Cause::storage, 1s);
    BOOST_TEST(!acks.cause());
    ack(8, Cause::ring, 1s);
    BOOST_TEST((acks.cause() == Cause::storage));
    ack(1, Cause::storage, 50ms, 5s);
    BOOST_TEST(!acks.cause());
}

BOOST_FIXTURE_TEST_CASE(an_ack_that_never_arrives_counts_as_slow, Timeline) {
    wait(Cause::ring, 28s);
    BOOST_TEST((acks.cause() == Cause::ring));
}

BOOST_FIXTURE_TEST_CASE(the_slow_ack_warning_works_with_sparse_traffic, Timeline) {
    ack(3, Cause::storage, 1s, 15s);
    BOOST_TEST((acks.cause() == Cause::storage));
    wait(std::nullopt, 30s);
    BOOST_TEST(!acks.cause());
}

BOOST_FIXTURE_TEST_CASE(occasional_stalls_and_a_deliberate_delay_do_not_trigger_the_warning, Timeline) {
    for (int stall = 0; stall < 10; ++stall) {
        ack(100, Cause::storage, 50ms);
        ack(1, Cause::storage, 7s);
        BOOST_TEST(!acks.cause());
    }
    acks = {};
    acks.allow(1s);
    ack(60, Cause::ring, 1200ms);
    BOOST_TEST(!acks.cause());
}

BOOST_FIXTURE_TEST_CASE(the_warning_blames_throttling_but_not_a_single_freeze, Timeline) {
    wait(Cause::ring, 1min, 1min);
    BOOST_TEST(!acks.cause());
    wait(Cause::ring, 28s, 700ms);
    BOOST_TEST((acks.cause() == Cause::process));
}

BOOST_AUTO_TEST_SUITE_END()
