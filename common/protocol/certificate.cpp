#include "common/protocol/certificate.hpp"

#include <algorithm>
#include <format>
#include <optional>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/lines.hpp"
#include "common/text/small_file.hpp"

namespace anel {
namespace {

constexpr std::size_t key_characters = 40;
constexpr std::size_t name_characters_max = 40;
constexpr std::string_view letters_and_digits = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";

std::unexpected<Error> malformed(std::string text) { return failure(ErrorCode::malformed, std::move(text)); }

/// Returns true if the text contains only letters, digits and characters from `others`.
bool has_only(std::string_view text, std::string_view others) {
    return std::all_of(text.begin(), text.end(), [&](char one) {
        return letters_and_digits.find(one) != std::string_view::npos || others.find(one) != std::string_view::npos;
    });
}

/// Splits a comma-separated list. Always returns at least one element.
std::vector<std::string> split(std::string_view list) {
    std::vector<std::string> values;
    do {
        values.emplace_back(trimmed(take_until(',', list)));
    } while (!list.empty());
    return values;
}

/// Strips the quotes around a value. They are optional, because CZMQ writes them but pyzmq does not. Returns nullopt if
/// the closing quote is missing.
std::optional<std::string_view> without_quotes(std::string_view value) {
    if (value.empty() || (value.front() != '"' && value.front() != '\'')) return value;
    if (value.size() < 2 || value.back() != value.front()) return std::nullopt;
    return value.substr(1, value.size() - 2);
}

/// Parses one `name = value` line. Returns an error message, or an empty string on success.
std::string read_entry(std::string_view section, std::string_view line, Certificate& certificate) {
    const auto equals = line.find('=');
    const auto name = trimmed(line.substr(0, equals));
    const auto value =
        equals == std::string_view::npos ? std::nullopt : without_quotes(trimmed(line.substr(equals + 1)));
    if (name.empty() || !value) return "expected NAME = \"VALUE\"";
    if (section == "metadata") {
        const bool added = certificate.metadata.emplace(name, *value).second;
        return added ? "" : std::format("{} appears twice", name);
    }
    if (section != "curve" || (name != "public-key" && name != "secret-key")) {
        return "a field must be under metadata, or be public-key or secret-key under curve";
    }
    auto& key = name == "public-key" ? certificate.public_key : certificate.secret_key;
    if (!key.empty()) return std::format("{} appears twice", name);
    if (!is_key(*value)) return std::format("{} must be a Z85 key of {} characters", name, key_characters);
    key = *value;
    return {};
}

}  // namespace

bool is_key(std::string_view text) {
    return text.size() == key_characters && has_only(text, ".-:+=^!/*?&<>()[]{}@%$#");
}

Result<Certificate> parse_certificate(std::string_view text) {
    Certificate certificate;
    std::string_view section;
    for (int number = 1; !text.empty(); ++number) {
        const auto line = take_until('\n', text);
        const auto content = trimmed(line);
        if (content.empty() || content.front() == '#') continue;
        if (blanks.find(line.front()) == std::string_view::npos) {
            // Reject unknown section names. Otherwise, if the user forgot to indent `rights = "read"`, we would mistake
            // that line for a section name and ignore it.
            if (content != "metadata" && content != "curve")
                return malformed(std::format(
                    "line {}: expected the section name metadata or curve; NAME = \"VALUE\" lines must be indented",
                    number));
            section = content;
        } else if (const auto wrong = read_entry(section, content, certificate); !wrong.empty()) {
            return malformed(std::format("line {}: {}", number, wrong));
        }
    }
    if (certificate.public_key.empty()) return malformed("it has no public-key");
    return certificate;
}

Result<Certificate> read_certificate(const std::filesystem::path& file) {
    return parse_key_file(ANEL_TRY(read_small_file(file)), file);
}

Result<Certificate> parse_key_file(std::string_view text, const std::filesystem::path& file) {
    return parse_certificate(text).transform_error([&](Error error) {
        error.cause = std::format("{} is not a key file: {}", file.string(), error.cause);
        return error;
    });
}

std::string text_of(const Certificate& certificate) {
    std::string text = certificate.secret_key.empty() ? "# A public key of Anel: it is safe to share.\n"
                                                      : "# A secret key of Anel: keep this file to yourself.\n";
    text += "metadata\n";
    for (const auto& [name, value] : certificate.metadata) {
        ANEL_ASSERT(value.find_first_of("\"\r\n") == std::string::npos);
        text += std::format("    {} = \"{}\"\n", name, value);
    }
    text += std::format("curve\n    public-key = \"{}\"\n", certificate.public_key);
    if (!certificate.secret_key.empty()) text += std::format("    secret-key = \"{}\"\n", certificate.secret_key);
    return text;
}

bool is_client_name(std::string_view name) {
    return !name.empty() && name.size() <= name_characters_max && has_only(name.substr(0, 1), "") &&
           has_only(name, "._-");
}

bool ClientRights::may_use(std::string_view client_id) const {
    return std::any_of(ids.begin(), ids.end(), [&](std::string_view id) {
        return id.ends_with('*') ? client_id.starts_with(id.substr(0, id.size() - 1)) : client_id == id;
    });
}

Result<ClientRights> rights_of(const Certificate& certificate, std::string_view name) {
    ClientRights rights{{std::string{name}, std::format("{}/*", name)}};
    const auto& metadata = certificate.metadata;
    if (const auto ids = metadata.find("ids"); ids != metadata.end()) {
        rights.ids = split(ids->second);
        for (const auto& id : rights.ids) {
            if (!id.empty() && id.size() <= limits::client_id_bytes_max && id.find('*') >= id.size() - 1) continue;
            return malformed(std::format(
                "ids '{}': expected client ids of 1 to {} bytes, separated by commas; a * is allowed only at the end "
                "of an id",
                ids->second, limits::client_id_bytes_max));
        }
    }
    if (const auto wanted = metadata.find("rights"); wanted != metadata.end()) {
        rights.push = rights.read = false;
        for (const auto& right : split(wanted->second)) {
            if (right != "push" && right != "read") {
                return malformed(
                    std::format("rights '{}': must be push, read, or both, separated by a comma", wanted->second));
            }
            (right == "push" ? rights.push : rights.read) = true;
        }
    }
    // All of a key's wildcard ids must share one prefix, such as "alice/". Each prefix (called a family) gets its own
    // session quota in may_add_session(), so a key that could use many prefixes could fill the session table.
    std::string family;
    for (const auto& id : rights.ids) {
        if (!rights.push || !id.ends_with('*')) continue;
        const auto slash = id.find('/');
        if (family.empty() && slash != std::string::npos) family = id.substr(0, slash + 1);
        if (!family.empty() && id.starts_with(family)) continue;
        return malformed(
            std::format("ids '{}': this wildcard is too broad, so one key could use up all sessions. A * is allowed "
                        "only after a /, as in "
                        "'{}/*', and all ids with a * must share the prefix before the first /",
                        id, name));
    }
    if (const auto rate = metadata.find("rate"); rate != metadata.end()) {
        const auto& text = rate->second;
        rights.rate = parse_number(text).value_or(0);
        if (rights.rate < rate_min) {
            return malformed(
                std::format("rate '{}': must be a whole number of bytes per second, at least {}", text, rate_min));
        }
    }
    return rights;
}

}  // namespace anel
