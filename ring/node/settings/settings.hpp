// Everything that can be set about a node, by flag, environment variable or file, and what follows from it.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/result.hpp"
#include "ring/core/config.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/node/settings/variables.hpp"
#include "ring/transport/address.hpp"
#include "ring/transport/links.hpp"

namespace anel {

/// Who may read the output through a node's ports.
enum class ReadAccess {
    open,        ///< anybody on this machine on the status page, and anybody at the feed until a client has a key
    restricted,  ///< only those with the page's token or with a key
};

struct Settings {
    NodeConfig node;                      ///< `self`, `format` and `rotation` are known once the ledger is open
    std::optional<NodeId> id;             ///< none: the lowest one that no living node has
    std::string advertise;                ///< the name or address by which others reach this node; empty: it finds one
    std::size_t nodes_expected = 0;       ///< a ring with fewer members is degraded; 0: any number is fine
    std::uint16_t port = 0;               ///< 0: the first free one from 5000 on
    std::uint16_t cluster_port = 0;       ///< 0: any free one
    std::uint16_t http_port = 0;          ///< 0: none
    std::string http_bind = "localhost";  ///< not `bind`: the page shows the output to anybody who can reach it
    std::uint16_t feed_port = 0;          ///< 0: none
    ReadAccess read_access = ReadAccess::open;
    std::string data = "shared_data";
    std::string ledger;  ///< of a ring that spans machines (engine_address.hpp); empty: it is in the data folder
    std::string bind;    ///< empty: localhost, or every address if `advertise` leads elsewhere
    PortRange link_ports;
    /// These two seed a new ledger. After that the ledger's count.
    OutputFormat format = OutputFormat::classic;
    OutputSettings output;
    std::string log_level = "info";
    std::uint64_t memory_bytes = std::uint64_t{2} << 30U;  ///< of this whole process, at most
    bool is_memory_from_cgroup = false;                    ///< the default was lowered to the cgroup's limit

    std::set<std::string> given;  ///< the names of the settings that some source has a value for

    // These cannot be set: share_memory() computes them from `memory_bytes`.
    std::uint64_t cut_above_bytes = 0;  ///< when the process has more, it cuts its clients and readers
    std::size_t connections = 0;        ///< of clients, at the same time
    std::uint64_t unread_bytes = 0;     ///< memory for unread requests, and for answers to readers
};

/// Where a node listens. @param own_host  the address by which others reach it, as a number
[[nodiscard]] std::string bind_host_of(const Settings& settings, const std::string& own_host);

/// One thing that can be set.
struct Setting {
    std::string name;  ///< as in the file; the flag is the same with dashes
    std::string environment;
    std::string allowed;  ///< which values are allowed, in words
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

/// "--token-timeout-ms" for "token_timeout_ms".
[[nodiscard]] std::string flag_of(std::string_view name);

/// Values by the names of their settings.
using Values = std::map<std::string, std::string>;
/// A source of values.
struct Source {
    std::string name;  ///< for messages: "flag", "environment", "file /etc/anel.toml"
    Values values;
};

/// Takes each value from the first source that has it, computes what follows from the values, and checks that they fit
/// together. @param settings  has the values that no source has
[[nodiscard]] Result<Settings> resolve_settings(const std::vector<Source>& sources, Settings settings = {});

/// The values of those variables that belong to settings.
[[nodiscard]] Values values_of(const Variables& variables);
/// A TOML file without tables. Values are strings and whole numbers. Unknown names are refused.
[[nodiscard]] Result<Values> values_of_file(const std::string& path);
[[nodiscard]] Result<Values> values_of_toml(std::string_view text, const std::string& name);

/// All settings as such a file. Those of the ledger are comments unless they were given.
[[nodiscard]] std::string as_toml(const Settings& settings);

}  // namespace anel
