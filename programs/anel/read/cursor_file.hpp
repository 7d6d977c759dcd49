// A file that stores a reader's cursor from one run to the next, as a single line.
#pragma once

#include <filesystem>

#include "common/files/io/file.hpp"
#include "common/reading/source.hpp"

namespace anel::command {

/// Only one process can use the file at a time, because two would print the same messages.
class CursorFile {
public:
    /// Fails with `bad_configuration` if the file is unreadable, does not contain a cursor, or is in use.
    static Result<CursorFile> open(std::filesystem::path path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// The cursor read by open(), or nullopt if the file was missing or empty.
    [[nodiscard]] const std::optional<Cursor>& found() const { return found_; }
    /// Replaces the file atomically. After a crash or power loss, it contains this cursor or an earlier one. Fails with
    /// `io_failed`.
    Result<void> save(const Cursor& cursor);

private:
    std::filesystem::path path_;
    File locked_;  ///< the current file; invalid if it does not exist yet
    std::optional<Cursor> found_;
};

}  // namespace anel::command
