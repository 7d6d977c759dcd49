// A small string that the engine stores alongside a ledger's log, updated by compare-and-set. Unlike log entries, it
// never expires.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>

#include "common/base/result.hpp"

namespace anel {

/// Not thread-safe. Calls block for at most a few seconds.
/// All functions can fail with `unreachable` if the engine does not respond or rejects the request.
class SharedValue {
public:
    struct Versioned {
        std::uint64_t position = 0;  ///< changes with each replace(); 0 if there is no value yet
        std::string text{};
    };

    SharedValue() = default;
    SharedValue(const SharedValue&) = delete;
    SharedValue& operator=(const SharedValue&) = delete;
    virtual ~SharedValue() = default;

    /// The result may be stale. Only a successful replace() proves that it was current.
    virtual Result<Versioned> read() = 0;
    /// Returns false if the value has changed since `position`. After an error, the outcome is unknown.
    virtual Result<bool> replace(std::uint64_t position, const std::string& text) = 0;
    /// The maximum size of the value.
    [[nodiscard]] virtual std::size_t bytes_max() = 0;
};

}  // namespace anel
