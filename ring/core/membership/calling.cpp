#include "ring/core/membership/calling.hpp"

#include <iterator>

#include "common/base/assert.hpp"

namespace anel {
namespace {

/// The maximum number of listening sockets that we keep open for candidates. Beyond this, the oldest is closed.
constexpr std::size_t offers_max = 4;

}  // namespace

void Calling::begin() {
    ring_lives();
    again(Duration{0});
}

void Calling::begin_first() {
    begin();
    first_ = true;
}

void Calling::again(Duration wait) {
    phase_ = Phase::seeking;
    first_ = false;
    not_before_ = poll_at_ = std::max(context_.now.steady + wait, awaited_until_);
}

void Calling::read_register() {
    context_.act(ReadRegister{});
    reads_register_ = true;
    poll_at_ = answers_until_ = context_.after(&Timing::call_again);  // retry if LivingNodes never arrives
}

void Calling::ticked() {
    if (phase_ != Phase::granting && context_.now.steady >= next_wakeup()) read_register();
}

void Calling::living_nodes(const LivingNodes& found) {
    living_ = found.nodes;
    if (std::exchange(beats_, found.beats) != found.beats) ring_lives();
}

void Calling::advance() {
    if (!std::exchange(reads_register_, false) || phase_ == Phase::granting) return;
    const auto now = context_.now.steady;
    if (phase_ == Phase::calling) {
        answers_are_over();
    } else if (const auto until = excluded_.keeps_away_until(now); until && living_.size() > 1) {
        poll_at_ = std::min(*until, context_.after(&Timing::call_again));
    } else if (now < calls_at()) {
        poll_at_ = calls_at();
    } else {
        call();
    }
}

/// Returns when it is this node's turn to send a Call. For example, if node 0 is killed and the token timeout is 300
/// ms, node 1 calls immediately, node 2 after 20 ms and node 3 after 40 ms, unless they receive a call first.
///
/// A node that could not start an epoch because its disk was full goes last, since another node may have space.
/// Otherwise, the same node would try and fail every time, and no ring would ever form.
Instant Calling::calls_at() const {
    if (first_) return not_before_;
    std::int64_t rank = context_.now.steady < others_first_until_ ? std::ssize(living_) : 0;
    for (const auto node : expected()) {
        if (node < context_.config.self) ++rank;
    }
    return not_before_ + rank * context_.adapted(&Timing::call_stagger);
}

/// Returns the nodes that we expect in the next view, which are all live nodes that are not excluded.
std::set<NodeId> Calling::expected() const {
    auto nodes = living_;
    nodes.insert(context_.config.self);
    std::erase_if(
        nodes, [&](NodeId node) { return node != context_.config.self && excluded_.has(node, context_.now.steady); });
    return nodes;
}

/// Makes this node a candidate, and opens its listening socket. Once the socket's address is known, link_bound() sends
/// a Call to every live node.
void Calling::call() {
    phase_ = Phase::calling;
    first_ = false;
    call_ = CallId{context_.random() | 1U};
    answers_.clear();
    answers_until_ = context_.after(&Timing::call_again);
    offer_link(context_.config.self, call_);
}

// --- answers -------------------------------------------------------------------------------------

void Calling::offer_link(NodeId candidate, CallId call) {
    if (offers_.size() == offers_max) {
        context_.act(CloseLink{offers_.front().link});
        offers_.pop_front();
    }
    const auto timeout = context_.after(&Timing::answer_backoff);
    offers_.push_back({call, candidate, context_.new_link(), {}, std::nullopt, timeout});
    context_.act(BindLink{offers_.back().link});
}

Calling::Offer* Calling::offer_by_call(CallId call) {
    const auto found =
        std::find_if(offers_.begin(), offers_.end(), [&](const Offer& offer) { return offer.call == call; });
    return found == offers_.end() ? nullptr : &*found;
}

bool Calling::has_offered(const std::string& address) const {
    return std::any_of(offers_.begin(), offers_.end(),
                       [&](const Offer& offer) { return !offer.address.empty() && offer.address == address; });
}

void Calling::keep_early_hello(LinkId link, const LinkHello& hello) {
    for (auto& offer : offers_) {
        if (offer.link == link) offer.early_hello = hello;
    }
}

std::optional<Calling::Inbound> Calling::end(const std::string& address) {
    std::optional<Inbound> inbound;
    for (const auto& offer : std::exchange(offers_, {})) {
        if (offer.address == address) inbound = Inbound{offer.link, offer.early_hello};
        else context_.act(CloseLink{offer.link});
    }
    disk_full_ = false;
    awaited_until_ = {};
    asked_to_admit_.reset();
    phase_ = Phase::seeking;
    return inbound;
}

/// Returns true if this node is giving a different candidate time to form its view. That applies if we recently
/// answered a candidate with a lower id, or know that a grant is in progress.
///
/// Nodes that are waiting to join answer each other's calls. That must not make them ignore the coordinator's
/// invitation, or each view change would admit only one of them.
bool Calling::trusts_another(NodeId candidate) const {
    if (context_.now.steady < awaited_until_) return candidate != awaited_;
    if (candidate == asked_to_admit_) return false;
    return std::any_of(offers_.begin(), offers_.end(), [&](const Offer& offer) {
        return offer.candidate != context_.config.self && offer.candidate < candidate &&
               context_.now.steady < offer.until && living_.contains(offer.candidate);
    });
}

void Calling::call_arrived(NodeId from, const Call& call) {
    // Only set the flag, because a candidate that reports no problem may not have tried to write yet.
    if (call.disk_full) disk_full_ = true;
    if (phase_ == Phase::granting) return;
    if (phase_ == Phase::calling) {
        if (from > context_.config.self) return;  // our lower id takes priority, so the sender will answer our Call
        again(context_.adapted(&Timing::answer_backoff));
    }
    if (const auto* offer = offer_by_call(call.call)) {
        if (!offer->address.empty()) answer(*offer);
    } else if (!trusts_another(from)) {
        offer_link(from, call.call);
    }
}

void Calling::ask_to_join(NodeId coordinator) {
    asked_to_admit_ = coordinator;
    context_.send(coordinator, Join{context_.highest});
}

void Calling::wait_for_grant(NodeId candidate) {
    awaited_ = candidate;
    awaited_until_ = context_.after(&Timing::token_timeout);
    ring_lives();
    if (phase_ != Phase::granting) again(Duration{0});
}

void Calling::link_bound(LinkId link, const std::string& address) {
    const auto offer =
        std::find_if(offers_.begin(), offers_.end(), [&](const Offer& known) { return known.link == link; });
    if (offer == offers_.end()) return;
    offer->address = address;
    if (address.empty()) {  // no port was free, so nobody could connect to this node
        again(context_.adapted(&Timing::call_again));
    } else if (phase_ == Phase::seeking) {
        answer(*offer);
    } else if (phase_ == Phase::calling) {
        for (const auto node : living_) {
            if (node != context_.config.self) context_.send(node, Call{call_, context_.highest, disk_full_});
        }
        if (all_answered()) ask_for_epoch();
    }
}

/// Sends the candidate the address for this node's predecessor to connect to, and postpones this node's own call.
void Calling::answer(const Offer& offer) {
    context_.send(offer.candidate, Answer{offer.call, context_.highest, offer.address, context_.config.mode});
    again(context_.adapted(&Timing::answer_backoff));
}

// --- candidate -----------------------------------------------------------------------------------

void Calling::answer_arrived(NodeId from, Incarnation incarnation, const Answer& answer) {
    if (excluded_.has(from, context_.now.steady)) return;
    const bool is_repeat = answer.call == call_ && answers_.contains(from);
    if (phase_ == Phase::seeking && is_repeat) return;
    if (phase_ == Phase::seeking || answer.call != call_) return answer_came_late(from);
    const bool had_most = most_answered();
    answers_[from] = {Member{from, incarnation, answer.link_address}, context_.now.steady, answer.mode};
    if (phase_ == Phase::granting) return;
    context_.highest = std::max(context_.highest, answer.highest);
    if (most_answered()) late_.clear();
    if (all_answered()) ask_for_epoch();
    else if (!had_most && most_answered()) answers_until_ = context_.now.steady + late_answer_timeout();
}

/// Returns how long to wait for the remaining nodes. After false alarms, this grows faster than the other timeouts,
/// because a Call or an Answer may be waiting behind a token on a narrow line. It stays below `answer_backoff`.
Duration Calling::late_answer_timeout() const {
    const auto& timing = context_.config.timing;
    return timing.late_answers + (context_.adapted(&Timing::token_timeout) - timing.token_timeout) / 3;
}

/// Increases the timeouts if most nodes answer late. One late answer is not enough, because that node may have been
/// frozen, unless there is no other node to answer.
void Calling::answer_came_late(NodeId from) {
    late_.insert(from);
    if (2 * late_.size() < living_.size()) return;
    late_.clear();
    context_.note_false_suspicion();
}

bool Calling::all_answered() const {
    const auto nodes = expected();
    return std::all_of(nodes.begin(), nodes.end(),
                       [&](NodeId node) { return node == context_.config.self || answers_.contains(node); });
}

bool Calling::most_answered() const { return 2 * (answers_.size() + 1) > expected().size(); }

/// Called after the call has timed out and the register has been reread.
void Calling::answers_are_over() {
    if (all_answered() || most_answered() ||
        context_.now.steady >= silent_since_ + context_.adapted(&Timing::ring_silent)) {
        ask_for_epoch();
    } else {
        // Add jitter so that two candidates do not keep colliding.
        again(Duration{context_.random() % 20'000});
    }
}

void Calling::ask_for_epoch() {
    phase_ = Phase::granting;
    called_at_ = granting_since_ = context_.now.steady;
    granting_after_ = context_.highest;
    ++asked_;
    context_.act(AskGrant{context_.highest, context_.tip.round});
}

void Calling::repeat_call(const Waiting& waiting) {
    // Drop nodes that have died or frozen since they answered, because including them would force another view change.
    std::erase_if(answers_, [&](const auto& one) {
        return !living_.contains(one.first) || one.second.at + context_.overdue_after() < called_at_;
    });
    called_at_ = context_.now.steady;
    for (const auto node : living_) {
        if (node == context_.config.self) continue;
        context_.send(node, waiting);
        context_.send(node, Call{call_, granting_after_, disk_full_});
    }
    // Write a heartbeat to the register, so that unreachable nodes do not form a ring of their own.
    if (!all_answered()) context_.act(SendHeartbeat{});
    context_.act(ReadRegister{});
}

View Calling::view_of(const Grant& grant) {
    const auto* offer = offer_by_call(call_);
    ANEL_ASSERT(offer);
    answers_[context_.config.self] = {Member{context_.config.self, context_.incarnation, offer->address},
                                      context_.now.steady, context_.config.mode};
    View view{grant.epoch, context_.config.self, grant.segment, {}, Mode::fast};
    for (const auto& [id, answered] : answers_) {
        view.members.push_back(answered.member);
        if (answered.mode == Mode::strict) view.mode = Mode::strict;
    }
    return view;
}

void Calling::grant_refused(const GrantRefused& refused) {
    if (refused.newest > context_.highest) ring_lives();
    context_.highest = std::max(context_.highest, refused.newest);
    disk_full_ = refused.disk_full;
    if (disk_full_) {
        others_first_until_ = context_.now.steady + context_.config.timing.token_timeout * living_.size();
    }
    again(context_.adapted(&Timing::answer_backoff));
}

}  // namespace anel
