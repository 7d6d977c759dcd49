#include "programs/shared/settings/memory.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <format>
#include <limits>

#include "common/base/descriptor.hpp"

namespace anel {
namespace {

// Measured memory usage, rounded up.
constexpr std::uint64_t idle_bytes = std::uint64_t{24} << 20U;
constexpr std::uint64_t session_bytes = 512;
/// A node keeps state for disconnected clients in case they reconnect, so it tracks more clients than connections.
constexpr std::size_t clients_per_connection = 4;
constexpr std::uint64_t connection_bytes = (64 + clients_per_connection) * 1024;
constexpr std::uint64_t for_clients_least = std::uint64_t{64} << 20U;
/// A round can use eight times its size in memory. The received and sent tokens each hold one copy, and escaping can
/// make the output text six times as large.
constexpr std::uint64_t times_round = 8;
/// The extra memory that a replicated ledger needs for unread log entries, rounds queued for the replica, recent
/// results, and the round being appended.
constexpr std::uint64_t replicated_bytes = std::uint64_t{256 + 16 + 48} << 20U;

/// Descriptors reserved for the ledger, for other nodes, and for client connections that are about to be closed.
constexpr std::size_t own_files = 448;
constexpr std::size_t connections_least = 64;

/// A replica has a second table, for its checkpoints.
std::uint64_t bytes_per_key(const NodeConfig& node) { return node.remote_ledger ? 2 * 80 : 80; }

}  // namespace

/// For example, with 256 MiB and default settings, 32 MiB are held in reserve and the node itself needs 137 MiB. That
/// leaves 54 MiB for 656 clients and 164 readers, 16 MiB for accepted messages, and 17 MiB for unread requests.
Result<void> share_memory(Settings& settings) {
    auto& node = settings.node;
    const auto& client = node.client_limits;
    const auto own = idle_bytes + node.sessions * session_bytes +
                     (node.token_bytes + client.batch_bytes) * times_round +
                     (node.remote_ledger ? replicated_bytes : 0);
    // Memory usage is checked only periodically, so leave one eighth as headroom for data that arrives between checks.
    settings.cut_above_bytes = settings.memory_bytes / 8 * 7;
    const auto least = own + std::max<std::uint64_t>(for_clients_least, 8 * client.window_bytes);
    if (settings.cut_above_bytes < least) {
        const bool is_from_cgroup = settings.is_memory_from_cgroup && !settings.given.contains("memory_bytes");
        return failure(
            ErrorCode::bad_configuration,
            std::format(
                "memory_bytes = {}{} is too small for message_bytes = {} and sessions = {}; it must be at least {}MiB",
                settings.memory_bytes, is_from_cgroup ? " (the memory limit of this container or service)" : "",
                client.message_bytes, node.sessions, (least / 7 * 8 >> 20U) + 1));
    }
    const auto for_clients = settings.cut_above_bytes - own;
    settings.connections = for_clients / 2 / connection_bytes;
    node.clients = clients_per_connection * settings.connections;
    // The table of keys is rarely full while all connections are, so they share this memory. The guard has the last word.
    node.idempotency.keys_affordable = for_clients / 4 * 3 / bytes_per_key(node);
    node.pending_bytes = std::max<std::uint64_t>(client.window_bytes, for_clients / 24);
    // An accepted message uses twice its size in memory until it is written.
    const auto for_connections = for_clients / 2 + for_clients / 2 / readers_part;
    settings.unread_bytes = for_clients - for_connections - 2 * node.pending_bytes;
    return {};
}

std::uint64_t least_memory_with_keys(const NodeConfig& node, std::size_t keys) {
    return idle_bytes + keys * bytes_per_key(node) + for_clients_least / 2;
}

Result<std::size_t> connections_that_fit() {
    raise_descriptor_limit();
    rlimit files{};
    getrlimit(RLIMIT_NOFILE, &files);
    if (files.rlim_cur == RLIM_INFINITY) return std::numeric_limits<std::size_t>::max();
    if (files.rlim_cur < own_files + connections_least) {
        return failure(ErrorCode::bad_configuration,
                       std::format("this process is limited to {} open files, but a node needs at least {} (ulimit "
                                   "-n, or LimitNOFILE of the service)",
                                   files.rlim_cur, own_files + connections_least));
    }
    return files.rlim_cur - own_files;
}

}  // namespace anel
