#include "ring/command/send/resume_errors.hpp"

#include <fmt/format.h>

#include "ring/command/send/line_source.hpp"

namespace anel::command {
namespace {

using client::Code;

constexpr auto at_any_line =
    "--restart-at N goes on at line N (anel read -n 20 shows the last messages of the ring); --restart-at 1 sends all";

std::string ways_from_the_state(const SendState& state) {
    const auto open = state.saved_count() - state.durable;
    const auto doubled = open == 0 ? "" : fmt::format(", and may write up to {} twice", open);
    return fmt::format("--restart-at acked goes on after the last line that this state file knows as acked{}; {}",
                       doubled, at_any_line);
}

}  // namespace

tl::unexpected<Error> explain(const client::ClientError& error, const SendState& state, const StateFile& file) {
    if (error.code == Code::other_history) {
        auto refusal = refuse_to_guess("lost: " + error.text, "", ways_from_the_state(state));
        refusal.value().code = ErrorCode::modified_externally;
        return refusal;
    }
    if (error.code == Code::session_retired) {
        return refuse_to_guess(fmt::format("the ring has no session of client id '{}' any more: it was idle for too "
                                           "long, or a backup was restored",
                                           state.client_id),
                               "", ways_from_the_state(state));
    }
    if (error.code == Code::state_stale) {
        return refuse_to_guess(
            fmt::format("state file {}: {}. That is more than that file has recorded: it is an old copy", file.name(),
                        error.text),
            "use the newest state file", at_any_line);
    }
    if (error.code == Code::conflict && state.runs == 0) {
        return refuse_to_guess(fmt::format("the ring has a session of client id '{}', but the state file {} knows "
                                           "nothing of it ({})",
                                           state.client_id, file.name(), error.text),
                               "name the state file of the earlier runs with --state, or use another --id",
                               at_any_line);
    }
    if (error.code == Code::conflict) {
        return refuse_to_guess(
            fmt::format("another process has used client id '{}' since the state file {} was written, or "
                        "that file or the ledger is an old copy ({})",
                        state.client_id, file.name(), error.text),
            "give that process another --id, and use the newest state file", ways_from_the_state(state));
    }
    if (error.code == Code::state_newer || error.code == Code::state_damaged)
        return failure(ErrorCode::bad_configuration, fmt::format("state file {}: {}", file.name(), error.text));
    if (error.code == Code::cannot_start) return failure(ErrorCode::bad_configuration, error.text);
    return failure(ErrorCode::io_failed, error.code == Code::state_not_saved ? error.text : to_text(error));
}

}  // namespace anel::command
