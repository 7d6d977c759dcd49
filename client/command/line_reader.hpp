// Reads lines as they come: all that one read(2) brings, and no line is held back.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

namespace anel::command {

/// Reads lines from a descriptor, which somebody else owns.
class LineReader {
public:
    /// @param ends  called now and then; true: stop waiting, and leave unread what comes later
    LineReader(int file, std::function<bool()> ends) : file_{file}, ends_{std::move(ends)} {}

    /// Waits until there is at least one line. @return whole lines without their line feeds, valid until the next call.
    /// The last line of the file may have had none. Empty: the file has ended, it cannot be read, or `ends` was true.
    [[nodiscard]] std::span<const std::string_view> next();
    /// Why the file could not be read to its end, if that is so.
    [[nodiscard]] std::error_code error() const { return error_; }

private:
    [[nodiscard]] bool wait() const;

    int file_;
    std::function<bool()> ends_;
    std::error_code error_;
    std::string buffer_;
    std::size_t given_ = 0;  ///< how many bytes at its front were returned by the last call
    std::vector<std::string_view> lines_;
};

}  // namespace anel::command
