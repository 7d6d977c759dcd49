// What all formats with a version have in common: how the version is written in text, and what a person is told about
// data of a later release. Such data is never called damaged, because the cures for damage would destroy it.
#pragma once

#include <fmt/format.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "common/lines.hpp"
#include "common/result.hpp"

namespace anel {

/// The error `unsupported`. @param what  the file or the stream   @param known  the newest version that we read
[[nodiscard]] inline tl::unexpected<Error> newer_format(std::string_view what, std::uint64_t found,
                                                        std::uint64_t known) {
    return failure(ErrorCode::unsupported,
                   fmt::format("{} is newer than this program (it has format version {}, and this one reads up to {})",
                               what, found, known),
                   "leave it as it is, and upgrade Anel");
}

/// A format of text, whose first line names it: "anel signer 1".
struct TextFormat {
    std::string_view name;
    std::uint64_t version = 0;

    /// With its line feed.
    [[nodiscard]] std::string first_line() const { return fmt::format("anel {} {}\n", name, version); }

    /// Removes the first line of `text`. @return false: it is no text of this format. `unsupported`: a newer one is.
    [[nodiscard]] Result<bool> take_first_line(std::string_view& text, std::string_view what) const {
        auto line = take_until('\n', text);
        if (take_until(' ', line) != "anel" || take_until(' ', line) != name) return false;
        const auto found = parse_number(line).value_or(0);
        if (found > version) return newer_format(what, found, version);
        return found == version;
    }
};

}  // namespace anel
