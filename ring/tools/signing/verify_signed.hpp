// The parts of `anel verify` that need a public key.
#pragma once

#include <nlohmann/json.hpp>
#include <string>

#include "ring/services/signing/heads_audit.hpp"

namespace anel::command {

/// @param given  the key itself, or a file that has it   @return `bad_configuration`: it is neither
[[nodiscard]] Result<signing::PublicKey> public_key_from(const std::string& given);

[[nodiscard]] nlohmann::json heads_as_json(const signing::HeadsReport& report);

enum class ProofOutput { nothing, text, json };
/// Checks the proof in a file, or with "-" on standard input, and prints its message. @return the exit code
[[nodiscard]] int verify_proof(const std::string& file, const signing::PublicKey& key, ProofOutput output);
/// The same for the proof that a head continues the one in the file `old_head`.
[[nodiscard]] int verify_consistency(const std::string& file, const std::string& old_head,
                                     const signing::PublicKey& key, ProofOutput output);

}  // namespace anel::command
