// A node's settings, which come from flags, environment variables or a file, and the values derived from them.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"
#include "common/os/address.hpp"
#include "ring/core/config.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/transport/links.hpp"
#include "store/replication/engine_address.hpp"

namespace anel {

// Reads the ANEL_ environment variables and detects unknown ones.

/// Maps variable names, such as ANEL_DATA, to values.
using Variables = std::map<std::string, std::string>;

/// Returns this process's environment, without empty variables and the Service addresses that Kubernetes injects.
[[nodiscard]] Variables own_variables();

/// Returns a warning for each unknown ANEL_ variable, suggesting the closest known name.
/// @param near_only  report only names within two edits of a variable that `anel` reads
[[nodiscard]] std::vector<std::string> unknown_variables(const Variables& variables, bool near_only = false);

/// Who may read the output through a node's ports.
enum class ReadAccess {
    open,        ///< local users may see the status page, and the feed needs no key until the first one exists
    restricted,  ///< requires the page's token or a key
};

struct Settings {
    NodeConfig node;                 ///< `self`, `format` and `rotation` are known once the ledger is open
    std::optional<NodeId> id;        ///< defaults to the lowest free id
    std::string advertise;           ///< the name or address for others to connect to; detected if empty
    std::size_t nodes_expected = 0;  ///< a ring with fewer members is degraded; 0 disables the check
    std::uint16_t port = 0;          ///< 0 selects the first free port from 5001 up
    std::uint16_t cluster_port = 0;  ///< 0 selects any free port
    std::uint16_t http_port = 0;     ///< 0 disables the status page
    std::string http_bind = "localhost";
    bool http_search = true;      ///< the status page has a search view
    std::uint16_t feed_port = 0;  ///< 0 disables the feed
    ReadAccess read_access = ReadAccess::open;
    bool allow_anonymous = false;  ///< strangers need no key, and NATS servers no login
    std::string data = "shared_data";
    std::string ledger;  ///< the address of a replicated ledger (engine_address.hpp); empty for a local ledger
    std::string bind;    ///< defaults to localhost, or to all interfaces if `advertise` is not local
    PortRange link_ports;
    Duration hop_delay{0};  ///< see HopDelay
    /// The next two settings apply only to a new ledger. An existing ledger keeps its stored values.
    OutputFormat format = default_format;
    OutputSettings output;
    std::string log_level = "info";
    std::uint64_t memory_bytes = std::uint64_t{2} << 30U;  ///< the limit for the whole process
    bool is_memory_from_cgroup = false;                    ///< the default was lowered to the cgroup's limit

    std::set<std::string> given;  ///< the names of the settings that were set explicitly

    // These cannot be set: share_memory() computes them from `memory_bytes`.
    std::uint64_t cut_above_bytes = 0;  ///< clients and readers are disconnected above this memory usage
    std::size_t connections = 0;        ///< the maximum number of concurrent client connections
    std::uint64_t unread_bytes = 0;     ///< memory for unread requests, and for answers to readers
};

/// Returns the host to listen on.
/// @param own_host  the numeric advertised address
[[nodiscard]] std::string bind_host_of(const Settings& settings, const std::string& own_host);

/// Returns the servers of a replicated ledger. `settings.ledger` must not be empty.
[[nodiscard]] EngineAddress engine_address_of(const Settings& settings);

/// The definition of one setting.
struct Setting {
    std::string name;  ///< for messages; the flag uses dashes instead of underscores
    std::string environment;
    std::string allowed;  ///< a description of the allowed values
    std::string help;
    /// @return false if the value is not allowed.
    std::function<bool(Settings&, std::string_view)> set;
    std::function<std::string(const Settings&)> show;
    enum class Scope {
        node,    ///< each process has its own value
        ledger,  ///< the ledger stores it, and `anel settings` changes it
        fixed,   ///< the ledger stores it, and it never changes
    } scope = Scope::node;
};
[[nodiscard]] const std::vector<Setting>& setting_table();

/// Converts "token_timeout_ms" to "--token-timeout-ms".
[[nodiscard]] std::string flag_of(std::string_view name);

/// Maps setting names to values.
using Values = std::map<std::string, std::string>;
/// A source of values.
struct Source {
    std::string name;  ///< for messages: "flag" or "environment"
    Values values;
};

/// Takes each value from the first source that defines it, computes the derived values, and checks for conflicts.
/// Fails with `bad_configuration` if a value is invalid, or conflicts with another.
/// @param settings  the defaults
Result<Settings> resolve_settings(const std::vector<Source>& sources, Settings settings = {});

/// Extracts the settings from environment variables.
[[nodiscard]] Values values_of(const Variables& variables);

/// Formats all settings as environment variables. Ledger settings are commented out unless they were given.
[[nodiscard]] std::string as_variables(const Settings& settings);

}  // namespace anel
