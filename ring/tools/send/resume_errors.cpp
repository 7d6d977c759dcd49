#include "ring/tools/send/resume_errors.hpp"

#include <fmt/format.h>

#include "anel/producer.hpp"
#include "client/src/producer_state.hpp"
#include "common/plural.hpp"
#include "ring/tools/send/line_source.hpp"

namespace anel::command {
namespace {

using client::Code;

constexpr auto at_any_line =
    "--restart-at N goes on at line N (anel read -n 20 shows the last messages of the ring); --restart-at 1 sends all";

std::string ways_from_the_state(const SendState& state) {
    const auto open = state.saved_count() - state.durable;
    const auto doubled = open == 0 ? "" : fmt::format(", and may write up to {} twice", open);
    return fmt::format(
        "--restart-at acked goes on after the last line that this state file knows as acked, and leaves out "
        "those that the ring has lost{}; {}",
        doubled, at_any_line);
}

/// How many of the state's messages the ring has after a loss; none: it does not say. This takes the session over, which
/// the state cannot continue anyway.
std::optional<std::uint64_t> count_in_ring(const SendState& state, const SendOptions& options) {
    const auto before = client::parse_producer_state(state.producer);
    const auto wanted = client_options(options);
    if (!before || !wanted) return std::nullopt;
    const auto forget = [](const std::string&) { return tl::expected<void, std::string>{}; };
    client::Producer asking{*wanted, {client::Producer::state_at(0), forget}};
    const std::chrono::duration<double> timeout{std::clamp(options.timeout_s, 5.0, 3600.0)};
    if (!asking.resume(std::chrono::ceil<std::chrono::milliseconds>(timeout))) return std::nullopt;
    const auto last = client::parse_producer_state(asking.progress().state).value_or(*before).last;
    if (last >= before->last) return std::nullopt;
    return before->count - std::min(before->count, before->last.value - last.value);
}

/// The way that sends the lost lines again. A line that was cut into several messages makes it begin a little early.
std::string way_to_lose_nothing(const SendState& state, const SendOptions& options) {
    const auto count = count_in_ring(state, options);
    if (!count) return {};
    std::vector<std::uint64_t> sources;  // whose lines may be among the last
    for (const auto& [key, file] : state.files.all()) {
        if (!file.is_copy && !file.is_skipped && !file.finished && state.durable_lines(key) > 0) sources.push_back(key);
    }
    const auto lost = state.durable - std::min(state.durable, *count);
    const auto lines = sources.size() == 1 ? state.durable_lines(sources.front()) : 0;
    if (lost == 0) return {};
    if (lost > lines && !options.resume) {
        return fmt::format(
            "the ring lacks the last {} of several files, so send those with anel send --file first; then ",
            plural(lost, "line"));
    }
    const auto where =
        options.resume ? "" : fmt::format(", unless {} was rotated since", state.files.at(sources.front()).name);
    return fmt::format("--restart-at {} sends the {} again, and all after them{}; ", lines - std::min(lines, lost) + 1,
                       plural(lost, "lost line"), where);
}

}  // namespace

tl::unexpected<Error> explain(const client::ClientError& error, const SendState& state, const StateFile& file,
                              const SendOptions& options) {
    if (error.code == Code::other_history) {
        auto refusal = refuse_to_guess("lost: " + error.text, "",
                                       way_to_lose_nothing(state, options) + ways_from_the_state(state));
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
            fmt::format(
                "state file {}: of client id '{}' the ring has more than that file has recorded, so it is an old "
                "copy",
                file.name(), state.client_id),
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
