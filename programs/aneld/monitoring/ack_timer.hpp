// Measures the size of each push, and the latency from accepting a push to sending its ack.
//
// Only one push per client is timed at a time, so a fixed-size table is enough. For example, if a client sends pushes
// 1, 2 and 3 at once, only push 1 is timed. Once push 1 is acknowledged, the next push to arrive is timed.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "programs/aneld/monitoring/histogram.hpp"
#include "ring/core/io.hpp"

namespace anel {

class AckTimer {
public:
    /// @param batches  records the number of messages in each push
    void arrived(const ClientArrived& arrived, Instant now, Histogram& batches);
    /// @param latencies  records the latency of each ack, in microseconds
    void replied(const ReplyClient& reply, Instant now, Histogram& latencies);

private:
    struct Sample {
        std::uint64_t who = 0;   ///< hash of the client id (or of the connection, for plain text); 0 if unused
        std::uint64_t last = 0;  ///< the client sequence whose ack ends the measurement
        Instant since{};
    };
    [[nodiscard]] Sample& sample_of(std::uint64_t who) { return samples_[who % samples_.size()]; }
    void begin(std::uint64_t who, std::uint64_t last, Instant now);
    void end(std::uint64_t who, std::uint64_t last, Instant now, Histogram& latencies);
    void forget(std::uint64_t who);

    std::array<Sample, 1024> samples_{};
};

}  // namespace anel
