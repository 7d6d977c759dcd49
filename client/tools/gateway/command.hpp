// `anel gateway`: stores the bodies of HTTP requests as messages.
//
// `anel` contains only command.cpp, which has the options and help. The rest of this feature is in `anel-extras`.
#pragma once

#include <string>

#include "common/cli/command.hpp"

namespace anel::command {

struct GatewayArguments {
    std::string bind = "localhost";
    int port = 8090;
    std::string tokens;
    bool allow_anonymous = false;
    std::string tls_cert;
    std::string tls_key;
    std::uint64_t body_bytes = 64 << 20;
    std::string nodes;
    FindNodes find_nodes = nullptr;
    FindFolder find_folder = nullptr;
    std::string key_file;
};

[[nodiscard]] Command gateway_command(FindNodes find_nodes, FindFolder find_folder, const Run<GatewayArguments>& run);
/// Does the work, and returns the exit code.
[[nodiscard]] int run_gateway(GatewayArguments given);

}  // namespace anel::command
