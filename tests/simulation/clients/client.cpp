#include "tests/simulation/clients/client.hpp"

#include <algorithm>
#include <cmath>
#include <format>
#include <memory>

#include "tests/simulation/clients/payloads.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

void Client::start() {
    left_ = world_.plan.messages_each;
    new_instance();
    tick();
}

void Client::restart(std::string id) {
    id_ = std::move(id);
    name_ = id_;
    start();
}

void Client::send_one_more() {
    ++left_;
    tick();
}

void Client::new_instance() {
    instance_ = {world_.random.number() | 1U};
    sent_ = {};
    acked_ = {};
    session_epoch_ = {};
    probing_ = false;
    for (auto& item : unacked_) item.sequence = {};
    cursor_ = 0;
    history_.clear();
    connect();
}

void Client::crash() {
    world_.strike(Fault::client_killed);
    if (world_.random.chance(world_.plan.state_lost)) {
        world_.strike(Fault::state_lost);
        world_.tell([&] { return std::format("client {} loses its state", id_); });
        begin_anew();
    } else if (may_push() == 0 || sent_.value == 0) {
        new_instance();
    } else {
        is_replica_ = is_replica_ && probing_;
        probing_ = true;
        connect();
    }
}

void Client::begin_anew() {
    unacked_.clear();
    in_doubt_.clear();
    new_instance();
}

void Client::become_copy_of(const Client& other) {
    world_.strike(Fault::state_copied);
    world_.tell([&] { return std::format("client {} begins with the state of {}", name_, other.name_); });
    const std::size_t count = other.sent_.value == 0 ? 0 : other.may_push();
    in_doubt_.clear();
    unacked_.assign(other.unacked_.begin(), other.unacked_.begin() + static_cast<std::ptrdiff_t>(count));
    if (unacked_.empty()) return new_instance();
    instance_ = other.instance_;
    sent_ = other.sent_;
    acked_ = other.acked_;
    session_epoch_ = other.session_epoch_;
    history_.clear();
    is_replica_ = true;
    probing_ = true;
    connect();
}

/// The probe was welcomed. A new instance fences the old one, so that the count of the session stands still.
void Client::take_over() {
    const auto pushed = unacked_.begin() + static_cast<std::ptrdiff_t>(may_push());
    in_doubt_.assign(unacked_.begin(), pushed);
    unacked_.erase(unacked_.begin(), pushed);
    probed_session_epoch_ = session_epoch_;
    new_instance();
}

/// The judge checks the count both ways: what it covers must be durable, and the rest must not be written twice.
void Client::settle_in_doubt(const Welcome& welcome) {
    auto items = std::exchange(in_doubt_, {});
    // A producer's count is exact only if no stranger gets between its probe and its takeover (decision 0051).
    if (!judge_.took_over(id_, welcome.session_epoch, probed_session_epoch_))
        return world_.count("resumes with somebody in between");
    if (welcome.last.next() < items.front().sequence || (welcome.last > items.back().sequence && !is_replica_))
        throw Violation{std::format("S2: client {} resumes at {}, outside of its messages", id_, welcome.last.value)};
    world_.count("resumes");
    for (; !items.empty() && items.front().sequence <= welcome.last; items.pop_front())
        judge_.acked(items.front().payload);
    // The original of a copy is no producer: when it is fenced, it pushes the rest again by itself.
    if (!is_replica_) unacked_.insert(unacked_.begin(), items.begin(), items.end());
}

/// How many at the front were pushed under this instance.
std::size_t Client::may_push() const {
    const auto pushed = [this](const Item& item) { return item.sequence.value > 0 && item.sequence <= sent_; };
    return static_cast<std::size_t>(std::find_if_not(unacked_.begin(), unacked_.end(), pushed) - unacked_.begin());
}

void Client::fail_over() {
    if (cursor_ == 0) return;
    world_.strike(Fault::failover_in_batch);
    connect();
}

void Client::vanish() {
    left_ = 0;
    unacked_.clear();
    in_doubt_.clear();
    if (line_) client_network_.close(*line_);
    line_.reset();
    welcomed_ = true;
    leaving_ = false;
    cursor_ = 0;
}

void Client::hurry() {
    left_ += 2;
    if (!ticking_) tick();
}

void Client::connect() {
    if (line_) client_network_.close(*line_);
    node_ = home_ ? *home_ : world_.any_node();
    node_life_ = client_network_.life_of(node_);
    const auto line = std::make_shared<LineNumber>();
    *line = client_network_.open(node_, [this, line](const ClientReply& reply) { heard(*line, reply); });
    line_ = *line;
    hello();
}

void Client::hello() {
    welcomed_ = false;
    leaving_ = false;
    cursor_ = 0;
    world_.tell([&] {
        return std::format("client {} -> node {} hello sent={} session_epoch={}", id_, node_.value, sent_.value,
                           session_epoch_to_name().value);
    });
    const auto frame = Blob::of(
        encode(HelloRequest{id_, instance_, sent_, session_epoch_to_name(), {}, Judge::is_ephemeral(instance_)}));
    client_network_.send(*line_, frame);
    // The same was said to a node that is frozen, and given up there.
    if (world_.fault(world_.plan.hello_sleeps)) client_network_.sleep({world_.random.below(world_.plan.nodes)}, frame);
    wait_for(200ms, 1500ms);
}

void Client::wait_for(Duration at_least, Duration at_most) {
    timeout_until_ = world_.now() + world_.random.between(at_least, at_most);
}

void Client::tick() {
    make_messages();
    const bool owed = !welcomed_ || leaving_ || cursor_ > 0;
    if (world_.now() >= quiet_until_) {
        if (owed && is_overdue()) time_out();
        else if (welcomed_ && !leaving_) push_some();
    }
    ticking_ = !done() || world_.faults || leaving_;
    if (!ticking_) return;  // nothing more will ever come
    world_.events.after(world_.random.between(1ms, 30ms), [this] { tick(); });
}

void Client::make_messages() {
    if (left_ == 0) return;
    // Spread over the fault phase; at once when it is over.
    const auto ticks = static_cast<double>(world_.plan.fault_phase.count()) / 15'500.0;
    const auto per_tick = static_cast<double>(world_.plan.messages_each) / ticks;
    auto count =
        static_cast<std::uint64_t>(per_tick) + (world_.random.chance(per_tick - std::floor(per_tick)) ? 1U : 0U);
    if (!world_.faults) count = left_;
    for (; count > 0 && left_ > 0; --count, --left_) {
        auto payload = nasty_payload(world_.random, std::format("{}/{}", name_, ++made_));
        payload.append(world_.plan.padding, 'x');
        // Clocks of clients are coarse and wrong, so that ties and steps back happen.
        const auto time = static_cast<Timestamp>(world_.random.below(20));
        unacked_.push_back({ClientSequence{}, time, std::move(payload)});
    }
    number_new();
}

/// The first number of a new instance is known only from its welcome.
void Client::number_new() {
    if (!welcomed_ && sent_.value == 0) return;
    auto next = acked_.next();
    for (auto& item : unacked_) {
        item.sequence = next;
        next = next.next();
    }
}

void Client::push_some() {
    const std::size_t ready = unacked_.size();
    const std::size_t window = 1 + world_.random.below(30);
    while (cursor_ < ready && cursor_ < window) {
        const auto count = std::min<std::size_t>(1 + world_.random.below(6), ready - cursor_);
        if (cursor_ == 0) wait_for(200ms, 1500ms);
        push(unacked_, cursor_, count);
        cursor_ += count;
    }
    if (!history_.empty() && world_.fault(world_.plan.repeats)) push_acked_again();
    if (unacked_.empty() && sent_.value > 0 && world_.fault(world_.plan.bye)) {
        world_.count("byes");
        leaving_ = true;
        judge_.said_bye(id_, instance_);
        client_network_.send(*line_, Blob::of(encode(ByeRequest{id_, instance_})));
        wait_for(200ms, 1500ms);
    }
}

void Client::push(const std::deque<Item>& items, std::size_t from, std::size_t count) {
    std::vector<Message> messages;
    for (std::size_t index = from; index < from + count; ++index) {
        const auto& item = items[index];
        messages.push_back({item.timestamp, item.payload});
        judge_.pushed(item.payload, {id_, instance_, item.sequence, item.timestamp, {}}, node_);
        sent_ = std::max(sent_, item.sequence);
    }
    world_.count("pushes");
    client_network_.send(*line_, Blob::of(encode_push(id_, instance_, items[from].sequence, messages)));
}

void Client::push_acked_again() {
    world_.strike(Fault::acked_pushed_again);
    const auto from = world_.random.below(history_.size());
    push(history_, from, std::min<std::size_t>(1 + world_.random.below(4), history_.size() - from));
}

bool Client::is_overdue() const {
    return has_timeouts() ? world_.now() >= timeout_until_
                          : !node_life_ || node_life_ != client_network_.life_of(node_);
}

void Client::time_out() {
    if (!has_timeouts()) return connect();
    world_.count("client timeouts");
    // Without a session epoch to name it could be read when the session is over, and bring pushes behind it into
    // another one.
    const bool hello_again = world_.random.chance(0.3) && sent_.value > 0;
    if (welcomed_ && !leaving_ && world_.random.chance(0.3)) {
        cursor_ = 0;  // the same again on the same line
        push_some();
    } else if (hello_again) {
        hello();
    } else {
        connect();
    }
}

void Client::heard(LineNumber line, const ClientReply& reply) {
    if (line != line_) return;
    // What goes over the wire is what encode makes of it.
    const auto decoded = decode_reply(encode(reply));
    if (!decoded || *decoded != reply) throw Violation{"a reply does not survive its codec"};
    std::visit([this](const auto& each) { on(each); }, reply);
}

void Client::on(const Welcome& welcome) {
    if (welcome.client_id != id_ || welcome.node != node_) throw Violation{"a welcome for another client or node"};
    if (sent_.value > 0 && welcome.session_epoch != session_epoch_) {
        throw Violation{std::format("S3: client {} pushed under the session epoch {} and is welcomed to {}", id_,
                                    session_epoch_.value, welcome.session_epoch.value)};
    }
    session_epoch_ = welcome.session_epoch;
    // What an instance that has sent nothing believes is what it inherited; that session may have retired since.
    if (sent_.value > 0 && (welcome.last < acked_ || (welcome.last > sent_ && !(probing_ && is_replica_)))) {
        throw Violation{std::format("S2: client {} is welcomed at {}, acked are {}, sent {}", id_, welcome.last.value,
                                    acked_.value, sent_.value)};
    }
    world_.tell([&] { return std::format("client {} <- node {} welcome {}", id_, node_.value, welcome.last.value); });
    if (probing_) return take_over();
    if (!in_doubt_.empty()) settle_in_doubt(welcome);
    welcomed_ = true;
    cursor_ = 0;
    if (sent_.value == 0) acked_ = welcome.last;
    number_new();
}

void Client::on(const Ack& ack) {
    if (ack.client_id != id_ || (ack.last > sent_ && !probing_)) {
        throw Violation{std::format("{}: an ack of what was not sent", id_)};
    }
    const auto of = [&](const std::deque<Item>& items) {
        for (const auto& item : items) {
            if (item.sequence == ack.last && item.sequence <= sent_) judge_.acked_as(item.payload, ack);
        }
    };
    of(history_);
    of(unacked_);
    while (may_push() > 0 && unacked_.front().sequence <= ack.last) {
        judge_.acked(unacked_.front().payload);
        history_.push_back(std::move(unacked_.front()));
        if (history_.size() > 20) history_.pop_front();
        unacked_.pop_front();
        acked_ = acked_.next();
        if (cursor_ > 0) --cursor_;
        wait_for(200ms, 1500ms);
    }
}

void Client::on(const Busy& busy) {
    if (busy.client_id != id_) throw Violation{"a busy for another client"};
    cursor_ = 0;
    quiet_until_ = world_.now() + std::chrono::milliseconds{static_cast<std::int64_t>(busy.retry_after_ms)};
}

void Client::on(const Reject& reject) {
    world_.tell([&] { return std::format("client {} <- reject {} {}", id_, name_of(reject.code), reject.text); });
    quiet_until_ = world_.now() + world_.random.between(1ms, 100ms);
    switch (reject.code) {
        default:
            throw Violation{
                std::format("{}: a good request was refused: {} {}", id_, name_of(reject.code), reject.text)};
        case RejectCode::conflict:
        case RejectCode::session_retired: return start_new_session(reject.sequence);
        case RejectCode::gap:
        case RejectCode::hello_first: return hello();
        case RejectCode::busy:
        case RejectCode::no_ring:
        case RejectCode::too_many_sessions:
        case RejectCode::shutting_down:
        case RejectCode::disk_full:
        case RejectCode::ledger_away:
            if (!has_timeouts() || world_.random.chance(0.5)) return connect();
            cursor_ = 0;
            timeout_until_ = std::max(timeout_until_, quiet_until_);
    }
}

/// The session is over. What became of the messages that were pushed is unknown, and they are given up; but where a
/// push was refused, all that was written is acked by now, and the rest goes out once more.
/// @param unwritten  the first number that is not written; 0: a hello was refused
void Client::start_new_session(ClientSequence unwritten) {
    const std::size_t pushed = may_push();
    if ((unwritten.value == 0 || probing_) && pushed > 0) {
        world_.count("messages given up");
        unacked_.erase(unacked_.begin(), unacked_.begin() + static_cast<std::ptrdiff_t>(pushed));
    } else if (pushed > 0 && unacked_.front().sequence < unwritten) {
        throw Violation{std::format("S6: {} is told that {} is not written, and nothing of {}", id_, unwritten.value,
                                    unacked_.front().sequence.value)};
    } else if (pushed > 0) {
        world_.count("pushed again under another instance");
    }
    new_instance();
}

void Client::on(const ByeReply& bye_reply) {
    if (bye_reply.client_id != id_) throw Violation{"a bye for another client"};
    if (!leaving_) return;
    judge_.bye_confirmed(id_, instance_);
    world_.count("byes answered");
    new_instance();
}

std::string Client::describe() const {
    return std::format("client {} at node {}: {} unacked, acked {}, sent {}, welcomed {}, cursor {}, leaving {}", id_,
                       node_.value, unacked_.size(), acked_.value, sent_.value, welcomed_, cursor_, leaving_);
}

}  // namespace anel::simulation
