// Reads the text of output.txt, in either format. Pure: bytes go in, messages and rounds come out.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

namespace anel::command {

inline constexpr std::string_view round_separator = "########################################################";

struct ShownMessage {
    std::uint64_t container = 0;
    std::string text;       ///< as the file has it, with its escapes
    std::string json_line;  ///< the whole line, if the file is jsonl; else empty
};
struct RoundEnded {};
/// A line of blanks after a power cut, or a line that belongs to no format.
struct OtherLine {};
using Shown = std::variant<ShownMessage, RoundEnded, OtherLine>;

class OutputReader {
public:
    /// Reads one whole line, without its line feed. None: it is the first half of a message.
    std::optional<Shown> line(std::string_view text);
    /// Only for jsonl: the last line began a new round.
    [[nodiscard]] bool began_round() const { return began_round_; }

private:
    std::optional<std::uint64_t> container_;
    std::optional<std::uint64_t> round_;
    bool began_round_ = false;
};

/// Cuts a stream of bytes into lines. Keeps an unfinished line until its rest comes.
class LineCutter {
public:
    template <class Each>
    void add(std::string_view bytes, Each each) {
        while (!bytes.empty()) {
            const auto end = bytes.find('\n');
            if (end == std::string_view::npos) {
                rest_.append(bytes);
                return;
            }
            if (rest_.empty()) {
                each(bytes.substr(0, end));
            } else {
                rest_.append(bytes.substr(0, end));
                each(std::string_view{rest_});
                rest_.clear();
            }
            bytes.remove_prefix(end + 1);
        }
    }
    [[nodiscard]] bool inside_line() const { return !rest_.empty(); }
    void clear() { rest_.clear(); }

private:
    std::string rest_;
};

}  // namespace anel::command
