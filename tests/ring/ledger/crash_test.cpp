// Crashes a process at each point where it modifies the volume, including in the middle of a write. After each crash,
// the next node must find every durable round exactly once, and continue.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <boost/test/unit_test.hpp>

#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(crashes)

namespace {

/// What the process vouched for before it died, in a pipe's buffer.
class DurableReports {
public:
    DurableReports() { BOOST_REQUIRE(::pipe(ends_.data()) == 0); }
    DurableReports(const DurableReports&) = delete;
    DurableReports& operator=(const DurableReports&) = delete;
    ~DurableReports() {
        ::close(ends_[0]);
        ::close(ends_[1]);
    }
    void say(std::uint8_t round) const { static_cast<void>(::write(ends_[1], &round, 1) == 1); }
    [[nodiscard]] std::uint64_t last() const {
        ::fcntl(ends_[0], F_SETFL, O_NONBLOCK);
        std::uint8_t round = 0;
        while (::read(ends_[0], &round, 1) == 1) {
        }
        return round;
    }

private:
    std::array<int, 2> ends_{};
};

/// Everything a node ever does with a ledger. Returns 0 when it got to the end.
int live(const LedgerOptions& options, const DurableReports& reports) {
    auto opened = FileLedger::open(options);
    if (!opened) {
        return 1;
    }
    auto& ledger = **opened;
    std::uint64_t round = 0;
    SegmentNumber segment;
    const auto add = [&](std::size_t filler) {
        ++round;
        return append(ledger, segment, make_round(round, "a", filler)).has_value();
    };
    const auto report_durable = [&] {
        must_sync(ledger, segment, round);
        reports.say(static_cast<std::uint8_t>(round));
    };
    auto grant = ledger.grant({0});
    if (!grant) {
        return 2;
    }
    segment = grant->segment;
    if (!add(0) || !add(600'000)) {
        return 3;
    }
    report_durable();
    auto next = ledger.rotate(segment, {round}, 1);
    if (!next) {
        return 4;
    }
    segment = *next;
    if (!add(600'000)) {
        return 5;
    }
    report_durable();
    must_checkpoint(ledger, round);
    grant = ledger.grant({1});
    if (!grant) {
        return 6;
    }
    segment = grant->segment;
    if (!add(0) || !add(0)) {
        return 7;
    }
    report_durable();
    must_checkpoint(ledger, round);
    return 0;
}

/// Another node recovers and goes on; all promises are checked.
void recover(const TestFolder& folder, std::uint64_t reports) {
    auto ledger = must_open(options_for(folder));
    auto history = ledger->read({0});
    BOOST_REQUIRE_MESSAGE(history.has_value(), error_text(history));
    BOOST_TEST(history->tip.round.value >= reports);
    const auto grant = must_grant(*ledger, history->tip.epoch.value);
    // The grant also counts a last record that was complete and not decided.
    const auto tip = ledger->read({0})->tip;
    BOOST_TEST(tip.round.value - history->tip.round.value <= 1U);
    const std::array<std::size_t, 5> fillers{0, 600'000, 600'000, 0, 0};
    std::string expected;
    for (std::uint64_t round = 1; round <= tip.round.value; ++round) {
        expected += text_of(round, "a", fillers[round - 1]);
    }
    const std::uint64_t next = tip.round.value + 1;
    must_append(*ledger, grant.segment, make_round(next, "b"));
    expected += text_of(next, "b");
    BOOST_TEST((folder.output() == expected));
    must_checkpoint(*ledger, next);
    auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{next});
}

}  // namespace

// Promise S2: no loss.
BOOST_AUTO_TEST_CASE(a_crash_at_any_system_call_loses_no_durable_round) {
    for (const CrashPoint cut : {CrashPoint::before, CrashPoint::within_write}) {
        int code = crash_status;
        for (int calls = 0; code != 0; calls += static_cast<int>(anel::testing::sample_stride())) {
            BOOST_TEST_CONTEXT("call " << calls << (cut == CrashPoint::before ? ", before" : ", within a write")) {
                const TestFolder folder;
                const DurableReports reports;
                code = run_in_child([&] {
                    const Intercept crashing{crash_after(calls, cut)};
                    return live(options_for(folder), reports);
                });
                BOOST_REQUIRE((code == 0 || code == crash_status));
                BOOST_REQUIRE(calls < 1000);
                recover(folder, reports.last());
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(the_next_node_completes_a_recovery_that_crashed_at_any_point) {
    for (const char other_boot : {'A', 'B'}) {
        int code = crash_status;
        for (int calls = 0; code != 0; ++calls) {
            BOOST_TEST_CONTEXT("boot " << other_boot << ", call " << calls) {
                const TestFolder folder;
                auto options = options_for(folder);
                options.boot = boot('A');
                {
                    auto ledger = must_open(options);
                    const auto grant = must_grant(*ledger, 0);
                    must_append(*ledger, grant.segment, make_round(1));
                    BOOST_REQUIRE(ledger->write_record(grant.segment, make_round(2)).has_value());
                    BOOST_REQUIRE(ledger->decide(grant.segment, {2}).has_value());
                }
                options.boot = boot(other_boot);
                code = run_in_child([&] {
                    const Intercept crashing{crash_after(calls, CrashPoint::within_write)};
                    auto ledger = FileLedger::open(options);
                    return ledger && (*ledger)->grant({1}) ? 0 : 1;
                });
                BOOST_REQUIRE((code == 0 || code == crash_status));
                auto ledger = must_open(options);
                auto history = ledger->read({0});
                BOOST_TEST(history->tip.round.value == 2U);
                const auto grant = must_grant(*ledger, history->tip.epoch.value);
                must_append(*ledger, grant.segment, make_round(3));
                BOOST_TEST(folder.output() == text_of(1) + text_of(2) + text_of(3));
                BOOST_TEST(!verify_ledger(folder.path())->difference);
            }
        }
    }
}

BOOST_AUTO_TEST_CASE(the_ledger_survives_a_crash_at_every_fail_point) {
    for (const char* point :
         {"record.reserve",         "output.reserve",    "record.write",         "record.written", "decide.before",
          "decide.after",           "output.first_half", "output.middle",        "output.written", "segment.sync",
          "segment.synced",         "grant.before_seal", "grant.sealed",         "grant.durable",  "segment.write",
          "grant.before_link",      "grant.linked",      "rotate.sealed",        "output.sync",    "index.write",
          "output.prepared",        "manifest.write",    "output.before_rename", "output.renamed", "checkpoint.write",
          "checkpoint.before_link", "trim.unlink"}) {
        BOOST_TEST_CONTEXT(point) {
            const TestFolder folder;
            const DurableReports reports;
            const int code = run_in_child([&] {
                static_cast<void>(fail_points::arm(std::string{point} + "=exit"));
                return live(options_for(folder), reports);
            });
            BOOST_TEST(code == crash_status);
            recover(folder, reports.last());
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()
