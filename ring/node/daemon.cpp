#include "ring/node/daemon.hpp"

#include <algorithm>

#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "ring/core/version.hpp"
#include "ring/features/reading/folder_reader.hpp"

namespace anel {
namespace {

/// The maximum number of bytes to read from clients before polling the other nodes again.
constexpr std::size_t client_bytes_per_cycle = 4 * 1024 * 1024;
/// The maximum size of a `status` or `nodes` request in any encoding. Larger frames must be other requests, so
/// answer_question() need not decode them.
constexpr std::size_t question_bytes_max = 32;
constexpr std::chrono::milliseconds close_linger{200};
constexpr std::chrono::seconds check_folder_every{1};

}  // namespace

Daemon::Daemon(Parts parts, NodeId self, limits::ClientLimits limits)
    : parts_{parts},
      nodes_{parts.backend.nodes()},
      space_check_{parts.backend.space_check()},
      self_{self},
      limits_{limits},
      observer_{self, [this](const Member& member) { return nodes_.has_left(member.id, member.incarnation); },
                [this](const Member& member) {
                    read_register();
                    return is_known(member.id, member.incarnation);
                }} {}

ExitStatus Daemon::run() {
    reload_keys();
    step(Ticked{});
    while (!exit_) run_cycle();
    // A REQ socket would wait forever. Clients with a session fail over by themselves.
    const auto unanswered = parts_.node.unanswered_texts();
    const TextError stopped{RejectCode::unknown,
                            "the node has stopped, and its log says why; the message may or may not have been written"};
    for (const auto& sender : unanswered) parts_.transport.perform(ReplyClient{sender, stopped});
    // Refresh the list of live nodes, so that we do not wait to deliver messages to nodes that have exited.
    if (exit_->exit_code == 0) read_register();
    if (exit_->exit_code == 0 || !unanswered.empty()) parts_.transport.finish(close_linger);
    return *exit_;
}

void Daemon::run_cycle() {
    auto until = std::min(parts_.node.next_wakeup().value_or(check_folder_at_), check_folder_at_);
    until = std::min<Instant>(until, steady_now() + Observer::stall / 2);
    if (reload_keys_at_) until = std::min(until, *reload_keys_at_);
    until = std::min(until, parts_.hop_delay.due().value_or(until));
    parts_.transport.wait(until - steady_now(), {{parts_.signals.descriptor(), &ready_.signals},
                                                 {parts_.answers.descriptor(), &ready_.answers},
                                                 {parts_.cursor_checks.verdicts().descriptor(), &ready_.cursor_checks},
                                                 {parts_.report_requests.descriptor(), &ready_.report_requests},
                                                 {nodes_.descriptor(), &ready_.nodes},
                                                 {parts_.backend.keys_descriptor(), &ready_.keys},
                                                 {parts_.transport.refusals().descriptor(), &ready_.refusals}});
    observer_.awake(steady_now());
    // Check the folder first, because it may have been replaced while this node was suspended.
    if (check_folder_at_ <= steady_now()) check_folder();
    if (exit_) return;
    if (ready_.keys || (reload_keys_at_ && *reload_keys_at_ <= steady_now())) reload_keys();
    if (const auto signal = ready_.signals ? parts_.signals.take() : ""; !signal.empty()) stop_asked(signal);
    if (ready_.answers) take_answers();
    if (exit_) return;
    if (ready_.nodes && nodes_.take_changes()) step(register_and_read());
    arrived_.clear();
    parts_.transport.receive_from_ring(arrived_);
    if (parts_.transport.newcomer_waits()) read_register();
    for (auto& input : arrived_) {
        if (!is_from_stranger(input)) step(std::move(input));
    }
    if (ready_.cursor_checks) take_verdicts();
    take_clients();
    if (const auto token = parts_.hop_delay.take(steady_now())) parts_.transport.perform(*token);
    // Check timeouts last, because one of the inputs above may have cancelled them.
    if (const auto wakeup = parts_.node.next_wakeup(); wakeup && *wakeup <= steady_now()) step(Ticked{});
    if (unsynced_) {
        sync(parts_.node.may_sync_in_loop());
        take_answers();  // sends the acks immediately if the sync ran on this thread
        sync(false);     // syncs any new rounds that were committed during take_answers()
    }
    publish_durable_round();
    parts_.progress.update(steady_now());
    if (check_progress_at_ <= steady_now()) {
        check_progress();
        heap_.trim_if_quiet();
    }
    observer_.observe(parts_.transport.counters(), steady_now());
    if (ready_.refusals) {
        for (const auto& line : parts_.transport.refusals().take_lines()) log_warning("{}", line);
    }
    if (parts_.transport.metrics_asked()) parts_.transport.send_metrics(parts_.metrics(report()));
    if (ready_.report_requests) {
        const auto for_all = report();
        for (auto& request : parts_.report_requests.take()) request.set_value(for_all);
    }
}

void Daemon::publish_durable_round() {
    if (const auto durable = parts_.node.durable_round()) parts_.known_durable = *durable;
    else if (parts_.node.status().refuses_all) parts_.known_durable = unknown_round;
}

void Daemon::check_folder() {
    check_folder_at_ = steady_now() + check_folder_every;
    if (const auto same = parts_.backend.check_path(); !same) return end(same.error());
    parts_.node.set_rotation(parts_.backend.reload_rotation());
    ask_ledger(RefreshLedger{});
}

void Daemon::check_progress() {
    check_progress_at_ = steady_now() + std::chrono::seconds{1};
    const bool is_hung = parts_.disk != nullptr && parts_.disk->is_hung();
    if (exit_) return;
    if (pause_) {
        if (is_hung || (pause_->is_full && !space_check_->has_space())) return;
        log_info("{}", pause_->is_full ? "there is free space again" : "the disk is responding again");
        exit_ = ExitStatus{exit_code_restart, {}};
    } else if (is_hung && !is_stopping_) {
        pause({.why = fmt::format("paused, because the disk of node {} has hung: check that disk, and this node will "
                                  "catch up automatically once it responds",
                                  self_.value)});
    } else {
        parts_.progress.poll(parts_.backend.replica_progress());
    }
}

void Daemon::reload_keys() {
    const auto keys = parts_.backend.read_keys();
    const auto for_clients = parts_.transport.set_client_keys(keys);
    parts_.set_feed_keys(keys);
    serves_keys_ = for_clients && (!keys.needed || !keys.clients.empty());
    const auto error = for_clients ? "" : for_clients.error().message();
    if (!error.empty() && error != keys_error_) log_error("this node cannot serve clients: {}", error);
    keys_error_ = error;
    const bool is_open = parts_.transport.is_open();
    if (is_open && !was_open_) {
        log_warning("anyone who can reach {} can write, because no client has a key (anel key new)",
                    parts_.transport.registration().clients);
    }
    was_open_ = is_open;
    reload_keys_at_.reset();
    if (!keys.certain || !error.empty()) reload_keys_at_ = steady_now() + std::chrono::seconds{1};
}

void Daemon::read_register() {
    const auto before = nodes_.known();
    parts_.transport.nodes_are(nodes_.refresh());
    if (nodes_.known() == before) return;
    notify_listeners();
    const auto logged = std::exchange(mismatches_, protocol_mismatches(nodes_.known()));
    for (const auto& line : mismatches_) {
        if (std::ranges::find(logged, line) == logged.end()) log_warning("{}", line);
    }
}

bool Daemon::send_node_list(const Connection& client) {
    NodesReply reply{parts_.backend.ledger().id(), {}};
    for (const auto& [id, node] : nodes_.known()) reply.nodes.push_back(node.clients);
    return parts_.transport.perform(ReplyClient{client, std::move(reply)});
}

void Daemon::notify_listeners() {
    std::erase_if(listeners_, [&](const Connection& client) { return !send_node_list(client); });
    listeners_max_ = 2 * listeners_.size() + 1024;
}

/// Registers this node so that the other nodes can discover it, and then reads the registry.
LivingNodes Daemon::register_and_read() {
    if (const auto registered = nodes_.register_node(parts_.transport.registration()); !registered)
        end(registered.error());
    read_register();
    LivingNodes found{{}, nodes_.beats()};
    for (const auto& [id, node] : nodes_.known()) found.nodes.insert(id);
    return found;
}

bool Daemon::is_from_stranger(const Input& input) {
    const auto* arrived = std::get_if<ControlArrived>(&input);
    if (arrived == nullptr) return false;
    // Accept a leave message from any sender, because a leaving node has already deregistered. The core checks that the
    // sender was a member.
    const auto* suspect = std::get_if<Suspect>(&arrived->message);
    if (suspect != nullptr && suspect->reason == SuspectReason::leave) return false;
    if (is_known(arrived->from, arrived->incarnation)) return false;
    read_register();  // the sender may have started since the last read
    return !is_known(arrived->from, arrived->incarnation);
}

bool Daemon::is_known(NodeId id, Incarnation incarnation) const {
    const auto node = nodes_.known().find(id);
    return node != nodes_.known().end() && node->second.incarnation == incarnation;
}

void Daemon::take_answers() {
    for (auto& answer : parts_.answers.take()) {
        if (pause_) break;
        if (!answer) return end(answer.error());
        parts_.ledger.taken(*answer);
        step(std::move(*answer));
    }
}

void Daemon::take_clients() {
    if (!parts_.transport.clients_waiting()) return;
    for (std::size_t bytes = 0; bytes < client_bytes_per_cycle && !exit_;) {
        auto arrived = parts_.transport.next_from_client();
        if (!arrived) break;
        bytes += arrived->options.size() + arrived->frame.size();
        if (answer_question(*arrived)) continue;
        if (pause_) refuse_while_paused(*arrived);
        else if (!parts_.cursor_checks.takes(*arrived)) step(std::move(*arrived));
    }
    // Building the status is expensive, so do it only once for all clients that requested it in this cycle.
    if (status_asked_.empty()) return;
    const auto text = parts_.status(report());
    for (const auto& client : std::exchange(status_asked_, {})) {
        parts_.transport.perform(ReplyClient{client, StatusReply{text}});
    }
}

void Daemon::take_verdicts() {
    for (auto& verdict : parts_.cursor_checks.verdicts().take()) {
        auto* hello = std::get_if<ClientArrived>(&verdict);
        if (hello == nullptr) parts_.transport.perform(std::get<ReplyClient>(verdict));
        else if (pause_) refuse_while_paused(*hello);
        else step(std::move(*hello));
    }
}

bool Daemon::answer_question(const ClientArrived& arrived) {
    const auto frame = arrived.frame.bytes();
    if (is_plain_text(frame) || frame.size() > question_bytes_max) return false;
    const auto request = decode_request(frame, limits_);
    if (!request) return false;
    if (std::holds_alternative<StatusRequest>(*request)) {
        status_asked_.push_back(arrived.connection);
    } else if (std::holds_alternative<NodesRequest>(*request)) {
        (void)send_node_list(arrived.connection);
        if (arrived.connection.takes_news()) listeners_.insert(arrived.connection);
        if (listeners_.size() > listeners_max_) notify_listeners();  // drops disconnected listeners
    } else {
        return false;
    }
    return true;
}

Report Daemon::report() {
    read_register();  // we are not notified when a node dies
    auto node = parts_.node.status();
    if (is_ready(node.readiness) && !serves_keys_) node.readiness = Readiness::no_keys;
    if (is_ready(node.readiness) && parts_.transport.has_stale_keys()) node.readiness = Readiness::no_ledger;
    auto warnings = mismatches_;
    if (pause_) {
        node.leaving = false;
        node.readiness = pause_->is_full ? Readiness::no_space : Readiness::no_sync;
        warnings.push_back(pause_->why);
    } else {
        std::ranges::copy(parts_.progress.warnings(), std::back_inserter(warnings));
        if (const auto& warning = observer_.link_port_warning()) warnings.push_back(*warning);
    }
    if (!keys_error_.empty()) warnings.push_back("this node cannot serve clients: " + keys_error_);
    return {std::move(node),
            parts_.backend.ledger().id(),
            observer_.counters(),
            observer_.histograms(),
            parts_.node.held_token().value_or(observer_.token()),
            observer_.views(),
            parts_.transport.counters(),
            parts_.transport.refusals().counters(),
            nodes_.known(),
            parts_.transport.keys_needed(),
            parts_.transport.is_open(),
            std::move(warnings),
            !pause_ && parts_.progress.are_acks_slow(),
            parts_.backend.replica_progress(),
            observer_.history()};
}

void Daemon::step(Input input) {
    pending_.push_back(std::move(input));
    while (!pending_.empty() && !exit_) {
        auto next = std::move(pending_.front());
        pending_.pop_front();
        const auto now = moment_now();
        observer_.awake(now.steady);
        observer_.observe(next, now);
        const bool may_change_view = observer_.may_change_view(next);
        auto actions = parts_.node.step(next, now);
        parts_.progress.update(now.steady);
        for (auto& action : actions) {
            observer_.observe(action, now);
            std::visit([this](auto& one) { perform(one); }, action);
            if (exit_) break;
        }
        if (may_change_view && !pause_) observer_.after(parts_.node.status(), now);
    }
}

void Daemon::end(const Error& error) {
    if (exit_ || pause_) return;
    if (error.code == ErrorCode::disk_full && space_check_ && !is_stopping_)
        return pause({.is_full = true, .why = space_check_->warning(error)});
    exit_ = exit_status_of(error);
    if (error.code == ErrorCode::id_taken && parts_.may_change_id && !is_stopping_) {
        log_warning("another node has the same id, so this node is choosing a new one");
        exit_ = ExitStatus{exit_code_restart, {}};
    }
}

void Daemon::stop_asked(const std::string& signal) {
    log_info("stopping on {}{}", signal, pause_ ? "" : ": finishing the messages already accepted");
    parts_.hop_delay.turn_off();
    if (pause_) exit_ = ExitStatus{};
    else if (!std::exchange(is_stopping_, true)) step(LeaveAsked{});
}

void Daemon::pause(Pause reason) {
    pause_ = std::move(reason);
    check_progress_at_ = steady_now() + SpaceCheck::poll_interval;
    log_error("{}", pause_->why);
    parts_.on_pause(pause_->is_full ? "its disk is full" : "its disk has hung");
    // Leave without finishing the accepted messages, because the ledger cannot be written.
    step(LeaveForced{});
}

void Daemon::refuse_while_paused(const ClientArrived& arrived) {
    const auto code = pause_->is_full ? RejectCode::disk_full : RejectCode::no_ring;
    const auto text = pause_->is_full ? with_slow_reader("the disk of this machine is full; try another node")
                                      : "the disk of this machine has hung; try another node";
    const auto refuse = [&](std::string_view client_id, ClientSequence first) {
        parts_.transport.perform(ReplyClient{arrived.connection, Reject{std::string{client_id}, first, code, text}});
    };
    if (is_plain_text(arrived.frame.bytes())) {
        parts_.transport.perform(ReplyClient{arrived.connection, TextError{code, text}});
    } else if (const auto request = decode_request(arrived.frame.bytes(), limits_)) {
        std::visit(Overloaded{[&](const PushRequest& push) { refuse(push.client_id, push.first); },
                              [&](const KeyedPush& push) { refuse(push.client_id, {}); },
                              [&](const HelloRequest& hello) { refuse(hello.client_id, {}); },
                              [&](const ByeRequest& bye) { refuse(bye.client_id, {}); }, [](const auto&) {}},
                   *request);
    } else {
        refuse(request.error().client_id, request.error().sequence);
    }
}

void Daemon::sync(bool is_idle) {
    const auto written = std::exchange(unsynced_, std::nullopt);
    if (written) ask_ledger(SyncRounds{written->segment, written->round, is_idle});
}

void Daemon::perform(SendLink& action) {
    sync(false);  // start the sync now, so that it runs in the background while the token circulates
    if (!parts_.hop_delay.holds_back(action, steady_now())) parts_.transport.perform(action);
}
/// Sends a reply. An ack may include the token holder's address, so that the client can switch to that node. Only
/// clients that subscribe to the node list get this address, because the others cannot use it.
void Daemon::perform(ReplyClient& action) {
    auto* ack = std::get_if<Ack>(&action.reply);
    const auto holder = ack != nullptr ? parts_.node.holder_hint() : std::nullopt;
    if (holder && listeners_.contains(action.connection)) {
        const auto& living = nodes_.known();
        if (const auto found = living.find(*holder); found != living.end()) ack->holder = found->second.clients;
    }
    const auto explain = [this](auto* refusal) {
        if (refusal != nullptr && refusal->code == RejectCode::disk_full)
            refusal->text = with_slow_reader(refusal->text);
    };
    explain(std::get_if<Reject>(&action.reply));
    explain(std::get_if<KeyedReject>(&action.reply));
    explain(std::get_if<TextError>(&action.reply));
    parts_.transport.perform(action);
}
std::string Daemon::with_slow_reader(std::string text) const {
    const auto held = parts_.space_held();
    return held.empty() ? text : text + "; " + held;
}
void Daemon::perform(const BindLink& action) {
    auto bound = parts_.transport.perform(action, steady_now());
    if (bound.address.empty()) observer_.link_bind_failed(parts_.transport.link_bind_error(), steady_now());
    pending_.emplace_back(std::move(bound));
}
void Daemon::perform(const ReadRegister&) { pending_.emplace_back(register_and_read()); }
void Daemon::perform(const SendHeartbeat&) { nodes_.heartbeat(); }
void Daemon::perform(const Deregister&) { nodes_.deregister(); }

void Daemon::ask_ledger(LedgerAction action) {
    // Start any pending sync first, so that the slow call does not delay acks.
    if (is_slow_call(action)) sync(false);
    // A node always performs one of these two actions before joining an epoch, so this is where we check that the
    // ledger has not been replaced or rolled back.
    if (std::holds_alternative<AskGrant>(action) || std::holds_alternative<CatchUp>(action)) {
        check_folder();
        if (!exit_) ask_ledger(CheckContains{parts_.node.status().tip});
        if (exit_) return;
    }
    auto answer = parts_.ledger.call(std::move(action));
    if (!answer) return end(answer.error());
    if (*answer) pending_.push_back(std::move(**answer));
}

void Daemon::perform(const WriteCheckpoint&) { ask_ledger(parts_.node.snapshot()); }
void Daemon::perform(const Stop&) {
    if (pause_) parts_.transport.close_links();
    else exit_ = ExitStatus{};
}

}  // namespace anel
