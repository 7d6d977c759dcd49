// The sender reports every possible loss of lines, and raises no false alarms.
#include <format>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(losses, NumberedLog)

BOOST_AUTO_TEST_CASE(a_file_that_was_deleted_while_the_sender_was_down_is_reported_once) {
    begin();
    stop();
    remove("app.log");
    append("app.log", lines(1));
    end(1);
    end(1);
}

BOOST_AUTO_TEST_CASE(a_file_that_is_deleted_while_open_is_read_to_its_end_without_a_warning) {
    begin();
    append("app.log", lines(2));
    remove("app.log");
    append("app.log", lines(2));
    end();
    end();
}

BOOST_AUTO_TEST_CASE(fully_sent_files_may_be_deleted_or_reused_without_a_warning) {
    begin({"day*.log"}, "day0.log");
    for (int day = 1; day < 20; ++day) {
        const auto name = std::format("day{}.log", day % 7);
        if (day % 2 == 0) stop();
        if (has(name) && day % 3 == 0) remove(name);
        if (has(name)) truncate(name);
        append(name, lines(2));
        if (day % 2 == 0) start();
        run();
        pass_time(24h);
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(files_that_were_created_and_deleted_unread_are_reported) {
    begin();
    for (int turn = 0; turn < 2; ++turn) {
        remove("app.log");
        append("app.log", turn == 0 ? "unseen\n" : lines(1));
    }
    end(1);
    shift();
    append("app.log", "unseen\n");
    shift();
    remove("app.log.1");
    append("app.log", lines(1));
    end(2);
    BOOST_TEST(count_warnings("app.log.1 is missing") == 1U);
}

BOOST_AUTO_TEST_CASE(a_slow_scan_in_the_middle_of_a_rotation_reports_no_loss) {
    begin();
    stop();
    rename("app.log", "app.log.2");
    append("app.log", lines(1));
    clock_step = 2s;
    start();
    clock_step = {};
    run(250ms);
    rename("app.log", "app.log.1");
    append("app.log", lines(1));
    run(60s);
    end();
}

BOOST_AUTO_TEST_CASE(a_listing_error_does_not_hide_the_loss_of_another_file) {
    create_symlink(path("loop.log"), path("loop.log"));
    begin({"*.log"});
    stop();
    remove("app.log");
    start();
    stop();
    BOOST_TEST(count_warnings("possible loss") == 1U);
}

BOOST_AUTO_TEST_CASE(a_gap_in_the_rotation_numbers_is_reported_for_archives_too) {
    begin();
    stop();
    append("app.log.3.gz", gzip_of(read("app.log")));
    remove("app.log");
    append("app.log.1.gz", gzip_of(lines(1)));
    append("app.log", lines(1));
    end(1);
}

BOOST_AUTO_TEST_CASE(deleting_the_oldest_of_increasingly_numbered_files_causes_no_warning) {
    begin();
    for (int number = 1; number < 6; ++number) {
        rename("app.log", std::format("app.log.{}", number));
        append("app.log", lines(1));
        remove(std::format("app.log.{}", number - 2));
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(deleting_the_newest_archive_while_the_sender_is_down_causes_a_warning) {
    begin();
    shift();
    append("app.log.1.gz", gzip_of(read("app.log.1")));
    run();
    remove("app.log.1");
    run();
    stop();
    remove("app.log.1.gz");
    append("app.log.1.gz", gzip_of(lines(1)));
    end(1);
    // The same if the original is closed before its archive is compared.
    append("app.log", lines(1));
    start();
    run();
    rename("app.log", "app.log-20260130");
    compress("app.log-20260130");
    run();
    stop();
    remove("app.log-20260130.gz");
    end(2);
}

BOOST_AUTO_TEST_CASE(unacked_lines_are_reported_as_lost_if_their_file_is_emptied) {
    append("app.log", "never acked\n");
    start({"app.log"});
    BOOST_REQUIRE(step());
    kill();
    truncate("app.log");
    append("app.log", lines(5));
    end(1);
}

BOOST_AUTO_TEST_CASE(a_replaced_file_causes_no_loss_warning_if_its_replacement_has_every_line) {
    begin();
    append("app.log", lines(1));
    append("app.log-20260130", read("app.log"));
    append("app.log", "not in the copy\n");
    keep_up();
    kill();
    append(".new", expect(read("app.log") + "only in the new file\n"));
    rename(".new", "app.log");
    end(0, 1);
}

BOOST_AUTO_TEST_CASE(a_replaced_file_causes_a_loss_warning_if_no_copy_has_its_last_line) {
    begin();
    append("app.log", lines(1));
    append("app.log-20260130", read("app.log"));
    append("app.log", "in neither file\n");
    keep_up();
    kill();
    append(".new", expect(read("app.log-20260130") + "new\n"));
    rename(".new", "app.log");
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(a_later_rotation_does_not_hide_the_loss_of_a_file_that_was_empty) {
    append("app.log", "");
    start({"app.log"});
    stop();
    append("app.log", "lost\n");
    shift();
    append("app.log", lines(2));
    shift();
    append("app.log", lines(1));
    remove("app.log.2");
    end(1);
}

BOOST_AUTO_TEST_CASE(an_empty_file_may_be_deleted_without_a_warning_once_it_has_an_archive) {
    begin({"day*"}, "day1.log");
    append("day2.log", "");
    append("day3.log", "");
    run();
    append("day2.log.gz", gzip_of(""));
    run();
    stop();
    remove("day2.log");
    end();
}

BOOST_AUTO_TEST_CASE(an_empty_archive_does_not_hide_the_loss_of_text_that_was_written_after_it) {
    begin({"day*"}, "day1.log");
    append("day2.log", "");
    run();
    append("day2.log.gz", gzip_of(""));
    run();
    const auto writer = hold("day2.log");
    append(*writer, "an incomplete line");
    run();
    kill();
    remove("day2.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(logrotates_renamecopy_causes_no_loss_warning_for_an_empty_file) {
    append("app.log", "");
    start({"app.log"});
    stop();
    append("app.log", lines(2));
    rename("app.log", "app.log.tmp");
    append("app.log", lines(1));
    append("app.log.1", read("app.log.tmp"));
    remove("app.log.tmp");
    end();
}

BOOST_AUTO_TEST_CASE(two_runs_of_logrotates_renamecopy_cause_no_loss_warning) {
    append("app.log", lines(5));
    start({"app.log"});
    kill();
    for (const auto* copy : {"app.log.2", "app.log.1"}) {
        rename("app.log", "app.log.tmp");
        append("app.log", lines(1));
        append(copy, read("app.log.tmp"));
        remove("app.log.tmp");
    }
    end();
}

BOOST_AUTO_TEST_CASE(a_shorter_archive_does_not_hide_the_loss_of_an_unread_file) {
    append("app.log", "seen, but never read\n");
    start({"app.log"});
    kill();
    remove("app.log");
    append("app.log.1.gz", gzip_of(lines(1)));
    end(1);
}

BOOST_AUTO_TEST_CASE(a_truncation_is_reported_even_if_a_shorter_copy_is_followed_too) {
    append("app.log", lines(2));
    start({"app.log*"});
    run();
    append("app.log.1", expect(read("app.log")));
    run();
    append("app.log", "lost\n");
    truncate("app.log");
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(a_renamed_file_is_reported_if_it_disappears_before_the_next_scan) {
    begin({"*.log"});
    append(".new", "unseen\n");
    rename(".new", "job.log");
    remove("job.log");
    end(1);
}

BOOST_AUTO_TEST_SUITE_END()
