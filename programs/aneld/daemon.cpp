#include "programs/aneld/daemon.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <memory>
#include <thread>
#include <utility>

#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "programs/shared/settings/memory.hpp"
#include "ring/core/version.hpp"
#include "store/keys/one_time_key.hpp"
#include "store/read/comparison.hpp"
#include "store/repair/auto_repair.hpp"

namespace anel {
namespace {

constexpr std::size_t shown_hellos_max = 4096;
constexpr std::chrono::milliseconds retry_after{100};
/// How long to wait for the replica to catch up with a client's cursor. After that, the client is told to try another
/// node, since its cursor may still be valid.
constexpr std::chrono::seconds catch_up_timeout{1};
constexpr std::chrono::milliseconds catch_up_pause{1};

/// @return whether the condition became true before the deadline
bool refresh_until(FolderReader& reader, const auto& condition, std::chrono::steady_clock::time_point deadline) {
    for (; reader.refresh(); std::this_thread::sleep_for(catch_up_pause)) {
        if (condition()) return true;
        if (std::chrono::steady_clock::now() >= deadline) break;
    }
    return false;
}

Refusal refuse(const HelloRequest& hello, RejectCode code, std::string text) {
    return {code, std::move(text), RequestId::session(hello.client_id)};
}

Refusal unchecked(const HelloRequest& hello, const ReadError& error) {
    return refuse(hello, RejectCode::no_ring, "this node cannot read its folder: " + error.text);
}

/// Returns nullopt if the ledger contains the hello's cursor.
/// @param reader  must contain every round that was decided before the hello arrived
std::optional<Refusal> refusal_of_cursor(const HelloRequest& hello, FolderReader& reader) {
    const auto& cursor = hello.cursor;
    // Only a restore or a repair creates a related ledger with a different id. If our ledger has no ancestors, the
    // client's ledger must have been derived from it, so this node's folder is out of date.
    if (const auto& own = reader.identity(); cursor.ledger != own.id && own.ancestors.front().id == LedgerId{}) {
        return refuse(
            hello, RejectCode::other_ledger,
            std::format("this node still uses the data folder from before a restore: it has ledger {:016x}, but the "
                        "client has {:016x}",
                        own.id.value, cursor.ledger.value));
    }
    // Reject a cursor that is past the point where a restore or repair replaced the client's ledger. Messages before
    // that point may be lost too, if a snapshot was restored before the repair.
    if (const auto left = reader.identity().left(cursor.ledger); left && *left < cursor.sequence) {
        return Refusal{RejectCode::other_history,
                       std::format("a restore or repair started a new ledger after sequence {}, so messages acked to "
                                   "this client ({}) are no longer in the ledger, and more may be lost",
                                   left->value, sequences_text(left->next(), cursor.sequence)),
                       RequestId::session(hello.client_id, ClientSequence{left->value + 1})};
    }
    if (cursor.sequence <= reader.end()) {
        // Compare only the sequence and hash. Ignore the ledger id, because `anel repair --adopt` changes the id but
        // preserves the hashes.
        const auto found = reader.read({{}, cursor.sequence, cursor.hash}, 0);
        // If the index entry is damaged, no node can verify the cursor, so accept it. The client still checks the
        // session state in the welcome.
        if (found || found.error().fault == ReadFault::damaged) return std::nullopt;
        if (found.error().fault != ReadFault::other_history) return unchecked(hello, found.error());
    }
    // A cursor has no hash if the client has already been told of an earlier data loss. Such a cursor may point to
    // another client's message, so the error says only that more messages "may" be gone.
    const auto gone = cursor.hash == 0
                          ? std::format(
                                "the ledger ends before sequence {}, so more messages acked to this client may be "
                                "gone",
                                cursor.sequence.value)
                          : std::format(
                                "the message that was acked to this client with sequence {} is no longer in "
                                "the ledger, and earlier ones may be gone too",
                                cursor.sequence.value);
    return refuse(hello, RejectCode::other_history, "a backup or a snapshot was restored: " + gone);
}

}  // namespace

CursorChecks::CursorChecks(std::filesystem::path folder, LedgerId ledger, LedgerQueue* remote)
    : folder_{std::move(folder)}, ledger_{ledger}, remote_{remote} {}

bool CursorChecks::takes(const ClientArrived& arrived) {
    auto hello = decode_hello_with_cursor(arrived.frame.bytes());
    if (!hello) return false;
    if (!are_related(hello->cursor.ledger, ledger_)) {
        auto text = std::format("this node belongs to another ring: it has ledger {:016x}, but the client has {:016x}",
                                ledger_.value, hello->cursor.ledger.value);
        verdicts_.put(ReplyClient{arrived.connection, refuse(*hello, RejectCode::other_ledger, std::move(text))});
        return true;
    }
    if (hello->cursor.sequence == Sequence{}) return false;
    const std::lock_guard lock{mutex_};
    if (waiting_.empty()) worker_.submit([this] { judge_waiting(); });
    if (waiting_.size() < shown_hellos_max) waiting_.push_back({arrived, std::move(*hello)});
    else
        verdicts_.put(ReplyClient{arrived.connection,
                                  Refusal{RejectCode::busy, "", RequestId::session(hello->client_id), retry_after}});
    return true;
}

void CursorChecks::judge_waiting() {
    if (!reader_) reader_.emplace(folder_, ReadLevel::decided);
    std::unique_lock lock{mutex_};
    auto hellos = std::exchange(waiting_, {});
    lock.unlock();
    judge(*reader_, std::move(hellos));
}

void CursorChecks::judge(FolderReader& reader, std::vector<Shown> hellos) {
    const auto is_beyond = [&](const Shown& one) { return one.hello.cursor.sequence > reader.end(); };
    // If a cursor is ahead of our replica, wait briefly, since the replica usually catches up on its own. Query the
    // servers only after that, because each query appends an entry to the log and delays the token holder.
    const auto has_all = [&] { return std::ranges::none_of(hellos, is_beyond); };
    const bool may_be_behind =
        remote_ != nullptr && !refresh_until(reader, has_all, std::chrono::steady_clock::now() + catch_up_timeout / 2);
    const bool is_behind = remote_ != nullptr && !(may_be_behind && catch_up(reader));
    for (auto& one : hellos) {
        std::optional<Refusal> refusal;
        if (const auto refreshed = reader.refresh(one.hello.cursor.sequence); !refreshed) {
            refusal = unchecked(one.hello, refreshed.error());
        } else if (reader.identity().id != ledger_) {
            // The data folder has been replaced by one with a different ledger. This node will exit at its next folder
            // check.
            refusal = refuse(one.hello, RejectCode::no_ring, "this node's data folder was replaced");
        } else if (is_behind && is_beyond(one)) {
            refusal = refuse(one.hello, RejectCode::ledger_away,
                             "this node cannot currently determine where the ledger ends; try another one");
        } else {
            refusal = refusal_of_cursor(one.hello, reader);
        }
        if (refusal) verdicts_.put(ReplyClient{one.arrived.connection, std::move(*refusal)});
        else verdicts_.put(std::move(one.arrived));
    }
}

bool CursorChecks::catch_up(FolderReader& reader) {
    const auto until = std::chrono::steady_clock::now() + catch_up_timeout;
    // If an earlier query is still pending, wait for it and discard its result. That query was sent before these hellos
    // arrived, so its result may be out of date.
    if (last_round_.valid() && last_round_.wait_until(until) != std::future_status::ready) return false;
    asked_ = std::make_shared<std::promise<Round>>();
    last_round_ = asked_->get_future();
    remote_->submit(FindLastRound{asked_});
    if (last_round_.wait_until(until) != std::future_status::ready) return false;
    const Round last = last_round_.get();
    return refresh_until(reader, [&] { return reader.last_round() >= last; }, until);
}

bool Comparisons::takes(const ClientArrived& arrived) {
    constexpr std::size_t senders_max = 8;
    if (!is_compare_request(arrived.frame.bytes())) return false;
    const auto decoded = decode_request(arrived.frame.bytes(), limits_);
    if (!decoded) return false;  // the core rejects it
    const auto request = std::get<CompareRequest>(*decoded);
    bool has_room = false;
    senders_.update(
        [&](auto& senders) { has_room = senders.size() < senders_max && senders.insert(arrived.sender).second; });
    if (!has_room) {
        verdicts_.put(ReplyClient{arrived.connection,
                                  Refusal{RejectCode::busy, "", RequestId::session(request.client_id), retry_after}});
        return true;
    }
    if (!worker_) worker_.emplace("anel-compare", [this] { reader_.close(); });
    worker_->submit([this, arrived, request] {  // `arrived` keeps the frame alive
        auto reply = answer(request);
        senders_.update([&](auto& senders) { senders.erase(arrived.sender); });
        verdicts_.put(ReplyClient{arrived.connection, std::move(reply)});
    });
    return true;
}

Reply Comparisons::answer(const CompareRequest& request) {
    const auto until = std::chrono::steady_clock::now() + std::chrono::milliseconds{200};
    const auto compared = reader_.refresh(request.last).and_then([&]() -> ReadResult<Compared> {
        if (reader_.end() < request.last)
            return read_failure(ReadFault::unreadable, "this node does not have them yet");
        return Comparison{request, reader_}.run([&] { return std::chrono::steady_clock::now() < until; });
    });
    // A sender that may not read the log must not be able to guess its text quickly.
    if (!compared || compared->checked < request.count) std::this_thread::sleep_until(until);
    if (compared) return *compared;
    return Refusal{RejectCode::no_ring, "cannot compare the messages: " + compared.error().text,
                   RequestId::session(request.client_id)};
}

namespace {

/// The maximum number of bytes to read from clients before polling the other nodes again.
constexpr std::size_t client_bytes_per_cycle = 4 * 1024 * 1024;
/// The maximum size of a `status` or `nodes` request in any encoding. Larger frames must be other requests, so
/// answer_question() need not decode them.
constexpr std::size_t question_bytes_max = 32;
constexpr std::chrono::milliseconds close_linger{200};

/// Returns what ProgressWatch needs to blame the servers for slow acks, or nothing if there are no servers.
std::function<std::string()> slow_servers_of(const ProcessInfo& process) {
    if (!process.settings.node.remote_ledger) return {};
    return [&process] { return process.health.now().slow_leader_text(); };
}

}  // namespace

Daemon::Daemon(Parts parts, const History& history)
    : parts_{std::move(parts)},
      settings_{parts_.process.settings},
      nodes_{parts_.backend.nodes()},
      hop_delay_{settings_.hop_delay},
      node_{hop_delay_.allowed_in(settings_.node), parts_.process.incarnation, history,
            std::mt19937_64{random_number()}, moment_now()},
      driver_{*this, node_, parts_.ledger, parts_.answers},
      network_{parts_.transport, nodes_, [this] { nodes_changed(); }},
      cursor_checks_{settings_.data, parts_.backend.ledger().id(),
                     settings_.node.remote_ledger ? &parts_.ledger : nullptr},
      observer_{settings_.node.self,
                [this](const Member& member) { return nodes_.has_left(member.id, member.incarnation); },
                [this](const Member& member) {
                    network_.read_register();
                    return network_.is_known(member.id, member.incarnation);
                }},
      progress_{node_, settings_.node, settings_.hop_delay, slow_servers_of(parts_.process)},
      space_check_{parts_.backend.space_check()} {}

// --- the loop ------------------------------------------------------------------------------------

ExitStatus Daemon::run() {
    allow_memory_for_keys();
    reload_keys();
    step(Ticked{});
    while (!exit_) {
        wait();
        run_cycle();
        if (!exit_) publish();
    }
    // A REQ socket would wait forever. Clients with a session fail over by themselves.
    const auto unanswered = node_.unanswered_texts();
    const Refusal stopped{RejectCode::unknown,
                          "the node has stopped, and its log says why; the message may or may not have been written",
                          RequestId::plain_text()};
    for (const auto& sender : unanswered) parts_.transport.perform(ReplyClient{sender, stopped});
    // Refresh the list of live nodes, so that we do not wait to deliver messages to nodes that have exited.
    if (exit_->exit_code == 0) network_.read_register();
    if (exit_->exit_code == 0 || !unanswered.empty()) parts_.transport.finish(close_linger);
    return *exit_;
}

void Daemon::wait() {
    auto until = std::min<Instant>(driver_.next_wakeup(), steady_now() + Observer::stall / 2);
    until = std::min({until, reload_keys_at_.value_or(until), hop_delay_.due().value_or(until)});
    parts_.transport.wait(until - steady_now(), {{parts_.signals.descriptor(), &ready_.signals},
                                                 {parts_.answers.descriptor(), &ready_.answers},
                                                 {cursor_checks_.verdicts().descriptor(), &ready_.cursor_checks},
                                                 {parts_.report_requests.descriptor(), &ready_.report_requests},
                                                 {nodes_.descriptor(), &ready_.nodes},
                                                 {parts_.backend.keys_descriptor(), &ready_.keys},
                                                 {parts_.transport.refusals().descriptor(), &ready_.refusals}});
    observer_.awake(steady_now());
}

void Daemon::run_cycle() {
    if (const auto begun = driver_.begin_cycle(steady_now(), ready_.answers); !begun) fail(begun.error());
    if (exit_) return;
    if (ready_.keys || (reload_keys_at_ && *reload_keys_at_ <= steady_now())) reload_keys();
    if (const auto signal = ready_.signals ? parts_.signals.take() : ""; !signal.empty()) stop_asked(signal);
    take_from_ring();
    if (ready_.cursor_checks) take_verdicts();
    take_clients();
    if (const auto token = hop_delay_.take(steady_now())) parts_.transport.perform(*token);
    if (exit_) return;
    if (const auto ended = driver_.end_cycle(steady_now()); !ended) fail(ended.error());
}

void Daemon::take_from_ring() {
    auto inputs = network_.receive(ready_.nodes);
    if (!inputs) return fail(inputs.error());
    for (auto& input : *inputs) step(std::move(input));
}

void Daemon::take_clients() {
    if (!parts_.transport.clients_waiting()) return;
    for (std::size_t bytes = 0; bytes < client_bytes_per_cycle && !exit_;) {
        auto arrived = parts_.transport.next_from_client();
        if (!arrived) break;
        bytes += arrived->options.size() + arrived->frame.size();
        if (answer_question(*arrived)) continue;
        if (pause_) refuse_while_paused(*arrived);
        else if (!cursor_checks_.takes(*arrived) && !comparisons_.takes(*arrived)) step(std::move(*arrived));
    }
    // Building the status is expensive, so do it only once for all clients that requested it in this cycle.
    if (status_asked_.empty()) return;
    const auto text = status_json(report(), parts_.process);
    for (const auto& client : std::exchange(status_asked_, {})) {
        parts_.transport.perform(ReplyClient{client, StatusReply{text}});
    }
}

void Daemon::take_verdicts() {
    for (auto& verdict : cursor_checks_.verdicts().take()) {
        auto* hello = std::get_if<ClientArrived>(&verdict);
        if (hello == nullptr) parts_.transport.perform(std::get<ReplyClient>(verdict));
        else if (pause_) refuse_while_paused(*hello);
        else step(std::move(*hello));
    }
}

void Daemon::step(Input input) {
    if (exit_) return;
    if (const auto stepped = driver_.step(std::move(input)); !stepped) fail(stepped.error());
}

// --- what the driver calls -----------------------------------------------------------------------

Actions Daemon::step_core(const Input& input) {
    const auto now = moment_now();
    observer_.awake(now.steady);
    observer_.observe(input, now);
    const bool may_change_view = observer_.may_change_view(input);
    auto actions = node_.step(input, now);
    progress_.update(now.steady);
    for (const auto& action : actions) observer_.observe(action, now);
    if (may_change_view && !pause_) observer_.after(node_.status(), now);
    return actions;
}

ActionOutcome Daemon::perform(Action& action) {
    const auto now = steady_now();
    if (const auto* send = std::get_if<SendLink>(&action); send && hop_delay_.holds_back(*send, now))
        return std::nullopt;
    if (auto* reply = std::get_if<ReplyClient>(&action)) complete(*reply);
    if (is_one_of<Stop>(action)) {
        if (pause_) parts_.transport.close_links();
        else exit_ = ExitStatus{};
    }
    auto outcome = network_.perform(action, now);
    if (is_one_of<BindLink>(action) && std::get<LinkBound>(**outcome).address.empty())
        observer_.link_bind_failed(parts_.transport.link_bind_error(), now);
    return outcome;
}

Result<void> Daemon::check_folder() {
    ANEL_TRY(parts_.backend.check_path());
    node_.set_rotation(parts_.backend.reload_rotation());
    return {};
}

/// An ack may include the token holder's address, so that the client can switch to that node. Only clients that
/// subscribe to the node list get this address, because the others cannot use it.
void Daemon::complete(ReplyClient& action) const {
    auto* ack = std::get_if<Ack>(&action.reply);
    const auto holder = ack != nullptr ? node_.holder_hint() : std::nullopt;
    if (holder && listeners_.contains(action.connection)) {
        const auto& living = nodes_.known();
        if (const auto found = living.find(*holder); found != living.end())
            ack->holder = parts_.transport.address_for_clients(found->second.clients).value_or("");
    }
    auto* refusal = std::get_if<Refusal>(&action.reply);
    if (refusal != nullptr && refusal->code == RejectCode::disk_full) refusal->text = with_slow_reader(refusal->text);
}

std::string Daemon::with_slow_reader(std::string text) const {
    const auto blocker = parts_.process.folder.last_report().blocker;
    return blocker.empty() ? text : text + "; " + blocker;
}

// --- keys, node lists and reports ----------------------------------------------------------------

void Daemon::reload_keys() {
    auto keys = parts_.backend.read_keys();
    keys.may_rotate = [data = settings_.data](const std::string& key) { return is_one_time_key(data, key); };
    const auto for_clients = parts_.transport.set_client_keys(keys);
    parts_.set_feed_keys(keys);
    serves_keys_ = for_clients && (!keys.needed || !keys.clients.empty());
    const auto error = for_clients ? std::nullopt : std::optional{for_clients.error()};
    if (error && error != keys_error_) log_error("this node cannot serve clients: {}", error->message());
    keys_error_ = error;
    const bool is_open = parts_.transport.is_open();
    if (is_open && !was_open_) {
        log_warning(
            "anyone who can reach {} can write, because ANEL_ALLOW_ANONYMOUS is on and no client has a key (anel key "
            "new)",
            parts_.transport.registration().clients);
    }
    was_open_ = is_open;
    reload_keys_at_.reset();
    if (!keys.certain || error) reload_keys_at_ = steady_now() + std::chrono::seconds{1};
}

void Daemon::nodes_changed() {
    notify_listeners();
    const auto logged = std::exchange(mismatches_, protocol_mismatches(nodes_.known()));
    log_new_warnings(logged, mismatches_);
}

bool Daemon::send_node_list(const Connection& client) {
    NodesReply reply{parts_.backend.ledger().id(), {}};
    for (const auto& [id, node] : nodes_.known())
        reply.nodes.push_back(parts_.transport.address_for_clients(node.clients).value_or(node.clients));
    return parts_.transport.perform(ReplyClient{client, std::move(reply)});
}

void Daemon::notify_listeners() {
    std::erase_if(listeners_, [&](const Connection& client) { return !send_node_list(client); });
    listeners_max_ = 2 * listeners_.size() + 1024;
}

bool Daemon::answer_question(const ClientArrived& arrived) {
    const auto frame = arrived.frame.bytes();
    if (is_plain_text(frame) || frame.size() > question_bytes_max) return false;
    const auto request = decode_request(frame, settings_.node.client_limits);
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

void Daemon::publish() {
    publish_durable_round();
    progress_.update(steady_now());
    if (check_progress_at_ <= steady_now()) {
        check_progress();
        allow_memory_for_keys();
        heap_.trim_if_quiet();
    }
    observer_.observe(parts_.transport.counters(), steady_now());
    if (ready_.refusals) {
        for (const auto& line : parts_.transport.refusals().take_lines()) log_warning("{}", line);
    }
    if (parts_.transport.metrics_asked()) parts_.transport.send_metrics(metrics_json(report(), parts_.process));
    if (ready_.report_requests) {
        const auto for_all = report();
        for (auto& request : parts_.report_requests.take()) request.set_value(for_all);
    }
}

/// Disconnecting clients would free no key.
void Daemon::allow_memory_for_keys() {
    parts_.transport.guard().allow_at_least(least_memory_with_keys(settings_.node, node_.status().idempotency_keys));
}

void Daemon::publish_durable_round() {
    if (const auto durable = node_.durable_round()) parts_.known_durable = *durable;
    else if (node_.status().refuses_all) parts_.known_durable = unknown_round;
}

Report Daemon::report() {
    network_.read_register();  // we are not notified when a node dies
    auto node = node_.status();
    if (is_ready(node.readiness) && !serves_keys_) node.readiness = Readiness::no_keys;
    if (is_ready(node.readiness) && parts_.transport.has_stale_keys()) node.readiness = Readiness::no_ledger;
    auto folder = parts_.process.folder.last_report();
    if (is_ready(node.readiness) && folder.count(WarningCode::output_changed) > 0)
        node.readiness = Readiness::no_output;
    auto warnings = mismatches_;
    if (pause_) {
        node.leaving = false;
        node.readiness = pause_->is_full ? Readiness::no_space : Readiness::no_sync;
        warnings.push_back(pause_->why);
    } else {
        std::ranges::copy(progress_.warnings(), std::back_inserter(warnings));
        if (const auto& warning = observer_.link_port_warning()) warnings.push_back(*warning);
    }
    if (keys_error_) warnings.push_back("this node cannot serve clients: " + keys_error_->message());
    return {.node = std::move(node),
            .ledger = parts_.backend.ledger().id(),
            .ring = observer_.counters(),
            .histograms = observer_.histograms(),
            .token = node_.held_token().value_or(observer_.token()),
            .views = observer_.views(),
            .transport = parts_.transport.counters(),
            .refusals = parts_.transport.refusals().counters(),
            .living = nodes_.known(),
            .keys_needed = parts_.transport.keys_needed(),
            .open = parts_.transport.is_open(),
            .warnings = std::move(warnings),
            .slow_acks = !pause_ && progress_.are_acks_slow(),
            .replica = parts_.backend.replica_progress(),
            .history = observer_.history(),
            .folder = std::move(folder)};
}

// --- stopping and pausing ------------------------------------------------------------------------

void Daemon::fail(const Error& error) {
    if (exit_ || pause_) return;
    if (error.code == ErrorCode::disk_full && space_check_ && !is_stopping_)
        return pause({.is_full = true, .why = space_check_->warning(error)});
    exit_ = exit_status_of(error);
    if (error.code == ErrorCode::modified_externally && !is_stopping_ && lacks_only_text(settings_.data))
        exit_->exit_code = exit_code_heal;
    const bool may_change_id = !settings_.id;
    if (error.code == ErrorCode::id_taken && may_change_id && !is_stopping_) {
        log_warning("another node has the same id, so this node is choosing a new one");
        exit_ = ExitStatus{exit_code_restart, {}};
    }
}

void Daemon::stop_asked(const std::string& signal) {
    log_info("stopping on {}{}", signal, pause_ ? "" : ": finishing the messages already accepted");
    hop_delay_.turn_off();
    if (pause_) exit_ = ExitStatus{};
    else if (!std::exchange(is_stopping_, true)) step(LeaveAsked{});
}

void Daemon::check_progress() {
    check_progress_at_ = steady_now() + std::chrono::seconds{1};
    const bool is_hung = parts_.disk != nullptr && parts_.disk->is_hung();
    if (pause_) {
        if (is_hung || (pause_->is_full && !space_check_->has_space())) return;
        log_info("{}", pause_->is_full ? "there is free space again" : "the disk is responding again");
        exit_ = ExitStatus{exit_code_restart, {}};
    } else if (is_hung && !is_stopping_) {
        pause({.why = std::format("paused, because the disk of node {} has hung: check that disk, and this node will "
                                  "catch up automatically once it responds",
                                  settings_.node.self.value)});
    } else {
        progress_.poll(parts_.backend.replica_progress());
        check_missing_text();
    }
}

/// An idle node writes nothing, so only the folder's health tells it.
void Daemon::check_missing_text() {
    if (exit_ || is_stopping_ || steady_now() < check_text_at_) return;
    if (parts_.process.folder.last_report().count(WarningCode::output_changed) == 0) return;
    check_text_at_ = steady_now() + std::chrono::seconds{5};
    if (lacks_only_text(settings_.data)) exit_ = ExitStatus{exit_code_heal, "output.txt lacks text"};
}

void Daemon::pause(Pause reason) {
    pause_ = std::move(reason);
    check_progress_at_ = steady_now() + SpaceCheck::poll_interval;
    log_error("{}", pause_->why);
    parts_.why_paused = pause_->is_full ? "its disk is full" : "its disk has hung";
    driver_.leave_now();
}

void Daemon::refuse_while_paused(const ClientArrived& arrived) {
    const auto code = pause_->is_full ? RejectCode::disk_full : RejectCode::no_ring;
    const auto text = pause_->is_full ? with_slow_reader("the disk of this machine is full; try another node")
                                      : "the disk of this machine has hung; try another node";
    parts_.transport.perform(
        ReplyClient{arrived.connection, Refusal{code, text, RequestId::of_frame(arrived.frame.bytes())}});
}

}  // namespace anel
