// Finds the lines of the output that a filter may pass, without parsing or decoding them.
//
// Every encoding of a payload keeps its printable ASCII as it is, with three exceptions: `"`, `\` and `/` may get a
// backslash, a JSON encoder may write any character as `\u00XX`, and a payload may be in base64. So a match needs the
// pattern's runs of other printable ASCII in its line, unless that line has such an escape or base64. Any other printable
// character is either there as it is, or as its JSON escape.
#pragma once

#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/text/text_scan.hpp"

namespace anel {

class Prefilter {
public:
    /// Requires the payload to contain this text, before or after its JSON escapes are decoded.
    void require(std::string_view text, bool ignores_case);
    void require_one_of(const std::set<std::string, std::less<>>& texts);

    /// Starts on whole lines of the output, which must stay valid while next() is used.
    void start(std::string_view output);
    /// Returns a byte of the first line from `line` on that may pass, or else the end of the output. `line` must never
    /// move back.
    [[nodiscard]] const char* next(const char* line);

private:
    /// Remembers where something occurs next, so that no text is searched twice for it.
    struct Hit {
        std::optional<std::size_t> offset;
        std::size_t from(std::size_t begin, std::size_t end, const auto& find);
    };
    struct Run {
        Needle needle;
        Hit hit{};
    };
    using Alternatives = std::vector<Run>;

    void require_character(std::string_view character, bool ignores_case);
    [[nodiscard]] Run run_of(std::string_view text, bool ignores_case);
    [[nodiscard]] std::size_t find_run(Run& run, std::size_t begin) const;
    [[nodiscard]] std::size_t find_all_runs(std::size_t line);
    [[nodiscard]] std::size_t find_escape(std::size_t begin) const;

    std::vector<Alternatives> required_;
    std::bitset<128> characters_;  ///< those of the runs, in lower case
    std::string_view output_;
    Run base64_{Needle{R"("message_base64":)"}};
    Hit escape_;
    Hit all_runs_;
};

}  // namespace anel
