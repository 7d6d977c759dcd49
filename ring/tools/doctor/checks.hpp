// The checks of `anel doctor`. None of them changes anything.
#pragma once

#include <string>
#include <vector>

#include "common/instant.hpp"
#include "ring/node/settings/settings.hpp"
#include "ring/tools/status/ask_nodes.hpp"

namespace anel::command::doctor {

enum class Level {
    ok,    ///< as it should be
    warn,  ///< a node works with it, but somebody should check it
    fail,  ///< until this is corrected, a node does not start or no ring can form
};

struct Finding {
    Level level = Level::ok;
    std::string what;   ///< which check: "volume", "peer", ...
    std::string where;  ///< a folder, an address
    std::string text;   ///< what was found, and if it is not ok, what to do
};
using Findings = std::vector<Finding>;

/// Checks that the data folder can hold a ledger, and that the ledger in it is as the ring left it. It writes a test
/// file there and removes it at once.
[[nodiscard]] Findings check_volume(const Settings& settings);

/// Checks only that this folder could hold a ledger, whatever is in it now.
[[nodiscard]] Finding check_file_system(const std::string& folder);

/// Checks that this machine has the ring's secret key, if it needs one, and that others cannot read it.
[[nodiscard]] Findings check_secret_key(const std::string& data);

/// Binds each port of these nodes, which have one folder, for a moment, unless a node of this folder has it. Asks all nodes that run on the
/// folder, connects to their cluster ports, and asks the nodes at `clients` (host:port) with `access`.
[[nodiscard]] Findings check_network(const std::vector<Settings>& nodes, const std::vector<std::string>& clients,
                                     const StatusAccess& access, int timeout_ms);

/// Checks that the servers which store the ledger of a ring on several machines can keep Anel's promises, and that
/// the data folder belongs to that ledger.
/// @param address  the value of ANEL_LEDGER
[[nodiscard]] Finding check_ledger(const std::string& address, const std::string& data);

/// Checks that this machine's clock runs steadily, and is not behind the last change of output.txt in this data folder.
/// @param before  read when the command began
[[nodiscard]] Finding check_clock(const Moment& before, const Moment& after, const std::string& folder);

}  // namespace anel::command::doctor
