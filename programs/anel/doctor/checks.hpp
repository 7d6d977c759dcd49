// The checks of `anel doctor`. None of them changes anything.
#pragma once

#include <string>
#include <vector>

#include "programs/anel/status/ask_nodes.hpp"
#include "programs/shared/settings/settings.hpp"

namespace anel::command::doctor {

enum class Level {
    ok,    ///< no problem found
    warn,  ///< nodes can run, but an operator should investigate
    fail,  ///< prevents a node from starting or a ring from forming
};

struct Finding {
    Level level = Level::ok;
    std::string what;   ///< which check: "volume", "peer", ...
    std::string where;  ///< a folder or an address
    std::string text;   ///< the result, with a hint if there is a problem
};
using Findings = std::vector<Finding>;

/// Checks that the data folder can hold a ledger, and that its ledger was not modified externally. Briefly creates a
/// test file.
[[nodiscard]] Findings check_volume(const Settings& settings);

/// Checks only that the folder could hold a ledger, regardless of its contents.
[[nodiscard]] Finding check_file_system(const std::string& folder);

/// Checks that this machine has the ring's secret key, if it needs one, and that others cannot read it.
[[nodiscard]] Findings check_secret_key(const std::string& data);

/// Checks the network setup of `nodes`, which share a data folder. Each configured port must be free or in use by its
/// node, and each running node must be reachable on its client and cluster ports. Also queries the addresses in
/// `clients` (host:port), using the credentials in `access`.
[[nodiscard]] Findings check_network(const std::vector<Settings>& nodes, const std::vector<std::string>& clients,
                                     const StatusAccess& access, int timeout_ms);

/// Checks that this machine's clock is not behind the last change of output.txt in this data folder.
[[nodiscard]] Finding check_clock(const std::string& folder);

/// Checks the servers at the address in ANEL_LEDGER, and that the data folder belongs to their ledger. The build links
/// either check_ledger.cpp or no_nats.cpp.
[[nodiscard]] Finding check_ledger(const Settings& settings);

}  // namespace anel::command::doctor
