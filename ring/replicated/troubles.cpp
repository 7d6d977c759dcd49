#include "ring/replicated/troubles.hpp"

#include <algorithm>
#include <utility>

namespace anel {
namespace {

std::string without_cure(const std::string& text) {
    return text.substr(0, std::min({text.find(": "), text.find("; "), text.find(". ")}));
}

}  // namespace

Troubles::Troubles(Say begins, Say ends) : begins_{std::move(begins)}, ends_{std::move(ends)} {}

void Troubles::note(const std::string& text, Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    if (noted_.insert_or_assign(text, now).second) begins_(text);
}

void Troubles::set(const std::string& topic, const std::string& text) {
    const std::lock_guard lock{mutex_};
    const auto before = std::exchange(states_[topic], text);
    if (text == before) return;
    if (text.empty()) ends_(without_cure(before));
    else begins_(text);
}

void Troubles::end_noted() {
    const std::lock_guard lock{mutex_};
    for (const auto& one : std::exchange(noted_, {})) ends_(without_cure(one.first));
}

std::vector<std::string> Troubles::all(Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    std::vector<std::string> texts;
    std::erase_if(noted_, [&](const auto& one) {
        const bool has_ended = now >= one.second + noted_for;
        if (has_ended) ends_(without_cure(one.first));
        return has_ended;
    });
    for (const auto& one : noted_) texts.push_back(one.first);
    for (const auto& one : states_) {
        if (!one.second.empty()) texts.push_back(one.second);
    }
    return texts;
}

}  // namespace anel
