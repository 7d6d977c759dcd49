// The rule for a port that accepts messages without knowing their sender: a gateway without tokens, or a PULL port.
#pragma once

#include <fmt/format.h>

#include <string>

#include "common/base/result.hpp"
#include "common/os/address.hpp"

namespace anel::command {

/// Fails with `bad_configuration` if the port would let somebody write who cannot write to the ring directly.
/// @param bind  a numeric host, `*` or `localhost`
[[nodiscard]] inline Result<void> check_lends_nothing(const std::string& bind, const std::string& key_file,
                                                      const char* hint) {
    if (listens_on_network(bind)) {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("a port on {} would let anybody on the network write", bind), hint);
    }
    if (key_file.empty()) return {};
    return failure(ErrorCode::bad_configuration,
                   fmt::format("every user of this machine could write with the key {}", key_file), hint);
}

}  // namespace anel::command
