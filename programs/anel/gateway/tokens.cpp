#include "programs/anel/gateway/tokens.hpp"

#include <algorithm>
#include <format>

#include "common/http/message.hpp"
#include "common/os/log.hpp"
#include "common/protocol/certificate.hpp"
#include "common/text/lines.hpp"

namespace anel::command {

Result<Tokens> Tokens::load(const std::string& file, std::size_t name_bytes_max) {
    Tokens tokens{file, name_bytes_max};
    if (const auto errors = tokens.reload(); !errors.empty()) return failure(ErrorCode::bad_configuration, errors[0]);
    if (tokens.entries_.empty())
        return failure(ErrorCode::bad_configuration, file + " has no access token", "add a line NAME TOKEN");
    return tokens;
}

Result<std::optional<std::string>> Tokens::name_of(std::string_view token) {
    for (const auto& error : reload()) log_warning("{}", error);
    if (!file_.text()) return std::unexpected{file_.text().error()};
    for (const auto& entry : entries_) {
        if (same_token(entry.token, token)) return entry.name;
    }
    return std::nullopt;
}

bool Tokens::has_name(const std::string& name) const {
    return std::ranges::find(entries_, name, &Entry::name) != entries_.end();
}

std::vector<std::string> Tokens::reload() {
    if (!file_.reload()) return {};
    entries_.clear();
    if (!file_.text()) return {file_.text().error().message()};
    std::vector<std::string> errors;
    std::string_view text = *file_.text();
    for (int number = 1; !text.empty(); ++number) {
        const auto line = trimmed(take_until('\n', text));
        if (line.empty() || line.starts_with('#')) continue;
        if (auto entry = parse_line(line)) entries_.push_back(std::move(*entry));
        else errors.push_back(std::format("{}, line {}: {}", file_.path(), number, entry.error().cause));
    }
    return errors;
}

Result<Tokens::Entry> Tokens::parse_line(std::string_view line) const {
    constexpr std::size_t token_bytes_min = 16;
    const auto bad = [](std::string why) { return failure(ErrorCode::bad_configuration, std::move(why)); };
    const auto name = line.substr(0, line.find_first_of(blanks));
    const auto token = trimmed(line.substr(name.size()));
    if (token.empty() || std::ranges::any_of(token, [](char byte) { return byte <= ' ' || byte > '~'; }))
        return bad("expected NAME TOKEN, both in ASCII and without spaces");
    if (!is_client_name(name) || name.size() > name_bytes_max_)
        return bad(
            std::format("a name must consist of 1 to {} letters, digits and ._-, and begin with a letter or digit",
                        name_bytes_max_));
    if (token.size() < token_bytes_min)
        return bad(std::format("a token needs at least {} characters; generate one with openssl rand -hex 16",
                               token_bytes_min));
    if (std::ranges::find(entries_, token, &Entry::token) != entries_.end())
        return bad("an earlier line has the same token");
    return Entry{std::string{name}, std::string{token}};
}

}  // namespace anel::command
