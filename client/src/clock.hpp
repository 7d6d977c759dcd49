// The clock of the client library. Only the parts that have sockets read it.
#pragma once

#include <chrono>

#include "common/instant.hpp"

namespace anel::client {

[[nodiscard]] inline Instant now() {
    return Instant{std::chrono::duration_cast<Duration>(std::chrono::steady_clock::now().time_since_epoch())};
}

}  // namespace anel::client
