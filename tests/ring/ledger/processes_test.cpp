// Several processes share one volume, as containers do.
#include <fcntl.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <chrono>
#include <random>
#include <thread>

#include "ring/ledger/journal/segment.hpp"
#include "store/verify/verify.hpp"
#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/error_text.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(processes)

namespace {

/// Counters that forked processes share.
class Shared {
public:
    Shared()
        : words_{static_cast<std::atomic<std::uint64_t>*>(
              ::mmap(nullptr, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0))} {}
    Shared(const Shared&) = delete;
    Shared& operator=(const Shared&) = delete;
    ~Shared() { ::munmap(words_, 4096); }
    std::atomic<std::uint64_t>& operator[](std::size_t word) const { return words_[word]; }

private:
    std::atomic<std::uint64_t>* words_;
};

/// All start when the last has come.
void meet(std::atomic<std::uint64_t>& gate, std::uint64_t all) {
    ++gate;
    while (gate < all) {
    }
}

/// Says why a process of ours gives up.
int give_up(int code, const Error& error) {
    std::fprintf(stderr, "process %d gives up: %s\n", code, error.message().c_str());
    return code;
}

/// With fewer rounds than this the struggle would show little.
constexpr std::uint64_t enough_rounds = 101;

/// A node that takes the ledger whenever it can and writes until somebody else takes it. It ends when
/// shared[0] is set, and sets shared[1] when the ledger has enough rounds.
int struggle(const TestFolder& folder, std::uint64_t self, const Shared& shared) {
    auto ledger = FileLedger::open(options_for(folder));
    if (!ledger) {
        return give_up(1, ledger.error());
    }
    const std::string who = std::to_string(self);
    Round applied;
    while (shared[0] == 0) {
        renew_deadline();
        auto history = (*ledger)->read(applied);
        if (!history) {
            return give_up(2, history.error());
        }
        applied = history->tip.round;
        auto grant = (*ledger)->grant(history->tip.epoch);
        if (!grant) {
            if (grant.error().code != ErrorCode::epoch_must_end && grant.error().code != ErrorCode::newer_epoch) {
                return give_up(3, grant.error());
            }
            continue;
        }
        history = (*ledger)->read(applied);
        if (!history) {
            return give_up(4, history.error());
        }
        applied = history->tip.round;
        auto segment = grant->segment;
        for (int turn = 0; turn < 200 && shared[0] == 0; ++turn) {
            if (auto done = append(**ledger, segment, make_round(applied.value + 1, who, applied.value % 5000));
                !done) {
                if (done.error().code != ErrorCode::epoch_must_end) {
                    return give_up(5, done.error());
                }
                break;
            }
            applied = applied.next();
            if (applied.value >= enough_rounds) shared[1] = 1;
            (*ledger)->sync(segment, applied, false);
            if (turn % 50 == 40) {
                (*ledger)->checkpoint(make_snapshot(applied.value));
                auto next =
                    (*ledger)->rotate(segment, applied, turn % 100 == 40 ? std::optional<WallTime>{1} : std::nullopt);
                if (!next) {
                    if (next.error().code != ErrorCode::epoch_must_end) {
                        return give_up(6, next.error());
                    }
                    break;
                }
                segment = *next;
            }
        }
    }
    return 0;
}

}  // namespace

// Regression: two candidates are granted the same epoch.
// Promise S1: one writer.
BOOST_AUTO_TEST_CASE(exactly_one_of_several_simultaneous_candidates_wins) {
    for (int turn = 0; turn < 30; ++turn) {
        const TestFolder folder;
        const Shared shared;
        std::vector<int> candidates;
        for (std::uint64_t self = 0; self < 3; ++self) {
            candidates.push_back(start_process([&, self] {
                auto ledger = FileLedger::open(options_for(folder));
                if (!ledger || !(*ledger)->read({0})) {
                    return 9;
                }
                meet(shared[0], 3);
                auto grant = (*ledger)->grant({turn % 2 == 0 ? 0U : 5U});
                if (grant) {
                    return append(**ledger, grant->segment, make_round(1)) ? 0 : 8;
                }
                return grant.error().code == ErrorCode::epoch_must_end || grant.error().code == ErrorCode::newer_epoch
                           ? 1
                           : 7;
            }));
        }
        int winners = 0;
        for (const int candidate : candidates) {
            const int code = wait_process(candidate);
            BOOST_TEST((code == 0 || code == 1));
            winners += code == 0 ? 1 : 0;
        }
        BOOST_TEST(winners == 1);
        BOOST_TEST(folder.output() == text_of(1));
    }
}

// Promise S1: one writer.
BOOST_AUTO_TEST_CASE(every_slot_of_a_shared_segment_is_decided_once) {
    constexpr std::uint64_t slots = 200'000;
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        static_cast<void>(must_grant(*ledger, 0));
    }
    const Shared shared;
    std::vector<int> deciders;
    for (int number = 0; number < 3; ++number) {
        deciders.push_back(start_process([&] {
            const auto ledger = must_open(options_for(folder));
            auto segment = Segment::open(ledger->folders(), {1}, ledger->id(), *this_boot(), Access::write);
            meet(shared[0], 3);
            for (std::uint64_t slot = 0; slot < slots; ++slot) {
                if ((*segment)->try_decide(slot).value()) {
                    ++shared[1];
                }
            }
            return (*segment)->state() == slots ? 0 : 1;
        }));
    }
    for (const int decider : deciders) {
        BOOST_TEST(wait_process(decider) == 0);
    }
    BOOST_TEST(shared[1] == slots);
}

BOOST_AUTO_TEST_CASE(the_ledger_stays_consistent_when_processes_are_killed_and_paused_at_random) {
    ANEL_LOG_SEED();
    std::mt19937_64 random{testing::seed()};
    const TestFolder folder;
    const Shared shared;
    std::array<int, 3> nodes{};
    for (std::uint64_t self = 0; self < nodes.size(); ++self) {
        nodes[self] = start_process([&, self] { return struggle(folder, self, shared); });
    }
    const auto pause = [&](std::uint64_t max_ms) {
        std::this_thread::sleep_for(std::chrono::microseconds{random() % (max_ms * 1000)});
    };
    for (int turn = 0; turn < 150; ++turn) {
        pause(20);
        const std::uint64_t self = random() % nodes.size();
        if (random() % 2 == 0) {
            ::kill(nodes[self], SIGKILL);
            BOOST_TEST(wait_process(nodes[self]) == -SIGKILL);
            nodes[self] = start_process([&, self] { return struggle(folder, self, shared); });
        } else {
            ::kill(nodes[self], SIGSTOP);
            pause(30);
            ::kill(nodes[self], SIGCONT);
        }
        if (turn % 30 == 0) {
            auto report = verify_ledger(folder.path());
            if (report) {
                BOOST_TEST(!report->difference, report->difference.value_or(""));
            }
        }
    }
    BOOST_TEST(testing::eventually([&] { return shared[1] != 0; }));
    shared[0] = 1;
    for (const int node : nodes) {
        BOOST_TEST(wait_process(node) == 0);
    }
    auto ledger = must_open(options_for(folder));
    const auto tip = ledger->read({0})->tip;
    static_cast<void>(must_grant(*ledger, tip.epoch.value));
    auto report = verify_ledger(folder.path());
    BOOST_REQUIRE_MESSAGE(report.has_value(), error_text(report));
    BOOST_TEST(!report->difference, report->difference.value_or(""));
    BOOST_TEST(report->last_round.value >= enough_rounds);
    // The text is in order, every round once.
    const auto output = folder.output();
    std::size_t at = 0;
    for (std::uint64_t round = 1; round <= report->last_round.value; ++round) {
        const std::string who{output[at + 10]};
        const auto expected = text_of(round, who, (round - 1) % 5000);
        BOOST_REQUIRE((std::string_view{output}.substr(at, expected.size()) == expected));
        at += expected.size();
    }
    BOOST_TEST(at == output.size());
}

BOOST_AUTO_TEST_SUITE_END()
