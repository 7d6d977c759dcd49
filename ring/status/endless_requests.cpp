#include "ring/status/endless_requests.hpp"

#include <linux/tcp.h>  // not netinet/tcp.h, whose tcp_info has fewer fields
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cstdlib>
#include <filesystem>
#include <utility>

#include "ring/transport/sockets.hpp"

namespace anel {
namespace {

constexpr std::uint64_t request_bytes_max = 65'536;  ///< with all headers

/// Whether the empty line that ends a request waits to be read.
bool is_complete(int descriptor) {
    std::array<char, 8192> unread{};
    const auto got = recv(descriptor, unread.data(), unread.size(), MSG_PEEK | MSG_DONTWAIT);
    return got > 0 && std::string_view{unread.data(), static_cast<std::size_t>(got)}.ends_with("\r\n\r\n");
}

template <class Value>
bool read_option(int descriptor, int level, int name, Value& value) {
    socklen_t length = sizeof value;
    return getsockopt(descriptor, level, name, &value, &length) == 0;
}

}  // namespace

void EndlessRequests::end(bool crowded) {
    const std::lock_guard lock{mutex_};
    auto complete_before = std::exchange(complete_, {});
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator{"/proc/self/fd", error}) {
        const int descriptor = std::atoi(entry.path().filename().c_str());
        int listens = 0;
        tcp_info info{};
        std::uint64_t socket = 0;
        if (local_port(descriptor) != port_) continue;
        if (!read_option(descriptor, SOL_SOCKET, SO_ACCEPTCONN, listens) || listens != 0) continue;
        if (!read_option(descriptor, IPPROTO_TCP, TCP_INFO, info)) continue;
        if (!read_option(descriptor, SOL_SOCKET, SO_COOKIE, socket)) continue;
        const std::uint64_t received = info.tcpi_bytes_received;
        const bool complete = received > 0 && (complete_before[socket] == received || is_complete(descriptor));
        if (complete) complete_[socket] = received;
        // The times are in milliseconds before now.
        const bool says_more =
            !complete && (info.tcpi_data_segs_out == 0 || info.tcpi_last_data_recv < info.tcpi_last_data_sent);
        if (received > request_bytes_max || (crowded && says_more)) cut_connection(descriptor, port_);
    }
}

}  // namespace anel
