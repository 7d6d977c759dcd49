#include "common/os/systemd.hpp"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>
#include <format>
#include <numeric>
#include <string_view>

#include "common/base/descriptor.hpp"
#include "common/base/print_error.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

std::string_view variable(const char* name) {
    const char* value = std::getenv(name);
    return value == nullptr ? "" : value;
}

}  // namespace

std::vector<int> activated_sockets() {
    if (parse_number<pid_t>(variable("LISTEN_PID")) != ::getpid()) return {};
    std::vector<int> sockets(parse_number<std::uint16_t>(variable("LISTEN_FDS")).value_or(0));
    std::iota(sockets.begin(), sockets.end(), STDERR_FILENO + 1);
    return sockets;
}

void notify_ready() {
    const auto path = variable("NOTIFY_SOCKET");
    sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
    if (path.empty() || path.size() >= sizeof address.sun_path) return;
    path.copy(address.sun_path, path.size());
    if (path.starts_with('@')) address.sun_path[0] = '\0';  // an abstract socket
    const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
    const Descriptor socket{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
    constexpr std::string_view ready = "READY=1";
    if (::sendto(socket.get(), ready.data(), ready.size(), 0, reinterpret_cast<const sockaddr*>(&address), size) < 0)
        print_error("cannot report readiness to NOTIFY_SOCKET={}: {}\n", path, std::strerror(errno));
}

bool logs_to_journal() {
    struct stat status{};
    return ::fstat(STDERR_FILENO, &status) == 0 &&
           variable("JOURNAL_STREAM") == std::format("{}:{}", status.st_dev, status.st_ino);
}

}  // namespace anel
