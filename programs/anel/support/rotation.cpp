#include "programs/anel/support/rotation.hpp"

#include <algorithm>
#include <cstdlib>
#include <format>
#include <future>

#include "anel/client.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/files/users/privilege.hpp"
#include "common/protocol/client_protocol.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/keys/one_time_key.hpp"

namespace anel::command {
namespace {

constexpr auto access_hint =
    "run anel rotate FOLDER as a user who may write to the data folder, or create a key with "
    "'anel key new rotate', and pass it with --key";

}  // namespace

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

Result<void> rotate_now(const RotateOptions& options, const char* command) {
    const auto refused = [](std::string why) { return failure(ErrorCode::io_failed, std::move(why)); };
    const auto ring = choose_ring(options.nodes, options.folder);
    if (!ring) return std::unexpected{ring.error()};
    auto wanted = ring->client_options();
    wanted.client_id = std::format("{}{:016x}", rotate_prefix, random_number());
    wanted.ephemeral = true;
    wanted.claim_at_start = true;
    auto proof = prove_write_access(options, *ring);
    if (!proof) return refused(std::format("{}; {}", proof.error().cause, access_hint));
    if (*proof) wanted.key_file = (*proof)->key_file();
    else if (!options.key_file.empty()) wanted.key_file = options.key_file;
    const bool has_key = wanted.key_file.has_value();
    auto started = client::Client::open(std::move(wanted));
    if (!started) return failure(ErrorCode::bad_configuration, started.error().text);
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
        std::_Exit(fail(command, "interrupted; output.txt may not have been rotated", exit_incomplete));
    }
    if (closed.get()) return {};
    const auto error = started->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"});
    const auto why = to_text(error);
    if (error.code == client::Code::needs_key) return refused(why);
    if (error.code == client::Code::wrong_name || (error.code == client::Code::handshake && !has_key))
        return refused(std::format("{}; {}", why, access_hint));
    return refused(std::format("{}; output.txt may not have been rotated", why));
}

}  // namespace anel::command
