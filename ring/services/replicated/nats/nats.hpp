// NATS JetStream as an engine: what the table in engine.cpp needs of this folder, and the names that all its files use.
#pragma once

#include <fmt/format.h>

#include <string>

#include "ring/services/replicated/engine.hpp"

namespace anel {

inline constexpr std::size_t nats_servers_least = 3;
/// How far back a machine can catch up after it was away. Older rounds are in the folders alone.
inline constexpr std::uint64_t nats_log_bytes = std::uint64_t{4} * 1024 * 1024 * 1024;
inline constexpr auto how_to_free_space =
    "a ledger reserves 4 GiB on each of its servers: free their disks, or raise max_file_store or the account's limit";

[[nodiscard]] inline std::string stream_of(const EngineAddress& address) { return "ANEL_" + address.name; }
[[nodiscard]] inline std::string keys_stream_of(const EngineAddress& address) { return "ANELKEYS_" + address.name; }
[[nodiscard]] inline std::string log_subject_of(const EngineAddress& address, LedgerId id) {
    return fmt::format("anel.{}.{:016x}", address.name, id.value);
}
[[nodiscard]] inline std::string register_subject_of(const EngineAddress& address) {
    return "anel.nodes." + address.name;
}
/// How many copies a new stream gets.
[[nodiscard]] inline std::size_t replicas_for(const EngineAddress& address) {
    return address.servers.size() >= 5 ? 5 : address.servers.size() >= 3 ? 3 : 1;
}

/// An error in the setting `ledger`, or in the servers that it names.
[[nodiscard]] inline tl::unexpected<Error> wrong_ledger(const std::string& cause, Hint hint = {}) {
    return failure(ErrorCode::bad_configuration, "ledger (ANEL_LEDGER): " + cause, std::move(hint));
}

/// As check_servers().
[[nodiscard]] Result<ServersFound> check_nats_servers(const EngineAddress& address);

/// As open_engine().
[[nodiscard]] Result<Engine> open_nats(const EngineAddress& address, const std::optional<LogStart>& new_log,
                                       OutputFormat format);

}  // namespace anel
