// The names and limits of the NATS JetStream engine.
#pragma once

#include <nats/nats.h>

#include <format>
#include <memory>
#include <string>
#include <string_view>

#include "common/os/address.hpp"
#include "store/replication/engine.hpp"

namespace anel {

inline constexpr std::size_t nats_servers_min = 3;
/// Limits how far a machine can fall behind and still catch up. Older rounds exist only in the data folders.
inline constexpr std::uint64_t nats_log_bytes = std::uint64_t{4} * 1024 * 1024 * 1024;
inline constexpr auto free_space_hint =
    "a ledger reserves 4 GiB on each of its servers: free some disk space there, or raise max_file_store or the "
    "account's limit";

[[nodiscard]] inline std::string stream_of(const EngineAddress& address) { return "ANEL_" + address.name; }
[[nodiscard]] inline std::string keys_stream_of(const EngineAddress& address) { return "ANELKEYS_" + address.name; }
[[nodiscard]] inline std::string log_subject_of(const EngineAddress& address, LedgerId id) {
    return std::format("anel.{}.{:016x}", address.name, id.value);
}
[[nodiscard]] inline std::string register_subject_of(const EngineAddress& address) {
    return "anel.nodes." + address.name;
}
/// Returns the number of replicas for a new stream in a cluster. One address may stand for many servers.
[[nodiscard]] inline std::size_t replicas_for(const EngineAddress& address) {
    return address.servers.size() >= 5 ? 5 : 3;
}

/// The port defaults to 4222.
[[nodiscard]] inline std::optional<Endpoint> endpoint_of(std::string_view server) {
    const auto endpoint = parse_endpoint(without_login(server));
    return endpoint ? endpoint : parse_endpoint(std::format("{}:4222", without_login(server)));
}

/// Builds an error about the `ledger` setting or its servers.
[[nodiscard]] inline std::unexpected<Error> wrong_ledger(const std::string& cause, Hint hint = {}) {
    return failure(ErrorCode::bad_configuration, "ledger (ANEL_LEDGER): " + cause, std::move(hint));
}

// RAII wrappers for libnats objects.

template <auto destroy>
struct NatsDelete {
    template <class Object>
    void operator()(Object* object) const {
        destroy(object);
    }
};
using NatsOptions = std::unique_ptr<natsOptions, NatsDelete<natsOptions_Destroy>>;
using NatsHandle = std::unique_ptr<natsConnection, NatsDelete<natsConnection_Destroy>>;
using NatsSubscription = std::unique_ptr<natsSubscription, NatsDelete<natsSubscription_Destroy>>;
using NatsMessage = std::unique_ptr<natsMsg, NatsDelete<natsMsg_Destroy>>;

inline std::string_view text_of(natsMsg* message) {
    return {natsMsg_GetData(message), static_cast<std::size_t>(natsMsg_GetDataLength(message))};
}

}  // namespace anel
