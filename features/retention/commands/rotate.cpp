// `anel rotate`: rotates output.txt immediately by opening and closing a session with a reserved client id.
#include <fmt/format.h>

#include <algorithm>
#include <cstdlib>
#include <future>
#include <memory>

#include "anel/client.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/cli/console.hpp"
#include "common/files/users/privilege.hpp"
#include "common/protocol/client_protocol.hpp"
#include "features/command_support/chosen_ring.hpp"
#include "features/command_support/this_machine.hpp"
#include "features/keys/one_time_key.hpp"
#include "features/retention/commands/commands.hpp"

namespace anel::command {
namespace {

struct RotateOptions {
    std::string folder;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
};

constexpr auto access_hint =
    "run anel rotate FOLDER as a user who may write to the data folder, or create a key with "
    "'anel key new rotate', and pass it with --key";

/// Proves write access to the data folder, unless --key was given. ANEL_KEY is only a fallback, because it usually names a
/// key for sending.
Result<std::optional<OneTimeKey>> prove_write_access(const RotateOptions& options, const ChosenRing& ring) {
    const bool has_key = !options.key_file.empty();
    if (has_key && (options.key_file != variable("ANEL_KEY") || !ring.folder)) return std::nullopt;
    if (!ring.folder && !has_default_ring()) return std::nullopt;
    const auto folder = ring.folder ? ring.folder->name() : default_data_folder();
    auto key = OneTimeKey::announce(folder);
    leave_data_folder();
    if (!key && (has_key || ring.is_listed)) return std::nullopt;
    return key;
}

int run(const RotateOptions& options) {
    const auto ring = choose_ring(options.nodes, options.folder);
    if (!ring) return fail("rotate", ring.error());
    auto wanted = ring->client_options();
    wanted.client_id = fmt::format("{}{:016x}", rotate_prefix, random_number());
    wanted.ephemeral = true;
    wanted.claim_at_start = true;
    catch_signals();
    auto proof = prove_write_access(options, *ring);
    if (!proof) return fail("rotate", fmt::format("{}; {}", proof.error().cause, access_hint), exit_incomplete);
    if (*proof) wanted.key_file = (*proof)->key_file();
    else if (!options.key_file.empty()) wanted.key_file = options.key_file;
    const bool has_key = wanted.key_file.has_value();
    auto started = client::Client::open(std::move(wanted));
    if (!started) return fail("rotate", started.error().text, exit_usage);
    // The client's `hello` triggers the rotation. The client ends its session only after that `hello` is durable, so a
    // successful close() confirms the rotation.
    const std::chrono::duration<double> timeout{options.timeout_s};
    auto closed = std::async(std::launch::async, [&] {
        return static_cast<bool>(
            started->close(std::chrono::ceil<std::chrono::milliseconds>(timeout), client::OnClose::end_session));
    });
    while (closed.wait_for(std::chrono::milliseconds{50}) != std::future_status::ready) {
        if (!signalled()) continue;
        proof->reset();  // close() cannot be interrupted, so we exit without running destructors
        std::_Exit(fail("rotate", "interrupted; output.txt may not have been rotated", exit_incomplete));
    }
    if (closed.get()) return exit_success;
    const auto error = started->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"});
    const auto why = to_text(error);
    if (error.code == client::Code::needs_key) return fail("rotate", why, exit_incomplete);
    if (error.code == client::Code::wrong_name || (error.code == client::Code::handshake && !has_key))
        return fail("rotate", fmt::format("{}; {}", why, access_hint), exit_incomplete);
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
        "not rotated. If the ring requires keys, you need write access to its data folder, or the key from:\n"
        "anel key new rotate\n\n"
        "Exit codes: 0 success, 1 refused or timed out (safe to retry), 2 usage error.\n\n"
        "Example:\n"
        "  anel rotate && anel export shared_data rows";
    return command;
}

}  // namespace anel::command
