#include "common/http/reloaded_file.hpp"

#include <fcntl.h>

#include <utility>

#include "common/text/small_file.hpp"

namespace anel {

bool ReloadedFile::reload() {
    std::error_code ignored;
    auto text = std::filesystem::is_other(path_, ignored)
                    ? failure(ErrorCode::bad_configuration, path_ + " must be a regular file, because it is read again")
                    : read_small_file(path_, O_NONBLOCK);
    if (!text) text.error().code = ErrorCode::bad_configuration;
    return std::exchange(text_, text) != text;
}

}  // namespace anel
