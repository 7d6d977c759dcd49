// The last lines of output.txt, for the status page.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

struct OutputTail {
    std::uint64_t bytes = 0;         ///< the file size, or 0 if the file does not exist
    std::vector<std::string> lines;  ///< complete lines, oldest first; long lines are truncated
};
/// Reads only as much as these lines need, and at most the last MiB.
[[nodiscard]] OutputTail read_output_tail(const std::string& path, std::size_t lines_max);
/// Truncates long text to a few hundred bytes, followed by an ellipsis.
[[nodiscard]] std::string truncated_for_page(std::string_view text);
/// Returns the first lines of a text, each like truncated_for_page().
[[nodiscard]] std::vector<std::string> lines_for_page(std::string_view text, std::size_t lines_max = SIZE_MAX);

}  // namespace anel
