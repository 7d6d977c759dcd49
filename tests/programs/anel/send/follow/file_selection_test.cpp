// Which files belong to a log, and in which order they are read.
#include <format>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(file_selection, NumberedLog)

BOOST_AUTO_TEST_CASE(matching_files_from_several_folders_are_sent_oldest_first) {
    append("old/b/9.log", lines(2));
    append("old/a/10.log.gz", gzip_of(""));
    append("old/a/11.log", lines(2));
    begin({"old/*/*.log*", "app.log"});
    stop();
    append("app.log", lines(2));
    rename("app.log", "old/a/12.log");
    append("old/c/13.log", lines(2));
    end();
}

BOOST_AUTO_TEST_CASE(files_rotated_before_the_senders_first_run_are_never_sent) {
    append("app.log.2.gz", gzip_of("older\n"));
    append("app.log.1", "old\n");
    begin();
    rename("app.log.2.gz", "app.log.3.gz");
    rename("app.log.1", "app.log.2");
    compress("app.log.2");
    end();
    append("app.log.4.gz", read("app.log.3.gz"));
    remove("app.log.3.gz");
    end();
    BOOST_TEST(count_warnings("skipping 2 files that had already been rotated") == 1U);
}

BOOST_AUTO_TEST_CASE(an_unmatched_log_in_the_folder_is_mentioned_once_but_not_read) {
    append("app_8080.log", "other\n");
    begin();
    shift();
    append("app.log", lines(1));
    run();
    end();
    BOOST_TEST(count_warnings("app_8080.log is not being followed") == 1U);
    BOOST_TEST(count_warnings("add --follow") == 0U);
}

BOOST_AUTO_TEST_CASE(the_sender_reports_an_error_if_logging_moves_to_an_unmatched_name) {
    begin();
    append("app1.log", lines(3));
    BOOST_TEST(stop().find("appears to continue in") != std::string::npos);
    start({"app*.log"});
    end();
}

BOOST_AUTO_TEST_CASE(a_followed_file_is_read_to_its_end_after_any_rename) {
    begin();
    stop();
    append("app.log", lines(2));
    rename("app.log", "old_1.log");
    append("old_2.log", "unread\n");
    end(1);
    BOOST_TEST(count_warnings("old_2.log is newer than") == 1U);
}

BOOST_AUTO_TEST_CASE(a_pattern_that_matches_several_logs_never_loses_a_rotated_file_silently) {
    append("error.log", lines(2));
    begin({"*.log"}, "access.log");
    stop();
    append("error.log", lines(2));
    rename("error.log", "error.log.1");
    append("access.log", lines(1));
    append("error.log", lines(1));
    end();
    append("new.log", lines(1));
    end();
    append("error.log", "only in the copy\n");
    append("error.log-20260131", read("error.log"));
    truncate("error.log");
    end(1);
    BOOST_TEST(count_warnings("error.log-[0-9][0-9]") == 1U);
}

BOOST_AUTO_TEST_CASE(files_with_reused_names_are_read_oldest_first) {
    for (const auto* day : {"mon.log", "tue.log"}) append(day, lines(1));
    begin({"*.log"}, "wed.log");
    stop();
    for (const auto* day : {"wed.log", "mon.log", "tue.log"}) append(day, lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(a_followed_link_tracks_the_rotation_of_its_target) {
    append("pods/a/0.log", lines(2));
    append("links/keep", "");
    create_symlink(path("pods/a/0.log"), path("links/a.log"));
    start({"links/*.log"});
    stop();
    for (const auto* rotated : {"pods/a/0.log.20260131-120000", "pods/a/0.log.20260131-130000"}) {
        append("pods/a/0.log", lines(2));
        rename("pods/a/0.log", rotated);
    }
    append("pods/a/0.log", lines(2));
    end();
}

BOOST_AUTO_TEST_CASE(the_list_of_followed_files_may_change_between_runs) {
    append("app.log.1", "old\n");
    append("audit.log", lines(9));
    begin({"app.log", "audit.log"});
    stop();
    append("audit.log", "no longer named\n");
    start({"app.log*"});
    expected.emplace_back("old");
    end();
    start({"app.log*", "audit.log"});
    expected.emplace_back("no longer named");
    end();
}

BOOST_AUTO_TEST_CASE(two_explicitly_named_logs_are_never_treated_as_copies) {
    append("a.log", "");
    begin({"a.log", "b.log"}, "b.log");
    expected.insert(expected.end(), ledger.begin(), ledger.end());
    append("a.log", read("b.log") + lines(2));
    end(0, 1);
}

BOOST_AUTO_TEST_CASE(late_writes_to_a_rotated_file_are_always_sent) {
    begin();
    for (int day = 1; day <= 8; ++day) {
        rename("app.log", std::format("app.log.2026-01-0{}", day));
        append("app.log", lines(1));
        run();
        append("app.log.2026-01-01", lines(1));
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(a_busy_old_file_does_not_delay_newer_ones) {
    begin({"*.log"});
    append("new.log", "new\n");
    for (int turn = 0; turn < 10; ++turn) {
        append("app.log", "old\n");
        step();
        ack();
    }
    BOOST_TEST(std::ranges::count(ledger, "new") == 1);
}

BOOST_AUTO_TEST_CASE(the_state_updates_do_not_grow_with_the_number_of_old_files) {
    for (int hour = 0; hour < 300; ++hour) std::ofstream{path(std::format("app.log.2025{:06}", hour))} << "old\n";
    begin();
    const auto before = journal.size();
    shift();
    append("app.log", lines(1));
    run({});
    BOOST_TEST(journal.size() - before < 5000U);
    end();
}

BOOST_AUTO_TEST_SUITE_END()
