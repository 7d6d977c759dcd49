#include "store/signing/note.hpp"

#include <openssl/evp.h>
#include <openssl/rand.h>

#include <algorithm>
#include <format>
#include <memory>
#include <span>

#include "common/base/assert.hpp"
#include "common/text/base64.hpp"
#include "common/text/lines.hpp"
#include "store/signing/tree.hpp"

namespace anel::signing {
namespace {

constexpr std::size_t key_bytes = 32;
constexpr std::size_t key_id_bytes = 4;
constexpr std::size_t key_name_bytes_max = 200;
constexpr std::size_t signature_bytes = 64;
constexpr std::string_view ed25519_type = "\x01";
constexpr std::string_view secret_prefix = "PRIVATE+KEY+";
constexpr std::string_view signature_prefix = "\xe2\x80\x94 ";  // an em dash

using CryptoKey = std::unique_ptr<EVP_PKEY, void (*)(EVP_PKEY*)>;
using CryptoContext = std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)>;

const unsigned char* octets(std::string_view bytes) { return reinterpret_cast<const unsigned char*>(bytes.data()); }
unsigned char* writable_octets(std::string& bytes) { return reinterpret_cast<unsigned char*>(bytes.data()); }

CryptoKey secret_of(std::string_view seed) {
    CryptoKey key{EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, octets(seed), seed.size()), EVP_PKEY_free};
    ANEL_ASSERT(key != nullptr);
    return key;
}

std::string public_half_of(std::string_view seed) {
    std::string bytes(key_bytes, '\0');
    std::size_t size = bytes.size();
    const int result = EVP_PKEY_get_raw_public_key(secret_of(seed).get(), writable_octets(bytes), &size);
    ANEL_ASSERT(result == 1);
    return bytes;
}

bool is_signature(std::string_view signature, std::string_view text, std::string_view public_half) {
    const CryptoKey key{EVP_PKEY_new_raw_public_key(EVP_PKEY_ED25519, nullptr, octets(public_half), public_half.size()),
                        EVP_PKEY_free};
    const CryptoContext context{EVP_MD_CTX_new(), EVP_MD_CTX_free};
    return key && context && EVP_DigestVerifyInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
           EVP_DigestVerify(context.get(), octets(signature), signature.size(), octets(text), text.size()) == 1;
}

bool is_key_name(std::string_view name) {
    const auto is_allowed = [](char letter) { return letter > ' ' && letter <= '~' && letter != '+'; };
    return !name.empty() && name.size() <= key_name_bytes_max && std::ranges::all_of(name, is_allowed);
}

struct KeyFields {
    std::string_view line;
    std::string_view name;
    std::string bytes;
};

/// Parses `NAME+ID+KEY`. The caller verifies the id by serializing the key again.
std::optional<KeyFields> key_fields(std::string_view text) {
    const auto line = trimmed(take_until('\n', text));
    auto rest = line;
    const auto name = take_until('+', rest);
    take_until('+', rest);
    const auto bytes = from_base64(rest);
    if (!text.empty() || !is_key_name(name) || !bytes || bytes->size() != 1 + key_bytes) return std::nullopt;
    return KeyFields{line, name, bytes->substr(1)};
}

}  // namespace

std::optional<std::string> from_base64(std::string_view text) {
    std::string bytes;
    if (!append_from_base64(bytes, text) || to_base64(bytes) != text) return std::nullopt;
    return bytes;
}

std::optional<std::string_view> note_text(std::string_view note) {
    const auto is_control = [](char letter) { return static_cast<unsigned char>(letter) < ' ' && letter != '\n'; };
    const auto end = note.rfind("\n\n");
    if (end == note.npos || !note.ends_with('\n') || std::ranges::any_of(note, is_control)) return std::nullopt;
    return note.substr(0, end + 1);
}

PublicKey::PublicKey(std::string_view name, std::string bytes) : name_{name}, bytes_{std::move(bytes)} {
    const auto hash = sha256({name_, "\n", ed25519_type, bytes_});
    id_.assign(reinterpret_cast<const char*>(hash.data()), key_id_bytes);
}

std::optional<PublicKey> PublicKey::parse(std::string_view text) {
    const auto fields = key_fields(text);
    if (!fields) return std::nullopt;
    PublicKey key{fields->name, fields->bytes};
    return key.text() == fields->line ? std::optional{std::move(key)} : std::nullopt;
}

std::string PublicKey::text() const { return text_with(bytes_); }

std::string PublicKey::text_with(const std::string& bytes) const {
    const auto* id = octets(id_);
    return std::format("{}+{:02x}{:02x}{:02x}{:02x}+{}", name_, id[0], id[1], id[2], id[3],
                       to_base64(std::string{ed25519_type} + bytes));
}

Result<std::string_view> PublicKey::open(std::string_view note) const {
    const auto no_note = failure(ErrorCode::malformed, "it is not in the format that anel sign writes");
    const auto signed_text = note_text(note);
    if (!signed_text) return no_note;
    bool is_signed = false;
    for (auto lines = note.substr(signed_text->size() + 1); !lines.empty();) {
        auto line = take_until('\n', lines);
        if (!line.starts_with(signature_prefix)) return no_note;
        line.remove_prefix(signature_prefix.size());
        const auto signer = take_until(' ', line);
        const auto bytes = from_base64(line);
        if (!bytes || bytes->size() <= key_id_bytes) return no_note;
        if (signer != name_ || !bytes->starts_with(id_)) continue;
        if (!is_signature(bytes->substr(key_id_bytes), *signed_text, bytes_)) {
            return failure(ErrorCode::malformed, "its signature is invalid");
        }
        is_signed = true;
    }
    if (!is_signed) return failure(ErrorCode::malformed, "it is not signed with this key");
    return *signed_text;
}

SigningKey::SigningKey(std::string_view name, std::string seed)
    : seed_{std::move(seed)}, public_{name, public_half_of(seed_)} {}

Result<SigningKey> SigningKey::make(std::string_view name) {
    if (!is_key_name(name)) {
        return failure(ErrorCode::bad_configuration,
                       std::format("invalid key name '{}': must be 1 to {} ASCII characters other than spaces and +, "
                                   "such as example.com/orders",
                                   name, key_name_bytes_max));
    }
    std::string seed(key_bytes, '\0');
    if (RAND_priv_bytes(writable_octets(seed), static_cast<int>(key_bytes)) != 1) {
        return failure(ErrorCode::io_failed, "the system's random number generator failed");
    }
    return SigningKey{name, std::move(seed)};
}

std::optional<SigningKey> SigningKey::parse(std::string_view text) {
    const auto fields = text.starts_with(secret_prefix) ? key_fields(text.substr(secret_prefix.size())) : std::nullopt;
    if (!fields) return std::nullopt;
    SigningKey key{fields->name, fields->bytes};
    return key.public_.text_with(key.seed_) == fields->line ? std::optional{std::move(key)} : std::nullopt;
}

std::string SigningKey::secret_text() const { return std::string{secret_prefix} + public_.text_with(seed_); }

std::string SigningKey::sign(std::string_view text) const {
    const auto key = secret_of(seed_);
    const CryptoContext context{EVP_MD_CTX_new(), EVP_MD_CTX_free};
    std::string signature(signature_bytes, '\0');
    std::size_t size = signature.size();
    const bool is_done =
        context && EVP_DigestSignInit(context.get(), nullptr, nullptr, nullptr, key.get()) == 1 &&
        EVP_DigestSign(context.get(), writable_octets(signature), &size, octets(text), text.size()) == 1;
    ANEL_ASSERT(is_done);
    return std::format("{}\n{}{} {}\n", text, signature_prefix, public_.name_, to_base64(public_.id_ + signature));
}

}  // namespace anel::signing
