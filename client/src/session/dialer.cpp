#include "client/src/session/dialer.hpp"

#include <algorithm>
#include <bit>
#include <set>
#include <tuple>
#include <utility>

#include "common/base/assert.hpp"

namespace anel::client {
namespace {

constexpr std::size_t pause_doublings_max = 2;
constexpr int answer_timeouts_per_redial = 8;      ///< how long an accepted attempt is reused
constexpr std::chrono::seconds handshake_max{30};  ///< the longest handshake that nodes allow

}  // namespace

Dialer::Dialer(std::vector<std::string> nodes, std::size_t first, Timing timing, std::uint64_t seed,
               std::size_t links_max)
    : nodes_{std::move(nodes)}, turn_{first}, timing_{timing}, random_{seed}, links_max_{links_max} {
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
    if (current_ != 0 && !next_) next_ = running_node_without_link();
    if (current_ != 0) end_turn();
    auto& attempt = attempt_for_turn(now, actions);
    attempt.turn = turn_;
    attempt.failed_turns = failed_turns_;
    current_ = attempt.link;
    due_ = now + length_of_turn();
}

std::optional<std::string> Dialer::running_node_without_link() const {
    auto nodes = running_ ? running_() : std::vector<std::string>{};
    std::erase_if(nodes, [&](const auto& node) { return std::ranges::count(attempts_, node, &Attempt::node) > 0; });
    return nodes.empty() ? std::nullopt : std::optional{nodes[last_opened_ % nodes.size()]};
}

Dialer::Attempt& Dialer::attempt_for_turn(Instant now, Actions& actions) {
    const auto distinct = std::set<std::string_view>{nodes_.begin(), nodes_.end()}.size();
    const bool may_reuse = distinct > 1 || !std::has_single_bit(failed_turns_);
    for (auto& attempt : attempts_) {
        const bool is_recent = now < attempt.opened_at + answer_timeouts_per_redial * timing_.answer_timeout;
        if (may_reuse && attempt.node == node() && attempt.link != chosen_ && attempt.is_accepted && is_recent)
            return attempt;
    }
    while (attempts_.size() >= std::min(distinct + 1, links_max_)) make_room(now, actions);
    actions.emplace_back(OpenLink{++last_opened_, node()});
    return attempts_.emplace_back(Attempt{last_opened_, node(), now, 0, 0, "the connection timed out"});
}

/// Returns how long to wait before trying the next node. We retry with new connections instead of relying on TCP, whose
/// retransmission interval soon grows to minutes. Once every node has been tried, we slow down to roughly one
/// connection per node per `answer_timeout`, or fewer.
Duration Dialer::length_of_turn() {
    if (failed_turns_ < nodes_.size()) return timing_.connect_timeout();
    const auto per_mille = 750 + static_cast<int>(random_() % 501);
    return timing_.answer_timeout / (nodes_.size() == 1 ? 1 : 2) * per_mille / 1000;
}

/// Closes the least promising attempt. Among equals it closes the newest, so that the oldest has time to complete on
/// even the slowest network.
void Dialer::make_room(Instant now, Actions& actions) {
    const auto victim = std::ranges::max_element(attempts_, {}, [&](const Attempt& one) {
        const bool has_expired = now >= one.opened_at + handshake_max;
        const auto to_its_node = std::ranges::count(attempts_, one.node, &Attempt::node);
        return std::tuple{one.link != chosen_, has_expired, one.node == node(),
                          !one.is_accepted,    to_its_node, one.link};
    });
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
