// The bearer tokens of a gateway. Each line of the token file is `NAME TOKEN`, and a line that begins with # is a
// comment. Errors and log messages never quote the file, because any word in it may be a token.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/http/reloaded_file.hpp"

namespace anel::command {

class Tokens {
public:
    /// Fails with `bad_configuration` if the file is unreadable, contains an invalid line, or has no tokens.
    /// @param name_bytes_max  the longest name that fits in a client id
    static Result<Tokens> load(const std::string& file, std::size_t name_bytes_max);

    /// Returns the token's name, or nullopt if it is unknown. Reloads the file, so changes apply immediately. Invalid
    /// lines are logged and skipped. Fails if the file is unreadable.
    Result<std::optional<std::string>> name_of(std::string_view token);
    [[nodiscard]] bool has_name(const std::string& name) const;

private:
    struct Entry {
        std::string name;
        std::string token;
    };

    Tokens(const std::string& file, std::size_t name_bytes_max) : file_{file}, name_bytes_max_{name_bytes_max} {}
    /// Reloads the file if it has changed, and returns any errors found while doing so.
    [[nodiscard]] std::vector<std::string> reload();
    Result<Entry> parse_line(std::string_view line) const;

    ReloadedFile file_;
    std::size_t name_bytes_max_;
    std::vector<Entry> entries_;
};

}  // namespace anel::command
