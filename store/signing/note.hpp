// Ed25519 signed notes, as specified by c2sp.org/signed-note. Keys use the format of Go's sumdb/note package.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.hpp"
#include "common/text/base64.hpp"

namespace anel::signing {

/// Accepts only the canonical encoding that to_base64() produces.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

/// Returns a note's text without verifying it, or nullopt if the note is malformed.
[[nodiscard]] std::optional<std::string_view> note_text(std::string_view note);

class PublicKey {
public:
    /// Reads `NAME+ID+KEY`, with or without a line feed.
    [[nodiscard]] static std::optional<PublicKey> parse(std::string_view text);

    [[nodiscard]] std::string text() const;
    [[nodiscard]] const std::string& name() const { return name_; }
    /// Verifies a note and returns its text. Signatures by other keys are ignored. Fails with `malformed` if this key's
    /// signature is missing or invalid.
    Result<std::string_view> open(std::string_view note) const;

private:
    friend class SigningKey;
    PublicKey(std::string_view name, std::string bytes);
    /// Formats `bytes` as `NAME+ID+KEY`. This is used for both public and secret keys.
    [[nodiscard]] std::string text_with(const std::string& bytes) const;

    std::string name_;
    std::string bytes_;
    std::string id_;  ///< the four-byte prefix of this key's signatures
};

class SigningKey {
public:
    /// Generates a key. Fails with `bad_configuration` for an invalid name, or `io_failed` if no randomness is
    /// available.
    static Result<SigningKey> make(std::string_view name);
    /// Reads `PRIVATE+KEY+NAME+ID+KEY`, with or without a line feed.
    [[nodiscard]] static std::optional<SigningKey> parse(std::string_view text);

    [[nodiscard]] std::string secret_text() const;
    [[nodiscard]] const PublicKey& public_key() const { return public_; }
    /// Signs the text, which must end in a line feed. Signing is deterministic.
    [[nodiscard]] std::string sign(std::string_view text) const;

private:
    SigningKey(std::string_view name, std::string seed);

    std::string seed_;
    PublicKey public_;
};

}  // namespace anel::signing
