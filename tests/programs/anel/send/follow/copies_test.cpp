// Copies and rewrites of a file, and different files that start with the same bytes.
#include <format>

#include "common/text/concat.hpp"
#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(copies, NumberedLog)

BOOST_AUTO_TEST_CASE(a_log_that_is_replaced_by_its_copy_is_resumed_without_duplicates) {
    begin();
    for (const int more : {0, 3, 0, 3}) {
        if (more == 0) stop();
        append(".new", read("app.log") + lines(more));
        if (more == 0) last_write_time(path(".new"), last_write_time(path("app.log")));
        rename(".new", "app.log");
        if (more == 0) start();
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(a_missing_file_is_reported_even_if_another_has_an_identical_header) {
    append("app.log", header());
    start({"app.log"});
    run({});
    kill();
    append("app.log", "unread\n");
    append("old/keep", "");
    rename("app.log", "old/app.log");
    append("app.log", header());
    append("app.log", lines(1));
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(the_archive_of_a_similarly_named_log_is_not_treated_as_a_copy) {
    start({"job.*", "run-*"});
    for (const auto* name : {"job.2026-01-01.log", "run-1.log"}) append(name, expect(std::format("{:.3}\n", name)));
    run();
    for (const auto* name : {"job.2026-01-02.log.gz", "run-10.log.gz"})
        append(name, gzip_of(expect(std::format("{:.3}\n", name))));
    end(0, 2);
}

BOOST_AUTO_TEST_CASE(the_archive_of_a_similarly_named_log_does_not_hide_a_loss) {
    append("job.1.log", expect("start\n"));
    start({"job.*"});
    stop();
    append("job.1.log", "unread\n");
    remove("job.1.log");
    append("job.2.log.gz", gzip_of(expect("start\nother\n")));
    end(1, 1);
    start();
    append("job.3.log", "unseen\n");
    remove("job.3.log");
    append("job.4.log.gz", gzip_of(lines(1)));
    end(2, 1);
}

BOOST_AUTO_TEST_CASE(a_new_jobs_archive_is_not_mistaken_for_the_previous_jobs_log) {
    begin({"job.log"}, "job.log");
    const auto text = read("job.log");
    remove("job.log");
    end();
    append("job.log.1.gz", gzip_of(expect(text + "one more\n")));
    end(0, 1);
    append("job.log-20260131.gz", gzip_of(text));
    end(0, 1);
    BOOST_TEST(count_warnings("looks like a copy of") == 1U);
}

BOOST_AUTO_TEST_CASE(a_rewrite_in_place_is_detected_even_far_before_the_read_position) {
    const auto filler = [](std::size_t lines) {
        return std::format("{}\n", join(std::vector<std::string>(lines, "filler"), "\n"));
    };
    struct Rewrite {
        std::size_t lines_before;
        std::string old;
        bool grows;
    };
    start({"*.log"});
    std::size_t losses = 0;
    for (const auto& [before, old, grows] : {Rewrite{1, "old\n", false},
                                             {1100, "old\n", true},
                                             {1, "old\n", true},
                                             {50'000, "old\n", false},
                                             {50'000, std::string(4, '\0'), false}}) {
        const auto name = std::format("{}.log", ++losses);
        const auto head = name + "\n" + filler(before);
        const auto footer = filler(before == 1 ? 50'000 : 1000);
        append(name, head + old + footer);
        run();
        write_at(name, head.size(), "new\n");
        append(name, grows ? "more\n" : "");
        run();
        BOOST_TEST(std::ranges::count(ledger, "new") == losses);
        BOOST_TEST(count_warnings("truncated or rewritten") == losses);
    }
}

BOOST_AUTO_TEST_CASE(a_rewritten_file_is_resumed_after_its_unchanged_prefix) {
    begin();
    const auto text = read("app.log");
    truncate("app.log", 31);
    run(500ms);
    append("app.log", text.substr(31) + lines(2));
    end();
}

BOOST_AUTO_TEST_CASE(a_copy_of_a_followed_log_is_never_sent) {
    begin();
    append("app.log.20260130", read("app.log"));
    run();
    stop();
    append("app.log", lines(3));
    append("app.log.20260131", read("app.log"));
    append("app.log", lines(3));
    compress("app.log.20260130");
    append("app.log", lines(3));
    end();
    BOOST_TEST(count_warnings("looks like a copy of") == 3U);
}

BOOST_AUTO_TEST_CASE(files_with_identical_headers_are_each_sent_in_full) {
    start({"*.csv"});
    for (const bool is_away : {false, true}) {
        if (is_away) stop();
        for (const int more : {12, 1, 0, 2}) {
            const auto name = std::format("{}.csv", expected.size());
            append(name, header());
            if (!is_away) run();
            if (more > 0) append(name, lines(more));
            if (!is_away) run();
        }
    }
    start();
    stop();
    BOOST_TEST(ledger == expected, boost::test_tools::per_element());
    BOOST_TEST(count_warnings("possible loss") == 0U);
}

BOOST_AUTO_TEST_CASE(files_are_told_apart_even_if_they_start_with_a_very_long_common_banner) {
    const auto banner = [&] { return expected.emplace_back(100'000, '=') + "\n"; };
    start({"app.log"});
    for (int file = 0; file < 3; ++file) {
        append("app.log", banner());
        append("app.log", lines(3));
        run();
        shift();
    }
    end();
}

BOOST_AUTO_TEST_CASE(short_files_that_share_a_long_banner_arrive_in_order) {
    for (int job = 0; job < 20; ++job) {
        std::string text;
        for (int line = 0; line < 9; ++line) text += expected.emplace_back(std::format("banner {}", line)) + "\n";
        append(std::format("job-{}.log", job), text + lines(job == 19 ? 1 : 3));
    }
    start({"job-*.log"});
    end(0, 1);  // the last one is shorter than the others, as a copy may be
}

BOOST_AUTO_TEST_CASE(the_random_bytes_that_shred_writes_are_not_sent) {
    begin();
    shift();
    append("app.log", lines(1));
    run();
    std::string noise;
    for (int at = 0; at < 4096; ++at) noise += static_cast<char>(at * 167 + 1);
    write_at("app.log.1", 0, noise);
    run(500ms);
    truncate("app.log.1");
    remove("app.log.1");
    run();
    end();
}

BOOST_AUTO_TEST_CASE(no_line_is_lost_if_a_job_logs_an_identical_line_every_day) {
    start({"app.log"});
    for (int day = 0; day < 3; ++day) {
        append("app.log", expected.emplace_back("backup done") + "\n");
        run();
        shift();
    }
    end(0, 2);
    for (const auto* day : {"app.log-20260130.gz", "app.log-20260131.gz"}) {
        append(day, gzip_of("backup begun\nbackup done\n"));
        expected.insert(expected.end(), {"backup begun", "backup done"});
    }
    end(0, 3);
}

BOOST_AUTO_TEST_CASE(a_jobs_new_log_is_not_mistaken_for_a_copy_of_its_old_archive) {
    append("job.log.gz", gzip_of(expected.emplace_back("done") + "\n"));
    append("job.log", expected.emplace_back("done") + "\n");
    start({"job.log*"});
    run();
    remove("job.log.gz");
    compress("job.log");
    run();
    append("job.log", expected.emplace_back("done") + "\n");
    end(0, 2);
}

BOOST_AUTO_TEST_CASE(a_partial_line_is_sent_once_even_if_a_copy_also_contains_it) {
    begin();
    const auto writer = hold("app.log");
    append(*writer, expected.emplace_back("cut by the truncation"));
    append("app.log-20260130", read("app.log"));
    run();
    truncate("app.log");
    append(*writer, lines(1));
    append(*writer, "half");
    run();
    shift();
    append("app.log.1.gz", gzip_of(read("app.log.1")));
    append("app.log", lines(1));
    run();
    append(*writer, " and rest\n");
    expected.emplace_back("half and rest");
    end(1);
}

BOOST_AUTO_TEST_CASE(an_edited_file_is_sent_in_full_with_a_warning) {
    begin();
    append(".new", "line 10\n");
    rename(".new", "app.log");
    expected.emplace_back("line 10");
    append("app.log", lines(2));
    end();
    start();  // this run has read nothing of it
    run();
    append(".new", expect("line 11\n"));
    rename(".new", "app.log");
    end();
    BOOST_TEST(count_warnings("replaces a file that was already sent") == 2U);
}

BOOST_AUTO_TEST_CASE(an_in_place_edit_is_reported_even_after_many_other_files_were_closed) {
    begin({"*.log"});
    for (int job = 0; job < 9; ++job) {
        append(std::format("job-{}.log", job), lines(1));
        run();
        remove(std::format("job-{}.log", job));
    }
    run();
    truncate("app.log");
    append("app.log", expect("line 10\n"));
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(copytruncate_causes_no_duplicates_if_the_copy_lacks_the_newest_lines) {
    begin();
    for (const int more : {2, 60'000}) {
        append("app.log", lines(10'000));
        run();
        append("app.log", lines(30));
        const auto copied = read("app.log");
        append("app.log", lines(more));
        run();
        append(std::format("app.log-{}", 20260000 + more), copied);
        if (more > 2) run({});  // so many lines come only while a large copy is synced
        truncate("app.log");
        append("app.log", lines(50));
        run();
    }
    end(2);
}

BOOST_AUTO_TEST_SUITE_END()
