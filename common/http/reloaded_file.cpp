#include "common/http/reloaded_file.hpp"

#include <fcntl.h>

#include <cerrno>

#include "common/files/files.hpp"

namespace anel {
namespace {

Result<std::string> read_small_file(const std::string& path) {
    constexpr std::uint64_t bytes_max = 1024 * 1024;
    const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK)};
    if (!file.valid()) return io_failure("read " + path, errno);
    const auto status = ANEL_TRY(status_of(file.get(), path));
    if (!status.is_regular || status.bytes > bytes_max)
        return failure(ErrorCode::bad_configuration, path + " must be a regular file of at most 1 MiB");
    std::string text(status.bytes, '\0');
    text.resize(ANEL_TRY(read_at(file.get(), std::as_writable_bytes(std::span{text}), 0, path)));
    return text;
}

}  // namespace

bool ReloadedFile::reload() {
    auto text = read_small_file(path_);
    if (!text) text.error().code = ErrorCode::bad_configuration;
    return std::exchange(text_, text) != text;
}

}  // namespace anel
