// A Worker runs jobs in order on a named thread, reports when it is idle, and starts no job after it is stopped.
#include "common/os/worker.hpp"

#include <pthread.h>

#include <array>
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <future>

#include "tests/support/wait_until.hpp"

BOOST_AUTO_TEST_SUITE(worker)

using anel::Worker;
using anel::testing::await_value;
using anel::testing::wait_until;

BOOST_AUTO_TEST_CASE(jobs_run_in_order_on_a_thread_with_the_given_name) {
    std::string log;
    std::array<char, 16> name{};
    std::promise<void> done;
    auto finished = done.get_future();
    Worker worker{"anel-example"};
    for (const char job : {'a', 'b', 'c'}) worker.submit([&log, job] { log += job; });
    worker.submit([&] {
        pthread_getname_np(pthread_self(), name.data(), name.size());
        done.set_value();
    });
    await_value(finished);
    BOOST_TEST(log == "abc");
    BOOST_TEST(std::string{name.data()} == "anel-example");
}

BOOST_AUTO_TEST_CASE(the_idle_callback_runs_after_each_burst_of_jobs) {
    std::atomic<bool> is_open = false;
    std::atomic<int> closed = 0;
    Worker worker{"anel-example", [&] { closed += is_open.exchange(false) ? 1 : 100; }};
    for (const int burst : {1, 2}) {
        worker.submit([&] { is_open = true; });
        wait_until([&] { return closed >= burst; });
        BOOST_TEST(closed == burst);
    }
}

BOOST_AUTO_TEST_CASE(stopping_finishes_the_job_in_progress_and_drops_the_others) {
    std::string log;
    std::promise<void> stopped;
    const auto stop_seen = stopped.get_future();
    {
        Worker worker{"anel-example"};
        worker.submit([&] {
            stop_seen.wait();
            log += "first";
        });
        worker.submit([&] { log += "second"; });
        wait_until([&] { return worker.queued() == 1; });
        worker.stop();
        stopped.set_value();
    }
    BOOST_TEST(log == "first");
}

BOOST_AUTO_TEST_SUITE_END()
