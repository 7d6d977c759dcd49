#include "ring/replicated/troubles.hpp"

#include <utility>

namespace anel {

Troubles::Troubles(Say begins, Say ends) : begins_{std::move(begins)}, ends_{std::move(ends)} {}

void Troubles::note(const Error& error, Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    if (noted_.insert_or_assign(error.cause, std::pair{error, now}).second) begins_(error.message());
}

void Troubles::set(const std::string& topic, const std::optional<Error>& error) {
    const std::lock_guard lock{mutex_};
    const auto before = std::exchange(states_[topic], error);
    if (error == before) return;
    if (error) begins_(error->message());
    else ends_(before->cause);
}

void Troubles::end_noted() {
    const std::lock_guard lock{mutex_};
    for (const auto& one : std::exchange(noted_, {})) ends_(one.first);
}

std::vector<std::string> Troubles::all(Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    std::vector<std::string> messages;
    std::erase_if(noted_, [&](const auto& one) {
        const bool has_ended = now >= one.second.second + noted_for;
        if (has_ended) ends_(one.first);
        return has_ended;
    });
    for (const auto& one : noted_) messages.push_back(one.second.first.message());
    for (const auto& one : states_) {
        if (one.second) messages.push_back(one.second->message());
    }
    return messages;
}

}  // namespace anel
