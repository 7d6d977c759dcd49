// A small file of secrets that may be edited or replaced while a server runs.
#pragma once

#include <fcntl.h>
#include <string>
#include <utility>

#include "common/base/result.hpp"
#include "common/text/small_file.hpp"

namespace anel {

class ReloadedFile {
public:
    explicit ReloadedFile(std::string path) : path_{std::move(path)} {}

    /// Reads the whole file again, which takes only microseconds. We do not rely on the modification time, because it
    /// could miss a change.
    /// @return whether text() has changed
    bool reload();
    /// The result of the last reload(). The error is `bad_configuration` if the file is unreadable, is not a regular
    /// file, or exceeds 1 MiB.
    [[nodiscard]] const Result<std::string>& text() const { return text_; }
    [[nodiscard]] const std::string& path() const { return path_; }

private:
    std::string path_;
    Result<std::string> text_ = failure(ErrorCode::bad_configuration, "not read yet");
};

inline bool ReloadedFile::reload() {
    std::error_code ignored;
    auto text = std::filesystem::is_other(path_, ignored)
                    ? failure(ErrorCode::bad_configuration, path_ + " must be a regular file, because it is read again")
                    : read_small_file(path_, O_NONBLOCK);
    if (!text) text.error().code = ErrorCode::bad_configuration;
    return std::exchange(text_, text) != text;
}

}  // namespace anel
