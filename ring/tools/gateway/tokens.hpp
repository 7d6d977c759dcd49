// The bearer tokens of a gateway. Each line of their file is `NAME TOKEN`, and a line that begins with # is a comment.
// No error and no line of the log quotes the file, because any word in it may be a token.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "ring/services/http/reloaded_file.hpp"

namespace anel::command {

class Tokens {
public:
    /// @param name_bytes_max  what a client id has room for
    /// @return `bad_configuration` if the file cannot be read, has a bad line, or has no token
    [[nodiscard]] static Result<Tokens> load(const std::string& file, std::size_t name_bytes_max);

    /// Reads the file again, so a change counts at once. A bad line is logged and skipped, and the others still count.
    /// @return the name of this token; none if it is unknown. An error: the file cannot be read now.
    [[nodiscard]] Result<std::optional<std::string>> name_of(std::string_view token);
    [[nodiscard]] bool has_name(const std::string& name) const;

private:
    struct Entry {
        std::string name;
        std::string token;
    };

    Tokens(const std::string& file, std::size_t name_bytes_max) : file_{file}, name_bytes_max_{name_bytes_max} {}
    /// @return what is wrong with the file or its lines, if it has changed
    [[nodiscard]] std::vector<std::string> reload();
    [[nodiscard]] Result<Entry> parse_line(std::string_view line) const;

    ReloadedFile file_;
    std::size_t name_bytes_max_;
    std::vector<Entry> entries_;
};

}  // namespace anel::command
