// Makes randomized tests reproducible. Each failure prints its seed, and setting ANEL_SEED replays it.
#pragma once

#include <boost/test/unit_test.hpp>
#include <cstdint>
#include <cstdlib>
#include <random>
#include <string>

namespace anel::testing {

/// Returns the seed for this run, which is ANEL_SEED if that is set. The default is a constant, so that test results
/// change only when the code does.
inline std::uint64_t seed() {
    static const std::uint64_t chosen = [] {
        if (const char* given = std::getenv("ANEL_SEED")) return std::uint64_t{std::stoull(given)};
        return std::uint64_t{1'732'886'394};
    }();
    return chosen;
}

/// Exhaustive tests run only every Nth case, where N is ANEL_SAMPLE. The default of 1 runs all cases.
inline unsigned sample_stride() {
    const char* given = std::getenv("ANEL_SAMPLE");
    return given != nullptr ? static_cast<unsigned>(std::stoul(given)) : 1;
}

/// The source of all randomness in a test.
class Dice {
public:
    explicit Dice(std::uint64_t from) : random_{from} {}

    /// Returns a number from 0 to sides - 1.
    std::uint64_t roll(std::uint64_t sides) { return random_() % sides; }
    bool once_in(std::uint64_t times) { return roll(times) == 0; }
    std::uint64_t word() { return random_(); }
    /// Returns a number of random magnitude. Half of the results are boundary values of msgpack's integer encodings.
    std::uint64_t number() {
        constexpr std::uint64_t borders[]{0,          1,          31,        32,         127,        128,
                                          255,        256,        65'535,    65'536,     0x7fffffff, 0x80000000,
                                          0xffffffff, 1ULL << 32, INT64_MAX, 1ULL << 63, UINT64_MAX};
        if (once_in(2)) return borders[roll(std::size(borders))];
        return random_() >> roll(64);
    }
    std::string bytes(std::size_t length) {
        std::string text(length, '\0');
        for (auto& byte : text) byte = static_cast<char>(roll(256));
        return text;
    }

private:
    std::mt19937_64 random_;
};

}  // namespace anel::testing

/// Put this at the start of a randomized test, so that failure messages show how to reproduce the run.
#define ANEL_LOG_SEED() BOOST_TEST_INFO_SCOPE("replay with ANEL_SEED=" << ::anel::testing::seed())
