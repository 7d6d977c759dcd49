#include "programs/shared/cli/command.hpp"

namespace anel::command {

void add_nodes_option(Command& command, std::string& nodes) {
    constexpr auto help =
        "Comma-separated host:port list; host:5001..5005 is a port range (default: the data folder's)";
    command.add("--nodes", &nodes, help, "LIST").variable = "ANEL_NODES";
}

void add_key_option(Command& command, std::string& key_file) {
    command.add("--key", &key_file, "Client key file, created by anel key new", "FILE").variable = "ANEL_KEY";
}

void add_timeout_option(Command& command, double& seconds, const std::string& help, std::uint64_t least_ms) {
    command.add("--timeout", as_timeout(&seconds, least_ms), help, "SECONDS").show_default = true;
}

}  // namespace anel::command
