// Times, sizes and durations mean what their writer meant, or are refused.
#include <array>
#include <boost/test/unit_test.hpp>
#include <cstdlib>
#include <ctime>
#include <format>
#include <random>

#include "common/text/time_zone.hpp"
#include "common/text/utc_time.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/quantity.hpp"

/// While this is true, mktime() fails when it is asked for summer time. So does that of glibc 2.31 in a zone that has none.
bool mktime_lacks_summer = false;
extern "C" std::time_t mktime(std::tm* fields) noexcept {
    return mktime_lacks_summer && fields->tm_isdst > 0 ? -1 : ::timelocal(fields);
}

namespace anel::command {
namespace {

constexpr WallTime one_second = 1'000'000;
constexpr WallTime one_hour = 3600 * one_second;
constexpr WallTime boxing_day_noon = 1'798'286'400 * one_second;  // 2026-12-26T12:00:00Z

/// Lisbon's rules, spelled out so that no time zone database is needed.
struct InLisbon {
    InLisbon() { set_zone("WET0WEST,M3.5.0/1,M10.5.0"); }
    InLisbon(const InLisbon&) = delete;
    InLisbon& operator=(const InLisbon&) = delete;
    ~InLisbon() { set_zone("UTC"); }

    static void set_zone(const char* zone) {
        ::setenv("TZ", zone, 1);
        ::tzset();
    }
};

TypedTime typed(std::string_view text, WallTime now = boxing_day_noon) {
    return parse_time(text, now).value_or(TypedTime{});
}

}  // namespace

BOOST_FIXTURE_TEST_SUITE(typed_values, InLisbon)

BOOST_AUTO_TEST_CASE(a_failure_of_mktime_is_not_a_time) {
    set_zone("UTC");
    mktime_lacks_summer = true;
    for (const std::string text : {"2026-12-26", "2026-12-26 14:00", "1960-01-01 00:00:00"}) {
        const auto [first, end] = typed(text);
        const auto [first_in_utc, end_in_utc] = typed(text + " UTC");
        BOOST_TEST((first != 0 && first == first_in_utc && end == end_in_utc), text);
    }
    mktime_lacks_summer = false;
}

BOOST_AUTO_TEST_CASE(a_time_may_be_spelled_as_common_programs_print_it) {
    for (const auto* text :
         {"2026-12-26T12:00:00Z", "2026-12-26 12:00 UTC", "2026-12-26T09:00:00-03:00", "2026-12-26 9:00:00-03",
          "2026-12-26t17:30:00.000+0530", "2026-12-26T12:00:00,0000000000+00:00", "2026-12-26 12:00:00,000", " 12:00 ",
          "9:00 -0300", "now"}) {
        BOOST_TEST(typed(text).begin == boxing_day_noon, text);
    }
    for (const auto* text : {"-10m", "10m", "600sec", "10 minutes ago", "600000ms"})
        BOOST_TEST(typed(text).begin == boxing_day_noon - 600 * one_second, text);
    const auto new_year = typed("2027-01-01 09:00").begin;
    BOOST_TEST((typed("Today", new_year) == typed("2027-01-01")));
    BOOST_TEST((typed("yesterday", new_year) == typed("2026-12-31")));
    BOOST_TEST(typed("-99999w").begin == 1);
    for (const auto* text :
         {"", "-", "1 month ago", "-10", "1.500h", "2026-02-30", "2026-12-26 24:00", "2026-12-26 12:00+99:99", "24:00",
          "tomorrow", "05-01-2027", "05-01-27", "2026-12-261:00", "2026-12-26 12", "12:00:00."}) {
        BOOST_TEST(!parse_time(text, boxing_day_noon), text);
    }
}

BOOST_AUTO_TEST_CASE(a_time_lasts_for_its_last_unit_but_a_date_is_midnight) {
    for (const auto& [text, length] : {std::pair{"12:00", 60 * one_second},
                                       {"12:00:00", one_second},
                                       {"12:00:00.000", 1000},
                                       {"2026-12-26", 0},
                                       {"today", 0},
                                       {"5m", 0}}) {
        BOOST_TEST(typed(text).end - typed(text).begin == length, text);
    }
    BOOST_TEST(choose_period({"12:00", "12:00"}).has_value());
    BOOST_TEST(choose_period({"today", "today"}).error().message().find("midnight") != std::string::npos);
    BOOST_TEST(!choose_period({"12:01", "12:00"}).has_value());
}

BOOST_AUTO_TEST_CASE(the_repeated_hour_covers_both_and_the_skipped_one_neither) {
    const auto repeated = typed("2026-10-25 01:30");
    BOOST_TEST(repeated.begin == typed("2026-10-25T00:30Z").begin);
    BOOST_TEST(repeated.end == typed("2026-10-25T01:30Z").end);
    BOOST_TEST((typed("2026-03-29 01:30") == typed("2026-03-29T01:30Z")));
}

BOOST_AUTO_TEST_CASE(each_moment_is_in_its_own_period_and_has_the_offset_of_the_c_library) {
    std::mt19937_64 random{1};
    for (const auto* name :
         {"WET0WEST,M3.5.0/1,M10.5.0", "BRT3BRST,M10.3.0/0,M2.3.0/0", "LHST-10:30LHDT-11,M10.1.0,M4.1.0", "XXX+12"}) {
        set_zone(name);
        const auto zone = TimeZone::local();
        BOOST_TEST((TimeZone::parse(zone.text() + "\r\n") == zone), name);
        for (WallTime moment = boxing_day_noon; moment < boxing_day_noon + 9000 * one_hour;
             moment += std::uniform_int_distribution<WallTime>{1, one_hour}(random)) {
            const auto text = local_time_text(moment);
            BOOST_REQUIRE_EQUAL(utc_text(moment + zone.offset_at(moment / one_second) * one_second).substr(11, 8),
                                text.substr(11));
            const auto period = text.substr(0, std::array{4UZ, 7UZ, 10UZ, 13UZ}.at(random() % 4));
            const auto [begin, end] = parse_period(period, 0).value();
            const auto is_in = [&](WallTime time) { return local_time_text(time).starts_with(period); };
            BOOST_REQUIRE_MESSAGE(
                begin <= moment && moment < end && is_in(begin) && is_in(end - 1) && !is_in(begin - 1) && !is_in(end),
                text);
        }
    }
    for (const auto* text :
         {"", "26", "2026-13", "2026-02-30", "2026-12-26 24", "2026-12-26 14:00", "2026-12-26T09-12", "12/2026", "now"})
        BOOST_TEST(!parse_period(text, boxing_day_noon), text);
    BOOST_TEST(choose_period({.during = "1968"}).value().until == 1);
    for (const auto* text : {"", "x", "0 5", "0 5 1 5 2", "0 -5 1", "999999", "0 5 1 x"})
        BOOST_TEST(!TimeZone::parse(text), text);
}

BOOST_AUTO_TEST_CASE(a_range_is_not_taken_for_an_offset) {
    for (const auto* text :
         {"14:00-15:00", "9:00 - 10:00", "9:00-10", "23:00-01:00", "2026-12-26 09:00-10:00", "2026-12-26T14:00-15:00"})
        BOOST_TEST(choose_period({.since = text}).error().message().contains("--until"), text);
    for (const auto* text :
         {"14:00+01:00", "2026-12-26 09:00-03:00", "2026-12-26 01:00:00-03:00", "2026-12-26T01:00-03:00"})
        BOOST_TEST(choose_period({.since = text}).has_value(), text);
}

BOOST_AUTO_TEST_CASE(every_time_that_is_printed_covers_its_moment) {
    std::mt19937_64 random{1};
    const auto autumn = typed("2026-10-25T00:00Z").begin;
    for (int turn = 0; turn < 5000; ++turn) {
        const WallTime spread = turn % 2 == 0 ? 3 * one_hour : 40'000 * one_hour;
        const auto moment = autumn + std::uniform_int_distribution<WallTime>{-spread, spread}(random);
        const auto text = local_time_text(moment);
        const auto [begin, end] = typed(text);
        BOOST_REQUIRE_MESSAGE(begin <= moment && moment < end && (end - begin) % one_hour == one_second, text);
        auto changed = text;
        changed[random() % text.size()] = static_cast<char>(random());
        if (const auto other = parse_time(changed, moment)) BOOST_REQUIRE_MESSAGE(other->begin <= other->end, changed);
    }
}

BOOST_AUTO_TEST_CASE(a_point_that_may_separate_thousands_is_refused) {
    for (const auto* text : {"1.500 MB", "12.000k", "999.999G", "1,5G", "1.500.000", "1.5", "1.", ".5G"})
        BOOST_TEST(!parse_bytes(text), text);
    BOOST_TEST(!parse_milliseconds("1.500", std::chrono::seconds{1}));
    BOOST_TEST(ambiguity_note("1.500 MB").ends_with("write 1500 MB or 1.5 MB"));
    BOOST_TEST(ambiguity_note("1.234s").ends_with("write 1234s or 1.2340s"));
    BOOST_TEST((parse_bytes("0.500 MB") == 500'000U));
    BOOST_TEST((parse_milliseconds("1.2340s", std::chrono::seconds{1}) == 1234U));
    BOOST_TEST((parse_milliseconds("2.3333333333333335", std::chrono::seconds{1}) == 2333U));
}

BOOST_AUTO_TEST_CASE(every_quantity_is_read_as_it_was_printed_or_computed) {
    std::mt19937_64 random{1};
    for (int turn = 0; turn < 5000; ++turn) {
        const auto value = (random() % 5000) << (random() % 41);
        BOOST_REQUIRE((parse_bytes(bytes_text(value)) == value));
        BOOST_REQUIRE((parse_milliseconds(milliseconds_text(value), std::chrono::seconds{1}) == value));
        const auto hundredths = random() % 1'000'000;
        const auto text = std::format("{}.{:02}{}", hundredths / 100, hundredths % 100, turn % 2 == 0 ? " " : "");
        BOOST_REQUIRE_MESSAGE(parse_bytes(text + "MiB") == hundredths * 1024 * 1024 / 100, text);
        BOOST_REQUIRE_MESSAGE(parse_milliseconds(text + "h", std::chrono::seconds{1}) == hundredths * 36'000, text);
    }
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::command
