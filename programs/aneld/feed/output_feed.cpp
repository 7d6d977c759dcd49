#include "programs/aneld/feed/output_feed.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <format>
#include <memory>
#include <thread>

#include "common/base/blob.hpp"
#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "common/os/worker.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/protocol/wrong_port.hpp"
#include "programs/aneld/feed/waiting_readers.hpp"
#include "ring/transport/guard/public_port.hpp"
#include "ring/transport/mailbox.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/folder_source.hpp"
#include "store/search/node_search.hpp"

namespace anel {
namespace {

constexpr std::size_t cursors_ahead_max = 4096;
/// Limits how often the log is queried. Each query appends an entry, and readers must not slow down the ring.
constexpr std::chrono::seconds query_interval_min{1};

bool is_answered(const std::shared_future<Round>& answer) {
    return answer.valid() && answer.wait_for(std::chrono::seconds{0}) == std::future_status::ready;
}

}  // namespace

bool CursorsAhead::is_lost(const Cursor& cursor, Round last, Instant now) {
    if (!ask_ || cursor.hash == 0) return false;  // a cursor without a hash may refer to a future message
    if (shown_.size() >= cursors_ahead_max) shown_.clear();
    const auto& known = shown_[{cursor.sequence, cursor.hash}];
    if (known.valid()) return is_answered(known) && last >= known.get();
    if (now < ask_at_ || (answer_.valid() && !is_answered(answer_))) return false;
    ask_at_ = now + query_interval_min;
    asked_ = std::make_shared<std::promise<Round>>();
    answer_ = asked_->get_future().share();
    for (auto& one : shown_) {
        if (!one.second.valid()) one.second = answer_;
    }
    ask_(asked_);
    return false;
}

namespace {

// Counts the bytes of responses that libzmq has yet to send.

/// The number of bytes queued in libzmq for one group of readers (see sender.hpp). The counter is a shared_ptr because
/// queued responses may outlive the feed.
using BytesInFlight = std::shared_ptr<std::atomic<std::uint64_t>>;

/// Adds the bytes to the counter until the last copy of the result is destroyed.
[[nodiscard]] inline Blob counted(Bytes bytes, BytesInFlight& in_flight) {
    if (!in_flight) in_flight = std::make_shared<BytesInFlight::element_type>(0);
    *in_flight += bytes.size();
    const std::shared_ptr<const Bytes> owner{new Bytes{std::move(bytes)}, [in_flight](const Bytes* one) {
                                                 *in_flight -= one->size();
                                                 delete one;
                                             }};
    return Blob{owner, BytesView{*owner}};
}

using std::chrono::milliseconds;

/// How long to wait before retrying after a failure to read the folder.
constexpr milliseconds refresh_retry_delay{80};
constexpr milliseconds close_linger{200};
constexpr std::chrono::seconds reopen_interval{1};

/// Drops messages from the end of a batch, keeping just enough of them to total at least `bytes` bytes.
void truncate_batch(ReadBatch& batch, std::size_t bytes) {
    for (auto round = batch.rounds.begin(); round != batch.rounds.end(); ++round) {
        if (round->text.size() >= bytes) {
            *round = round->front(round->messages_before(bytes));
            batch.next = {batch.next.ledger, round->last(), round->hash};
            batch.rounds.erase(round + 1, batch.rounds.end());
            return;
        }
        bytes -= round->text.size();
    }
}

ReadResult<MatchList> search_step(FolderSearch& folder, const FeedSearch& search) {
    ANEL_TRY(folder.prepare(search.filter));
    MessageFilter filter{search.filter};
    return folder.search(search.cursor, search.last, filter,
                         {limits::feed_answer_bytes_max, steady_now() + search_step_time});
}

class Feeder final : public OutputFeed {
public:
    /// Throws zmq::error_t.
    Feeder(zmq::context_t& context, const FeedOptions& options)
        : options_{options},
          reader_{options.folder, options.known_durable},
          ahead_{options.ask_log},
          port_{context,
                options.at,
                {SocketKind::feed_port, limits::feed_frame_bytes_max, options.guard, options.connections,
                 options.metrics.connections, options.find_stranger, options.bytes_in_flight_max},
                options.keys},
          thread_{[this] { run(); }} {}
    ~Feeder() override {
        stop_.put({});
        thread_.join();
    }

    void set_client_keys(const ClientKeys& keys) override { key_updates_.put(keys); }

private:
    void run() {
        name_this_thread("anel-feed");
        while (wait()) {
            receive();
            close_folder_if_idle();
            if (readers_.waiting() > 0 && options_.now() >= refresh_at_) refresh();
            answer_due();
            start_commit();
            start_search();
            options_.metrics.waiting = readers_.waiting();
        }
        refuse(readers_.refuse_all({ReadFault::shutting_down, "this node is shutting down: read from another one"}));
        port_.finish(close_linger);
    }

    void close_folder_if_idle() {
        if (readers_.waiting() > 0) close_at_ = options_.now() + Worker::idle_after;
        if (!close_at_ || options_.now() < *close_at_) return;
        close_at_.reset();
        reader_.close();
    }

    /// Waits until there is something to do. New output wakes this thread only while a reader is waiting.
    /// @return false if the feed must stop
    bool wait() {
        bool stop = false;
        bool woken = false;
        bool has_update = false;
        bool committed = false;
        bool searched = false;
        polled_.clear();
        port_.watch(polled_);
        polled_.add(key_updates_.descriptor(), has_update);
        polled_.add(committed_.descriptor(), committed);
        polled_.add(found_.descriptor(), searched);
        polled_.add(stop_.descriptor(), stop);
        auto wakeup = readers_.next_wakeup();
        if (wakeup && options_.now() < refresh_at_) {
            wakeup = std::min(*wakeup, refresh_at_);
        } else if (wakeup && (watch_.descriptor() < 0 || readers_.lacks_capacity())) {
            // Poll, because nothing wakes this thread when buffer space is freed. The same is true of new output if
            // inotify is unavailable.
            wakeup = std::min(*wakeup, options_.now() + RoundWatch::poll_interval);
        } else if (wakeup) {
            polled_.add(watch_.descriptor(), woken);
        }
        if (!wakeup) wakeup = close_at_;
        std::optional<milliseconds> timeout;
        if (wakeup) timeout = std::max(milliseconds{0}, std::chrono::ceil<milliseconds>(*wakeup - options_.now()));
        if (!last_error_.empty() && !timeout) timeout = reopen_interval;
        polled_.wait(timeout);
        if (has_update || !last_error_.empty()) take_updates();
        if (committed) finish_commit();
        if (searched) finish_search();
        return !stop;
    }

    void take_updates() {
        for (auto& keys : key_updates_.take()) options_.keys = std::move(keys);
        const auto open = port_.set_client_keys(options_.keys);
        if (!open && open.error().message() != last_error_)
            log_error("this node cannot serve readers: {}", open.error().message());
        last_error_ = open ? "" : open.error().message();
    }

    void receive() {
        while (const auto message = port_.receive()) {
            const auto& [request, client, address] = *message;
            if (!request) {
                ++options_.metrics.malformed;
                continue;
            }
            if (is_plain_text(request->frame.bytes())) {
                ++options_.metrics.refused;
                send(request->connection, encode(ClientReply{TextError{RejectCode::malformed, feed_port_error_text}}));
                continue;
            }
            const auto reader = client != nullptr ? Sender::with_key(client->name) : Sender::at(address);
            if (auto refused = readers_.add_request(request->connection, reader, request->frame.bytes(), options_.now(),
                                                    options_.known_round())) {
                refuse({*refused});
            }
        }
    }

    void refresh() {
        watch_.rearm();
        // Do not wait for the replica's next sync if a reader needs rounds that it may already have written.
        const Sequence needed{readers_.is_folder_behind(options_.now()) ? UINT64_MAX : 0};
        if (const auto refreshed = reader_.refresh(needed); !refreshed) {
            refresh_at_ = options_.now() + refresh_retry_delay;
            return refuse(readers_.refuse_all(refreshed.error()));
        }
        readers_.folder_ends_with(reader_.last_round());
        options_.metrics.round = reader_.last_round().value;
        if (reader_.end() != end_) refresh_at_ = options_.now() + RoundWatch::refresh_interval_min;
        end_ = reader_.end();
    }

    void answer_due() {
        std::erase_if(in_flight_, [](const auto& one) { return *one.second == 0; });
        WaitingReaders::BytesOf in_flight;
        std::size_t used = 0;
        for (const auto& [sender, bytes] : in_flight_) used += in_flight[sender] = *bytes;
        const auto capacity = options_.bytes_in_flight_max - std::min(used, options_.bytes_in_flight_max);
        // A connection that is not read must not take the whole share of its key or address.
        const auto is_congested = [this](const Connection& to) {
            return port_.unsent_bytes(to) > options_.bytes_in_flight_max / 16;
        };
        const auto serve = [this](const auto& one) { return respond(one, answer_to(one)); };
        refuse(readers_.serve_due(end_, capacity, in_flight, options_.now(), serve, is_congested));
    }

    /// Fails if this node may be stale, because an empty response would wrongly tell the reader that there are no more
    /// messages.
    ReadResult<void> check_end_is_known(const WaitingReaders::Waiting& reader) const {
        auto why_stale = options_.why_stale();
        if (why_stale.empty() && readers_.is_folder_behind(reader, options_.now()))
            why_stale = "its folder is behind the ring";
        if (why_stale.empty()) return {};
        return read_failure(ReadFault::unreachable,
                            std::format("this node cannot determine whether there are more messages, because {}: read "
                                        "from another node",
                                        why_stale));
    }

    ReadResult<void> check_access(const Sender& sender) const {
        if (port_.has_stale_keys()) return read_failure(ReadFault::unreachable, keys_are_stale);
        if (options_.needs_key && !sender.is_key) {
            return read_failure(ReadFault::unreadable,
                                "this feed needs a key, because ANEL_READ_ACCESS is restricted: create one with anel "
                                "key new, or read from the data folder");
        }
        return {};
    }

    NameUser name_user_of(const Sender& sender) const {
        if (!sender.is_key) return {.is_feed_client = true};
        NameUser user{.is_feed_client = true, .key = sender.name};
        for (const auto& [public_key, client] : options_.keys.clients) {
            if (client.name == sender.name) user.ids = client.rights.ids;
        }
        return user;
    }

    void start_commit() {
        if (committing_) return;
        committing_ = readers_.oldest_commit();
        if (!committing_) return;
        const auto& sender = committing_->sender;
        if (auto allowed = check_access(sender); !allowed) return committed_.put(forward_error(allowed));
        commits_.submit([this, request = std::get<CommitCursor>(committing_->request), user = name_user_of(sender)] {
            committed_.put(commit(request, user));
        });
    }

    /// Runs on the thread of `commits_`. A commit may wait for a sync or for the NATS servers, and the feed must keep
    /// serving its other readers meanwhile.
    ReadResult<CommittedCursor> commit(const CommitCursor& request, const NameUser& user) {
        std::unique_lock<std::mutex> claim;
        if (options_.admit_reader) claim = ANEL_TRY(options_.admit_reader(request));
        return commit_reader_.commit_cursor(request, user);
    }

    /// Also answers the repeats of the request. A reader repeats a slow commit on a new connection, and would give up
    /// on that one too if the commit started over.
    void finish_commit() {
        const auto results = committed_.take();
        if (results.empty() || !committing_) return;
        const auto& committed = results.front();
        for (const auto& reader : readers_.take_equal(*committing_)) {
            if (committed) send(reader.from, encode(FeedAnswer{*committed}), reader.sender);
            else refuse({{reader.from, committed.error()}});
        }
        committing_.reset();
    }

    /// Only one step runs at a time, so searches need the memory of one response, however many readers are waiting.
    void start_search() {
        if (searching_) return;
        searching_ = readers_.next_search();
        if (!searching_) return;
        const auto& sender = searching_->sender;
        if (auto allowed = check_access(sender); !allowed) return found_.put(forward_error(allowed));
        searches_.submit(std::format("{} {} at the feed", sender.is_key ? "key" : "address", sender.name),
                         [this, search = std::get<FeedSearch>(searching_->request)](FolderSearch& folder) {
                             found_.put(search_step(folder, search));
                         });
    }

    /// The step may have outlasted its request. The reader has then repeated that request, or has abandoned the search.
    void finish_search() {
        const auto results = found_.take();
        if (results.empty() || !searching_) return;
        const auto reader = readers_.take_newest_equal(*searching_);
        searching_.reset();
        if (!reader) return;
        const auto& found = results.front();
        const auto& search = std::get<FeedSearch>(reader->request);
        respond(*reader, found.and_then([&](const Matches& matches) { return encode_matches(search, matches); }));
    }

    ReadResult<Bytes> encode_matches(const FeedSearch& search, const Matches& found) {
        count_answer(found.parts);
        if (search.wants_rows) return encode_batch({found.parts, found.next, found.end}, BatchForm::rows);
        return encode(FeedAnswer{found});
    }

    /// Filters one batch on this thread, so that a follower never waits for the searches of others.
    ReadResult<Bytes> follow(const WaitingReaders::Waiting& reader, const FeedSearch& search) {
        const auto checked = ANEL_TRY(read_batch(search.cursor, 0));
        ANEL_TRY(check_applicable(search.filter, reader_.identity().format));
        if (search.cursor.sequence >= end_) ANEL_TRY(check_end_is_known(reader));
        MessageFilter filter{search.filter};
        MatchList found{checked.next, checked.end};
        ANEL_TRY(scan_chunk(reader_, filter, {checked.next, {.sequence = std::min(search.last, end_)}}, found,
                            {.bytes = limits::feed_answer_bytes_max, .deadline = {}}));
        return encode_matches(search, found);
    }

    ReadResult<ReadBatch> read_batch(const Cursor& cursor, std::size_t bytes) {
        auto batch = ANEL_TRY(reader_.read(cursor, bytes));
        if (cursor.sequence > batch.end && ahead_.is_lost(cursor, reader_.last_round(), options_.now()))
            return std::unexpected{reader_.ends_before(cursor)};
        return batch;
    }

    void count_answer(const std::vector<RoundText>& parts) {
        if (!parts.empty()) ++options_.metrics.answers;
        for (const auto& part : parts) options_.metrics.bytes += part.text.size();
    }

    ReadResult<Bytes> answer_to(const WaitingReaders::Waiting& reader) {
        ANEL_TRY(check_access(reader.sender));
        if (const auto* search = std::get_if<Search>(&reader.request)) {
            ANEL_TRY(check_end_is_known(reader));
            const auto bounds = ANEL_TRY(reader_.find(*search));
            return encode(FeedAnswer{bounds});
        }
        if (const auto* search = std::get_if<FeedSearch>(&reader.request)) {
            if (search->follows) return follow(reader, *search);
            return encode_matches(*search, {.next = search->cursor, .end = end_});  // its step has not finished in time
        }
        const auto& [cursor, bytes, wants_file_starts, form] = std::get<FeedRead>(reader.request);
        auto batch = ANEL_TRY(read_batch(cursor, bytes));
        if (batch.rounds.empty()) ANEL_TRY(check_end_is_known(reader));
        truncate_batch(batch, bytes);
        if (!wants_file_starts) batch.begins_file.reset();
        count_answer(batch.rounds);
        return encode_batch(std::move(batch), form);
    }

    /// Sends a response or a rejection, and lets the node heal any damage at the reader's cursor.
    std::size_t respond(const WaitingReaders::Waiting& reader, ReadResult<Bytes> answer) {
        if (answer) return send(reader.from, std::move(*answer), reader.sender);
        if (answer.error().fault == ReadFault::damaged) options_.found_damage(reader.cursor().sequence.next());
        refuse({{reader.from, answer.error()}});
        return 0;
    }

    void refuse(const std::vector<RefusedReader>& refusals) {
        options_.metrics.refused += refusals.size();
        for (const auto& [to, why] : refusals) send(to, encode(FeedAnswer{why}));
    }

    /// Sends a response, unless the reader has disconnected.
    /// @return the size of the response
    std::size_t send(const Connection& to, Bytes answer, const Sender& sender = {}) {
        const std::size_t bytes = answer.size();
        if (!port_.send(to, counted(std::move(answer), in_flight_[sender]))) ++options_.metrics.dropped;
        return bytes;
    }

    FeedOptions options_;
    Mailbox<ClientKeys> key_updates_;
    FolderReader reader_;
    CursorsAhead ahead_;
    WaitingReaders readers_;
    Mailbox<ReadResult<CommittedCursor>> committed_;
    FolderReader commit_reader_{options_.folder, options_.known_durable};  ///< used only by `commits_`
    Worker commits_{"anel-commit", [this] { commit_reader_.close(); }};
    std::optional<WaitingReaders::Waiting> committing_;  ///< the request that `commits_` is working on
    Mailbox<ReadResult<MatchList>> found_;
    SearchThread searches_{options_.folder, options_.known_durable};
    std::optional<WaitingReaders::Waiting> searching_;  ///< the request that `searches_` is working on
    PublicPort port_;
    std::string last_error_;  ///< why the port is closed, or empty if it is open
    Mailbox<std::monostate> stop_;
    RoundWatch watch_{options_.folder};
    PollSet polled_;
    Sequence end_;                     ///< the last durable message as of the latest refresh
    Instant refresh_at_{};             ///< the earliest time for the next refresh
    std::optional<Instant> close_at_;  ///< empty while the folder is closed
    std::map<Sender, BytesInFlight> in_flight_;
    std::thread thread_;  ///< declared last, because it uses all other members
};

}  // namespace

Result<std::unique_ptr<OutputFeed>> OutputFeed::start(zmq::context_t& context, const FeedOptions& options) {
    try {
        return std::make_unique<Feeder>(context, options);
    } catch (const zmq::error_t& error) {
        return cannot_listen("feed port " + to_text(options.at), error);
    }
}

}  // namespace anel
