// Signed notes with Ed25519, as c2sp.org/signed-note specifies them. Keys are written as Go's package sumdb/note does.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/result.hpp"

namespace anel::signing {

[[nodiscard]] std::string to_base64(std::string_view bytes);
/// Accepts only what to_base64() writes, so that a value has one spelling.
[[nodiscard]] std::optional<std::string> from_base64(std::string_view text);

/// The text of a note, whoever has signed it; none: it is no note.
[[nodiscard]] std::optional<std::string_view> note_text(std::string_view note);

class PublicKey {
public:
    /// Reads `NAME+ID+KEY`, with or without a line feed.
    [[nodiscard]] static std::optional<PublicKey> parse(std::string_view text);

    [[nodiscard]] std::string text() const;
    [[nodiscard]] const std::string& name() const { return name_; }
    /// The text of a note that this key has signed. Signatures of other keys are ignored. `malformed`: there is none
    /// of this key, or a wrong one.
    [[nodiscard]] Result<std::string_view> open(std::string_view note) const;

private:
    friend class SigningKey;
    PublicKey(std::string_view name, std::string bytes);
    /// The same form serves for the secret half.
    [[nodiscard]] std::string text_with(const std::string& bytes) const;

    std::string name_;
    std::string bytes_;
    std::string id_;  ///< four bytes, with which its signatures begin
};

class SigningKey {
public:
    /// A new random key. `bad_configuration`: a key cannot have this name. `io_failed`: the system has no randomness.
    [[nodiscard]] static Result<SigningKey> make(std::string_view name);
    /// Reads `PRIVATE+KEY+NAME+ID+KEY`, with or without a line feed.
    [[nodiscard]] static std::optional<SigningKey> parse(std::string_view text);

    [[nodiscard]] std::string secret_text() const;
    [[nodiscard]] const PublicKey& public_key() const { return public_; }
    /// The note with this text, which ends in a line feed. The same text always gives the same note.
    [[nodiscard]] std::string sign(std::string_view text) const;

private:
    SigningKey(std::string_view name, std::string seed);

    std::string seed_;
    PublicKey public_;
};

}  // namespace anel::signing
