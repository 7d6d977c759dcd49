#include "ring/command/send/takeover.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <thread>
#include <utility>

#include "common/random_number.hpp"
#include "ring/command/send/line_source.hpp"

namespace anel::command {
namespace {

using Purpose = client::Pinned::Purpose;

/// So many starts that were killed around their hello are remembered. Such a hello may still wait in a frozen node.
constexpr std::size_t tried_instances_max = 8;

constexpr auto at_any_line =
    "--restart-at N goes on at line N (anel read -n 20 shows the last messages of the ring); --restart-at 1 sends all";

std::string ways_from_the_state(const SendState& state) {
    const auto open = state.noted().value - state.durable.value;
    const auto doubled = open == 0 ? "" : fmt::format(", and may write up to {} twice", open);
    return fmt::format("--restart-at acked goes on after the last line that this state file knows as acked{}; {}",
                       doubled, at_any_line);
}

tl::unexpected<Error> ledger_went_back(const std::string& why, const SendState& state) {
    auto refusal = refuse_to_guess("lost: " + why, "", ways_from_the_state(state));
    refusal.value().code = ErrorCode::modified_externally;
    return refusal;
}

}  // namespace

tl::unexpected<Error> session_is_over(const client::Refused& ended, const SendState& state, const StateFile& file) {
    if (ended.code == "other_history") return ledger_went_back(ended.text, state);
    if (ended.code == "session_retired") {
        return refuse_to_guess(fmt::format("the ring has no session of client id '{}' any more: it was idle for too "
                                           "long, or a backup was restored",
                                           state.client_id),
                               "", ways_from_the_state(state));
    }
    if (ended.code != "conflict") return failure(ErrorCode::io_failed, fmt::format("{}: {}", ended.code, ended.text));
    if (state.instance == Instance{}) {
        return refuse_to_guess(fmt::format("the ring has a session of client id '{}', but the state file {} knows "
                                           "nothing of it ({})",
                                           state.client_id, file.name(), ended.text),
                               "name the state file of the earlier runs with --state, or use another --id",
                               at_any_line);
    }
    return refuse_to_guess(
        fmt::format("another process has used client id '{}' since the state file {} was written, or "
                    "that file or the ledger is an old copy ({})",
                    state.client_id, file.name(), ended.text),
        "give that process another --id, and use the newest state file", ways_from_the_state(state));
}

Takeover::Takeover(client::Options options, StateFile& file, SendState& state, Waiting waiting)
    : options_{std::move(options)}, file_{file}, state_{state}, waiting_{std::move(waiting)} {
    options_.on_lost = [](const client::Lost&) {};  // the client ends with the same words
}

/// @return a client that was welcomed, or has ended.
Result<std::unique_ptr<client::Client>> Takeover::greet(Purpose purpose, Instance instance, Round birth) {
    options_.pinned =
        std::make_shared<client::Pinned>(client::Pinned{purpose, instance, birth, state_.place, state_.former_ledgers});
    auto greeting = ANEL_TRY(client::Client::start(options_));
    constexpr std::chrono::microseconds pause_max{50'000};
    for (std::chrono::microseconds pause{200};; pause = std::min(pause + pause / 4, pause_max)) {
        if (const auto standing = greeting->standing(); standing.welcomed || standing.ended) return greeting;
        ANEL_TRY(waiting_(*greeting));
        std::this_thread::sleep_for(pause);
    }
}

/// The instances are asked for in the order of their hellos, because the session may pass to a later one meanwhile.
Result<void> Takeover::check_owner() {
    const bool is_first = state_.instance == Instance{};
    // A first run asks for an instance that nobody has, only to learn whether there is a session.
    std::vector<Instance> ours{is_first ? Instance{random_number()} : state_.instance};
    ours.insert(ours.end(), state_.tried.begin(), state_.tried.end());
    client::Standing standing;
    for (const auto instance : ours) {
        const auto birth = instance == state_.instance ? state_.birth : Round{};
        standing = ANEL_TRY(greet(Purpose::ask, instance, birth))->standing();
        if (standing.welcomed || standing.ended->code != "conflict") break;
    }
    if (standing.welcomed) ANEL_TRY(check_count(standing.durable));
    else if (!is_first || standing.ended->code != "session_retired")
        return session_is_over(*standing.ended, state_, file_);
    state_.place = standing.place;
    state_.former_ledgers = standing.former_ledgers;
    return {};
}

Result<void> Takeover::check_count(ClientSequence last) const {
    if (last < state_.durable) {
        return ledger_went_back(
            fmt::format("the last {} messages that were acked to client id '{}' are not in the ledger",
                        state_.durable.value - last.value, state_.client_id),
            state_);
    }
    if (last <= state_.noted()) return {};
    return refuse_to_guess(
        fmt::format("the ledger has {} messages of client id '{}' after the last one that the state "
                    "file {} knows as acked, which is more than that file has noted: it is an old copy",
                    last.value - state_.durable.value, state_.client_id, file_.name()),
        "use the newest state file", at_any_line);
}

Result<std::unique_ptr<client::Client>> Takeover::run() {
    if (!state_.restarts) ANEL_TRY(check_owner());
    if (state_.tried.size() == tried_instances_max) state_.tried.erase(state_.tried.begin());
    state_.tried.push_back({random_number()});
    ANEL_TRY(file_.save(state_));
    auto taker = ANEL_TRY(greet(Purpose::take, state_.tried.back(), {}));
    const auto standing = taker->standing();
    if (!standing.welcomed) return session_is_over(*standing.ended, state_, file_);
    if (state_.restarts) return taker;
    // What the last run has pushed may have been written since the first question.
    ANEL_TRY(check_count(standing.durable));
    state_.settle(standing.durable);
    return taker;
}

}  // namespace anel::command
