#include "ring/node/observer.hpp"

#include "ring/os/log.hpp"

namespace anel {
namespace {

constexpr std::size_t views_kept = 12;
constexpr std::chrono::seconds log_interval{5};

/// "0 2 3"
std::string names_of(const std::vector<Member>& members) {
    std::string names;
    for (const auto& member : members) names += fmt::format("{}{}", names.empty() ? "" : " ", member.id.value);
    return names;
}

}  // namespace

std::string_view name_of(SuspectReason reason) {
    switch (reason) {
        case SuspectReason::link_dropped: return "its link dropped";
        case SuspectReason::token_overdue: return "the token is overdue";
        case SuspectReason::join: return "it joins";
        case SuspectReason::leave: return "it leaves";
        case SuspectReason::fenced: return "it cannot continue in this epoch";
        case SuspectReason::link_failed: return "its link did not come up";
        case SuspectReason::bid_lost: return "its bid cannot be read from the volume";
        case SuspectReason::start_overdue: return "the first token is overdue";
    }
    return "?";
}

void Observer::saw(const Input& input, Moment now) {
    std::visit(Overloaded{
                   [&](const ControlArrived& arrived) {
                       if (const auto* suspect = std::get_if<Suspect>(&arrived.message)) {
                           reason_ = fmt::format("node {} reports on node {}: {}", arrived.from.value,
                                                 suspect->about.value, name_of(suspect->reason));
                       }
                       log_debug("control message {} from node {}", arrived.message.index(), arrived.from.value);
                   },
                   [&](const LinkArrived& arrived) {
                       if (const auto* token = std::get_if<Token>(&arrived.message)) token_came(*token, now.steady);
                   },
                   [&](const LinkDropped& dropped) {
                       reason_ = "a link dropped";
                       log_debug("link {} dropped", dropped.link.value);
                   },
                   [&](const ClientArrived& arrived) {
                       ++counters_.client_frames;
                       ack_timer_.arrived(arrived, now.steady, histograms_.batch_messages);
                   },
                   [&](const LeaveAsked&) { reason_ = "this node leaves"; },
                   [&](const LeaveForced&) { reason_ = "this node leaves"; },
                   [&](const Granted& granted) {
                       ++counters_.grants;
                       log_debug("granted epoch {}", granted.grant.epoch.value);
                   },
                   [&](const GrantRefused& refused) {
                       ++counters_.grants_refused;
                       log_debug("grant refused, the ledger has epoch {}", refused.newest.value);
                   },
                   [&](const RoundRefused& refused) {
                       const bool fenced = refused.why == DecideRefusal::fenced;
                       ++(fenced ? counters_.rounds_fenced : counters_.rounds_disk_full);
                       if (fenced) reason_ = "a decide was fenced";
                   },
                   [&](const RoundWritten&) {
                       ++counters_.rounds_decided;
                       counters_.messages_decided += deciding_.messages;
                       histograms_.round_messages.observe(deciding_.messages);
                       counters_.output_bytes += deciding_.bytes;
                   },
                   [](const auto&) {},
               },
               input);
}

void Observer::saw(const Action& action, Moment now) {
    std::visit(Overloaded{
                   [&](const SendControl& send) {
                       if (const auto* suspect = std::get_if<Suspect>(&send.message)) {
                           reason_ = fmt::format("node {} reports on node {}: {}", self_.value, suspect->about.value,
                                                 name_of(suspect->reason));
                       }
                   },
                   [&](const SendLink& send) {
                       if (const auto* token = std::get_if<Token>(&send.message)) token_goes(*token, now.steady);
                   },
                   [&](const ReplyClient& reply) {
                       ack_timer_.replied(reply, now.steady, histograms_.ack_us);
                       if (std::holds_alternative<Ack>(reply.reply)) ++counters_.acks;
                       if (const auto* reject = std::get_if<Reject>(&reply.reply)) {
                           ++counters_.rejects;
                           client_refused(reject->code, reject->text, now.steady);
                       }
                       if (const auto* error = std::get_if<TextError>(&reply.reply)) {
                           client_refused(error->code, error->text, now.steady);
                       }
                       if (std::holds_alternative<Busy>(reply.reply)) ++counters_.busys;
                   },
                   [&](const DecideRound& decide) { deciding_ = {decide.record.count, decide.record.text.size()}; },
                   [&](const WriteCheckpoint&) { ++counters_.checkpoints; },
                   [](const auto&) {},
               },
               action);
}

/// Logs a request that no node will ever accept. The programmer of the client should know, and the client may not say.
void Observer::client_refused(RejectCode code, const std::string& text, Instant now) {
    if (code != RejectCode::malformed && code != RejectCode::too_large) return;
    ++counters_.unusable;
    if (const auto others = refused_log_.may_log(now)) {
        log_warning("a client's request was refused, {}: {}; {} others since the last such line", name_of(code), text,
                    *others);
    }
}

void Observer::token_came(const Token& token, Instant now) {
    ++counters_.tokens_received;
    if (lap_began_ && token.epoch == token_.epoch && token.hop > token_.hop) {
        histograms_.lap_us.observe(static_cast<std::uint64_t>((now - *lap_began_).count()));
    }
    lap_began_.reset();
    token_.observe(token);
}

void Observer::token_goes(const Token& token, Instant now) {
    const bool is_resent = token.epoch == token_.epoch && token.hop == token_.hop;
    if (is_resent) return;
    // A lap is timed only if the token is sure to return at once: this node opened the round and will close it, or the
    // round has a bid, so its result will go round. Any other token may be parked on its way.
    if (token.open && (token.open->opener == self_ || !token.open->bids.empty())) lap_began_ = now;
    token_.observe(token);
}

void Observer::saw(const TransportCounters& counters, Instant now) {
    const auto& [links, control, clients, guard, connections] = counters;
    const auto refused = guard.refused - logged_.guard.refused;
    const auto cut = guard.cut - logged_.guard.cut;
    if (refused + cut > 0 && guard_log_.may_log(now)) {
        if (refused > 0)
            log_warning("too many connections at a port: {} were closed; {} clients are connected", refused,
                        connections);
        if (cut > 0) log_warning("too much memory: closed all {} connections of clients and readers", cut);
        logged_.guard = guard;
    }
    if (clients.malformed != logged_.clients.malformed && dropped_log_.may_log(now)) {
        log_warning("{} messages from clients were dropped: a request is one frame, or one after an empty frame",
                    clients.malformed - std::exchange(logged_.clients.malformed, clients.malformed));
    }
}

std::optional<std::uint64_t> LogLimit::may_log(Instant now) {
    if (logged_at_ && now - *logged_at_ < log_interval) {
        ++held_back_;
        return std::nullopt;
    }
    logged_at_ = now;
    return std::exchange(held_back_, 0);
}

bool Observer::may_change_view(const Input& input) const {
    return std::visit(
        Overloaded{
            [](const ControlArrived& arrived) { return !std::holds_alternative<DurableNotice>(arrived.message); },
            [&](const LinkArrived& arrived) {
                const auto* token = std::get_if<Token>(&arrived.message);
                return token == nullptr ? !std::holds_alternative<HopAck>(arrived.message)
                                        : phase_ != Phase::operational || epoch_ != token->epoch;
            },
            [](const ClientArrived&) { return false; },
            [](const BecameDurable&) { return false; },
            [](const FreeSpaceFound&) { return false; },
            [](const OutputFull&) { return false; },
            [](const RoundWritten&) { return false; },
            [](const auto&) { return true; },
        },
        input);
}

void Observer::after(const NodeStatus& status, Moment now) {
    const auto epoch = status.view ? std::optional{status.view->epoch} : std::nullopt;
    if (epoch_ && epoch != epoch_) log_info("epoch {} ends: {}", epoch_->value, reason_);
    if (status.view && epoch != epoch_) {
        ++counters_.views;
        auto& seen = views_.emplace_back();
        seen = {status.view->epoch, status.view->coordinator, {}, reason_, now.wall_us};
        for (const auto& member : status.view->members) seen.members.push_back(member.id);
        if (views_.size() > views_kept) views_.pop_front();
        log_info("epoch {}: nodes {}, coordinator {}; why: {}", status.view->epoch.value,
                 names_of(status.view->members), status.view->coordinator.value, reason_);
        reason_ = "a node wants a new epoch";  // if this one ends and no other reason was seen
    }
    if (status.phase != phase_) log_debug("{}", name_of(status.phase));
    const bool without_ring = status.refuses_all && !status.leaving;
    if (without_ring && !without_ring_ && status.readiness == Readiness::no_ledger) {
        log_warning("the servers that store the ledger (ANEL_LEDGER) do not answer, so clients are told to wait");
    } else if (without_ring && !without_ring_) {
        log_warning("this node is in no ring, so clients are told to try another node; anel doctor shows why");
    }
    without_ring_ = without_ring;
    epoch_ = epoch;
    phase_ = status.phase;
}

}  // namespace anel
