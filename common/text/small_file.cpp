#include "common/text/small_file.hpp"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <format>

#include "common/base/descriptor.hpp"
#include "common/text/encoding.hpp"

namespace anel {
namespace {

std::unexpected<Error> unreadable(std::string_view name) {
    return failure(ErrorCode::io_failed, std::format("cannot read {}: {}", name, std::strerror(errno)));
}

std::string tidied(std::string text) {
    std::size_t size = 0;
    for (std::size_t at = text.size() - without_utf8_mark(text).size(); at < text.size(); ++at) {
        if (text[at] != '\r') text[size++] = text[at];
        else if (text[at + 1] != '\n') text[size++] = '\n';
    }
    text.resize(std::string_view{text}.substr(0, size).find_last_not_of(" \t\n") + 1);
    if (!text.empty()) text += '\n';
    return text;
}

}  // namespace

Result<std::string> read_small_file(int file, std::string_view name, std::size_t bytes_max) {
    const auto too_large = [&] {
        return failure(ErrorCode::bad_configuration, std::format("{} is larger than {} bytes", name, bytes_max));
    };
    struct stat status{};
    if (::fstat(file, &status) != 0) return unreadable(name);
    if (S_ISREG(status.st_mode) && static_cast<std::size_t>(status.st_size) > bytes_max) return too_large();
    std::string bytes;
    std::array<char, 4096> part{};
    for (ssize_t got = 0; (got = ::read(file, part.data(), part.size())) != 0;) {
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return unreadable(name);
        if (bytes.size() + static_cast<std::size_t>(got) > bytes_max) return too_large();
        bytes.append(part.data(), static_cast<std::size_t>(got));
    }
    auto text = as_utf8(std::move(bytes), name);
    if (!text) return failure(ErrorCode::bad_configuration, text.error().cause);
    return tidied(std::move(*text));
}

Result<std::string> read_small_file(const std::filesystem::path& path, int flags, std::size_t bytes_max) {
    const Descriptor file{::open(path.c_str(), O_RDONLY | O_CLOEXEC | flags)};
    if (!file.valid()) return unreadable(path.string());
    return read_small_file(file.get(), path.string(), bytes_max);
}

}  // namespace anel
