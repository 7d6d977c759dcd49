// How long clients wait: from the moment a push is taken until its ack is sent, and how large the pushes are.
//
// Only one push of each client is timed at a time. For example, if a client sends pushes 1, 2 and 3 at once, only 1 is
// timed, and the next is the first one after its ack. So a table of fixed size is enough, however many pushes there
// are.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "ring/core/io.hpp"
#include "ring/node/histogram.hpp"

namespace anel {

class AckTimer {
public:
    /// @param batches  gets the number of messages of each push.
    void arrived(const ClientArrived& arrived, Instant now, Histogram& batches);
    /// @param latencies  gets the time of each ack, in microseconds.
    void replied(const ReplyClient& reply, Instant now, Histogram& latencies);

private:
    struct Sample {
        std::uint64_t who = 0;   ///< hash of the client id, or of a plain text client's connection; 0: free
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
