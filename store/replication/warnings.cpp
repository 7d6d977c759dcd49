#include "store/replication/warnings.hpp"

#include <utility>

namespace anel {

Warnings::Warnings(Callback begins, Callback ends) : begins_{std::move(begins)}, ends_{std::move(ends)} {}

void Warnings::report(const Error& error, Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    if (reported_.insert_or_assign(error.cause, std::pair{error, now}).second) begins_(error.message());
}

void Warnings::set(const std::string& topic, const std::optional<Error>& error) {
    const std::lock_guard lock{mutex_};
    const auto before = std::exchange(states_[topic], error);
    if (error == before) return;
    if (error) begins_(error->message());
    else ends_(before->cause);
}

void Warnings::end_reported() {
    const std::lock_guard lock{mutex_};
    for (const auto& one : std::exchange(reported_, {})) ends_(one.first);
}

std::vector<std::string> Warnings::all(Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    std::vector<std::string> messages;
    std::erase_if(reported_, [&](const auto& one) {
        const bool has_ended = now >= one.second.second + time_to_live;
        if (has_ended) ends_(one.first);
        return has_ended;
    });
    for (const auto& one : reported_) messages.push_back(one.second.first.message());
    for (const auto& one : states_) {
        if (one.second) messages.push_back(one.second->message());
    }
    return messages;
}

}  // namespace anel
