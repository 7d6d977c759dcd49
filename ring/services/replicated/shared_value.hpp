// One small text that an engine stores beside the log of a ledger, and that is changed by compare-and-set. Unlike an
// entry of the log, it stays however old it is.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/result.hpp"

namespace anel {

/// Calls come from one thread at a time, and wait for some seconds at most. `unreachable`: the engine did not answer,
/// or refused, and the text has its words.
class SharedValue {
public:
    struct Seen {
        std::uint64_t position = 0;  ///< changes with each replace(); 0: there is no text yet
        std::string text{};
    };

    SharedValue() = default;
    SharedValue(const SharedValue&) = delete;
    SharedValue& operator=(const SharedValue&) = delete;
    virtual ~SharedValue() = default;

    /// The answer may be out of date. Only a replace() that works shows that it was not.
    [[nodiscard]] virtual Result<Seen> read() = 0;
    /// @return false: the value is not at this position any more. After an error, nobody knows whether it was replaced
    [[nodiscard]] virtual Result<bool> replace(std::uint64_t position, const std::string& text) = 0;
    /// The longest text that the engine takes.
    [[nodiscard]] virtual std::size_t bytes_max() = 0;
};

}  // namespace anel
