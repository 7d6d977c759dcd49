// `anel rotate`: rotates output.txt immediately by opening and closing a session with a reserved client id.
#include <fmt/format.h>

#include <algorithm>
#include <memory>

#include "anel/client.hpp"
#include "common/base/random_number.hpp"
#include "common/cli/console.hpp"
#include "common/protocol/client_protocol.hpp"
#include "features/command_support/chosen_ring.hpp"
#include "features/command_support/this_machine.hpp"
#include "features/retention/commands/commands.hpp"

namespace anel::command {
namespace {

struct RotateOptions {
    std::string folder;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
};

int run(const RotateOptions& options) {
    const auto ring = choose_ring(options.nodes, options.folder);
    if (!ring) return fail("rotate", ring.error());
    auto wanted = ring->client_options();
    wanted.client_id = fmt::format("{}{:016x}", rotate_prefix, random_number());
    wanted.ephemeral = true;
    wanted.claim_at_start = true;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    auto started = client::Client::open(std::move(wanted));
    if (!started) return fail("rotate", started.error().text, exit_usage);
    // The client's `hello` triggers the rotation. The client ends its session only after that `hello` is durable, so a
    // successful close() confirms the rotation.
    const std::chrono::duration<double> timeout{std::clamp(options.timeout_s, 0.0, 1e9)};
    if (started->close(std::chrono::ceil<std::chrono::milliseconds>(timeout), client::OnClose::end_session)) {
        return exit_success;
    }
    const auto error = started->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"});
    const auto why = to_text(error);
    if (error.code == client::Code::wrong_name || (error.code == client::Code::handshake && options.key_file.empty())) {
        return fail("rotate",
                    fmt::format("{}. Rotation requires a key for the client ids {}*; create one with 'anel key new "
                                "rotate', and pass it with --key",
                                why, rotate_prefix),
                    exit_incomplete);
    }
    return fail("rotate", fmt::format("{}; output.txt may not have been rotated", why), exit_incomplete);
}

}  // namespace

Command rotate_command() {
    auto options = std::make_shared<RotateOptions>();
    Command command{"rotate", "Rotate output.txt now", [options] { return run(*options); }};
    add_folder_argument(command, options->folder);
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    add_timeout_option(command, options->timeout_s, "Give up after waiting this long for the ring");
    command.footer =
        "Moves all messages acked so far into a rotated file, such as output.000001.txt. An empty output.txt is\n"
        "not rotated. If the ring requires keys, use the one from: anel key new rotate\n\n"
        "Exit codes: 0 success, 1 refused or timed out (safe to retry), 2 usage error.\n\n"
        "Example:\n"
        "  anel rotate && anel export shared_data rows";
    return command;
}

}  // namespace anel::command
