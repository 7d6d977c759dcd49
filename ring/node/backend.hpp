// Where the nodes of a ring keep what they share: the ledger, the registry of living nodes, and the keys of clients.
//
// There are two implementations, in backend/. On one machine it is all in the data folder. On several it is in a
// replicated log, and each data folder is a replica. make_backend() is the only place that chooses between them.
#pragma once

#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

#include "common/reading/source.hpp"
#include "ring/core/node_register.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/node/signals.hpp"
#include "ring/node/space_check.hpp"
#include "ring/services/keys/client_keys.hpp"

namespace anel {

struct MonitorParts;

/// Call open() first, except for space_check(). Unless a function says otherwise, only the main thread may call it.
class Backend {
public:
    /// What the node learns when it opens the backend.
    struct Opened {
        NodeId self;          ///< the id that this node has taken
        OutputFormat format;  ///< the ledger's, whatever this node was given
        OutputRotation rotation;
    };
    /// The threads that a backend needs beside the main loop. Destroying this stops them.
    struct Threads {
        virtual ~Threads() = default;
    };

    virtual ~Backend() = default;

    /// Opens the ledger and the registry, and takes an id. It may wait for minutes; a signal then ends the process.
    [[nodiscard]] virtual Result<Opened> open(const LedgerOptions& options, Signals& signals) = 0;
    /// Records where this node listens, so that commands on this machine find it.
    [[nodiscard]] virtual Result<void> record_address(const std::string& /*bind_host*/, const Registration&) {
        return {};
    }
    /// Ends the start: from now on the main loop handles signals.
    [[nodiscard]] virtual std::unique_ptr<Threads> start_threads(const MonitorParts& monitor) = 0;

    [[nodiscard]] virtual Ledger& ledger() = 0;
    [[nodiscard]] virtual NodeRegister& nodes() = 0;

    /// Fails if the data folder is no longer where the node found it.
    [[nodiscard]] virtual Result<void> check_path() = 0;
    /// Makes the ledger use the rotation that applies now, and returns it.
    [[nodiscard]] virtual OutputRotation reload_rotation() = 0;
    /// The rotation that this node goes by if the ledger has these settings. Any thread may call.
    [[nodiscard]] virtual OutputRotation rotation_for(const OutputSettings& stored) const = 0;

    /// Which clients have keys now.
    [[nodiscard]] virtual ClientKeys read_keys() = 0;
    /// Becomes readable when they may have changed.
    [[nodiscard]] virtual int keys_descriptor() const = 0;

    /// Checks that this node's folder may store the cursor of a named reader. Only the feed's thread may call.
    /// @return a lock to hold until the cursor is stored
    [[nodiscard]] virtual ReadResult<std::unique_lock<std::mutex>> admit_reader(const CommitCursor&) { return {}; }

    /// What a node whose disk is full waits for, outside the ring. None: the ring shares the disk, and waits as a whole.
    [[nodiscard]] virtual std::optional<SpaceCheck> space_check() const { return std::nullopt; }
    /// For the status. Any thread may call.
    [[nodiscard]] virtual std::vector<std::string> warnings() const { return {}; }
};

/// Opens nothing yet.
[[nodiscard]] std::unique_ptr<Backend> make_backend(const Settings& settings);

}  // namespace anel
