// Rotated files that are compressed before they have been read.
#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

BOOST_FIXTURE_TEST_SUITE(archives, NumberedLog)

BOOST_AUTO_TEST_CASE(gzip_and_zstd_archives_are_recognized_by_their_content) {
    begin({"current", "@*.s"}, "current");
    stop();
    append("@1.s", gzip_of(read("current")) + gzip_of(lines(2)));
    remove("current");
    append("@2.s", zstd_of(lines(200'000)));
    append("current", lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(an_archive_with_a_date_in_its_name_is_sent_after_an_older_plain_file) {
    begin();
    stop();
    append("app.log-20260102", lines(2));
    const auto compressed_late = lines(2);
    append("app.log-20260104", lines(2));
    append("app.log-20260103.gz", gzip_of(compressed_late));
    end();
}

BOOST_AUTO_TEST_CASE(the_sender_waits_for_an_incomplete_archive) {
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

BOOST_AUTO_TEST_CASE(a_later_archive_waits_for_an_earlier_one_that_is_still_being_written) {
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

// Regression: the sender finds the archives in the middle of a pass, before it sees that the open file has grown.
BOOST_AUTO_TEST_CASE(an_open_file_is_read_to_its_end_before_later_archives) {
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

// Here, a file is compressed after the last write to the next file, so its archive looks newer.
BOOST_AUTO_TEST_CASE(an_earlier_archive_is_sent_before_a_later_deleted_file) {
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

BOOST_AUTO_TEST_CASE(an_unreadable_file_is_reported_once_and_blocks_nothing_else) {
    begin({"app.log*"});
    const auto archive = gzip_of("some lines that nobody gets\n");
    append("app.log.3.gz", archive.substr(0, archive.size() - 1));
    append("app.log.2.gz", archive.substr(0, archive.size() - 8) + "12345678");
    append("app.log.1.xz", std::string{"\xfd\x37zXZ\0\n", 7});
    append("app.log.new", lines(2));
    run(30s);
    BOOST_TEST(ledger == expected, boost::test_tools::per_element());
    for (const auto* words : {"3.gz is an incomplete archive", "2.gz is damaged", "1.xz is compressed with xz"})
        BOOST_TEST(count_warnings(words) == 1U, warning_text);
    BOOST_TEST(stop() != "");
}

BOOST_AUTO_TEST_CASE(a_truncated_archive_is_not_mistaken_for_another_file_with_an_identical_header) {
    append("app.log", header());
    begin();
    const auto archived = read("app.log");
    rename("app.log", "app.log-20260130");
    append("app.log-20260130", lines(1));
    append("app.log", header());
    run();
    stop();
    remove("app.log-20260130");
    remove("app.log");
    append("app.log-20260130.gz", gzip_of(expect(archived)));
    end(1, 1);
}

BOOST_AUTO_TEST_CASE(a_log_in_a_subfolder_is_recognized_after_it_is_rotated_and_compressed) {
    append("app.log", "");
    begin({"*", "*/*"}, "c1/app.log");
    stop();
    rename("c1/app.log", "c1/app.log.1");
    compress("c1/app.log.1");
    start();
    append("c1/app.log", lines(1));
    end();
}

BOOST_AUTO_TEST_SUITE_END()
