#include "ring/status/endless_requests.hpp"

#include <linux/tcp.h>  // not netinet/tcp.h, whose tcp_info has fewer fields
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <filesystem>

#include "ring/transport/sockets.hpp"

namespace anel {
namespace {

constexpr std::uint64_t request_bytes_max = 65'536;  ///< with all headers
constexpr std::size_t used_before_max = 128;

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

/// 0: the descriptor is not a socket.
std::uint64_t cookie_of(int descriptor) {
    std::uint64_t cookie = 0;
    return read_option(descriptor, SOL_SOCKET, SO_COOKIE, cookie) ? cookie : 0;
}

}  // namespace

bool EndlessRequests::add(int descriptor) {
    int listens = 0;
    const auto cookie = cookie_of(descriptor);
    if (cookie == 0 || requests_.contains(cookie) || local_port(descriptor) != port_) return false;
    if (!read_option(descriptor, SOL_SOCKET, SO_ACCEPTCONN, listens) || listens != 0) return false;
    requests_[cookie] = {descriptor};
    used_before_.insert(descriptor);
    return true;
}

/// httplib does not say which descriptor it has accepted, and a node may have 16,000. But the kernel gives out the
/// lowest free one, which an earlier request has most likely had.
void EndlessRequests::accepted() {
    const std::lock_guard lock{mutex_};
    if (used_before_.size() > used_before_max) used_before_.clear();
    if (std::ranges::count_if(used_before_, [this](int descriptor) { return add(descriptor); }) == 0) search();
}

void EndlessRequests::search() {
    std::error_code error;
    for (const auto& entry : std::filesystem::directory_iterator{"/proc/self/fd", error}) {
        add(std::atoi(entry.path().filename().c_str()));
    }
    search_failed_ = static_cast<bool>(error);
}

void EndlessRequests::end(bool crowded) {
    const std::lock_guard lock{mutex_};
    if (search_failed_) search();
    std::erase_if(requests_, [](const auto& one) { return cookie_of(one.second.descriptor) != one.first; });
    for (auto& [cookie, request] : requests_) {
        tcp_info info{};
        if (!read_option(request.descriptor, IPPROTO_TCP, TCP_INFO, info)) continue;
        const std::uint64_t received = info.tcpi_bytes_received;
        const bool complete = received > 0 && (request.complete_bytes == received || is_complete(request.descriptor));
        if (complete) request.complete_bytes = received;
        // The times are in milliseconds before now.
        const bool says_more =
            !complete && (info.tcpi_data_segs_out == 0 || info.tcpi_last_data_recv < info.tcpi_last_data_sent);
        if (received > request_bytes_max || (crowded && says_more)) cut_connection(request.descriptor, port_);
    }
}

}  // namespace anel
