// Keys with which nodes authenticate each other. Each incarnation of a node makes a pair, and puts the public half in
// the register.
#pragma once

#include <zmq.h>

#include <array>
#include <string>

#include "common/result.hpp"

namespace anel {

/// Both halves as ZeroMQ writes them in text (Z85): 40 characters without blanks.
struct KeyPair {
    std::string public_key;  ///< the public half
    std::string secret;      ///< never leaves this process
    friend bool operator==(const KeyPair&, const KeyPair&) = default;
};

[[nodiscard]] inline Result<KeyPair> new_key_pair() {
    constexpr std::size_t text_bytes = 41;
    std::array<char, text_bytes> public_key{};
    std::array<char, text_bytes> secret{};
    if (zmq_curve_keypair(public_key.data(), secret.data()) == 0) return KeyPair{public_key.data(), secret.data()};
    return failure(ErrorCode::bad_configuration, "this libzmq has no CURVE, by which nodes know each other",
                   "install one that was built with libsodium");
}

}  // namespace anel
