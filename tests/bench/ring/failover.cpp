#include <fmt/format.h>
#include <signal.h>

#include <map>
#include <thread>

#include "common/random_number.hpp"
#include "tests/bench/ring/kinds.hpp"
#include "tests/bench/ring/load.hpp"

namespace anel::bench_ring {
namespace {

using namespace std::chrono_literals;

/// Kills, stops or pauses one node after the other and measures how long no client gets an ack.
class Failover {
public:
    Failover(Ring& ring, const Options& options, Acked& acked)
        : ring_{ring},
          nodes_{options.nodes},
          victims_{options.left == 0 ? 1 : options.nodes - options.left},
          times_{options.times},
          acked_{acked} {}

    struct Gaps {
        Samples hit;                ///< longest time without an ack, from the last one before the fault on
        Samples returned;           ///< the same while the node came back
        std::uint64_t holders = 0;  ///< how many of the nodes said that they held the token
    };
    /// @return what is wrong, in words, or nothing.
    std::string hit(int signal, Gaps& gaps) {
        for (std::uint64_t time = 0; time < times_ && !signalled(); ++time) {
            sleep_for(300ms);
            ring_.remove_rotated_output();
            if (auto problem = hit_once(signal, gaps); !problem.empty()) return problem;
        }
        return {};
    }

private:
    std::string hit_once(int signal, Gaps& gaps) {
        const auto first = pick(gaps);
        std::map<std::uint64_t, pid_t> victims;  // the holder and those that follow it
        for (std::uint64_t number = 0; number < victims_; ++number) {
            const auto victim = (first + number) % nodes_;
            victims[victim] = ring_.pid_of(victim);
            if (victims[victim] <= 0) return fmt::format("node {} has ended by itself", victim);
        }
        acked_.watch_gaps();
        for (const auto& [victim, pid] : victims) ring_.signal_node(pid, signal);
        if (!wait_for_acks()) return fmt::format("no acks came for 20 s after signal {} to node {}", signal, first);
        gaps.hit.add(acked_.longest_gap());
        acked_.watch_gaps();
        for (const auto& [victim, pid] : victims) {
            if (signal == SIGSTOP) {
                ::kill(pid, SIGCONT);
                continue;
            }
            ring_.reap();
            if (auto problem = ring_.start_node(victim); !problem.empty()) return problem;
        }
        if (!ring_.wait_whole()) return fmt::format("node {} was not back in the ring within 20 s", first);
        gaps.returned.add(acked_.longest_gap());
        return {};
    }

    /// The node that says it holds the token. Under load the token moves on all the time and a node that decides a
    /// round does not answer, so after ten questions without luck it is any node.
    std::uint64_t pick(Gaps& gaps) const {
        for (int look = 0; look < 10; ++look) {
            if (const auto holder = ring_.holder()) {
                ++gaps.holders;
                return *holder;
            }
        }
        return random_number() % nodes_;
    }

    /// Waits a second, in which the fault interrupts the acks or never will, and then until acks come again.
    bool wait_for_acks() const {
        const auto begun = steady_clock::now();
        for (;;) {
            std::this_thread::sleep_for(10ms);
            const auto passed = steady_clock::now() - begun;
            if (passed >= 1s && acked_.running_gap() < 50ms) return true;
            if (passed >= 20s) return false;
        }
    }

    Ring& ring_;
    std::uint64_t nodes_;
    std::uint64_t victims_;  ///< at one time
    std::uint64_t times_;
    Acked& acked_;
};

/// Compares a time with what docs/DESIGN.md, section 2, promises.
bool keeps(const char* what, const char* which, std::int64_t is_us, std::chrono::milliseconds promised) {
    if (is_us <= std::chrono::microseconds{promised}.count()) return true;
    fmt::print(stderr, "bench_ring: {}: acks stopped for {} ms ({}), at most {} ms are promised\n", what, is_us / 1000,
               which, promised.count());
    return false;
}

}  // namespace

bool failover(Ring& ring, const Options& options, nlohmann::json& result) {
    Load load{ring, options, true};
    Failover measure{ring, options, load.acked()};
    Failover::Gaps killed;
    Failover::Gaps left;
    Failover::Gaps paused;
    auto problem = measure.hit(SIGKILL, killed);
    if (problem.empty() && options.left == 0) problem = measure.hit(SIGTERM, left);
    if (problem.empty() && options.left == 0) problem = measure.hit(SIGSTOP, paused);
    const bool durable = load.finish();
    if (!problem.empty()) fmt::print(stderr, "bench_ring: {}\n", problem);
    if (options.left != 0) {
        result = {{"killed_at_once", options.nodes - options.left},
                  {"others_killed", killed.hit.summary()},
                  {"others_restarted", killed.returned.summary()},
                  {"messages", load.acked().messages()}};
        return problem.empty() && keeps("others killed", "median", killed.hit.percentile_us(0.5), 1000ms) && durable &&
               !signalled();
    }
    result = {{"holder_killed", killed.hit.summary()},
              {"holder_restarted", killed.returned.summary()},
              {"node_left", left.hit.summary()},
              {"node_joined", left.returned.summary()},
              {"node_paused", paused.hit.summary()},
              {"node_resumed", paused.returned.summary()},
              {"said_to_be_holder", killed.holders + left.holders + paused.holders},
              {"messages", load.acked().messages()}};
    bool kept = keeps("node killed", "median", killed.hit.percentile_us(0.5), 100ms);
    kept = keeps("node killed", "p99", killed.hit.percentile_us(0.99), 250ms) && kept;
    kept = keeps("node left", "p99", left.hit.percentile_us(0.99), 100ms) && kept;
    kept = keeps("node joined", "p99", left.returned.percentile_us(0.99), 250ms) && kept;
    kept = keeps("node paused", "longest", paused.hit.percentile_us(1), 1000ms) && kept;  // clients at the holder
    return problem.empty() && durable && kept && !signalled();
}

}  // namespace anel::bench_ring
