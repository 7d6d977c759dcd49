// What real writers do to their files, one case for each kind.
#include "tests/unit/follow/world.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

namespace {

struct Log : FollowWorld {
    std::vector<std::string> expected;
    int count = 0;

    /// New lines, which are expected in the ledger.
    std::string lines(int more) {
        std::string text;
        for (; more > 0; --more) text += expected.emplace_back(fmt::format("line {}", ++count)) + "\n";
        return text;
    }
    std::string header() { return expected.emplace_back("time,text") + "\n"; }
    /// The lines of this text are expected, perhaps once more.
    std::string expect(const std::string& text) {
        for (std::string_view rest = text; !rest.empty();) expected.emplace_back(take_until('\n', rest));
        return text;
    }
    /// A log of ten lines that were sent.
    void begin(const std::vector<std::string>& names = {"app.log"}, const std::string& file = "app.log") {
        append(file, lines(10));
        start(names);
        run();
    }
    void shift() {
        for (int number = 9; number > 0; --number) {
            if (const auto name = fmt::format("app.log.{}", number); has(name))
                rename(name, fmt::format("app.log.{}", number + 1));
        }
        rename("app.log", "app.log.1");
    }
    void compress(const std::string& name) {
        append(name + ".gz", gzip_of(read(name)));
        remove(name);
    }
    /// Sends the rest, and checks the ledger and the number of warnings of each kind.
    void end(std::size_t losses = 0, std::size_t repeats = 0) {
        if (!runs()) start();
        BOOST_TEST_CONTEXT(said) BOOST_TEST(stop() == "");
        BOOST_TEST_CONTEXT(said) {
            BOOST_TEST(ledger == expected, boost::test_tools::per_element());
            BOOST_TEST(times_said("possible loss") == losses);
            BOOST_TEST(times_said("begins like") == repeats);
        }
    }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(names, Log)

BOOST_AUTO_TEST_CASE(patterns_name_files_in_several_folders_and_the_oldest_comes_first) {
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

BOOST_AUTO_TEST_CASE(files_that_were_rotated_before_the_first_run_are_not_sent_even_when_they_are_compressed) {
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
    BOOST_TEST(times_said("skipping 2 files rotated before this first run") == 1U);
}

BOOST_AUTO_TEST_CASE(another_log_beside_it_is_named_once_and_is_not_read) {
    append("app_8080.log", "other\n");
    begin();
    shift();
    append("app.log", lines(1));
    run();
    end();
    BOOST_TEST(times_said("app_8080.log is not read") == 1U);
    BOOST_TEST(times_said("add --follow") == 0U);
}

BOOST_AUTO_TEST_CASE(a_writer_that_goes_on_under_a_new_name_is_an_error_until_a_pattern_is_added) {
    begin();
    append("app1.log", lines(3));
    BOOST_TEST(stop().find("seems to go on in") != std::string::npos);
    start({"app*.log"});
    end();
}

BOOST_AUTO_TEST_CASE(a_known_file_is_read_under_any_name_but_unread_ones_after_it_are_reported) {
    begin();
    stop();
    append("app.log", lines(2));
    rename("app.log", "old_1.log");
    append("old_2.log", "unread\n");
    end(1);
    BOOST_TEST(times_said("old_2.log came after") == 1U);
}

BOOST_AUTO_TEST_CASE(a_pattern_over_several_logs_loses_no_rotated_file_in_silence) {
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
    BOOST_TEST(times_said("error.log-[0-9][0-9]") == 1U);
}

BOOST_AUTO_TEST_CASE(files_whose_names_come_again_are_read_in_the_order_of_their_writes) {
    for (const auto* day : {"mon.log", "tue.log"}) append(day, lines(1));
    begin({"*.log"}, "wed.log");
    stop();
    for (const auto* day : {"wed.log", "mon.log", "tue.log"}) append(day, lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(a_link_that_a_pattern_matches_is_rotated_where_it_points) {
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

BOOST_AUTO_TEST_CASE(the_names_may_change_between_runs) {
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

BOOST_AUTO_TEST_CASE(two_named_logs_are_no_copies_of_each_other) {
    append("a.log", "");
    begin({"a.log", "b.log"}, "b.log");
    expected.insert(expected.end(), ledger.begin(), ledger.end());
    append("a.log", read("b.log") + lines(2));
    end(0, 1);
}

BOOST_AUTO_TEST_CASE(a_worker_may_write_to_a_file_however_old_it_is) {
    begin();
    for (int day = 1; day <= 8; ++day) {
        rename("app.log", fmt::format("app.log.2026-01-0{}", day));
        append("app.log", lines(1));
        run();
        append("app.log.2026-01-01", lines(1));
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(a_busy_old_file_keeps_no_newer_one_waiting) {
    begin({"*.log"});
    append("new.log", "new\n");
    for (int turn = 0; turn < 10; ++turn) {
        append("app.log", "old\n");
        step();
        ack();
    }
    BOOST_TEST(std::ranges::count(ledger, "new") == 1);
}

BOOST_AUTO_TEST_CASE(the_state_for_a_line_does_not_grow_with_the_old_files) {
    for (int hour = 0; hour < 300; ++hour) std::ofstream{path(fmt::format("app.log.2025{:06}", hour))} << "old\n";
    begin();
    const auto before = journal.size();
    shift();
    append("app.log", lines(1));
    run({});
    BOOST_TEST(journal.size() - before < 5000U);
    end();
}

BOOST_AUTO_TEST_SUITE_END()
BOOST_FIXTURE_TEST_SUITE(copies, Log)

BOOST_AUTO_TEST_CASE(a_longer_copy_and_a_new_inode_go_on_after_the_match) {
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

BOOST_AUTO_TEST_CASE(a_header_in_common_does_not_hide_that_a_file_has_gone) {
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

BOOST_AUTO_TEST_CASE(the_archive_of_a_log_with_another_number_is_no_copy) {
    start({"job.*", "run-*"});
    for (const auto* name : {"job.2026-01-01.log", "run-1.log"}) append(name, expect(fmt::format("{:.3}\n", name)));
    run();
    for (const auto* name : {"job.2026-01-02.log.gz", "run-10.log.gz"})
        append(name, gzip_of(expect(fmt::format("{:.3}\n", name))));
    end(0, 2);
}

BOOST_AUTO_TEST_CASE(the_archive_of_a_log_with_another_number_hides_no_loss) {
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

BOOST_AUTO_TEST_CASE(the_archive_of_the_next_run_does_not_continue_a_file_that_has_ended) {
    begin({"job.log"}, "job.log");
    const auto text = read("job.log");
    remove("job.log");
    end();
    append("job.log.1.gz", gzip_of(expect(text + "one more\n")));
    end(0, 1);
    append("job.log-20260131.gz", gzip_of(text));
    end(0, 1);
    BOOST_TEST(times_said("looks like a copy of") == 1U);
}

BOOST_AUTO_TEST_CASE(a_rewrite_in_place_is_found_far_behind_the_position) {
    const auto filler = [](std::size_t lines) {
        return fmt::format("{}\n", fmt::join(std::vector<std::string>(lines, "filler"), "\n"));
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
        const auto name = fmt::format("{}.log", ++losses);
        const auto head = name + "\n" + filler(before);
        const auto footer = filler(before == 1 ? 50'000 : 1000);
        append(name, head + old + footer);
        run();
        write_at(name, head.size(), "new\n");
        append(name, grows ? "more\n" : "");
        run();
        BOOST_TEST(std::ranges::count(ledger, "new") == losses);
        BOOST_TEST(times_said("truncated or rewritten") == losses);
    }
}

BOOST_AUTO_TEST_CASE(a_file_that_is_written_anew_in_place_goes_on_after_the_match) {
    begin();
    const auto text = read("app.log");
    truncate("app.log", 31);
    run(500ms);
    append("app.log", text.substr(31) + lines(2));
    end();
}

BOOST_AUTO_TEST_CASE(a_copy_is_not_sent_whenever_it_was_made) {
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
    BOOST_TEST(times_said("looks like a copy of") == 3U);
}

BOOST_AUTO_TEST_CASE(files_with_the_same_header_arrive_whole_also_if_one_has_nothing_else) {
    start({"*.csv"});
    for (const bool is_away : {false, true}) {
        if (is_away) stop();
        for (const int more : {12, 1, 0, 2}) {
            const auto name = fmt::format("{}.csv", expected.size());
            append(name, header());
            if (!is_away) run();
            if (more > 0) append(name, lines(more));
            if (!is_away) run();
        }
    }
    start();
    stop();
    BOOST_TEST(ledger == expected, boost::test_tools::per_element());
    BOOST_TEST(times_said("possible loss") == 0U);
}

BOOST_AUTO_TEST_CASE(a_banner_may_be_longer_than_any_fixed_fingerprint) {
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

BOOST_AUTO_TEST_CASE(many_short_files_with_a_long_banner_arrive_in_their_order) {
    for (int job = 0; job < 20; ++job) {
        std::string text;
        for (int line = 0; line < 9; ++line) text += expected.emplace_back(fmt::format("banner {}", line)) + "\n";
        append(fmt::format("job-{}.log", job), text + lines(job == 19 ? 1 : 3));
    }
    start({"job-*.log"});
    end(0, 1);  // the last one is shorter than the others, as a copy may be
}

BOOST_AUTO_TEST_CASE(the_random_bytes_of_shred_are_not_sent) {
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

BOOST_AUTO_TEST_CASE(a_job_that_logs_the_same_line_each_day_loses_none) {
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

BOOST_AUTO_TEST_CASE(the_next_run_of_a_job_is_no_copy_of_the_archive_of_the_last_one) {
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

BOOST_AUTO_TEST_CASE(a_copy_or_an_archive_may_end_in_the_half_line_that_its_original_waits_with) {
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

BOOST_AUTO_TEST_CASE(an_edited_file_is_sent_whole_with_a_warning) {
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
    BOOST_TEST(times_said("replaces a file that was sent") == 2U);
}

BOOST_AUTO_TEST_CASE(a_file_that_is_trimmed_in_place_gets_its_warning_however_many_were_closed_before) {
    begin({"*.log"});
    for (int job = 0; job < 9; ++job) {
        append(fmt::format("job-{}.log", job), lines(1));
        run();
        remove(fmt::format("job-{}.log", job));
    }
    run();
    truncate("app.log");
    append("app.log", expect("line 10\n"));
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(after_copytruncate_nothing_is_doubled_if_the_copy_lacks_lines_that_were_sent) {
    begin();
    for (const int more : {2, 60'000}) {
        append("app.log", lines(10'000));
        run();
        append("app.log", lines(30));
        const auto copied = read("app.log");
        append("app.log", lines(more));
        run();
        append(fmt::format("app.log-{}", 20260000 + more), copied);
        if (more > 2) run({});  // so many lines come only while a large copy is synced
        truncate("app.log");
        append("app.log", lines(50));
        run();
    }
    end(2);
}

BOOST_AUTO_TEST_SUITE_END()
BOOST_FIXTURE_TEST_SUITE(archives, Log)

BOOST_AUTO_TEST_CASE(gzip_and_zstd_are_known_by_their_bytes_and_may_have_several_members) {
    begin({"current", "@*.s"}, "current");
    stop();
    append("@1.s", gzip_of(read("current")) + gzip_of(lines(2)));
    remove("current");
    append("@2.s", zstd_of(lines(200'000)));
    append("current", lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(an_archive_with_a_date_comes_after_an_older_plain_file) {
    begin();
    stop();
    append("app.log-20260102", lines(2));
    const auto compressed_late = lines(2);
    append("app.log-20260104", lines(2));
    append("app.log-20260103.gz", gzip_of(compressed_late));
    end();
}

BOOST_AUTO_TEST_CASE(half_an_archive_is_waited_for) {
    begin();
    stop();
    const auto archive = gzip_of(read("app.log") + lines(500));
    remove("app.log");
    append("app.log.1.gz", archive.substr(0, archive.size() / 2));
    append("app.log", lines(1));
    start();
    run();
    BOOST_TEST(ledger.size() == 10U);
    append("app.log.1.gz", archive.substr(archive.size() / 2));
    end();
}

BOOST_AUTO_TEST_CASE(an_archive_that_has_just_begun_is_not_passed_by_a_later_one) {
    begin({"app*"});
    const auto first = gzip_of(lines(2));
    append("app-1.gz", first.substr(0, 10));
    run({});
    append("app-2.gz", gzip_of(lines(2)));
    run({});
    append("app-1.gz", first.substr(10));
    std::filesystem::last_write_time(path("app-1.gz"), last_write_time(path("app.log")));
    end();
}

// The trap: the sender finds the archives in the middle of a pass, and has not seen that the open file has grown.
BOOST_AUTO_TEST_CASE(the_rest_of_an_open_file_that_was_compressed_comes_before_later_archives) {
    append("app.log", lines(2));
    start({"app.log", "app-*.log*"});
    BOOST_REQUIRE(step());
    for (const auto* name : {"app-1.log", "app-2.log", "app-3.log"}) {
        append("app.log", lines(2));
        rename("app.log", name);
        compress(name);
    }
    pass_time(std::chrono::seconds{5});
    run();
    end();
}

// The trap: the archive of a file is made after the last write to the next file.
BOOST_AUTO_TEST_CASE(a_removed_file_that_still_waits_does_not_pass_the_archive_of_an_earlier_one) {
    append("app.log", "");
    start({"app.log", "app-*.log*"});
    remove("app.log");
    const auto earlier = lines(2);
    append("app.log", lines(2));
    pass_time(std::chrono::seconds{5});
    keep_up();
    append("app-1.log.gz", gzip_of(earlier));
    rename("app.log", "app-2.log");
    compress("app-2.log");
    pass_time(std::chrono::seconds{5});
    keep_up();
    run();
    end();
}

BOOST_AUTO_TEST_CASE(a_file_that_cannot_be_read_is_named_once_and_stops_nothing_else) {
    begin({"app.log*"});
    const auto archive = gzip_of("some lines that nobody gets\n");
    append("app.log.3.gz", archive.substr(0, archive.size() - 1));
    append("app.log.2.gz", archive.substr(0, archive.size() - 8) + "12345678");
    append("app.log.1.xz", std::string{"\xfd\x37zXZ\0\n", 7});
    append("app.log.new", lines(2));
    run(30s);
    BOOST_TEST(ledger == expected, boost::test_tools::per_element());
    for (const auto* words : {"3.gz is only a part of an archive", "2.gz is damaged", "1.xz is compressed with xz"})
        BOOST_TEST(times_said(words) == 1U, said);
    BOOST_TEST(stop() != "");
}

BOOST_AUTO_TEST_SUITE_END()
BOOST_FIXTURE_TEST_SUITE(whole_lines, Log)

BOOST_AUTO_TEST_CASE(half_a_line_waits_for_its_end) {
    begin();
    append("app.log", "half");
    run();
    shift();
    append("app.log.1", " and rest\n");
    expected.emplace_back("half and rest");
    end();
}

BOOST_AUTO_TEST_CASE(each_cut_is_reported_and_the_waits_for_them_do_not_add_up) {
    begin();
    stop();
    for (int file = 0; file < 6; ++file) {
        append("app.log", expected.emplace_back(fmt::format("half {}", file)));
        shift();
        append("app.log", expected.emplace_back(fmt::format("rest {}", file)) + "\n");
    }
    start();
    run(1500ms);
    BOOST_TEST(ledger.size() == expected.size());
    BOOST_TEST(times_said("is cut") == 6U);
    end();
}

BOOST_AUTO_TEST_CASE(the_zeros_of_a_hole_are_not_sent_also_after_a_kill_inside_the_batch) {
    append("app.log", "");
    truncate("app.log", 3'000'000);
    append("app.log", lines(4));
    append("app.log", expected.emplace_back(std::string{"a\0b", 3}) + "\n");
    start({"app.log"});
    BOOST_REQUIRE(step());
    kill(2);
    end();
}

BOOST_AUTO_TEST_CASE(a_hole_is_no_row_of_empty_messages_where_zeros_end_the_messages) {
    options.split_at_nul = true;
    append("app.log", std::string(70'000, '\0') + std::string{"a\0\0b\0", 5} + std::string(100, '\0'));
    expected = {"a", "", "b"};
    start({"app.log"});
    end();
}

BOOST_AUTO_TEST_CASE(a_mapped_file_is_followed_through_a_kill_and_a_clean_end_of_its_writer) {
    append("app.log", "");
    truncate("app.log", 4'000'000);
    start({"app.log"});
    std::uint64_t at = 0;
    const auto write = [&](const std::string& text) {
        write_at("app.log", std::exchange(at, at + text.size()), text);
        run(1500ms);
    };
    write(lines(2));
    write(lines(2));
    write(expected.emplace_back("killed in the midd"));
    BOOST_TEST(ledger.size() == 4U);
    truncate("app.log", 8'000'000);
    at = 4'000'000;
    write(lines(2));
    truncate("app.log", at);
    end();
}

BOOST_AUTO_TEST_SUITE_END()
BOOST_FIXTURE_TEST_SUITE(many_logs, Log)

BOOST_AUTO_TEST_CASE(two_stars_match_any_depth_and_no_link) {
    for (const auto* name : {"top.log", "a/one.log", "a/b/c/three.log"}) append(name, lines(1));
    create_directory_symlink(path(""), path("a/loop"));
    begin({"**/*.log"});
    append("x/y/late.log", lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(a_quiet_log_is_read_to_its_end_or_missed_whatever_the_others_do) {
    for (int job = 0; job < 9; ++job) append(fmt::format("job-{}.log", job), lines(1));
    begin({"*.log"}, "job-9.log");
    append("job-0.log", lines(1));
    remove("job-0.log");
    end();
    append("job-1.log", "unread\n");
    remove("job-1.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(a_file_that_comes_and_goes_between_two_scans_is_reported) {
    begin({"*.log"});
    append("job.log", "unseen\n");
    remove("job.log");
    end(1);
}

BOOST_AUTO_TEST_CASE(runs_of_a_job_that_say_the_same_are_all_sent_whatever_their_names) {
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

BOOST_AUTO_TEST_CASE(half_a_line_waits_beside_a_new_log_and_in_a_rotated_file_that_has_a_writer) {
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

BOOST_AUTO_TEST_CASE(half_a_line_waits_for_the_idle_time_beside_what_may_be_the_next_file) {
    begin({"*.log"}, "worker.1.log");
    append("worker.1.log", "hal");
    append("worker.2.log", lines(1));
    run();
    append("worker.1.log", "f\nnever ended");
    append("worker.2.log", "later\n");
    expect("half\nlater\n");
    run();
    BOOST_TEST(times_said("is cut") == 0U);
    pass_time(5min);
    expect("never ended\n");
    end();
}

BOOST_AUTO_TEST_CASE(a_rotated_file_in_a_folder_beside_that_of_its_log_comes_first) {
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

BOOST_AUTO_TEST_CASE(if_descriptors_run_out_the_idlest_files_are_closed_and_still_read) {
    open_files_max = 2;
    for (int job = 0; job < 5; ++job) append(fmt::format("job-{}.log", job), lines(1));
    begin({"*.log"}, "job-5.log");
    append("job-0.log", lines(1));
    run();
    append("job-1.log", "unread\n");
    remove("job-1.log");
    end(1);
    BOOST_TEST(times_said("the idlest are closed") == 1U);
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

BOOST_AUTO_TEST_CASE(large_generations_of_one_log_arrive_oldest_first) {
    append("old/app.log.3.gz", gzip_of(lines(200'000)));
    append("old/app.log.2", lines(200'000));
    append("app.log.1", lines(200'000));
    append("app.log", lines(1));
    start({"**/app.log*"});
    end();
}

BOOST_AUTO_TEST_CASE(the_path_stands_before_each_piece_of_a_line_and_counts_for_the_limit) {
    options.with_filename = true;
    const auto prefix = path("app.log").string() + ":";
    piece_bytes = 3'000'000 + prefix.size();
    append("app.log", "short\n" + std::string(3'000'001, 'x') + "\n");
    expected = {prefix + "short", prefix + std::string(3'000'000, 'x'), prefix + "x"};
    start({"*.log"});
    stop();
    BOOST_TEST((ledger == expected));
}

BOOST_AUTO_TEST_SUITE_END()
BOOST_FIXTURE_TEST_SUITE(losses, Log)

BOOST_AUTO_TEST_CASE(a_file_that_went_while_the_sender_was_away_is_reported_once) {
    begin();
    stop();
    remove("app.log");
    append("app.log", lines(1));
    end(1);
    end(1);
}

BOOST_AUTO_TEST_CASE(an_open_file_that_is_removed_is_read_to_its_end_and_is_no_loss) {
    begin();
    append("app.log", lines(2));
    remove("app.log");
    append("app.log", lines(2));
    end();
    end();
}

BOOST_AUTO_TEST_CASE(finished_files_may_be_removed_or_used_again) {
    begin({"day*.log"}, "day0.log");
    for (int day = 1; day < 20; ++day) {
        const auto name = fmt::format("day{}.log", day % 7);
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

BOOST_AUTO_TEST_CASE(files_that_came_and_went_are_reported) {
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
    BOOST_TEST(times_said("app.log.1 is not there") == 1U);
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

BOOST_AUTO_TEST_CASE(a_name_that_cannot_be_listed_hides_no_loss_of_another_file) {
    create_symlink(path("loop.log"), path("loop.log"));
    begin({"*.log"});
    stop();
    remove("app.log");
    start();
    stop();
    BOOST_TEST(times_said("possible loss") == 1U);
}

BOOST_AUTO_TEST_CASE(a_missing_number_is_reported_among_archives_too) {
    begin();
    stop();
    append("app.log.3.gz", gzip_of(read("app.log")));
    remove("app.log");
    append("app.log.1.gz", gzip_of(lines(1)));
    append("app.log", lines(1));
    end(1);
}

BOOST_AUTO_TEST_CASE(a_writer_that_counts_upwards_may_remove_its_lowest_number) {
    begin();
    for (int number = 1; number < 6; ++number) {
        rename("app.log", fmt::format("app.log.{}", number));
        append("app.log", lines(1));
        remove(fmt::format("app.log.{}", number - 2));
        run();
    }
    end();
}

BOOST_AUTO_TEST_CASE(the_archive_of_the_newest_file_is_missed_if_retention_gets_ahead) {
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

BOOST_AUTO_TEST_CASE(lines_that_were_read_and_not_acked_are_reported_if_their_file_is_emptied) {
    append("app.log", "never acked\n");
    start({"app.log"});
    BOOST_REQUIRE(step());
    kill();
    truncate("app.log");
    append("app.log", lines(5));
    end(1);
}

BOOST_AUTO_TEST_SUITE_END()
