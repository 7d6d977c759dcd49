// Stores the state that the nodes of a ring share: the ledger, the registry of live nodes, and the client keys.
//
// There are two implementations. On one machine, the state is in the data folder (backend/). On several machines, it is
// in a replicated log, and each data folder is a replica (programs/aneld/nats/).
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/reading/source.hpp"
#include "programs/aneld/monitoring/report.hpp"
#include "programs/aneld/signals.hpp"
#include "programs/aneld/space_check.hpp"
#include "ring/core/node_register.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/transport/client_keys.hpp"

namespace anel {

class HealthMonitor;
struct MonitorParts;

/// Call open() first; only space_check() works without it. Unless noted otherwise, call only from the main thread.
class Backend {
public:
    /// The result of open().
    struct Opened {
        NodeId self;          ///< the id that this node has claimed
        OutputFormat format;  ///< the ledger's format, which overrides the configured one
        OutputRotation rotation;
        Manifest manifest;  ///< saves the node's other threads from reading all of it again
    };

    virtual ~Backend() = default;

    /// Opens the ledger and the registry, and claims a node id. This may block for minutes, during which a signal
    /// terminates the process.
    /// Fails like FileLedger::open() or NodeRegister::take_id(). On several machines, it also fails like
    /// LocalReplica::open(), open_own_log(), LogLedger::open() or KeySync::start().
    virtual Result<Opened> open(const LedgerOptions& options, Signals& signals) = 0;
    /// Records where this node listens, so that commands on this machine find it.
    /// Fails like NodeRegister::register_node().
    virtual Result<void> record_address(const std::string& /*bind_host*/, const Registration&) { return {}; }
    /// Completes startup. From now on, the main loop handles signals.
    /// @return null unless the ring has servers to monitor
    [[nodiscard]] virtual std::unique_ptr<HealthMonitor> finish_startup(const MonitorParts& monitor) = 0;

    [[nodiscard]] virtual Ledger& ledger() = 0;
    [[nodiscard]] virtual NodeRegister& nodes() = 0;

    /// Fails with `modified_externally` if the data folder was moved or replaced since open(), or with `io_failed`.
    virtual Result<void> check_path() = 0;
    /// Applies the current rotation policy to the ledger, and returns that policy.
    [[nodiscard]] virtual OutputRotation reload_rotation() = 0;

    /// Returns the current client keys.
    [[nodiscard]] virtual ClientKeys read_keys() = 0;
    /// Becomes readable when the keys may have changed.
    [[nodiscard]] virtual int keys_descriptor() const = 0;

    /// Checks that this node's folder may store the cursor of a named reader. Call only from the feed's commit thread.
    /// Fails like ReaderHomes::admit().
    /// @return a lock to hold until the cursor is stored
    virtual ReadResult<std::unique_lock<std::mutex>> admit_reader(const CommitCursor&) { return {}; }

    /// Returns a SpaceCheck, which decides when a node that left the ring because of a full disk can rejoin. Returns
    /// nullopt if all nodes share one disk, because they then stay in the ring while they wait for space.
    [[nodiscard]] virtual std::optional<SpaceCheck> space_check() const { return std::nullopt; }
    /// Returns nullopt unless the data folder is a replica. Thread-safe, and never waits for the disk.
    [[nodiscard]] virtual std::optional<ReplicaProgress> replica_progress() const { return std::nullopt; }
    /// Returns the warnings for the status report. Thread-safe.
    [[nodiscard]] virtual std::vector<std::string> warnings() const { return {}; }
};

}  // namespace anel
