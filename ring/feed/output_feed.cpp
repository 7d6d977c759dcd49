#include "ring/feed/output_feed.hpp"

#include <fmt/format.h>
#include <spdlog/spdlog.h>
#include <sys/inotify.h>

#include <algorithm>
#include <atomic>
#include <thread>

#include "common/file_watch.hpp"
#include "common/try.hpp"
#include "ring/feed/waiting_readers.hpp"
#include "ring/reading/folder_source.hpp"
#include "ring/transport/guard/public_port.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {
namespace {

using std::chrono::milliseconds;

/// The feed looks at the ledger once in `look_every` at most, and all that became durable meanwhile goes out together.
/// While a round waits for its sync, that time doubles with each look, up to this.
constexpr milliseconds look_slowly{80};
constexpr milliseconds close_linger{200};
constexpr std::chrono::seconds open_again_after{1};
/// Without readers. What was output.txt at the last look would keep its space for good after it was removed.
constexpr std::chrono::seconds close_folder_after{1};

/// Ends a portion with the message that reaches `bytes` of text.
void shorten(Portion& portion, std::size_t bytes) {
    for (auto round = portion.rounds.begin(); round != portion.rounds.end(); ++round) {
        if (round->text.size() >= bytes) {
            *round = round->front(round->messages_before(bytes));
            portion.next = {portion.next.ledger, round->last(), round->hash};
            portion.rounds.erase(round + 1, portion.rounds.end());
            return;
        }
        bytes -= round->text.size();
    }
}

/// How many bytes for one sender libzmq has not sent yet. Their blobs may outlive the feed.
using BytesInFlight = std::shared_ptr<std::atomic<std::uint64_t>>;

Blob counted(Bytes bytes, BytesInFlight& in_flight) {
    if (!in_flight) in_flight = std::make_shared<BytesInFlight::element_type>(0);
    *in_flight += bytes.size();
    const std::shared_ptr<const Bytes> owner{new Bytes{std::move(bytes)}, [in_flight](const Bytes* one) {
                                                 *in_flight -= one->size();
                                                 delete one;
                                             }};
    return Blob{owner, BytesView{*owner}};
}

class Feeder final : public OutputFeed {
public:
    /// Throws zmq::error_t.
    Feeder(zmq::context_t& context, const FeedOptions& options)
        : options_{options},
          reader_{options.folder},
          ahead_{options.ask_log},
          port_{context,
                options.at,
                {SocketKind::feed_port, limits::feed_frame_bytes_max, options.guard, options.connections,
                 options.figures.connections},
                options.keys},
          thread_{[this] { run(); }} {}
    ~Feeder() override {
        stop_.put({});
        thread_.join();
    }

    void clients_are(const ClientKeys& keys) override { news_.put(keys); }

private:
    void run() {
        writes_.add(options_.folder, IN_MODIFY);
        while (wait()) {
            receive();
            close_folder_if_idle();
            if (readers_.waiting() > 0 && options_.now() >= look_at_) look();
            answer_due();
            options_.figures.waiting = readers_.waiting();
        }
        refuse(readers_.refuse_all({ReadFault::shutting_down, "this node is leaving: read from another one"}));
        port_.finish(close_linger);
    }

    void close_folder_if_idle() {
        if (readers_.waiting() > 0) close_at_ = options_.now() + close_folder_after;
        if (!close_at_ || options_.now() < *close_at_) return;
        close_at_.reset();
        reader_.close();
    }

    /// Waits until there is something to do. If no reader waits for output, only a request wakes this thread.
    /// @return false: the feed has to stop
    bool wait() {
        bool stop = false;
        bool written = false;
        bool news = false;
        polled_.clear();
        port_.watch(polled_);
        polled_.add(news_.descriptor(), news);
        polled_.add(stop_.descriptor(), stop);
        auto wakeup = readers_.next_wakeup();
        if (wakeup) {
            // All that is written is durable, and no reader waits for room: the next write to output.txt is the
            // next news. In all other cases nothing would wake this thread, so it checks again by itself.
            const bool told = is_settled_ && !readers_.lack_room() && options_.now() >= look_at_;
            if (!told) wakeup = std::min(*wakeup, look_at_);
            else if (writes_.descriptor() >= 0) polled_.add(writes_.descriptor(), written);
        }
        if (!wakeup) wakeup = close_at_;
        std::optional<milliseconds> at_most;
        if (wakeup) at_most = std::max(milliseconds{0}, std::chrono::ceil<milliseconds>(*wakeup - options_.now()));
        if (!trouble_.empty() && !at_most) at_most = open_again_after;
        polled_.wait(at_most);
        if (written) writes_.clear();
        if (news || !trouble_.empty()) take_news();
        return !stop;
    }

    void take_news() {
        for (auto& keys : news_.take()) options_.keys = std::move(keys);
        const auto open = port_.clients_are(options_.keys);
        if (!open && open.error().message() != trouble_)
            spdlog::error("readers cannot be served here: {}", open.error().message());
        trouble_ = open ? "" : open.error().message();
    }

    void receive() {
        while (const auto message = port_.receive()) {
            const auto& [request, client, address] = *message;
            if (!request) {
                ++options_.figures.malformed;
                continue;
            }
            const auto reader = client != nullptr ? Sender::with_key(client->name) : Sender::at(address);
            if (auto refused =
                    readers_.add_request(request->connection, reader, request->frame.bytes(), options_.now())) {
                refuse({*refused});
            }
        }
    }

    void look() {
        if (const auto looked = reader_.look(); !looked) {
            look_at_ = options_.now() + look_slowly;
            return refuse(readers_.refuse_all(looked.error()));
        }
        const bool grew = std::exchange(end_, reader_.end()) != reader_.end();
        is_settled_ = reader_.is_settled();
        options_.figures.round = reader_.last_round().value;
        look_after_ = grew || is_settled_ ? look_every : std::min(look_slowly, 2 * look_after_);
        look_at_ = options_.now() + look_after_;
    }

    void answer_due() {
        std::erase_if(in_flight_, [](const auto& one) { return *one.second == 0; });
        WaitingReaders::BytesOf in_flight;
        std::size_t used = 0;
        for (const auto& [sender, bytes] : in_flight_) used += in_flight[sender] = *bytes;
        const auto room = options_.bytes_under_way - std::min(used, options_.bytes_under_way);
        refuse(
            readers_.serve_due(end_, room, in_flight, options_.now(), [this](const auto& one) { return serve(one); }));
    }

    /// An answer without messages says where the ledger ends. A node that cannot know that refuses instead.
    ReadResult<void> check_end_is_known() const {
        const auto doubt = options_.doubt();
        if (doubt.empty()) return {};
        return read_failure(ReadFault::unreachable,
                            fmt::format("this node cannot know whether there are more messages, because {}: read from "
                                        "another node, or from its folder",
                                        doubt));
    }

    ReadResult<FeedAnswer> answer_to(const FeedRequest& request, const Sender& sender) {
        if (port_.has_stale_keys()) return read_failure(ReadFault::unreachable, keys_are_stale);
        if (const auto* keep = std::get_if<Keep>(&request)) {
            return ANEL_TRY(reader_.keep(*keep, {.is_at_feed = true, .key = sender.is_key ? sender.name : ""}));
        }
        if (const auto* search = std::get_if<Search>(&request)) {
            ANEL_TRY(check_end_is_known());
            return ANEL_TRY(reader_.find(*search));
        }
        const auto& [cursor, bytes, asks_files] = std::get<FeedRead>(request);
        auto portion = ANEL_TRY(reader_.read(cursor, bytes));
        if (cursor.sequence > portion.end && ahead_.is_lost(cursor, reader_.last_round(), options_.now())) {
            return tl::unexpected{ends_before(cursor, portion.end)};
        }
        if (portion.rounds.empty()) ANEL_TRY(check_end_is_known());
        shorten(portion, bytes);
        if (!asks_files) portion.begins_file.reset();
        if (!portion.rounds.empty()) ++options_.figures.answers;
        for (const auto& round : portion.rounds) options_.figures.bytes += round.text.size();
        return portion;
    }

    std::size_t serve(const WaitingReaders::Waiting& reader) {
        const auto answer = answer_to(reader.request, reader.sender);
        if (answer) return send(reader.from, encode(*answer), reader.sender);
        refuse({{reader.from, answer.error()}});
        return 0;
    }

    void refuse(const std::vector<Refusal>& refusals) {
        options_.figures.refused += refusals.size();
        for (const auto& [to, why] : refusals) send(to, encode(FeedAnswer{why}));
    }

    /// Drops an answer that finds no room, because its reader is gone or does not read. Such a reader asks again.
    /// @return the size of the answer
    std::size_t send(const Connection& to, Bytes answer, const Sender& sender = {}) {
        const std::size_t bytes = answer.size();
        if (!port_.send(to, counted(std::move(answer), in_flight_[sender]))) ++options_.figures.dropped;
        return bytes;
    }

    FeedOptions options_;
    Mailbox<ClientKeys> news_;
    FolderReader reader_;
    CursorsAhead ahead_;
    WaitingReaders readers_;
    PublicPort port_;
    std::string trouble_;  ///< why the port is closed; empty: it is open
    Mailbox<std::monostate> stop_;
    FileWatch writes_;  ///< to the newest file of the output. If none are reported, each heartbeat checks
    PollSet polled_;
    Sequence end_;  ///< as of the last look
    bool is_settled_ = true;
    Instant look_at_{};
    std::optional<Instant> close_at_;  ///< none: the folder is closed
    milliseconds look_after_ = look_every;
    std::map<Sender, BytesInFlight> in_flight_;
    std::thread thread_;  ///< last, because it uses all the others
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
