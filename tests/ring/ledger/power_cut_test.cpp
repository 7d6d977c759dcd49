// The power fails at every possible point, and any subset of the unsynced data survives. No durable round may be lost,
// moved, duplicated or changed, and the ledger must keep working.
#include <boost/test/unit_test.hpp>
#include <format>
#include <fstream>
#include <print>
#include <set>

#include "common/text/concat.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/recovery_fixture.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(power_cuts)

namespace {

/// What two nodes do in a few seconds: every kind of change to the volume, some while a sync is under way.
class Workload {
public:
    explicit Workload(RecoveryFixture& fixture)
        : fixture_{fixture}, disk_{fixture.disk}, node_{must_open(options_of(fixture))} {}

    void run() {
        first_epoch();
        continues_while_disks_are_busy();
        fenced();
        restarted();
        uses_a_file_again();
    }

private:
    void add(const RoundRecord& round) {
        const auto done = add_round(*node_, segment_, round, fixture_);
        BOOST_REQUIRE_MESSAGE(done.has_value(), error_text(done));
    }
    void say(const char* client, std::size_t filler = 0) { add(fixture_.model.message(client, "a", filler)); }
    void sync() { must_sync(*node_, segment_, fixture_.model.rounds()); }

    void first_epoch() {
        segment_ = must_grant(*node_, 0).segment;
        add(fixture_.model.hello("one"));
        say("one");
        sync();
        say("one", 3000);
        add(fixture_.model.hello("two"));
        say("two");
        sync();
    }
    void continues_while_disks_are_busy() {
        say("one");
        disk_.hold(".anel/journal/1");
        node_->sync(segment_, {fixture_.model.rounds()}, false);
        disk_.wait_held();
        say("two");
        say("two", 600);
        disk_.release();
        sync();
        disk_.hold("output.txt");
        node_->checkpoint(fixture_.model.snapshot());
        disk_.wait_held();
        say("one");
        auto next = node_->rotate(segment_, {fixture_.model.rounds()}, 1);
        BOOST_REQUIRE_MESSAGE(next.has_value(), error_text(next));
        segment_ = *next;
        add(fixture_.model.bye("two"));
        disk_.release();
        node_->wait_for_checkpoint();
        say("one", 900);
        sync();
        say("one");
    }
    /// The holder decides a round and does not write it, and another node is granted.
    void fenced() {
        const auto round = fixture_.model.message("one", "unwritten");
        BOOST_REQUIRE(node_->write_record(segment_, RoundRecord{round}).has_value());
        BOOST_REQUIRE(node_->decide(segment_, round.round).has_value());
        fixture_.model.decided(round, disk_.moment());
        auto old = std::exchange(node_, must_open(options_of(fixture_)));
        const auto old_segment = segment_;
        segment_ = must_grant(*node_, 1).segment;
        say("one", 100);
        BOOST_REQUIRE((old->write_record(old_segment, RoundRecord{round}).error().code == ErrorCode::epoch_must_end));
        add(fixture_.model.hello("two"));
        say("two");
        sync();
        must_checkpoint(*node_, fixture_.model);
        say("two", 1200);
    }
    /// The holder has written a record when another node is granted, and is fenced when it decides it.
    void restarted() {
        const auto stale = fixture_.model.message("one", "stale", 400);
        BOOST_REQUIRE(node_->write_record(segment_, RoundRecord{stale}).has_value());
        fixture_.model.decided(stale, SIZE_MAX);  // by the grant, which counts the record
        auto old = std::exchange(node_, must_open(options_of(fixture_)));
        const auto old_segment = segment_;
        segment_ = must_grant(*node_, 2).segment;
        BOOST_REQUIRE((old->decide(old_segment, stale.round).error().code == ErrorCode::epoch_must_end));
        say("two");
        sync();
        say("one");
        auto next = node_->rotate(segment_, {fixture_.model.rounds()}, 1);
        BOOST_REQUIRE_MESSAGE(next.has_value(), error_text(next));
        segment_ = *next;
        say("one", 2000);
        must_checkpoint(*node_, fixture_.model);
        say("two");
        sync();
        say("one");
    }
    /// The new segment is written over the records of an old one.
    void uses_a_file_again() {
        node_->wait_for_checkpoint();
        const auto spares = [&] {
            return std::distance(std::filesystem::directory_iterator{disk_.folder() / ".anel/spare"}, {});
        };
        const auto before = spares();
        segment_ = node_->rotate(segment_, {fixture_.model.rounds()}, std::nullopt).value();
        BOOST_REQUIRE_EQUAL(spares(), before - 1);
        say("two", 300);
        sync();
    }
    static void must_checkpoint(FileLedger& ledger, const ExpectedLedger& model) {
        ledger.checkpoint(model.snapshot());
        ledger.wait_for_checkpoint();
    }

    RecoveryFixture& fixture_;
    RecordingDisk& disk_;
    std::unique_ptr<FileLedger> node_;
    SegmentNumber segment_;
};

/// The same for equal images.
std::size_t hash_of(const simulation::SimFile& file) {
    std::size_t sum = std::hash<std::string>{}(file.bytes);
    for (const auto& [name, inner] : file.names)
        sum = (sum * 1'000'003 + std::hash<std::string>{}(name)) ^ hash_of(*inner) * 31;
    return sum;
}

class Campaign {
public:
    explicit Campaign(const std::string& adopted)
        : fixture_{disk_, ExpectedLedger{adopted.empty() || adopted.ends_with('\n') ? adopted : adopted + "\n"}, 'A'} {
        const char* given = std::getenv("ANEL_POWER_CUT_SAMPLES");
        samples_ = given == nullptr ? 1 : std::stoul(given);
        const TestFolder first;
        if (!adopted.empty()) std::ofstream{first.path() / "output.txt", std::ios::binary} << adopted;
        disk_.put(first.path());
    }
    /// Returns the number of different disks that were recovered.
    std::size_t run() {
        disk_.record();
        Workload{fixture_}.run();
        const auto moments = disk_.take_moments();
        for (std::size_t at = 0; at < moments.size(); ++at) {
            const auto& [cut, last_durable] = moments[at];
            for (const auto& outcome : cut.telling_outcomes(roll_, samples_)) {
                if (++outcomes_ % anel::testing::sample_stride() != 0) continue;
                const auto image = cut.image(outcome);
                if (!seen_.emplace(last_durable, hash_of(*image)).second) continue;
                BOOST_TEST_INFO_SCOPE(std::format("power cut at moment {} of {}, with these states on the disk: {}", at,
                                                  moments.size(), join(outcome, " ")));
                one_disk(image, last_durable, at);
            }
        }
        return seen_.size() + second_;
    }

private:
    void one_disk(const SharedFile& image, std::uint64_t last_durable, std::size_t moment) {
        disk_.put(image);
        RecoveryFixture fixture{disk_, fixture_.model, 'B'};
        if (dice_.once_in(12)) disk_.record();
        recover(fixture, last_durable, moment);
        BOOST_REQUIRE_EQUAL(disk_.last_durable(), fixture.model.rounds());
        const auto recovery = disk_.take_moments();
        const ExpectedLedger book_then = fixture.model;
        reboot_and_verify(fixture);
        for (int count = 0; count < 4 && !recovery.empty(); ++count) cut_again(recovery, book_then, last_durable);
    }
    /// A power cut during the recovery or after it.
    void cut_again(const std::vector<RecordingDisk::Moment>& recovery, const ExpectedLedger& model,
                   std::uint64_t last_durable) {
        const auto at = dice_.roll(recovery.size());
        const auto outcome = recovery[at].cut.at_random(roll_);
        BOOST_TEST_INFO_SCOPE(std::format("a second cut at moment {}: {}", at, join(outcome, " ")));
        disk_.put(recovery[at].cut.image(outcome));
        RecoveryFixture fixture{disk_, model, 'E'};
        recover(fixture, std::max(last_durable, recovery[at].last_durable), 0);
        reboot_and_verify(fixture);
        ++second_;
    }

    RecordingDisk disk_;
    RecoveryFixture fixture_;
    anel::testing::Dice dice_{anel::testing::seed()};
    PowerCut::Roll roll_ = [this](std::size_t limit) { return dice_.roll(limit); };
    std::size_t samples_ = 0;
    std::size_t outcomes_ = 0;
    std::size_t second_ = 0;
    std::set<std::pair<std::uint64_t, std::size_t>> seen_;
};

void campaign(const std::string& adopted, std::size_t least) {
    ANEL_LOG_SEED();
    const auto disks = Campaign{adopted}.run();
    std::print("{} different disks after power cuts were recovered (ANEL_SEED={})\n", disks, anel::testing::seed());
    BOOST_TEST(disks >= least / anel::testing::sample_stride());
}

}  // namespace

// Promise S2: no loss.
BOOST_AUTO_TEST_CASE(the_ledger_recovers_from_a_power_cut_at_any_point) { campaign("", 1000); }

BOOST_AUTO_TEST_CASE(an_adopted_ledger_with_a_partial_last_line_survives_any_power_cut,
                     *boost::unit_test::label("adopted")) {
    campaign(std::string((std::size_t{1} << 20U) - 3000, 'x'), 300);
}

BOOST_AUTO_TEST_SUITE_END()
