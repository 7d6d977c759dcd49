#include "store/replication/nats/nats_register.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/base/random_number.hpp"
#include "common/base/thread_name.hpp"
#include "common/protocol/limits.hpp"
#include "store/replication/nats/nats_text.hpp"

namespace anel {
namespace {

using namespace std::chrono_literals;

constexpr auto announce_interval = 500ms;
constexpr auto silent_max = 2s;
/// Every live node sends an announcement within this time.
constexpr auto listen_first = 700ms;
/// Nodes that claim the same id concurrently see each other's claims within this time.
constexpr auto claim_settle_time = 200ms;

}  // namespace

NatsRegister::NatsRegister(std::shared_ptr<NatsConnection> connection, std::string subject)
    : connection_{std::move(connection)}, subscriber_{*connection_, std::move(subject)}, number_{random_number()} {
    thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
}

void NatsRegister::run(const std::stop_token& stop) {
    name_this_thread("anel-register");
    const std::stop_callback on_stop{stop, [this] { subscriber_.interrupt(); }};
    auto announced_at = Clock::time_point{};
    while (!stop.stop_requested()) {
        const auto now = Clock::now();
        if (announces_now_.exchange(false) || now >= announced_at + announce_interval) {
            announced_at = now;
            announce("lives");
        }
        if (beats_now_.exchange(false)) announce("beats");
        send_queued();
        const auto until_due = std::chrono::ceil<std::chrono::milliseconds>(announced_at + announce_interval - now);
        if (const auto message = subscriber_.next(until_due)) take(text_of(message.get()));
    }
    std::unique_lock lock{mutex_};
    own_.incarnation = {};  // clear the incarnation, so that other nodes do not mistake this for a graceful exit
    lock.unlock();
    announce("leaves");
}

void NatsRegister::announce_now() {
    announces_now_ = true;
    subscriber_.interrupt();
}

void NatsRegister::heartbeat() {
    beats_now_ = true;
    subscriber_.interrupt();
}

void NatsRegister::announce(std::string_view what) {
    std::string text;
    {
        const std::lock_guard lock{mutex_};
        if (!self_) return;
        text = to_text(Announcement{std::string{what}, *self_, number_, own_, ledger_.value_or(LedgerId{})});
    }
    connection_->publish({.subject = subscriber_.subject(), .text = text});
}

void NatsRegister::send_soon(std::string what, NodeId about, std::uint64_t question) {
    queued_.push_back(
        to_text(Announcement{std::move(what), about, number_, {}, ledger_.value_or(LedgerId{}), question}));
    subscriber_.interrupt();
}

void NatsRegister::send_queued() {
    std::unique_lock lock{mutex_};
    const auto texts = std::exchange(queued_, {});
    lock.unlock();
    for (const auto& text : texts) connection_->publish({.subject = subscriber_.subject(), .text = text});
}

bool NatsRegister::is_asking_about(NodeId node) const {
    return question_ && question_->about == node && Clock::now() < question_->expires_at;
}

void NatsRegister::ask_about(NodeId node) {
    if (!is_asking_about(node))
        question_ = {node, random_number(), Clock::now() + silent_max + connection_->extra_time()};
    send_soon("asks", node, question_->number);
}

void NatsRegister::take(std::string_view text) {
    const auto announcement = parse_announcement(text);
    if (!announcement) return;
    const auto& [what, node, number, registration, ledger, question] = *announcement;
    const std::lock_guard lock{mutex_};
    if (ledger_ && ledger != *ledger_) return;
    announcement_arrived_.notify_all();
    if (what == "beats") {
        ++beats_;
    } else if (number == number_) {
        claimed_ = claimed_ || (what == "lives" && node == self_);
    } else if (what == "asks") {
        if (node == self_ && !lost_) send_soon("answers", node, question);
    } else if (what == "answers") {
        if (!is_asking_about(node) || question != question_->number || (self_ && number > number_)) return;
        lost_ = true;
        changes_.put({});  // so that the next register_node() fails
    } else if (node == self_) {
        if (what == "lives" && number < number_) ask_about(node);
        announce_now();  // a rival then sees the conflict too, and the other nodes get our address back
    } else if (what == "leaves") {
        heard_.erase(node);
        left_[node] = registration.incarnation;
        changes_.put({});
    } else {
        // Also report the return of a node that was presumed dead, since it may have formed its own ring.
        const bool has_changed = !is_taken(node) || heard_.at(node).node != registration;
        heard_[node] = {registration, Clock::now(), ledger};
        if (has_changed) changes_.put({});
    }
}

bool NatsRegister::is_taken(NodeId node) const {
    const auto known = heard_.find(node);
    return known != heard_.end() && Clock::now() < known->second.at + silent_max;
}

void NatsRegister::listen(std::unique_lock<std::mutex>& lock, Clock::duration time) {
    for (const auto until = Clock::now() + time + connection_->extra_time(); Clock::now() < until;)
        announcement_arrived_.wait_until(lock, until);
}

void NatsRegister::discover_nodes(std::unique_lock<std::mutex>& lock) {
    const auto present = connection_->openings();
    if (std::exchange(discovered_on_, present) != present) listen(lock, listen_first);
}

bool NatsRegister::finds_live_node() {
    std::unique_lock lock{mutex_};
    discover_nodes(lock);
    return std::ranges::any_of(heard_, [this](const auto& one) { return is_taken(one.first); });
}

void NatsRegister::belong_to(LedgerId ledger) {
    const std::lock_guard lock{mutex_};
    ledger_ = ledger;
    std::erase_if(heard_, [&](const auto& one) { return one.second.ledger != ledger; });
}

bool NatsRegister::has_live_owner(std::unique_lock<std::mutex>& lock, NodeId node) {
    for (lost_ = false; !lost_ && is_taken(node); listen(lock, claim_settle_time)) ask_about(node);
    return lost_;
}

Result<NodeId> NatsRegister::take_id(std::optional<NodeId> wanted) {
    std::unique_lock lock{mutex_};
    number_ = number_ >> 1U | (wanted ? 0 : std::uint64_t{1} << 63U);
    discover_nodes(lock);
    while (true) {
        NodeId node = wanted.value_or(NodeId{0});
        while (!wanted && node.value < limits::nodes_max && is_taken(node)) node = node.next();
        if (node.value == limits::nodes_max || has_live_owner(lock, node)) {
            return failure(ErrorCode::id_taken, std::format("id = {}: already used by a running node", node.value),
                           "choose another id, or leave it out to get the lowest free one");
        }
        self_ = node;
        announce_now();
        claimed_ = false;
        question_.reset();
        announcement_arrived_.wait(lock, [this] { return claimed_ || lost_; });
        listen(lock, claim_settle_time);
        if (question_ && !lost_) listen(lock, claim_settle_time);  // for the answer
        if (!lost_) return node;
        self_.reset();
        listen(lock, claim_settle_time);  // learn which node won the id
    }
}

Result<void> NatsRegister::register_node(const Registration& own) {
    const std::lock_guard lock{mutex_};
    if (!self_) return {};  // this node has deregistered
    if (lost_)
        return failure(ErrorCode::id_taken, std::format("id = {}: also used by another running node", self_->value));
    if (own_ != own) announce_now();
    own_ = own;
    return {};
}

void NatsRegister::deregister() {
    announce("leaves");
    const std::lock_guard lock{mutex_};
    self_.reset();
}

bool NatsRegister::has_left(NodeId node, Incarnation incarnation) const {
    const std::lock_guard lock{mutex_};
    return left_.contains(node) && left_.at(node) == incarnation;
}

const Registrations& NatsRegister::refresh() {
    const std::lock_guard lock{mutex_};
    known_.clear();
    for (const auto& [node, heard] : heard_) {
        if (is_taken(node) && heard.node.nodes != "-") known_.emplace(node, heard.node);
    }
    if (self_ && !own_.nodes.empty()) known_.emplace(*self_, own_);
    return known_;
}

}  // namespace anel
