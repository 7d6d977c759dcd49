#include "ring/replicated/troubles.hpp"

#include <algorithm>
#include <utility>

namespace anel {
namespace {

std::string is_over(const std::string& text) { return "this is over: " + text; }

}  // namespace

Troubles::Troubles(std::function<void(const std::string&)> say) : say_{std::move(say)} {}

void Troubles::note(const std::string& text, Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    if (noted_.insert_or_assign(text, now).second) say_(text);
}

void Troubles::set(const std::string& topic, const std::string& text) {
    const std::lock_guard lock{mutex_};
    const auto before = std::exchange(states_[topic], text);
    if (text != before) say_(text.empty() ? is_over(before) : text);
}

void Troubles::end_noted() {
    const std::lock_guard lock{mutex_};
    for (const auto& one : std::exchange(noted_, {})) say_(is_over(one.first));
}

std::vector<std::string> Troubles::all(Clock::time_point now) {
    const std::lock_guard lock{mutex_};
    std::vector<std::string> texts;
    std::erase_if(noted_, [&](const auto& one) {
        const bool has_ended = now >= one.second + noted_for;
        if (has_ended) say_(is_over(one.first));
        return has_ended;
    });
    for (const auto& one : noted_) texts.push_back(one.first);
    for (const auto& one : states_) {
        if (!one.second.empty()) texts.push_back(one.second);
    }
    return texts;
}

}  // namespace anel
