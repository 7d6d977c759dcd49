// `anel export --heads`: copies the files of a period, and the signed heads that an audit of them needs.
#pragma once

#include <filesystem>

#include "common/reading/source.hpp"

namespace anel::command {

struct ExcerptRequest {
    std::filesystem::path folder;  ///< a data folder or a backup
    std::filesystem::path heads;
    std::filesystem::path target;  ///< must be new or empty
    Search period;
};

/// Creates the excerpt, checks it against its heads, and prints what it holds. Returns the exit code.
[[nodiscard]] int export_excerpt(const ExcerptRequest& request);

}  // namespace anel::command
