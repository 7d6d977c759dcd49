// Counts integers in buckets, four for each power of two. For example, 8 and 9 share a bucket, and so do 80 to 95.
//
// Recording a value is cheap enough to do for every message. For Prometheus, the buckets are merged into one per power
// of two. The status page uses all buckets to compute quantiles for each refresh interval.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>

namespace anel {

class Histogram {
public:
    static constexpr std::size_t bucket_count = 104;  ///< the last bucket holds all values from 7 * 2^24 up

    void observe(std::uint64_t value) {
        ++counts_[bucket_of(value)];
        ++count_;
        sum_ += value;
    }
    [[nodiscard]] std::uint64_t count() const { return count_; }
    [[nodiscard]] std::uint64_t sum() const { return sum_; }
    [[nodiscard]] std::uint64_t in_bucket(std::size_t bucket) const { return counts_[bucket]; }
    /// Returns the exact number of values below 2^`power`. `power` must be between 2 and 26.
    [[nodiscard]] std::uint64_t below_power(unsigned power) const {
        std::uint64_t below = 0;
        for (std::size_t bucket = 0; bucket < bucket_of(std::uint64_t{1} << power); ++bucket) below += counts_[bucket];
        return below;
    }

    /// Each value below 4 has its own bucket. Above that, there are four buckets per power of two.
    [[nodiscard]] static constexpr std::size_t bucket_of(std::uint64_t value) {
        if (value < 4) return static_cast<std::size_t>(value);
        const auto octave = static_cast<unsigned>(std::bit_width(value)) - 1;
        const auto bucket = 4 * (octave - 1) + ((value >> (octave - 2)) & 3U);
        return bucket < bucket_count ? static_cast<std::size_t>(bucket) : bucket_count - 1;
    }
    /// Returns the lower bound of a bucket.
    [[nodiscard]] static constexpr std::uint64_t least_of(std::size_t bucket) {
        return bucket < 4 ? bucket : (4 + bucket % 4) << (bucket / 4 - 1);
    }

private:
    std::array<std::uint64_t, bucket_count> counts_{};
    std::uint64_t count_ = 0;
    std::uint64_t sum_ = 0;
};

}  // namespace anel
