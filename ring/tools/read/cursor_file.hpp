// A file that stores a reader's cursor from one run to the next, as a single line.
#pragma once

#include <filesystem>

#include "common/descriptor.hpp"
#include "common/reading/source.hpp"

namespace anel::command {

/// One process at a time may use it, because two would both show the same messages.
class CursorFile {
public:
    /// `bad_configuration`: it cannot be read, has something else than a cursor, or another process uses it.
    [[nodiscard]] static Result<CursorFile> open(std::filesystem::path path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// What it had when it was opened; none: there was no such file, or it was empty.
    [[nodiscard]] const std::optional<Cursor>& found() const { return found_; }
    /// Replaces the file. After a crash or a power cut it has this cursor or an earlier one. `io_failed`.
    [[nodiscard]] Result<void> save(const Cursor& cursor);

private:
    std::filesystem::path path_;
    Descriptor locked_;  ///< the file that has the name now; invalid: there is none yet
    std::optional<Cursor> found_;
};

}  // namespace anel::command
