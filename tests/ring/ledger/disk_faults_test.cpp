// Fails each of the ledger's system calls with each possible error. The ledger must reject the operation, exit with a
// reason, or postpone a checkpoint. It never reports data as durable after a failed sync, and everything else survives
// a restart or a power cut.
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <cstring>
#include <print>
#include <set>

#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/recovery_fixture.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(disk_faults)

namespace {

/// A node as the daemon drives its ledger: `disk_full` is refused and tried again, anything else is its end.
class Driver {
public:
    explicit Driver(RecoveryFixture& fixture) : fixture_{fixture} {}

    /// Returns why the node ended; none: it came to the end of its work.
    std::optional<Error> run() {
        const bool done = open() && granted() && say(0) && say(700) && durable() && say(0) && checkpoint() &&
                          rotated() && say(3000) && durable() && checkpoint() && granted() && say(0) && durable() &&
                          checkpoint();
        if (node_) {
            node_->wait_for_checkpoint();
        }
        return done ? std::nullopt : error_;
    }
    [[nodiscard]] std::size_t refused() const { return refused_; }
    [[nodiscard]] std::size_t backoff() const { return backoff_; }

private:
    bool ended(const Error& error) {
        error_ = error;
        return false;
    }
    /// Space comes back when it was asked for a third time.
    bool again(const Error& error) {
        if (error.code != ErrorCode::disk_full) {
            return ended(error);
        }
        if (++refused_ % 3 == 0) {
            fixture_.disk.heal();
        }
        return true;
    }
    bool open() {
        auto options = options_of(fixture_);
        options.durable = [this](const std::expected<Round, Error>& round) {
            if (round) {
                fixture_.disk.report_durable(round->value);
            } else {
                sync_error_ = round.error();
                sync_failed_ = true;
            }
        };
        auto opened = FileLedger::open(options);
        if (!opened) {
            return ended(opened.error());
        }
        node_ = std::move(*opened);
        return true;
    }
    bool granted() {
        while (true) {
            auto grant = node_->grant(epoch_);
            if (grant) {
                segment_ = grant->segment;
                epoch_ = grant->epoch;
                return true;
            }
            if (!again(grant.error())) {
                return false;
            }
        }
    }
    bool rotated() {
        while (true) {
            auto next = node_->rotate(segment_, {fixture_.model.rounds()}, 1);
            if (next) {
                segment_ = *next;
                return true;
            }
            if (next.error().code == ErrorCode::epoch_must_end) {
                return granted();  // the view ends
            }
            if (!again(next.error())) {
                return false;
            }
        }
    }
    bool say(std::size_t filler) {
        if (fixture_.model.rounds() == 0 && !add(fixture_.model.hello("one"))) {
            return false;
        }
        return add(fixture_.model.message("one", "a", filler));
    }
    bool add(const RoundRecord& round) {
        while (true) {
            auto done = add_round(*node_, segment_, round, fixture_);
            if (!done && done.error().code == ErrorCode::epoch_must_end) {
                return granted();  // it is decided, and its text found no space: the next grant writes that
            }
            if (done || !again(done.error())) {
                return done.has_value();
            }
            BOOST_REQUIRE_LT(fixture_.model.rounds(), round.round.value);  // refused, so not decided
        }
    }
    bool durable() {
        node_->sync(segment_, {fixture_.model.rounds()}, false);
        std::optional<bool> can_continue;
        testing::wait_until([&] {
            if (sync_failed_) {
                can_continue = ended(sync_error_);
            } else if (auto words = node_->segment_state(segment_); !words) {
                can_continue = ended(words.error());
            } else if (words->durable.value == fixture_.model.rounds()) {
                can_continue = true;
            }
            return can_continue.has_value();
        });
        return can_continue.value();
    }
    bool checkpoint() {
        node_->checkpoint(fixture_.model.snapshot());
        node_->wait_for_checkpoint();
        if (sync_failed_) {
            return ended(sync_error_);
        }
        const auto path = fixture_.disk.folder() / ".anel/checkpoint" / std::to_string(fixture_.model.rounds());
        backoff_ += std::filesystem::exists(path) ? 0 : 1;
        return true;
    }

    RecoveryFixture& fixture_;
    std::atomic<bool> sync_failed_{false};
    Error sync_error_;
    std::unique_ptr<FileLedger> node_;
    Epoch epoch_;
    SegmentNumber segment_;
    std::optional<Error> error_;
    std::size_t refused_ = 0;
    std::size_t backoff_ = 0;
};

/// What each of these calls is known to fail with.
std::vector<std::pair<int, Fault::Mode>> ways_of(FileCall::Kind call) {
    using Mode = Fault::Mode;
    switch (call) {
        case FileCall::write:
            return {{ENOSPC, Mode::once},
                    {ENOSPC, Mode::short_write},
                    {EDQUOT, Mode::persistent},
                    {EIO, Mode::short_write},
                    {EROFS, Mode::persistent}};
        case FileCall::reserve:
            return {{ENOSPC, Mode::once}, {ENOSPC, Mode::persistent}, {EDQUOT, Mode::persistent}, {EIO, Mode::once}};
        case FileCall::open:
        case FileCall::make_folder:
        case FileCall::link:
            return {{ENOSPC, Mode::persistent}, {EDQUOT, Mode::once}, {EIO, Mode::once}, {EROFS, Mode::persistent}};
        case FileCall::sync: return {{EIO, Mode::once}, {ENOSPC, Mode::once}, {EDQUOT, Mode::persistent}};
        case FileCall::rename:
        case FileCall::unlink: return {{EIO, Mode::once}, {EROFS, Mode::persistent}};
        default: return {};
    }
}

std::string name_of(FileCall::Kind call) {
    switch (call) {
        case FileCall::open: return "create";
        case FileCall::make_folder: return "mkdir";
        case FileCall::write: return "write";
        case FileCall::reserve: return "fallocate";
        case FileCall::sync: return "fsync";
        case FileCall::link: return "link";
        case FileCall::unlink: return "unlink";
        case FileCall::rename: return "rename";
        default: return "";
    }
}

struct FaultTotals {
    std::size_t faults = 0, went_on = 0, refused = 0, backoff = 0, ended = 0;
};

/// The error says what went wrong in one line, and is one of those that end a node.
void check_end(const Error& error, const Fault& fault, FileCall::Kind call) {
    const std::set<ErrorCode> known{ErrorCode::sync_failed, ErrorCode::io_failed, ErrorCode::folder_unusable};
    BOOST_TEST(known.contains(error.code), error.message());
    BOOST_TEST(error.message().find('\n') == std::string::npos);
    if (call != FileCall::sync) {
        BOOST_TEST((error.code != ErrorCode::sync_failed), error.message());
    }
    const bool told = error.message().find(std::strerror(fault.error)) != std::string::npos ||
                      (fault.error == ENOSPC && error.message().find("full disk") != std::string::npos) ||
                      (fault.error == EDQUOT && error.message().find("disk quota") != std::string::npos) ||
                      (fault.error == EROFS && error.message().find("read-only") != std::string::npos);
    BOOST_TEST(told, error.message());
}

void one_fault(const Fault& fault, FileCall::Kind call, anel::testing::Dice& dice, FaultTotals& sum) {
    RecordingDisk disk;
    RecoveryFixture fixture{disk, ExpectedLedger{""}, 'A'};
    disk.fail(fault);
    {
        Driver driver{fixture};
        const auto error = driver.run();
        if (error) {
            check_end(*error, fault, call);
        }
        ++sum.faults;
        sum.ended += error ? 1 : 0;
        sum.refused += driver.refused() > 0 ? 1 : 0;
        sum.backoff += driver.backoff() > 0 ? 1 : 0;
        sum.went_on += error ? 0 : 1;
    }
    BOOST_TEST(!disk.synced_again());
    disk.heal();
    // The next node, on the same machine; then the power goes.
    fixture.has_failed_write = call == FileCall::sync;
    recover(fixture, disk.last_durable(), 0);
    const auto last_durable = disk.last_durable();
    const auto cut = disk.cut_power();
    const auto roll = [&](std::size_t limit) { return dice.roll(limit); };
    for (const auto& outcome : {cut.oldest(), cut.at_random(roll), cut.at_random(roll)}) {
        disk.put(cut.image(outcome));
        RecoveryFixture after{disk, fixture.model, 'B'};
        recover(after, last_durable, 0);
        reboot_and_verify(after);
    }
}

std::vector<FileCall::Kind> calls_of_a_healthy_life() {
    RecordingDisk disk;
    RecoveryFixture fixture{disk, ExpectedLedger{""}, 'A'};
    Driver driver{fixture};
    const auto error = driver.run();
    BOOST_REQUIRE(!error);
    BOOST_REQUIRE_EQUAL(driver.refused() + driver.backoff(), 0U);
    return disk.calls();
}

}  // namespace

// Promise S2: no loss.
BOOST_AUTO_TEST_CASE(no_failed_system_call_loses_a_durable_round) {
    ANEL_LOG_SEED();
    anel::testing::Dice dice{anel::testing::seed()};
    const auto calls = calls_of_a_healthy_life();
    const auto stride = anel::testing::sample_stride();
    FaultTotals sum;
    for (std::size_t call = 0, cases = 0; call < calls.size(); ++call) {
        for (const auto& [error, mode] : ways_of(calls[call])) {
            if (++cases % stride != 0) continue;
            BOOST_TEST_CONTEXT("call " << call << ", " << name_of(calls[call]) << ": " << std::strerror(error)
                                       << (mode == Fault::Mode::once          ? " once"
                                           : mode == Fault::Mode::short_write ? " half"
                                                                              : "")) {
                one_fault({call, error, mode}, calls[call], dice, sum);
            }
        }
    }
    std::print(
        "{} faults of the disk: {} nodes ended, {} went on; {} had refused rounds, {} put a checkpoint off "
        "(ANEL_SEED={})\n",
        sum.faults, sum.ended, sum.went_on, sum.refused, sum.backoff, anel::testing::seed());
    BOOST_TEST(sum.faults > 300 / stride);
    BOOST_TEST(sum.ended > 100 / stride);
    BOOST_TEST(sum.refused > 30 / stride);
    BOOST_TEST(sum.backoff > 10 / stride);
}

// A block whose first write has failed reads as zeros, and ignores later writes (see drop_cache()). Reading round 2 back
// cannot reveal that, because it has only zeros in those blocks.
BOOST_AUTO_TEST_CASE(a_round_is_not_durable_in_a_failed_block_that_held_only_zeros_before) {
    RecordingDisk disk;
    const RecoveryFixture fixture{disk, ExpectedLedger{""}};
    auto holder = must_open(options_of(fixture));
    const auto segment = must_grant(*holder, 0).segment;
    must_append(*holder, segment, make_round(1));
    must_sync(*holder, segment, 1);
    auto zeros = make_round(2);
    zeros.changes.clear();
    zeros.text.assign(2 * simulation::SimFile::sector_bytes, '\0');
    must_append(*holder, segment, zeros);
    disk.fail({.call = disk.calls().size(), .error = EIO});
    BOOST_REQUIRE(!holder->make_durable(segment, {2}));

    holder = must_open(options_of(fixture));  // its descriptor does not report the earlier error
    must_sync(*holder, segment, 2);
    must_append(*holder, segment, make_round(3));
    const auto durable = holder->make_durable(segment, {3});
    BOOST_REQUIRE(!durable);
    BOOST_TEST(durable.error().message().find("missing from the disk") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
