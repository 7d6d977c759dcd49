#include "programs/aneld/monitoring/observer.hpp"

#include <algorithm>
#include <bit>
#include <format>
#include <functional>

#include "common/os/log.hpp"
#include "common/text/plural.hpp"

namespace anel {
namespace {

/// After this time, we assume that the client has disconnected and let another client reuse its table entry.
constexpr Duration sample_age_max = std::chrono::seconds{10};

std::uint64_t hash_of(std::string_view name) {
    return std::max<std::uint64_t>(std::hash<std::string_view>{}(name), 1);  // 0 marks a free entry
}

}  // namespace

void AckTimer::arrived(const ClientArrived& arrived, Instant now, Histogram& batches) {
    const auto frame = arrived.frame.bytes();
    if (is_plain_text(frame)) {
        batches.observe(1);
        begin(hash_of(arrived.connection.routing_id), 0, now);
        return;
    }
    // Decode only the frame's header here. The core validates the rest.
    const auto request = decode_taken(frame);
    if (const auto* push = request ? std::get_if<PushRequest>(&*request) : nullptr) {
        batches.observe(push->count);
        begin(hash_of(push->client_id), push->last().value, now);
    } else if (const auto* keyed = request ? std::get_if<KeyedPush>(&*request) : nullptr) {
        batches.observe(keyed->count);
        begin(hash_of(arrived.connection.routing_id), keyed->request, now);
    } else if (const auto* batch = request ? std::get_if<KeyedBatch>(&*request) : nullptr) {
        batches.observe(batch->count);
        begin(hash_of(arrived.connection.routing_id), 0, now);
    }
}

void AckTimer::replied(const ReplyClient& reply, Instant now, Histogram& latencies) {
    std::visit(Overloaded{
                   [&](const Ack& ack) { end(hash_of(ack.client_id), ack.last.value, now, latencies); },
                   [&](const TextOk&) { end(hash_of(reply.connection.routing_id), 0, now, latencies); },
                   [&](const KeyedAck& ack) { end(hash_of(reply.connection.routing_id), ack.request, now, latencies); },
                   // The client resends the push after these replies, and the retry is timed separately.
                   [&](const Welcome& welcome) { forget(hash_of(welcome.client_id)); },
                   [&](const Refusal& refusal) {
                       const bool has_session = refusal.request.kind == RequestId::Kind::session;
                       forget(hash_of(has_session ? refusal.request.client_id : reply.connection.routing_id));
                   },
                   [](const ByeReply&) {},
                   [](const Compared&) {},
                   [](const NodesReply&) {},
                   [](const StatusReply&) {},
               },
               reply.reply);
}

void AckTimer::begin(std::uint64_t who, std::uint64_t last, Instant now) {
    auto& sample = sample_of(who);
    if (sample.who == 0 || now - sample.since > sample_age_max) sample = {who, last, now};
}

void AckTimer::end(std::uint64_t who, std::uint64_t last, Instant now, Histogram& latencies) {
    auto& sample = sample_of(who);
    if (sample.who != who || last < sample.last) return;
    latencies.observe(static_cast<std::uint64_t>((now - sample.since).count()));
    sample = {};
}

void AckTimer::forget(std::uint64_t who) {
    auto& sample = sample_of(who);
    if (sample.who == who) sample = {};
}

namespace {

constexpr std::size_t views_kept = 12;
constexpr std::chrono::seconds time_to_die{2};  ///< see LostMember

double seconds_in(Duration time) { return std::chrono::duration<double>{time}.count(); }

/// Formats the member ids, for example "0 2 3".
std::string names_of(const std::vector<Member>& members) {
    std::string names;
    for (const auto& member : members) names += std::format("{}{}", names.empty() ? "" : " ", member.id.value);
    return names;
}

std::string text_of(NodeId reporter, const Suspect& suspect) {
    const auto about = suspect.about.value;
    switch (suspect.reason) {
        case SuspectReason::link_dropped:
            return std::format("node {} lost its connection to node {}", reporter.value, about);
        case SuspectReason::token_overdue:
            // A node that was only waiting does not know where the token is.
            if (suspect.about == reporter) return std::format("node {} timed out waiting for the token", about);
            return std::format("node {} did not acknowledge the token from node {}", about, reporter.value);
        case SuspectReason::join: return std::format("node {} asked to join", about);
        case SuspectReason::leave: return std::format("node {} is leaving", about);
        case SuspectReason::epoch_must_end:
            return std::format("node {} can no longer write in the current epoch", about);
        case SuspectReason::link_failed: return std::format("the link to node {} did not come up", about);
        case SuspectReason::start_overdue: return std::format("node {} timed out waiting for the first token", about);
    }
    return "?";
}

std::string text_of(NodeId self, const OpenRound& open) {
    std::string bids;
    for (const auto& bid : open.bids) {
        bids += std::format("{}node {} ({})", bids.empty() ? "" : ", ", bid.node.value,
                            bid.earliest ? std::format("time {}", *bid.earliest) : "no messages");
    }
    return std::format(
        "{}; {}; bids: {}",
        open.candidate == self ? "stands as the candidate" : std::format("votes for node {}", open.candidate.value),
        plural(static_cast<std::uint64_t>(std::popcount(open.votes)), "vote"), bids.empty() ? "none" : bids);
}

/// Describes what a node did with the token that it is forwarding.
std::string text_of(NodeId self, const Token& token) {
    const auto* result = token.closed.empty() || !token.closed.back().result ? nullptr : &*token.closed.back().result;
    if (result != nullptr && result->rounds == 1 && token.closed.back().writer == self) {
        return std::format("won the vote, and wrote {} as round {}{}", plural(result->count, "message"),
                           result->round.value, token.open ? "; " + text_of(self, *token.open) : "");
    }
    if (token.open) return text_of(self, *token.open);
    return result ? std::format("passes on the result of round {}", result->round.value) : "passes the token on";
}

/// Explains why a node is missing from a new view. The default reason is that it did not respond to the coordinator.
std::string_view why_gone(std::optional<SuspectReason> reported) {
    if (reported == SuspectReason::leave) return "left gracefully";
    if (reported == SuspectReason::link_dropped) return "was dropped because its connection was lost";
    if (reported == SuspectReason::link_failed) return "was dropped because its link did not come up";
    return "was dropped because it stopped responding";
}

}  // namespace

void Observer::suspected(NodeId reporter, const Suspect& suspect) {
    if (views_.empty() || suspect.epoch != views_.back().epoch) return;
    if (epoch_) reason_ = text_of(reporter, suspect);
    // A leave message overrides any earlier reason. A leaving node closes its links, so its neighbors may report a lost
    // connection before the leave message arrives.
    if (suspect.reason == SuspectReason::leave) reported_.erase(suspect.about);
    reported_.emplace(suspect.about, suspect.reason);
}

void Observer::find_leavers() {
    for (const auto& member : members_) {
        if (member.id != self_ && has_left_ && has_left_(member)) reported_[member.id] = SuspectReason::leave;
    }
}

/// Describes why the last view ended. A node that leaves or is paused also causes link failures, so prefer the root
/// cause.
std::string Observer::why_ended(Instant now) const {
    for (const auto& [node, reason] : reported_) {
        if (reason == SuspectReason::leave) return text_of(node, {{}, reason, node});
    }
    const bool was_paused = resumed_at_ && now < *resumed_at_ + 2 * stall;
    return was_paused ? std::format("node {} was paused", self_.value) : reason_;
}

void Observer::awake(Instant now) {
    settle_departures(now);
    const auto gap = now - std::exchange(awake_at_, now).value_or(now);
    if (gap < stall) return;
    resumed_at_ = now;
    if (refusing_since_) *refusing_since_ += gap;
    log_warning("this node was paused for {:.1f} s: its process was stopped, short of CPU, or blocked by the disk",
                seconds_in(gap));
}

void Observer::log_if_slow(std::string_view what, Duration took, Instant now) {
    if (took >= stall && log_limit_.may_log(now, "slow"))
        log_warning("slow storage: {} took {:.1f} s", what, seconds_in(took));
}

bool Observer::was_away(Epoch next) const {
    // An epoch also goes unused if its coordinator fails at once, so a skipped number is no proof.
    if (views_.empty() || next <= views_.back().epoch.next()) return false;
    return resumed_at_ || (heard_of_ > views_.back().epoch && heard_of_ < next);
}

std::string Observer::why_changed_to(const std::vector<NodeId>& members) const {
    if (views_.empty()) return std::format("node {} started", self_.value);
    const auto& before = views_.back().members;
    std::string text;
    const auto add = [&](NodeId node, std::string_view what) {
        text += std::format("{}node {} {}", text.empty() ? "" : "; ", node.value, what);
    };
    for (const auto node : before) {
        if (std::ranges::count(members, node) > 0) continue;
        add(node, why_gone(reported_.contains(node) ? std::optional{reported_.at(node)} : std::nullopt));
    }
    for (const auto node : members) {
        if (std::ranges::count(before, node) == 0) add(node, "joined");
    }
    return text.empty() ? reason_ : text;
}

bool Observer::is_planned(const View& view) const {
    const auto has_left = [&](const auto& member) {
        return reported_.contains(member.id) && reported_.at(member.id) == SuspectReason::leave;
    };
    const auto stays_or_has_left = [&](const auto& member) {
        return view.has(member.id, member.incarnation) || has_left(member);
    };
    const bool has_changed = view.members.size() > members_.size() || std::ranges::any_of(members_, has_left);
    return has_changed && std::ranges::all_of(members_, stays_or_has_left);
}

std::map<NodeId, Departure> Observer::departures_before(const View& view, Instant now) {
    std::map<NodeId, Departure> departures;
    for (const auto& member : members_) {
        if (view.has(member.id, member.incarnation)) continue;
        if (reported_.contains(member.id) && reported_.at(member.id) == SuspectReason::leave) {
            departures[member.id] = Departure::left;
        } else if (is_registered_ && is_registered_(member)) {
            departures[member.id] = Departure::lost;
            lost_.push_back({member, view.epoch, now + time_to_die});
        } else {
            departures[member.id] = Departure::died;
        }
    }
    return departures;
}

void Observer::settle_departures(Instant now) {
    for (; !lost_.empty() && lost_.front().look_at <= now; lost_.pop_front()) {
        const auto& member = lost_.front().member;
        const auto view = std::ranges::find(views_, lost_.front().missing_from, &ViewSeen::epoch);
        const bool has_survived = is_registered_(member) || has_left_(member);
        if (view != views_.end()) view->departures[member.id] = has_survived ? Departure::silent : Departure::died;
    }
}

void Observer::write_begins(Round round) {
    writing_round_ = round;
    writing_token_ = token_;
    if (token_.epoch >= granted_) return;
    writing_token_ = {};  // the token of a lone node never crosses a link, so we have not seen it
    writing_token_.epoch = granted_;
}

void Observer::extend_written_range() {
    if (deciding_.messages == 0) return;
    if (deciding_.first != counters_.written_last.next()) counters_.written_first = deciding_.first;
    counters_.written_last = {deciding_.first.value + deciding_.messages - 1};
}

void Observer::observe(const Input& input, Moment now) {
    std::visit(Overloaded{
                   [&](const ControlArrived& arrived) {
                       if (const auto* suspect = std::get_if<Suspect>(&arrived.message)) {
                           suspected(arrived.from, *suspect);
                       } else if (const auto* works = std::get_if<RingWorks>(&arrived.message)) {
                           if (!views_.empty() && heard_of_ <= views_.back().epoch) heard_of_ = works->epoch;
                       }
                   },
                   [&](const LinkArrived& arrived) {
                       if (const auto* token = std::get_if<Token>(&arrived.message)) token_came(*token, now.steady);
                   },
                   [&](const LinkDropped& dropped) { log_debug("link {} dropped", dropped.link.value); },
                   [&](const ClientArrived& arrived) {
                       ++counters_.client_frames;
                       ack_timer_.arrived(arrived, now.steady, histograms_.batch_messages);
                   },
                   [&](const LivingNodes&) { find_leavers(); },
                   [&](const SyncEnded& sync) { log_if_slow("a sync", sync.took, now.steady); },
                   [&](const LeaveAsked&) { reason_ = "this node is leaving"; },
                   [&](const LeaveForced&) { reason_ = "this node is leaving"; },
                   [&](const Granted& granted) {
                       ++counters_.grants;
                       granted_ = granted.grant.epoch;
                       log_debug("granted epoch {}", granted.grant.epoch.value);
                   },
                   [&](const GrantRefused& refused) {
                       ++counters_.grants_refused;
                       log_debug("grant refused, the ledger has epoch {}", refused.newest.value);
                   },
                   [&](const RoundRefused& refused) {
                       const bool fenced = refused.why == DecideRefusal::epoch_must_end;
                       ++(fenced ? counters_.rounds_fenced : counters_.rounds_disk_full);
                       if (!fenced) return;
                       history_.add(TokenEvent::Kind::fenced, writing_token_);
                       reason_ = std::format("node {} was fenced while writing a round", self_.value);
                       log_info("fenced: the ledger refused this node's round, because its epoch has ended");
                   },
                   [&](const RoundWritten&) {
                       if (resumed_at_ <= deciding_.since)
                           log_if_slow("appending a round", now.steady - deciding_.since, now.steady);
                       ++counters_.rounds_decided;
                       counters_.messages_decided += deciding_.messages;
                       histograms_.round_messages.observe(deciding_.messages);
                       counters_.output_bytes += deciding_.bytes;
                       extend_written_range();
                       history_.add(TokenEvent::Kind::write, writing_token_, writing_round_, deciding_.messages,
                                    deciding_.first);
                   },
                   [](const auto&) {},
               },
               input);
}

void Observer::observe(const Action& action, Moment now) {
    std::visit(Overloaded{
                   [&](const SendControl& send) {
                       if (const auto* suspect = std::get_if<Suspect>(&send.message)) {
                           suspected(self_, *suspect);
                       }
                   },
                   [&](const SendLink& send) {
                       if (const auto* token = std::get_if<Token>(&send.message)) token_goes(*token, now.steady);
                   },
                   [&](const ReplyClient& reply) {
                       ack_timer_.replied(reply, now.steady, histograms_.ack_us);
                       if (is_one_of<Ack, KeyedAck, TextOk>(reply.reply)) ++counters_.acks;
                       if (const auto* refusal = std::get_if<Refusal>(&reply.reply))
                           client_refused(*refusal, now.steady);
                   },
                   [&](const RotateSegment&) { write_begins({}); },
                   [&](const DecideRound& decide) {
                       write_begins(decide.record.round);
                       deciding_ = {decide.record.first, decide.record.count, decide.record.text.size(), now.steady};
                   },
                   [&](const WriteCheckpoint&) { ++counters_.checkpoints; },
                   [](const auto&) {},
               },
               action);
}

/// Counts a refusal, and logs malformed and oversized requests. This helps developers whose client does not display the rejection.
void Observer::client_refused(const Refusal& refusal, Instant now) {
    const auto code = refusal.code;
    ++(code == RejectCode::busy ? counters_.busys : counters_.rejects);
    // A change of view causes these, and an application may race for an idempotency key on purpose.
    const bool is_routine = code == RejectCode::no_ring || code == RejectCode::shutting_down ||
                            code == RejectCode::hello_first || code == RejectCode::unknown || code == RejectCode::gap ||
                            (code == RejectCode::conflict && refusal.request.kind != RequestId::Kind::session);
    if (is_routine) ++counters_.routine_rejects;
    if (code != RejectCode::malformed && code != RejectCode::too_large) return;
    ++counters_.unusable;
    if (const auto others = refused_log_.may_log(now)) {
        log_warning("a client's request was refused, {}: {}; {} since this was last logged", name_of(code),
                    refusal.text, plural(*others, "other"));
    }
}

void Observer::token_came(const Token& token, Instant now) {
    ++counters_.tokens_received;
    if (lap_began_ && token.epoch == token_.epoch) {
        histograms_.lap_us.observe(static_cast<std::uint64_t>((now - *lap_began_).count()));
    }
    lap_began_.reset();
    token_.observe(token);
}

void Observer::token_goes(const Token& token, Instant now) {
    if (is_logged(LogLevel::debug))
        log_debug("hop {}: node {} {}", token.hop.value, self_.value, text_of(self_, token));
    // Measure the lap time only if the token will circle the ring without stopping. That is guaranteed if this node
    // is the candidate, or if a voter has bid. Otherwise, the token may sit idle at another node, which would distort
    // the measurement.
    if (token.open && (token.open->candidate == self_ || token.open->is_shared())) lap_began_ = now;
    token_.observe(token);
    const bool has_result = !token.closed.empty() && token.closed.back().result;
    history_.add(TokenEvent::Kind::hop, token_, has_result ? token.closed.back().result->round : Round{});
}

void Observer::observe(const TransportCounters& counters, Instant now) {
    const auto& [links, control, clients, guard, connections] = counters;
    const auto refused = guard.refused - logged_.guard.refused;
    const auto cut = guard.cut - logged_.guard.cut;
    if (refused + cut > 0 && log_limit_.may_log(now, "guard")) {
        if (refused > 0)
            log_warning("too many connections on a port, so this node closed {} of them; it now has {}", refused,
                        plural(connections, "client"));
        if (cut > 0) log_warning("memory limit reached: closed all client and reader connections ({})", cut);
        logged_.guard = guard;
    }
    if (clients.malformed != logged_.clients.malformed && log_limit_.may_log(now, "dropped")) {
        log_warning(
            "a client's message was refused because it has several frames; {} since this was last logged",
            plural(clients.malformed - std::exchange(logged_.clients.malformed, clients.malformed) - 1, "other"));
    }
    if (clients.dropped_text != logged_.clients.dropped_text && log_limit_.may_log(now, "unread")) {
        logged_.clients.dropped_text = clients.dropped_text;
        log_warning(
            "a plain-text client did not read its answers, so some of its messages may be lost. Use REQ and read each "
            "answer, or PUSH to anel send --pull (port 5555 in the demo)");
    }
}

void Observer::link_bind_failed(const Error& error, Instant now) {
    link_port_warning_ = std::format("node {} cannot join the ring, because {}", self_.value, error.message());
    if (has_logged_link_port_ || !log_limit_.may_log(now, "link port")) return;
    has_logged_link_port_ = true;
    log_warning("{}", *link_port_warning_);
}

bool Observer::may_change_view(const Input& input) const {
    if (const auto* control = std::get_if<ControlArrived>(&input)) return !is_one_of<DurableNotice>(control->message);
    if (const auto* link = std::get_if<LinkArrived>(&input)) {
        const auto* token = std::get_if<Token>(&link->message);
        if (token == nullptr) return !is_one_of<HopQuery, HopAck>(link->message);
        return phase_ != Phase::operational || epoch_ != token->epoch;
    }
    return !is_one_of<ClientArrived, BecameDurable, FreeSpaceFound, OutputFull, RoundWritten>(input);
}

void Observer::after(const NodeStatus& status, Moment now) {
    const auto epoch = status.view ? std::optional{status.view->epoch} : std::nullopt;
    if (epoch != epoch_) find_leavers();
    if (epoch_ && epoch != epoch_) {
        reason_ = why_ended(now.steady);
        log_info("epoch {} ends: {}", epoch_->value, reason_);
    }
    if (status.view) {
        link_port_warning_.reset();
        if (std::exchange(has_logged_link_port_, false)) log_info("this node has a link port again");
    }
    if (status.view && epoch != epoch_) {
        ++counters_.views;
        if (!is_planned(*status.view)) ++counters_.unplanned_views;
        std::vector<NodeId> members;
        for (const auto& member : status.view->members) members.push_back(member.id);
        // A node that was away does not know when or why the others left.
        const bool rejoins = was_away(status.view->epoch);
        const auto why = rejoins ? std::format("node {} joined", self_.value) : why_changed_to(members);
        views_.push_back({status.view->epoch, status.view->coordinator, members, why, now.wall_us,
                          rejoins ? std::map<NodeId, Departure>{} : departures_before(*status.view, now.steady)});
        if (views_.size() > views_kept) views_.pop_front();
        log_info("epoch {}: nodes {}, coordinator {}; why: {}", status.view->epoch.value,
                 names_of(status.view->members), status.view->coordinator.value, why);
        members_ = status.view->members;
        reported_.clear();
        resumed_at_.reset();
        reason_ = "a node asked for a new epoch";  // the default reason for the next view change
    }
    if (status.phase != phase_) log_debug("{}", name_of(status.phase));
    warn_if_refusing(status, now.steady);
    epoch_ = epoch;
    phase_ = status.phase;
}

void Observer::warn_if_refusing(const NodeStatus& status, Instant now) {
    if (!status.refuses_all || status.leaving) {
        refusing_since_.reset();
        has_logged_refusing_ = false;
        return;
    }
    if (!refusing_since_) refusing_since_ = now;
    const bool awaits_ledger = status.readiness == Readiness::slow_ledger || status.readiness == Readiness::no_ledger;
    if (!awaits_ledger && now < *refusing_since_ + no_ring_warning_after) return;
    if (std::exchange(has_logged_refusing_, true)) return;
    if (awaits_ledger) {
        log_warning("the replicated ledger is slow or unavailable, so clients are told to wait");
    } else {
        log_warning("this node is not part of a ring, so clients are told to try another node; anel doctor shows why");
    }
}

}  // namespace anel
