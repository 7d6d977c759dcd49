// The limits that nodes and clients share, and how they depend on each other.
#pragma once

#include <cstddef>
#include <cstdint>

namespace anel::limits {

inline constexpr std::size_t nodes_max = 64;  ///< ids 0 to 63, because votes are stored as 64 bits
inline constexpr std::size_t client_id_bytes_max = 64;
inline constexpr std::size_t batch_messages_max = 65'535;
/// The most messages in one bid, unless its first batch has more. Each message grows in the output, so a limit on bytes
/// is not enough.
inline constexpr std::size_t bid_messages_max = 16'384;
inline constexpr std::size_t address_bytes_max = 256;
inline constexpr std::size_t control_bytes_max = 64 * 1024;
inline constexpr std::size_t wake_bid_bytes_max = 16 * 1024;  ///< of the copies that come with a wake
static_assert(2 * wake_bid_bytes_max < control_bytes_max);    // with the entries of many small pushes

/// What a client may ask of a node. The node reports it in `welcome`.
struct ClientLimits {
    std::size_t message_bytes = 1024 * 1024;     ///< one payload
    std::size_t batch_bytes = 4 * 1024 * 1024;   ///< one push frame
    std::size_t window_bytes = 8 * 1024 * 1024;  ///< what one client may have in flight at one node
    friend bool operator==(const ClientLimits&, const ClientLimits&) = default;
};
static_assert(ClientLimits{}.message_bytes < ClientLimits{}.batch_bytes);
static_assert(ClientLimits{}.batch_bytes < ClientLimits{}.window_bytes);

}  // namespace anel::limits
