// The keys that nodes use to authenticate each other. A node generates a new pair each time it starts, and publishes
// the public key in the registry.
#pragma once

#include <zmq.h>

#include <array>
#include <string>

#include "common/base/result.hpp"

namespace anel {

/// Both keys are Z85-encoded strings of 40 characters.
struct KeyPair {
    std::string public_key;
    std::string secret;  ///< never leaves this process
    friend bool operator==(const KeyPair&, const KeyPair&) = default;
};

/// Fails with `bad_configuration` if libzmq was built without CURVE.
inline Result<KeyPair> new_key_pair() {
    constexpr std::size_t text_bytes = 41;
    std::array<char, text_bytes> public_key{};
    std::array<char, text_bytes> secret{};
    if (zmq_curve_keypair(public_key.data(), secret.data()) == 0) return KeyPair{public_key.data(), secret.data()};
    return failure(ErrorCode::bad_configuration,
                   "this libzmq has no CURVE support, which nodes need to authenticate each other",
                   "install a libzmq built with libsodium");
}

}  // namespace anel
