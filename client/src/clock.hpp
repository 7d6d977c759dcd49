// The client library's clock. Only the I/O layer reads it; the session logic takes the time as an argument.
#pragma once

#include <chrono>

#include "common/instant.hpp"

namespace anel::client {

[[nodiscard]] inline Instant now() {
    return Instant{std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())};
}

}  // namespace anel::client
