// Helpers for versioned formats. Data from another version must never be reported as damaged, because trying to repair
// it would destroy it.
#pragma once

#include <cstdint>
#include <format>
#include <string>
#include <string_view>

#include "common/base/result.hpp"
#include "common/text/lines.hpp"

namespace anel {

/// Returns an `unsupported` error.
/// @param what  the name of the file or stream
/// @param known  the newest version that this release can read
[[nodiscard]] inline std::unexpected<Error> newer_format(std::string_view what, std::uint64_t found,
                                                         std::uint64_t known) {
    return failure(ErrorCode::unsupported,
                   std::format("{} is newer than this program (it has format version {}, and this one reads up to {})",
                               what, found, known),
                   "do not modify it; upgrade Anel");
}

/// Returns an `unsupported` error for a ledger that has to be migrated.
/// @param what  the name of the folder or stream
/// @param steps  how to migrate it
[[nodiscard]] inline std::unexpected<Error> older_format(std::string_view what, std::string steps) {
    return failure(ErrorCode::unsupported, std::format("{} was created by an older version of Anel", what),
                   std::move(steps));
}

/// A text format that is identified by its first line, such as "anel signer 1".
struct TextFormat {
    std::string_view name;
    std::uint64_t version = 0;

    /// Returns the header line, including its newline.
    [[nodiscard]] std::string first_line() const { return std::format("anel {} {}\n", name, version); }

    /// Consumes the first line of `text`, and returns whether it matches this format. Fails with `unsupported` if the
    /// version is newer.
    Result<bool> take_first_line(std::string_view& text, std::string_view what) const {
        auto line = take_until('\n', text);
        if (take_until(' ', line) != "anel" || take_until(' ', line) != name) return false;
        const auto found = parse_number(line).value_or(0);
        if (found > version) return newer_format(what, found, version);
        return found == version;
    }
};

}  // namespace anel
