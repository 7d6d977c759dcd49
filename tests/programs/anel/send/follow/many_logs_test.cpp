// Patterns that match many logs. No log may delay another, or hide a loss in another.
#include <format>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(many_logs, NumberedLog)

BOOST_AUTO_TEST_CASE(a_double_star_matches_any_depth_but_does_not_follow_links) {
    for (const auto* name : {"top.log", "a/one.log", "a/b/c/three.log"}) append(name, lines(1));
    create_directory_symlink(path(""), path("a/loop"));
    begin({"**/*.log"});
    append("x/y/late.log", lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(the_loss_of_an_idle_log_is_reported_even_among_many_logs) {
    for (int job = 0; job < 9; ++job) append(std::format("job-{}.log", job), lines(1));
    begin({"*.log"}, "job-9.log");
    append("job-0.log", lines(1));
    remove("job-0.log");
    end();
    append("job-1.log", "unread\n");
    remove("job-1.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(a_file_that_is_created_and_deleted_between_two_scans_is_reported) {
    begin({"*.log"});
    append("job.log", "unseen\n");
    remove("job.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(logs_with_identical_contents_from_different_jobs_are_all_sent) {
    const auto text = lines(20);
    const auto one_run = std::exchange(expected, {});
    start({"**/*.log"});
    for (const auto* name :
         {"a/20260130.log", "a/run-20260130.log", "a/run-20260131.log", "b/run.log", "c/run.log", "c/run.log"}) {
        append(name, text);
        expected.insert(expected.end(), one_run.begin(), one_run.end());
        run();
        remove(name);
    }
    end(0, 5);
}

BOOST_AUTO_TEST_CASE(a_partial_line_is_held_back_while_its_file_has_a_writer) {
    begin({"worker-*"}, "worker-1.log");
    append("worker-1.log", "half");
    append("worker-2.log", lines(1));
    run();
    const auto writer = hold("worker-1.log");
    rename("worker-1.log", "worker-1.log.1");
    append("worker-1.log", lines(1));
    run();
    append(*writer, " and rest\n");
    expected.emplace_back("half and rest");
    end();
}

BOOST_AUTO_TEST_CASE(a_partial_line_in_a_superseded_log_is_sent_after_an_idle_timeout) {
    begin({"*.log"}, "worker.1.log");
    append("worker.1.log", "hal");
    append("worker.2.log", lines(1));
    run();
    append("worker.1.log", "f\nnever ended");
    append("worker.2.log", "later\n");
    expect("half\nlater\n");
    run();
    BOOST_TEST(count_warnings("is cut") == 0U);
    pass_time(5min);
    expect("never ended\n");
    end();
}

BOOST_AUTO_TEST_CASE(a_rotated_file_in_a_sibling_folder_is_sent_first) {
    begin({"live/*.log", "old/*"}, "live/app.log");
    stop();
    remove("live/app.log");
    append("old/app.log.1", lines(200'000));
    append("live/app.log", lines(1));
    end(1);
}

BOOST_AUTO_TEST_CASE(a_removed_file_is_read_until_its_writer_closes_it) {
    begin();
    auto writer = hold("app.log");
    shift();
    compress("app.log.1");
    append("app.log", lines(1));
    run();
    pass_time(1h);
    run();
    append(*writer, lines(1));
    writer.reset();
    end();
    start();
    writer = hold("app.log");
    remove("app.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(all_logs_are_read_even_if_file_descriptors_run_out) {
    open_files_max = 2;
    for (int job = 0; job < 5; ++job) append(std::format("job-{}.log", job), lines(1));
    begin({"*.log"}, "job-5.log");
    append("job-0.log", lines(1));
    run();
    append("job-1.log", "unread\n");
    remove("job-1.log");
    end(1);
    BOOST_TEST(count_warnings("the least active are closed") == 1U);
}

BOOST_AUTO_TEST_CASE(neither_a_sparse_file_nor_a_large_archive_stalls_another_log) {
    start({"*.log*"});
    for (const auto* name : {"empty.log", "late.log"}) {
        append(name, "");
        truncate(name, 1ULL << 40);
    }
    append("late.log", "after the hole\n");
    append("large.log.1.zst", zstd_of(std::string(40'000'000, 'x')));
    append("small.log", lines(1));
    for (int turn = 0; turn < 4; ++turn) step();
    ack();
    BOOST_TEST(ledger == expected, boost::test_tools::per_element());
}

BOOST_AUTO_TEST_CASE(large_rotated_files_of_one_log_arrive_oldest_first) {
    append("old/app.log.3.gz", gzip_of(lines(200'000)));
    append("old/app.log.2", lines(200'000));
    append("app.log.1", lines(200'000));
    append("app.log", lines(1));
    start({"**/app.log*"});
    end();
}

BOOST_AUTO_TEST_SUITE_END()
