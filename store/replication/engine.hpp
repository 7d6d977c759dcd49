// The interface to the engine, which is the external service (NATS JetStream) that stores a replicated ledger.
#pragma once

#include <memory>
#include <optional>

#include "ring/core/config.hpp"
#include "ring/core/node_register.hpp"
#include "store/replication/engine_address.hpp"
#include "store/replication/log/replicated_log.hpp"
#include "store/replication/log_replicas.hpp"
#include "store/replication/shared/shared_value.hpp"
#include "store/replication/warnings.hpp"

namespace anel {

/// The ledger's state when its log was created. It is empty unless the ring was migrated from a single machine.
struct LogStart {
    LedgerId id;
    Round round;             ///< the last round, or 0
    std::uint64_t hash = 0;  ///< the hash of that round's record
};

/// The hint for a replica that may contain rounds missing from the log.
inline constexpr auto keep_folder_hint =
    "keep this node's folder, which may have the last copy of acked messages "
    "(reference/machines.md, \"If the servers lose the log\")";

/// A connection to an engine, with the log of one ledger.
struct Engine {
    LogStart start;
    OutputFormat format = OutputFormat::classic;
    std::unique_ptr<ReplicatedLog> log;
    std::unique_ptr<NodeRegister> nodes;
    std::unique_ptr<SharedValue> keys;      ///< the client keys (store/keys/shared_key_files.hpp)
    std::unique_ptr<SharedValue> rotation;  ///< the rotation policy (replicated_backend.cpp)
    std::unique_ptr<SharedValue> readers;   ///< the locations of named readers (reader_homes.hpp)
    std::unique_ptr<SharedValue> deleted;   ///< which folders have deleted messages (deletion_mark.hpp)
    std::shared_ptr<Warnings> warnings;
    std::shared_ptr<void> watch;  ///< polls the servers for warnings until it is destroyed
    AskReplicas ask_replicas;
    AskServers ask_servers;
};

struct ServersFound {
    std::string warnings;            ///< empty if there are no problems
    std::optional<LedgerId> ledger;  ///< the ledger stored under the address's name, if any
};

/// Runs a node's startup checks without changing anything. The servers must accept this node, have free space, and ack
/// an entry only once a majority has it on disk. Fails with `unreachable` or `bad_configuration` if a node could not
/// start.
/// Fails with `unsupported` if another version created the log.
Result<ServersFound> check_servers(const EngineAddress& address);

/// Waits up to a minute for the engine, and creates the log if necessary. Fails with `unreachable`, `bad_configuration`
/// or `log_missing`.
/// Fails with `unsupported` if another version created the log.
/// @param new_log  the starting point of a new log, or nullopt if the log must already exist
/// @param format  the output format of a new log
Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format);

}  // namespace anel
