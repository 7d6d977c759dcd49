// A file that keeps a reader's place from one run to the next. It has one line: the cursor.
#pragma once

#include <filesystem>

#include "common/reading/source.hpp"

namespace anel::command {

/// None: there is no such file, or it is empty. `bad_configuration`: it cannot be read, or has something else.
[[nodiscard]] Result<std::optional<Cursor>> read_cursor_file(const std::filesystem::path& path);

/// Replaces the file. After a crash or a power cut it has this cursor or an earlier one. `io_failed`.
[[nodiscard]] Result<void> write_cursor_file(const std::filesystem::path& path, const Cursor& cursor);

}  // namespace anel::command
