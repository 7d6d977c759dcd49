// What the nodes of a ring share: on one machine the data folder, on several a log and its engine's other data.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/node/settings/settings.hpp"
#include "ring/node/slow_start.hpp"
#include "ring/services/replicated/engine.hpp"
#include "ring/services/replicated/key_sync.hpp"

namespace anel {

struct Shared {
    std::unique_ptr<Ledger> ledger;
    std::unique_ptr<NodeRegister> nodes;
    /// FileLedger::check_path() of the data folder, for the main loop. It also closes an output file that was removed.
    std::function<Result<void>()> check_path;
    /// Makes the ledger use the rotation that its settings have now, and returns it. For the main loop. Empty on several
    /// machines, where a node takes the ring's rotation at its start.
    std::function<OutputRotation()> reload_rotation{};
    std::shared_ptr<Warnings> warnings = std::make_shared<Warnings>();
    NodeId self{};  ///< the id that this node has taken
    /// The ledger's, whatever this node was given.
    OutputFormat format = OutputFormat::classic;
    OutputRotation rotation{};

    // The others are empty on one folder.
    std::shared_ptr<void> watch{};
    AskCopies ask_copies{};
    std::unique_ptr<SharedValue> key_value{};
    std::unique_ptr<KeySync> key_sync{};

    /// The keys of a ring on several machines. A living node that serves nobody cannot be asked why, so this also
    /// records the key warnings of other nodes.
    [[nodiscard]] ClientKeys read_ring_keys() const;
};

/// Opens the ledger and the register of the data folder, and takes an id. Passes their errors on.
[[nodiscard]] Result<Shared> share_folder(const Settings& settings, const LedgerOptions& options);

/// The same with the log of `settings.ledger`; the data folder is this node's replica of it. Waits for the servers.
/// @param slow  is told what the start waits for
[[nodiscard]] Result<Shared> share_log(const Settings& settings, const LedgerOptions& options, SlowStart& slow);

/// On several machines the register is not in the folder. So the node also registers in the folder, where `anel doctor`
/// finds it, for as long as the result lives.
[[nodiscard]] Result<RegisterFiles> register_in_folder(const Settings& settings, const std::string& bind_host,
                                                       Registration at);

}  // namespace anel
