// The parts of `anel verify` that need a public key.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "ring/features/signing/heads_audit.hpp"

namespace anel::command {

/// Accepts either a key or the path of a key file. Fails with `bad_configuration` otherwise.
[[nodiscard]] Result<signing::PublicKey> public_key_from(const std::string& given);

[[nodiscard]] nlohmann::json heads_as_json(const signing::HeadsReport& report);

enum class ProofOutput { nothing, text, json };
/// Verifies the proof in a file, or on standard input for "-", and prints its message. Returns the exit code.
[[nodiscard]] int verify_proof(const std::string& file, const signing::PublicKey& key, ProofOutput output);
/// Like verify_proof(), but verifies a consistency proof, which shows that a newer signed head extends the head stored
/// in the file `old_head`.
[[nodiscard]] int verify_consistency(const std::string& file, const std::string& old_head,
                                     const signing::PublicKey& key, ProofOutput output);

}  // namespace anel::command
