// Limits shared by nodes and clients.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace anel::limits {

inline constexpr std::size_t nodes_max = 64;  ///< ids range from 0 to 63, so that votes fit in a 64-bit mask
inline constexpr std::size_t client_id_bytes_max = 64;
inline constexpr std::size_t batch_messages_max = 65'535;
/// Every node accepts messages of this size, whatever its settings.
inline constexpr std::size_t message_bytes_min = 1024;
inline constexpr std::size_t message_bytes_max = 32 * 1024 * 1024;  ///< the highest limit that a node can be given
/// The maximum number of messages that a node adds to one round. A single batch that exceeds this limit is still
/// accepted. A byte limit alone is not enough, because each message adds overhead to the output.
inline constexpr std::size_t bid_messages_max = 16'384;
inline constexpr std::size_t idempotency_key_bytes_max = 255;
/// The maximum number of keyed requests that a node adds to one round. It limits the size of the round's result.
inline constexpr std::size_t bid_keys_max = 1024;
/// Every node accepts a keyed push of this size, so that a client can split a request without knowing the node.
inline constexpr std::size_t keyed_push_bytes = 4 * 1024 * 1024;
inline constexpr std::size_t address_bytes_max = 256;
inline constexpr std::size_t control_bytes_max = 64 * 1024;
/// The maximum total size of the pushes that a node forwards to the token holder in a `wake` message.
inline constexpr std::size_t wake_bid_bytes_max = 16 * 1024;
static_assert(2 * wake_bid_bytes_max < control_bytes_max);  // leaves room for per-push overhead

/// The limits that a node imposes on clients. It announces them in `welcome`.
struct ClientLimits {
    std::size_t message_bytes = 1024 * 1024;        ///< maximum payload size
    std::size_t batch_bytes = 4 * 1024 * 1024;      ///< maximum size of a push frame
    std::size_t window_bytes = 8 * 1024 * 1024;     ///< maximum bytes in flight per client and node
    std::size_t keyed_batch_pushes = bid_keys_max;  ///< maximum number of keyed pushes that share a frame
    [[nodiscard]] std::size_t keyed_batch_bytes() const { return std::max(batch_bytes, keyed_push_bytes); }
    friend bool operator==(const ClientLimits&, const ClientLimits&) = default;
};
static_assert(ClientLimits{}.message_bytes < ClientLimits{}.batch_bytes);
static_assert(ClientLimits{}.batch_bytes < ClientLimits{}.window_bytes);

}  // namespace anel::limits
