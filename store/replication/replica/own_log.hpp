// Opens the replicated log for a node's folder. A node may create a new log only if its folder is empty, or is the
// first copy made by `anel migrate`.
#pragma once

#include "store/replication/engine.hpp"
#include "store/replication/replica/local_replica.hpp"

namespace anel {

/// Explains why a node's folder does not match the ledger on the servers.
struct Mismatch {
    std::string text;     ///< the error message, including a suggested fix
    bool passes = false;  ///< the node should wait, because another node is about to create the log
    ErrorCode code = ErrorCode::folder_unusable;
};

/// Returns nullopt if the folder matches the log or may create it.
/// Fails with `io_failed`.
/// @param own  the folder's ledger
/// @param on_servers  the ledger that the servers have under `name`
Result<std::optional<Mismatch>> mismatch_of(const DataFolder& folders, LedgerId own, const std::string& name,
                                            std::optional<LedgerId> on_servers);

/// Fails like open_engine(), or with `folder_unusable` if the log belongs to another ledger. After a migration, the
/// other replicas wait here until the first one has created the log.
/// Also fails with `io_failed`. Instead of `log_missing`, it returns `bad_configuration` or `folder_unusable`.
/// @param replica  null if the folder has no ledger yet
/// @param format  the output format of a new ledger
Result<Engine> open_own_log(const EngineAddress& address, const LocalReplica* replica, OutputFormat format);

}  // namespace anel
