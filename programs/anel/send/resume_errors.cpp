#include "programs/anel/send/resume_errors.hpp"

#include <format>

#include "anel/producer.hpp"
#include "client/src/producer_state.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/send/line_source.hpp"

namespace anel::command {
namespace {

using client::Code;

constexpr auto at_any_line =
    "--restart-at N resumes at line N (anel read -n 20 shows the ring's latest messages); --restart-at 1 sends all "
    "lines";

std::string restart_choices(const SendState& state) {
    const auto open = state.saved_count() - state.durable;
    const auto doubled = open == 0 ? "" : std::format(", and may store up to {} of them twice", open);
    return std::format(
        "--restart-at acked resumes after the last acknowledged line in the state file, without resending lines that "
        "the ring has lost{}; {}",
        doubled, at_any_line);
}

/// After the ring has lost data, asks it how many of our messages it still has. Returns nothing if that cannot be
/// determined. The query takes over the client's session. That is harmless, because the session can no longer be
/// resumed from the saved state anyway.
std::optional<std::uint64_t> count_in_ring(const SendState& state, const SendOptions& options) {
    const auto before = client::parse_producer_state(state.producer);
    const auto wanted = client_options(options);
    if (!before || !wanted) return std::nullopt;
    const auto forget = [](const std::string&) { return std::expected<void, std::string>{}; };
    auto asking = client::Producer::open(*wanted, {client::Producer::state_at(0), forget});
    const std::chrono::duration<double> timeout{std::clamp(options.timeout_s, 5.0, 3600.0)};
    if (!asking || !asking->resume(std::chrono::ceil<std::chrono::milliseconds>(timeout))) return std::nullopt;
    const auto last = client::parse_producer_state(asking->progress().state).value_or(*before).last;
    if (last >= before->last) return std::nullopt;
    return before->count - std::min(before->count, before->last.value - last.value);
}

/// Suggests how to resend the lost lines. If long lines were split, the suggested line is slightly too early.
std::string resend_hint(const SendState& state, const SendOptions& options) {
    const auto count = count_in_ring(state, options);
    if (!count) return {};
    std::vector<std::uint64_t> sources;  // files that may contain the lost lines
    for (const auto& [key, file] : state.files.all()) {
        if (!file.is_copy && !file.is_skipped && !file.finished && state.durable_lines(key) > 0) sources.push_back(key);
    }
    const auto lost = state.durable - std::min(state.durable, *count);
    const auto lines = sources.size() == 1 ? state.durable_lines(sources.front()) : 0;
    if (lost == 0) return {};
    if (lost > lines && !options.resume) {
        return std::format(
            "the ring is missing the last {} from several files, so send those with anel send --file first; then ",
            plural(lost, "line"));
    }
    const auto where =
        options.resume ? "" : std::format(", unless {} has been rotated since", state.files.at(sources.front()).name);
    return std::format("--restart-at {} sends the {} again, and all later lines{}; ", lines - std::min(lines, lost) + 1,
                       plural(lost, "lost line"), where);
}

}  // namespace

std::unexpected<Error> explain(const client::ClientError& error, const SendState& state, const StateFile& file,
                               const SendOptions& options) {
    if (error.code == Code::other_history) {
        auto refusal = refuse_to_guess("lost: " + error.text, "", resend_hint(state, options) + restart_choices(state));
        refusal.error().code = ErrorCode::modified_externally;
        return refusal;
    }
    if (error.code == Code::session_retired) {
        return refuse_to_guess(std::format("the ring no longer has a session for client id '{}': the session was idle "
                                           "for too long, or a backup was restored",
                                           state.client_id),
                               "", restart_choices(state));
    }
    if (error.code == Code::state_stale) {
        return refuse_to_guess(
            std::format(
                "state file {} is an old copy: the ring has more messages from client id '{}' than the file records",
                file.name(), state.client_id),
            "use the newest state file", at_any_line);
    }
    if (error.code == Code::conflict && state.runs == 0) {
        return refuse_to_guess(
            std::format("the ring has a session for client id '{}', but the state file {} has no record of it ({})",
                        state.client_id, file.name(), error.text),
            "pass the state file from the earlier runs with --state, or use another --id", at_any_line);
    }
    if (error.code == Code::conflict) {
        return refuse_to_guess(
            std::format("another process has used client id '{}' since the state file {} was written, or "
                        "that file or the ledger is an old copy ({})",
                        state.client_id, file.name(), error.text),
            "give that process another --id, and use the newest state file", restart_choices(state));
    }
    if (error.code == Code::state_newer || error.code == Code::state_damaged)
        return failure(ErrorCode::bad_configuration, std::format("state file {}: {}", file.name(), error.text));
    if (error.code == Code::cannot_start) return failure(ErrorCode::bad_configuration, error.text);
    return failure(ErrorCode::io_failed, error.code == Code::state_not_saved ? error.text : to_text(error));
}

}  // namespace anel::command
