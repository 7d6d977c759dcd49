// A fixture for rings on multiple machines. Each machine has a real data folder, and they share an in-memory replicated
// log.
#pragma once

#include <boost/test/unit_test.hpp>

#include "store/replication/log/log_ledger.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/store/replication/memory_log.hpp"
#include "tests/support/error_text.hpp"

namespace anel::testing {

using test::make_round;
using test::TestFolder;
using test::text_of;

inline constexpr LedgerId id{77};

/// One machine, with its data folder and its node's ledger.
struct Machine {
    explicit Machine(MemoryServer& the_server, OutputRotation the_rotation = {})
        : server{&the_server}, rotation{the_rotation} {}
    ~Machine() { stop(); }  // stop first, because the ledger's thread writes to other fields

    Result<void> start(std::optional<BootId> boot = {}) {
        auto copy = LocalReplica::open(
            {.folder = folder.path(), .id = id, .checkpoint_rounds = 20, .sync_took = {}, .boot = boot});
        if (!copy) return std::unexpected{copy.error()};
        auto own = std::make_unique<MemoryLog>(*server);
        log = own.get();
        auto opened = LogLedger::open(std::move(own), std::move(*copy), start_of_log,
                                      {.rotation = rotation,
                                       .durable =
                                           [this](const Result<Round>& result) {
                                               if (result) return;
                                               failed = result.error().message();
                                               has_failed = true;
                                           },
                                       .verification_ttl = verification_ttl});
        if (!opened) return std::unexpected{opened.error()};
        ledger = std::move(*opened);
        return {};
    }
    void must_start() {
        const auto started = start();
        BOOST_REQUIRE_MESSAGE(started.has_value(), error_text(started));
    }
    void stop() { ledger.reset(); }
    /// Catches up with the log, and obtains the next epoch.
    void become_holder() {
        const auto tip = this->tip();
        const auto granted = ledger->grant(tip.epoch);
        BOOST_REQUIRE_MESSAGE(granted.has_value(), error_text(granted));
        segment = granted->segment;
        round = tip.round.value;
    }
    [[nodiscard]] Tip tip() const {
        const auto history = ledger->read(Round{});
        BOOST_REQUIRE_MESSAGE(history.has_value(), error_text(history));
        return history->tip;
    }
    /// Waits until this machine's folder has caught up with the log, and returns its whole output.
    [[nodiscard]] std::string output() const {
        static_cast<void>(tip());
        return test::output_of(folder.path());
    }
    Result<void> write(std::size_t filler = 0) {
        auto done = ledger->commit(segment, make_round(round + 1, "a", filler));
        if (done) ++round;
        return done;
    }
    void must_write(std::size_t filler = 0) {
        const auto written = write(filler);
        BOOST_REQUIRE_MESSAGE(written.has_value(), error_text(written));
    }

    MemoryServer* server;
    OutputRotation rotation;
    TestFolder folder;
    MemoryLog* log = nullptr;
    std::unique_ptr<LogLedger> ledger;
    SegmentNumber segment;
    std::uint64_t round = 0;
    std::string failed;
    std::atomic<bool> has_failed = false;
    LogStart start_of_log{id, {}, 0};
    std::chrono::milliseconds verification_ttl = LogLedger::Options{}.verification_ttl;
};

inline std::string texts(std::uint64_t last, std::size_t filler = 0) {
    std::string text;
    for (std::uint64_t round = 1; round <= last; ++round) text += text_of(round, "a", filler);
    return text;
}

/// Two running machines that belong to the same ring.
struct TwoMachines {
    TwoMachines() {
        one.must_start();
        two.must_start();
    }
    MemoryServer server{1};
    Machine one{server};
    Machine two{server};
};

}  // namespace anel::testing
