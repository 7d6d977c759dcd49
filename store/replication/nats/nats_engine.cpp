// Connects to NATS, and finds or creates a ledger's stream.
#include <algorithm>
#include <chrono>
#include <format>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>

#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "common/os/periodic_thread.hpp"
#include "common/text/lines.hpp"
#include "store/replication/log/replicated_log.hpp"
#include "store/replication/nats/append_gate.hpp"
#include "store/replication/nats/nats.hpp"
#include "store/replication/nats/nats_check.hpp"
#include "store/replication/nats/nats_connection.hpp"
#include "store/replication/nats/nats_register.hpp"
#include "store/replication/nats/nats_value.hpp"

namespace anel {
namespace {

// Reads a stream through a consumer that this class creates and renews. We avoid the ordered consumers in libnats,
// because the library renews them on its own thread at unpredictable times.

/// A JetStream consumer runs on one server and delivers each entry once. While the consumer is unresponsive or lagging,
/// we fetch entries individually instead. If the problem persists, we create a new consumer, and the servers delete the
/// old one. Creating a consumer costs several syncs, so replacing it on every delay would overwhelm slow servers. Not
/// thread-safe.
class NatsConsumer {
public:
    NatsConsumer(NatsConnection& connection, std::string stream);

    /// See ReplicatedLog::subscribe_from().
    void subscribe_from(std::uint64_t position);
    /// @param log  used to fetch entries individually while the consumer is unavailable
    [[nodiscard]] std::optional<ReplicatedLog::Entry> next(std::chrono::milliseconds timeout, ReplicatedLog& log);

private:
    using Clock = std::chrono::steady_clock;
    /// Requests a consumer that starts at `next_`, without waiting for the response.
    void renew();
    /// Handles an entry or a control message from the consumer.
    [[nodiscard]] std::optional<ReplicatedLog::Entry> take(NatsMessage message);
    /// Discards buffered entries. Returns true if the consumer is within a few entries of `next_` and can be reused.
    [[nodiscard]] bool discard_buffered();
    [[nodiscard]] bool is_silent_for(Clock::duration time) const;
    /// Called after a short period without deliveries.
    void check_consumer(ReplicatedLog& log);

    NatsConnection& connection_;
    std::string stream_;
    std::optional<NatsSubscriber> consumer_;  ///< each consumer has its own subject
    std::uint64_t opening_ = 0;               ///< the connection on which the consumer was requested
    std::uint64_t deliveries_ = 0;            ///< the number of entries delivered
    std::uint64_t delivered_ = 0;             ///< the position of the last delivered entry
    bool works_ = false;                      ///< whether the consumer is responsive and keeping up with the stream
    Clock::time_point heard_;                 ///< when the consumer was last active, or was requested
    Clock::time_point compared_;              ///< when we last received an entry or checked for the end of the stream
    int silent_renewals_ = 0;  ///< consecutive consumers that never became active; each doubles the next timeout
    std::uint64_t next_ = 1;
    std::uint64_t stream_end_ = 0;  ///< the stream has undelivered entries up to this position
};

// Implements the replicated log as a NATS JetStream stream.
//
// Each append is conditional on the stream's last sequence number (the Nats-Expected-Last-Sequence header). We do not
// set a message id for deduplication. The server checks the id before the condition, so it could report an append as a
// duplicate even though the stored entry is different (seen with nats-server 2.10.27 and 2.15.1).

class NatsLog final : public ReplicatedLog {
public:
    /// @param gate  null if the servers are not checked
    NatsLog(std::unique_ptr<NatsConnection> connection, std::string name, std::string subject,
            std::shared_ptr<AppendGate> gate);

    [[nodiscard]] std::size_t entry_bytes_max() const override;
    [[nodiscard]] std::uint64_t connections() const override { return connection_->openings(); }
    void begin_append(const Blob& entry, std::uint64_t position) override;
    [[nodiscard]] std::size_t finish_appends() override;
    [[nodiscard]] std::optional<std::uint64_t> append(const Blob& entry) override;
    [[nodiscard]] std::optional<Range> range() override;
    [[nodiscard]] std::optional<LedgerId> ledger() override;
    [[nodiscard]] std::optional<Entry> read(std::uint64_t position) override;
    void subscribe_from(std::uint64_t position) override { consumer_.subscribe_from(position); }
    [[nodiscard]] std::optional<Entry> next(std::chrono::milliseconds timeout) override {
        return consumer_.next(timeout, *this);
    }

private:
    struct PendingAppend {
        std::shared_ptr<NatsQueue> response;
        std::uint64_t position = 0;  ///< the entry's expected position
    };
    /// Sends an entry to append right after `position`, or unconditionally if `position` is nullopt.
    [[nodiscard]] std::shared_ptr<NatsQueue> send(const Blob& entry, std::optional<std::uint64_t> position);
    /// @return the position of the entry, if it is acked
    [[nodiscard]] std::optional<std::uint64_t> wait_for_ack(NatsQueue& response, NatsQueue::Time began);

    std::unique_ptr<NatsConnection> connection_;
    std::string name_;
    std::string subject_;
    std::shared_ptr<AppendGate> gate_;
    std::vector<PendingAppend> pending_;
    NatsConsumer consumer_;
    GrowingTimeout append_timeout_;
};

constexpr std::chrono::milliseconds heartbeat_every{400};
constexpr auto consumer_silent_max = 3 * heartbeat_every;
constexpr std::chrono::seconds renew_after{4};
constexpr int renew_doublings_max = 3;
constexpr std::uint64_t single_reads_max = 8;
/// While no entries arrive, ask the leader this often whether we are missing any. Heartbeats do not prove that we are
/// up to date, because a consumer on a lagging server sends them too.
constexpr std::chrono::seconds compare_every{2};
constexpr std::chrono::seconds removed_after{5};

/// Empty if the message has no such header.
std::string header_of(natsMsg* message, const char* name) {
    const char* value = nullptr;
    return natsMsgHeader_Get(message, name, &value) == NATS_OK ? value : "";
}

NatsConsumer::NatsConsumer(NatsConnection& connection, std::string stream)
    : connection_{connection}, stream_{std::move(stream)} {}

/// Keeps the known end of the stream (`stream_end_`), so that next() can continue to fetch entries individually. On
/// very slow servers, this is the only way to make progress: the caller resubscribes after every request, so each
/// consumer is replaced before it delivers anything.
void NatsConsumer::subscribe_from(std::uint64_t position) {
    next_ = position;
    const bool is_usable = discard_buffered();
    next_ = position;
    if (!is_usable) renew();
}

bool NatsConsumer::discard_buffered() {
    const auto is_near = [this, wanted = next_] {
        return delivered_ < wanted + single_reads_max && wanted < delivered_ + single_reads_max;
    };
    if (!consumer_ || !is_near() || !consumer_->flush()) return false;
    while (is_near() && opening_ == connection_.openings()) {
        auto message = consumer_->next({});
        if (!message) return true;
        static_cast<void>(take(std::move(message)));
    }
    return false;
}

void NatsConsumer::renew() {
    opening_ = connection_.openings();
    consumer_.emplace(connection_, new_inbox());
    deliveries_ = 0;
    delivered_ = next_ - 1;
    works_ = false;
    heard_ = compared_ = Clock::now();
    const nlohmann::json config{{"deliver_subject", consumer_->subject()},
                                {"deliver_policy", "by_start_sequence"},
                                {"opt_start_seq", next_},
                                {"ack_policy", "none"},
                                {"max_deliver", 1},
                                {"flow_control", true},
                                {"idle_heartbeat", std::chrono::nanoseconds{heartbeat_every}.count()},
                                {"inactive_threshold", std::chrono::nanoseconds{removed_after}.count()},
                                {"num_replicas", 1},
                                {"mem_storage", true}};
    consumer_->publish({.subject = "$JS.API.CONSUMER.CREATE." + stream_,
                        .text = nlohmann::json{{"stream_name", stream_}, {"config", config}}.dump(),
                        .reply_to = consumer_->subject()});
}

std::optional<ReplicatedLog::Entry> NatsConsumer::next(std::chrono::milliseconds timeout, ReplicatedLog& log) {
    if (!consumer_ || opening_ != connection_.openings()) renew();
    // A new consumer can take a long time to start. The cluster may have to elect a metadata leader first, or may place
    // the consumer on a server that has just died. To avoid delaying acks, fetch entries individually from the stream's
    // leader in the meantime.
    const bool was_discarded = next_ <= delivered_;
    const bool reads_directly = was_discarded || (!works_ && next_ <= stream_end_);
    const auto until = Clock::now() + (reads_directly ? Clock::duration{} : timeout);
    while (!was_discarded) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - Clock::now());
        auto message = consumer_->next(std::max(left, std::chrono::milliseconds{0}));
        if (!message) break;
        if (auto entry = take(std::move(message))) return entry;
    }
    if (is_silent_for(renew_after * (1 << silent_renewals_))) {
        silent_renewals_ = std::min(silent_renewals_ + 1, renew_doublings_max);
        renew();
    }
    if (reads_directly) {
        auto entry = log.read(next_);
        if (entry) ++next_;
        else stream_end_ = 0;
        if (!entry && was_discarded) std::this_thread::sleep_for(timeout);
        return entry;
    }
    check_consumer(log);
    return std::nullopt;
}

std::optional<ReplicatedLog::Entry> NatsConsumer::take(NatsMessage message) {
    const char* reply = natsMsg_GetReply(message.get());
    const std::string_view reply_to = reply == nullptr ? "" : reply;
    const auto delivery = parse_delivery(reply_to);
    if (!delivery && !text_of(message.get()).empty()) {
        connection_.report_refusal(parse_answer(text_of(message.get())));  // the response to our create request
        return std::nullopt;
    }
    if (delivery || delivered_ >= stream_end_) {
        works_ = true;
        silent_renewals_ = 0;
        heard_ = Clock::now();
    }
    if (!delivery) {
        // Flow control: the consumer sends more only after we confirm that we have read this far.
        const auto asks = reply_to.empty() ? header_of(message.get(), "Nats-Consumer-Stalled") : std::string{reply_to};
        if (!asks.empty()) consumer_->publish({.subject = asks});
        if (parse_number(header_of(message.get(), "Nats-Last-Consumer")).value_or(0) > deliveries_) renew();
        return std::nullopt;
    }
    if (delivery->number != ++deliveries_) {
        renew();  // a delivery was lost
        return std::nullopt;
    }
    delivered_ = delivery->position;
    if (delivery->position < next_) return std::nullopt;
    compared_ = heard_;
    next_ = delivery->position + 1;
    const auto bytes = as_bytes(text_of(message.get()));
    const bool misplaced = is_misplaced(delivery->position, header_of(message.get(), expected_header));
    return ReplicatedLog::Entry{
        delivery->position, {std::shared_ptr<natsMsg>{message.release(), natsMsg_Destroy}, bytes}, misplaced};
}

bool NatsConsumer::is_silent_for(Clock::duration time) const {
    return Clock::now() - heard_ > time + 2 * connection_.extra_time();
}

void NatsConsumer::check_consumer(ReplicatedLog& log) {
    if (is_silent_for(consumer_silent_max)) works_ = false;
    if (works_ && Clock::now() - compared_ < compare_every) return;
    const auto range = log.range();
    compared_ = Clock::now();
    if (!range || range->last < next_) return;
    stream_end_ = range->last;
    works_ = false;
}

using Clock = std::chrono::steady_clock;

/// After this timeout, the outcome of an append is unknown. A leader election takes longer than this.
constexpr std::chrono::milliseconds usual_append_timeout{1000};
/// The minimum timeout for an unconditional append while the leader stays the same.
constexpr std::chrono::seconds unconditional_timeout{10};
/// Reads get a longer timeout, because an entry can be as large as a megabyte.
constexpr std::chrono::milliseconds read_timeout{5000};

NatsLog::NatsLog(std::unique_ptr<NatsConnection> connection, std::string name, std::string subject,
                 std::shared_ptr<AppendGate> gate)
    : connection_{std::move(connection)},
      name_{std::move(name)},
      subject_{std::move(subject)},
      gate_{std::move(gate)},
      consumer_{*connection_, name_},
      append_timeout_{usual_append_timeout} {}

std::size_t NatsLog::entry_bytes_max() const { return connection_->stored_bytes_max(); }

std::shared_ptr<NatsQueue> NatsLog::send(const Blob& entry, std::optional<std::uint64_t> position) {
    // Send no Nats-Msg-Id. JetStream compares that id before the expected position, and never the bytes, so it would
    // acknowledge a different entry with a known id as a duplicate, and discard it.
    NatsOutgoing message{.subject = subject_, .text = entry.text(), .headers = {{"Nats-Expected-Stream", name_}}};
    if (position) message.headers.emplace_back(expected_header, std::to_string(*position));
    // Only barriers are unconditional. They hold no message, and a node needs one to start, and so to report its status.
    return connection_->begin_request(std::move(message), position ? gate_.get() : nullptr);
}

std::optional<std::uint64_t> NatsLog::wait_for_ack(NatsQueue& response, NatsQueue::Time began) {
    const auto answer =
        response.pop_answer(began + std::max(append_timeout_.get(), usual_append_timeout + connection_->extra_time()));
    if (!answer) {
        append_timeout_.unanswered(Clock::now() - began);
        return std::nullopt;
    }
    connection_->report_refusal(*answer);
    const auto position = position_of(*answer);
    // Measure only successful appends. Rejections involve no sync, so they would skew the timeout.
    if (position) append_timeout_.answered(Clock::now() - began);
    return position;
}

void NatsLog::begin_append(const Blob& entry, std::uint64_t position) {
    pending_.push_back({send(entry, position), position + 1});
}

std::size_t NatsLog::finish_appends() {
    std::size_t there = 0;
    while (there < pending_.size() && wait_for_ack(*pending_[there].response, Clock::now()) == pending_[there].position)
        ++there;
    pending_.clear();
    return there;
}

/// The servers reject the retry of a conditional append at no cost, but they store every retry of this one. We
/// therefore give up early only if the entry was probably lost, together with the connection or the leader.
std::optional<std::uint64_t> NatsLog::append(const Blob& entry) {
    const auto began = Clock::now();
    const auto deadline = began + unconditional_timeout + 2 * append_timeout_.get();
    const auto leader_changes = connection_->leader_changes();
    const auto response = send(entry, std::nullopt);
    while (Clock::now() < deadline && connection_->leader_changes() == leader_changes) {
        if (response->wait(Clock::now() + std::chrono::milliseconds{100})) break;
    }
    return wait_for_ack(*response, began);
}

std::optional<ReplicatedLog::Range> NatsLog::range() {
    const auto answer = connection_->ask("STREAM.INFO." + name_);
    const auto stream = answer ? stream_facts_of(*answer) : std::nullopt;
    // Without a leader, any server may respond, and its data may be stale.
    return stream && stream->has_leader ? std::optional{stream->range} : std::nullopt;
}

std::optional<LedgerId> NatsLog::ledger() {
    const auto answer = connection_->ask("STREAM.INFO." + name_);
    const auto stream = answer ? stream_facts_of(*answer) : std::nullopt;
    const auto about = stream && stream->has_leader ? parse_description(stream->description) : std::nullopt;
    return about ? std::optional{about->start.id} : std::nullopt;
}

std::optional<ReplicatedLog::Entry> NatsLog::read(std::uint64_t position) {
    const auto get = [&](std::chrono::milliseconds timeout) {
        return connection_->ask("STREAM.MSG.GET." + name_, {{"seq", position}}, timeout);
    };
    auto answer = get(NatsConnection::usual_timeout);
    // Retry with a longer timeout only if the stream has a leader. Otherwise, we could still be waiting long after the
    // election has ended.
    if (!answer && range()) answer = get(read_timeout);
    auto entry = answer ? entry_of(*answer) : std::nullopt;
    return entry && entry->position == position ? entry : std::nullopt;
}

// Polls the servers every second while a node runs. A server may restart with different settings, replicas may move,
// or the stream may be deleted.

void poll_servers(NatsConnection& connection, const EngineAddress& address, KnownServers& servers, AppendGate& gate) {
    auto waiting = gate.take_waiting();
    const auto stream = ask_for_stream(connection, address);
    auto& warnings = connection.warnings();
    static_cast<void>(warnings.all());  // logs resolved warnings as a side effect
    if (!stream) return;                // leave the warnings unchanged
    const Error missing{ErrorCode::log_missing,
                        std::format("the servers report that there is no stream {}", stream_of(address)),
                        std::format("if the problem persists, {}", keep_folder_hint)};
    warnings.set("stream", *stream ? std::nullopt : std::optional{missing});
    warnings.set("limits", *stream ? assess_stream(address, **stream) : std::nullopt);
    if (!*stream) return;
    warnings.set("replicas", replica_shortage(address, **stream));
    if (address.unchecked) return;
    auto doubt = assess_servers(servers, address, *stream).doubt();
    waiting.merge(servers.ids());
    gate.set(!doubt, std::move(waiting));
    if (doubt) doubt->cause.insert(0, "this node acks nothing, because ");
    warnings.set("settings", doubt);
}

/// Starts a thread that reports problems through the connection's warnings, and opens and closes the gate.
/// @param known  what the servers have said so far, by name
std::jthread watch_servers(std::shared_ptr<NatsConnection> connection, EngineAddress address,
                           std::map<std::string, ServerFacts> known, std::shared_ptr<AppendGate> gate) {
    const auto servers = std::make_shared<KnownServers>(address.ca, *connection, std::move(known));
    return periodic_thread("anel-nats-watch", {}, std::chrono::seconds{1},
                           [=](const std::stop_token&) { poll_servers(*connection, address, *servers, *gate); });
}

using namespace std::chrono_literals;
using Clock = std::chrono::steady_clock;

/// Servers that start together need a few seconds to elect a leader.
constexpr auto engine_timeout = 60s;
constexpr auto ask_every = 200ms;
/// If startup is delayed for longer than this, the reason is logged.
constexpr auto quiet_for = 3s;
/// The number of consecutive "not found" responses needed to conclude that a stream is missing. A server that has just
/// started may not know about it yet.
constexpr int denials_to_confirm = 25;

/// Retries `attempt` until it succeeds, times out, or fails with an error other than `unreachable`. Requests that the
/// servers reject are retried too, because the cause may be temporary. If the node exited with a configuration error
/// instead, it would not be restarted.
template <class Attempt>
auto with_retries(Warnings& warnings, Attempt attempt) {
    for (const auto began = Clock::now();; std::this_thread::sleep_for(ask_every)) {
        auto result = attempt();
        if (result || result.error().code != ErrorCode::unreachable) return result;
        if (Clock::now() > began + quiet_for) warnings.report(result.error());
        if (Clock::now() < began + engine_timeout) continue;
        result.error().cause.insert(0, "ledger (ANEL_LEDGER): gave up after a minute: ");
        return result;
    }
}

/// Fails if other nodes are running although the stream does not exist. Nodes register only after they have found the
/// stream, so the servers must have lost it.
Result<void> check_no_live_node(NatsRegister& nodes, const EngineAddress& address) {
    if (!nodes.finds_live_node()) return {};
    return failure(ErrorCode::unreachable,
                   std::format("the servers have no ledger {}, but nodes that used it are still running, so this node "
                               "will not create a new one",
                               address.name),
                   "see reference/machines.md, \"If the servers lose the log\"");
}

/// Asks the servers to create the stream. Always returns an error so that the caller polls again, because another
/// node may have created the stream first with a different ledger.
std::unexpected<Error> make_stream(NatsConnection& connection, const EngineAddress& address,
                                   const StreamDescription& about) {
    const nlohmann::json config{{"name", stream_of(address)},
                                {"description", to_text(about)},
                                {"subjects", nlohmann::json::array({log_subject_of(address, about.start.id)})},
                                {"storage", "file"},
                                {"max_bytes", nats_log_bytes},
                                {"discard", "old"},
                                {"deny_delete", true},
                                {"deny_purge", true}};
    const auto answer = connection.create_stream(config, 2s);
    if (answer && answer->error_code == JetStreamAnswer::not_clustered)
        return wrong_ledger("the servers do not form a cluster", "add a cluster block to their configuration");
    if (answer && answer->is_refusal()) return std::unexpected{refusal_in(*answer)};
    const auto permitted = connection.try_subjects({"$JS.API.STREAM.CREATE." + stream_of(address)}, {});
    if (!permitted) return std::unexpected{permitted.error()};
    return failure(ErrorCode::unreachable, "the servers have not created the ledger's stream yet");
}

/// Polls until the stream exists and passes the safety checks.
/// @param new_log  the description for a new stream, or nullopt if the stream must already exist
/// @param may_make  called before the stream is created; return an error to prevent that
Result<StreamDescription> find_stream(NatsConnection& connection, const EngineAddress& address, KnownServers& servers,
                                      AppendGate& gate, const std::optional<StreamDescription>& new_log,
                                      const std::function<Result<void>()>& may_make) {
    int denials = 0;
    return with_retries(connection.warnings(), [&]() -> Result<StreamDescription> {
        const auto earlier_denials = std::exchange(denials, 0);
        ANEL_TRY(check_connection(connection, address));
        const auto stream = ANEL_TRY(ask_for_stream(connection, address));
        if (!stream && !new_log) {
            denials = earlier_denials + 1;
            return failure(denials < denials_to_confirm ? ErrorCode::unreachable : ErrorCode::log_missing,
                           std::format("the servers have no ledger {}", address.name));
        }
        if (!address.unchecked) {
            const auto verdict = assess_servers(servers, address, stream);
            if (const auto& refusal = verdict.refusal()) return wrong_ledger(refusal->cause, refusal->hint);
            if (stream) gate.set(!verdict.doubt(), servers.ids());
            if (verdict.none_reported) return failure(ErrorCode::unreachable, verdict.unknown);
        }
        if (stream) return description_of(*stream, address);
        ANEL_TRY(may_make());
        return make_stream(connection, address, *new_log);
    });
}

}  // namespace

Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format) {
    ANEL_TRY(check_hosts(address));
    ANEL_TRY(check_logins_are_needed(address));
    Engine engine;
    engine.warnings =
        std::make_shared<Warnings>([](const std::string& text) { log_warning("ledger (ANEL_LEDGER): {}", text); },
                                   [](const std::string& text) { log_info("resolved: {}", text); });
    const auto recent = std::make_shared<RecentAnswers>();
    auto for_log = std::make_unique<NatsConnection>(address, engine.warnings, 0ms, recent);
    // Everything except the log uses a second connection, so that large appends do not delay the registry's heartbeats.
    std::shared_ptr<NatsConnection> second;
    std::unique_ptr<NatsRegister> nodes;
    const auto open_second = [&]() -> Result<void> {
        if (!second) second = std::make_shared<NatsConnection>(address, engine.warnings, 0ms, recent);
        ANEL_TRY(second->wait_until_tried());
        if (!nodes) nodes = std::make_unique<NatsRegister>(second, register_subject_of(address));
        return {};
    };
    const auto may_make = [&] { return open_second().and_then([&] { return check_no_live_node(*nodes, address); }); };
    const auto described = new_log ? std::optional{StreamDescription{*new_log, format}} : std::nullopt;
    KnownServers servers{address.ca, *for_log};
    const auto gate = std::make_shared<AppendGate>();
    const auto about = ANEL_TRY(find_stream(*for_log, address, servers, *gate, described, may_make));
    engine.format = about.format;
    engine.start = about.start;
    ANEL_TRY(with_retries(*engine.warnings, open_second));
    engine.warnings->end_reported();
    nodes->belong_to(about.start.id);
    engine.nodes = std::move(nodes);
    engine.log = std::make_unique<NatsLog>(std::move(for_log), stream_of(address),
                                           log_subject_of(address, about.start.id), address.unchecked ? nullptr : gate);
    engine.keys = std::make_unique<NatsValue>(second, address, about.start.id, "");
    engine.rotation = std::make_unique<NatsValue>(second, address, about.start.id, "-rotation");
    engine.readers = std::make_unique<NatsValue>(second, address, about.start.id, "-readers");
    engine.deleted = std::make_unique<NatsValue>(second, address, about.start.id, "-deleted");
    engine.watch = std::make_shared<std::jthread>(watch_servers(second, address, servers.by_name(), gate));
    engine.ask_replicas = [second] {
        const auto info = second->recent_log_info();
        return info ? log_replicas_of(*info) : std::nullopt;
    };
    engine.ask_servers = [second, survey = std::make_shared<ServerSurvey>(*second, address)] { return survey->ask(); };
    return engine;
}

}  // namespace anel
