// The engines that can store a ledger for several machines, by the scheme of their address.
#pragma once

#include <memory>
#include <optional>

#include "ring/core/config.hpp"
#include "ring/core/node_register.hpp"
#include "ring/services/replicated/engine_address.hpp"
#include "ring/services/replicated/log_copies.hpp"
#include "ring/services/replicated/replicated_log.hpp"
#include "ring/services/replicated/shared_value.hpp"
#include "ring/services/replicated/warnings.hpp"

namespace anel {

/// What a ledger had when its log was made: nothing, or the rounds of a ring that moved here from one machine.
struct LogStart {
    LedgerId id;
    Round round;             ///< the last one; 0: none
    std::uint64_t hash = 0;  ///< of its record
};

/// What to do with a copy that may have more than the log.
inline constexpr auto keep_this_folder =
    "keep this node's folder, which may have the last copy of acked messages "
    "(reference/machines.md, \"If the servers lose the log\")";

/// A connection to an engine, with the log of one ledger.
struct Engine {
    LogStart start;
    OutputFormat format = OutputFormat::classic;
    std::unique_ptr<ReplicatedLog> log;
    std::unique_ptr<NodeRegister> nodes;
    std::unique_ptr<SharedValue> keys;      ///< of clients (ring/services/keys/key_set.hpp)
    std::unique_ptr<SharedValue> rotation;  ///< of the output (shared_rotation.hpp)
    std::unique_ptr<SharedValue> readers;   ///< where their names are (reader_homes.hpp)
    std::shared_ptr<Warnings> warnings;
    std::shared_ptr<void> watch;  ///< polls the servers for warnings for as long as it lives
    AskCopies ask_copies;
};

/// Whether some engine has the scheme of this address.
[[nodiscard]] bool has_engine(const EngineAddress& address);

struct ServersFound {
    std::string warnings;            ///< empty: all is well
    std::optional<LedgerId> ledger;  ///< the one that they store under the name in the address; none: they have none
};

/// Asks the servers all that a starting node asks, and changes nothing: whether they accept this node, have free space,
/// and whether an ack of theirs means that an entry is on the disks of a majority.
/// `unreachable`, `bad_configuration`: why a node would not start
[[nodiscard]] Result<ServersFound> check_servers(const EngineAddress& address);

/// Waits up to a minute for the engine, and makes the log if there is none.
/// `unreachable`, `bad_configuration`, `log_missing`.
/// @param new_log  what the log begins with if it has to be made; none: it must be there already
/// @param format   of such a new log
[[nodiscard]] Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log,
                                         OutputFormat format);

}  // namespace anel
