#include "client/src/session/dialer.hpp"

#include <algorithm>
#include <utility>

#include "common/assert.hpp"

namespace anel::client {
namespace {

constexpr std::size_t pause_doublings_max = 2;
constexpr std::chrono::seconds handshake_max{30};  ///< the longest handshake that nodes allow

}  // namespace

Dialer::Dialer(std::vector<std::string> nodes, std::size_t first, Timing timing, std::uint64_t seed)
    : nodes_{std::move(nodes)}, turn_{first}, timing_{timing}, random_{seed} {
    ANEL_ASSERT(!nodes_.empty());
    turn_ %= nodes_.size();
}

template <class Predicate>
void Dialer::close_if(Predicate is_unwanted, Actions& actions) {
    for (const auto& attempt : attempts_) {
        if (is_unwanted(attempt.link)) actions.emplace_back(CloseLink{attempt.link});
    }
    std::erase_if(attempts_, [&](const Attempt& attempt) { return is_unwanted(attempt.link); });
    if (find(chosen_) == nullptr) chosen_ = 0;
}

Dialer::Attempt* Dialer::find(LinkNumber link) {
    const auto found = std::ranges::find(attempts_, link, &Attempt::link);
    return found == attempts_.end() ? nullptr : &*found;
}

void Dialer::dial(Instant now, Actions& actions) {
    if (now < due_) return;
    if (current_ != 0) end_turn();
    if (attempts_.size() == links_max) make_room(now, actions);
    current_ = ++last_opened_;
    attempts_.push_back({current_, node(), now, turn_, failed_turns_, "the connection timed out"});
    due_ = now + length_of_turn();
    actions.emplace_back(OpenLink{current_, node()});
}

/// Returns how long to wait before trying the next node. We retry with new connections instead of relying on TCP, whose
/// retransmission interval soon grows to minutes. Once every node has been tried, we slow down to roughly one
/// connection per node per `answer_timeout`, or fewer.
Duration Dialer::length_of_turn() {
    if (failed_turns_ < nodes_.size()) return timing_.connect_timeout();
    const auto per_mille = 750 + static_cast<int>(random_() % 501);
    return timing_.answer_timeout / (nodes_.size() == 1 ? 1 : 2) * per_mille / 1000;
}

/// Closes an attempt to make room for a new one. This is normally the second oldest, so that the oldest has time to
/// complete on even the slowest network.
void Dialer::make_room(Instant now, Actions& actions) {
    const auto is_spare = [&](const Attempt& attempt) { return attempt.link != chosen_; };
    auto victim = std::ranges::find_if(attempts_, is_spare);
    if (now < victim->opened_at + handshake_max) victim = std::find_if(victim + 1, attempts_.end(), is_spare);
    close_if([link = victim->link](LinkNumber one) { return one == link; }, actions);
}

void Dialer::choose(LinkNumber link, Actions& actions) {
    close_if([&](LinkNumber one) { return one > link || (one == chosen_ && one != link); }, actions);
    const auto& attempt = attempts_.back();
    ANEL_ASSERT(attempt.link == link);
    chosen_ = current_ = link;
    turn_ = attempt.turn;
    turn_to(attempt.node);
    failed_turns_ = attempt.failed_turns;
    due_ = {};
}

void Dialer::close_others(Actions& actions) {
    close_if([&](LinkNumber one) { return one != chosen_; }, actions);
}

void Dialer::failed(LinkNumber link, Instant now, Actions& actions) {
    close_if([&](LinkNumber one) { return one == link; }, actions);
    if (link != current_) return;
    end_turn();
    due_ = now;
    const auto laps = failed_turns_ / nodes_.size();
    if (laps > 0) due_ += timing_.retry_pause() * (1 << std::min(laps - 1, pause_doublings_max));
}

void Dialer::close_all(Actions& actions) {
    close_if([](LinkNumber) { return true; }, actions);
    current_ = 0;
    due_ = {};
}

void Dialer::reset_backoff() {
    failed_turns_ = 0;
    for (auto& attempt : attempts_) attempt.failed_turns = 0;
}

void Dialer::set_nodes(std::vector<std::string> nodes) {
    const auto before = std::exchange(nodes_, std::move(nodes));
    turn_to(before[turn_]);
}

void Dialer::end_turn() {
    current_ = 0;
    ++failed_turns_;
    turn_ = (turn_ + 1) % nodes_.size();
    if (const auto next = std::exchange(next_, std::nullopt)) turn_to(*next);
}

void Dialer::turn_to(const std::string& node) {
    // A node may be listed more than once, so do not jump back to its first entry.
    if (turn_ < nodes_.size() && nodes_[turn_] == node) return;
    turn_ = static_cast<std::size_t>(std::ranges::find(nodes_, node) - nodes_.begin());
    if (turn_ == nodes_.size()) nodes_.push_back(node);
}

}  // namespace anel::client
