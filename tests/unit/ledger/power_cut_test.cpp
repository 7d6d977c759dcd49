// The power fails at every possible point, and any subset of the unsynced data survives. No durable round may be lost,
// moved, duplicated or changed, and the ledger must keep working.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <set>

#include "tests/unit/common/seed.hpp"
#include "tests/unit/ledger/world/site.hpp"
#include "tests/unit/why.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(after_a_power_cut)

namespace {

/// What two nodes do in a few seconds: every kind of change to the volume, some while a sync is under way.
class Life {
public:
    explicit Life(Site& site) : site_{site}, disk_{site.disk}, node_{must_open(options_of(site))} {}

    void run() {
        first_epoch();
        goes_on_while_disks_are_busy();
        fenced();
        restarted();
        uses_a_file_again();
    }

private:
    void add(const RoundRecord& round) {
        const auto done = add_round(*node_, segment_, round, site_);
        BOOST_REQUIRE_MESSAGE(done.has_value(), why(done));
    }
    void say(const char* client, std::size_t filler = 0) { add(site_.book.message(client, "a", filler)); }
    void sync() { must_sync(*node_, segment_, site_.book.rounds()); }

    void first_epoch() {
        segment_ = must_grant(*node_, 0).segment;
        add(site_.book.hello("one"));
        say("one");
        sync();
        say("one", 3000);
        add(site_.book.hello("two"));
        say("two");
        sync();
    }
    void goes_on_while_disks_are_busy() {
        say("one");
        disk_.hold(".anel/journal/1");
        node_->sync(segment_, {site_.book.rounds()}, false);
        disk_.wait_held();
        say("two");
        say("two", 600);
        disk_.release();
        sync();
        disk_.hold("output.txt");
        node_->checkpoint(site_.book.snapshot());
        disk_.wait_held();
        say("one");
        auto next = node_->rotate(segment_, {site_.book.rounds()}, 1);
        BOOST_REQUIRE_MESSAGE(next.has_value(), why(next));
        segment_ = *next;
        add(site_.book.bye("two"));
        disk_.release();
        node_->wait_for_checkpoint();
        say("one", 900);
        sync();
        say("one");
    }
    /// The holder decides a round and does not write it, and another node is granted.
    void fenced() {
        const auto round = site_.book.message("one", "unwritten");
        BOOST_REQUIRE(node_->write_record(segment_, RoundRecord{round}).has_value());
        BOOST_REQUIRE(node_->decide(segment_, round.round).has_value());
        site_.book.decided(round, disk_.moment());
        auto old = std::exchange(node_, must_open(options_of(site_)));
        const auto old_segment = segment_;
        segment_ = must_grant(*node_, 1).segment;
        say("one", 100);
        BOOST_REQUIRE((old->write_record(old_segment, RoundRecord{round}).error().code == ErrorCode::epoch_must_end));
        add(site_.book.hello("two"));
        say("two");
        sync();
        must_checkpoint(*node_, site_.book);
        say("two", 1200);
    }
    /// The holder has written a record when another node is granted, and is fenced when it decides it.
    void restarted() {
        const auto stale = site_.book.message("one", "stale", 400);
        BOOST_REQUIRE(node_->write_record(segment_, RoundRecord{stale}).has_value());
        site_.book.decided(stale, SIZE_MAX);  // by the grant, which counts the record
        auto old = std::exchange(node_, must_open(options_of(site_)));
        const auto old_segment = segment_;
        segment_ = must_grant(*node_, 2).segment;
        BOOST_REQUIRE((old->decide(old_segment, stale.round).error().code == ErrorCode::epoch_must_end));
        say("two");
        sync();
        say("one");
        auto next = node_->rotate(segment_, {site_.book.rounds()}, 1);
        BOOST_REQUIRE_MESSAGE(next.has_value(), why(next));
        segment_ = *next;
        say("one", 2000);
        must_checkpoint(*node_, site_.book);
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
        segment_ = node_->rotate(segment_, {site_.book.rounds()}, std::nullopt).value();
        BOOST_REQUIRE_EQUAL(spares(), before - 1);
        say("two", 300);
        sync();
    }
    static void must_checkpoint(FileLedger& ledger, const Book& book) {
        ledger.checkpoint(book.snapshot());
        ledger.wait_for_checkpoint();
    }

    Site& site_;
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
        : site_{disk_, Book{adopted.empty() || adopted.ends_with('\n') ? adopted : adopted + "\n"}, 'A'} {
        const char* given = std::getenv("ANEL_POWER_CUT_SAMPLES");
        samples_ = given == nullptr ? 1 : std::stoul(given);
        const Folder first;
        if (!adopted.empty()) std::ofstream{first.path() / "output.txt", std::ios::binary} << adopted;
        disk_.put(first.path());
    }
    /// Returns the number of different disks that were recovered.
    std::size_t run() {
        disk_.record();
        Life{site_}.run();
        const auto moments = disk_.take_moments();
        for (std::size_t at = 0; at < moments.size(); ++at) {
            const auto& [cut, vouched] = moments[at];
            for (const auto& outcome : cut.telling_outcomes(roll_, samples_)) {
                if (++outcomes_ % anel::testing::sample_stride() != 0) continue;
                const auto image = cut.image(outcome);
                if (!seen_.emplace(vouched, hash_of(*image)).second) continue;
                BOOST_TEST_INFO_SCOPE(fmt::format("power cut at moment {} of {}, with these states on the disk: {}", at,
                                                  moments.size(), fmt::join(outcome, " ")));
                one_disk(image, vouched, at);
            }
        }
        return seen_.size() + second_;
    }

private:
    void one_disk(const SharedFile& image, std::uint64_t vouched, std::size_t moment) {
        disk_.put(image);
        Site site{disk_, site_.book, 'B'};
        if (dice_.once_in(12)) disk_.record();
        recover(site, vouched, moment);
        BOOST_REQUIRE_EQUAL(disk_.vouched(), site.book.rounds());
        const auto recovery = disk_.take_moments();
        const Book book_then = site.book;
        reboot_and_audit(site);
        for (int count = 0; count < 4 && !recovery.empty(); ++count) cut_again(recovery, book_then, vouched);
    }
    /// A power cut during the recovery or after it.
    void cut_again(const std::vector<RecordingDisk::Moment>& recovery, const Book& book, std::uint64_t vouched) {
        const auto at = dice_.roll(recovery.size());
        const auto outcome = recovery[at].cut.at_random(roll_);
        BOOST_TEST_INFO_SCOPE(fmt::format("a second cut at moment {}: {}", at, fmt::join(outcome, " ")));
        disk_.put(recovery[at].cut.image(outcome));
        Site site{disk_, book, 'E'};
        recover(site, std::max(vouched, recovery[at].vouched), 0);
        reboot_and_audit(site);
        ++second_;
    }

    RecordingDisk disk_;
    Site site_;
    anel::testing::Dice dice_{anel::testing::seed()};
    PowerCut::Roll roll_ = [this](std::size_t limit) { return dice_.roll(limit); };
    std::size_t samples_ = 0;
    std::size_t outcomes_ = 0;
    std::size_t second_ = 0;
    std::set<std::pair<std::uint64_t, std::size_t>> seen_;
};

void campaign(const std::string& adopted, std::size_t least) {
    ANEL_TELL_SEED();
    const auto disks = Campaign{adopted}.run();
    fmt::print("{} different disks after power cuts were recovered (ANEL_SEED={})\n", disks, anel::testing::seed());
    BOOST_TEST(disks >= least / anel::testing::sample_stride());
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_ledger_goes_on_after_a_power_cut_at_any_point_whatever_unsynced_parts_survive) {
    campaign("", 1000);
}

BOOST_AUTO_TEST_CASE(the_ledger_goes_on_after_a_power_cut_if_adopted_output_ends_mid_line_near_the_end_of_a_block,
                     *boost::unit_test::label("adopted")) {
    campaign(std::string((std::size_t{1} << 20U) - 3000, 'x'), 300);
}

BOOST_AUTO_TEST_SUITE_END()
