#include "ring/feed/output_feed.hpp"

#include <fmt/format.h>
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

ReadError key_needed() { return {ReadFault::key_needed, "readers of this ring need a key: anel key new makes one"}; }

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

Result<std::unique_ptr<PublicPort>> open_port(zmq::context_t& context, const Endpoint& at,
                                              const std::optional<KeyPair>& own, const FeedOptions& options) {
    try {
        return std::make_unique<PublicPort>(
            context, at,
            PublicPort::Options{SocketKind::feed_port, limits::feed_frame_bytes_max, options.guard, options.connections,
                                options.figures.connections},
            own);
    } catch (const zmq::error_t& error) {
        return cannot_listen("feed port " + to_text(at), error);
    }
}

class Feeder final : public OutputFeed {
public:
    Feeder(zmq::context_t& context, std::unique_ptr<PublicPort> port, const FeedOptions& options)
        : context_{context}, options_{options}, reader_{options.folder}, keys_needed_{options.keys_needed} {
        ports_.push_back(std::move(port));
        thread_ = std::thread{[this] { run(); }};
    }
    ~Feeder() override {
        stop_.put({});
        thread_.join();
    }

    Result<void> clients_are(const ClientKeys& keys) override {
        News news{keys, {}};
        Result<void> opened;
        if (keys.own && !listens_for_keys_) {
            const auto at = encrypted(options_.at);
            auto port = at ? open_port(context_, *at, keys.own, options_) : tl::unexpected{at.error()};
            listens_for_keys_ = port.has_value();
            if (port) news.port = std::move(*port);
            else opened = tl::unexpected{port.error()};
        }
        news_.put(std::move(news));  // even after an error, so that readers without a key are no longer served
        return opened;
    }

private:
    /// What the feed's thread is told: which clients have keys, and the port for them if it was just opened.
    struct News {
        ClientKeys keys;
        std::unique_ptr<PublicPort> port;
    };

    void run() {
        writes_.add(options_.folder, IN_MODIFY);
        while (wait()) {
            for (auto& port : ports_) receive_from(*port);
            if (readers_.waiting() > 0 && options_.now() >= look_at_) look();
            answer_due();
            options_.figures.waiting = readers_.waiting();
        }
        refuse(readers_.refuse_all({ReadFault::shutting_down, "this node is leaving: read from another one"}));
        for (auto& port : ports_) port->finish(close_linger);
    }

    /// Waits until there is something to do. If no reader waits for output, only a request wakes this thread.
    /// @return false: the feed has to stop
    bool wait() {
        bool stop = false;
        bool written = false;
        bool news = false;
        polled_.clear();
        for (auto& port : ports_) port->watch(polled_);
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
        std::optional<milliseconds> at_most;
        if (wakeup) at_most = std::max(milliseconds{0}, std::chrono::ceil<milliseconds>(*wakeup - options_.now()));
        polled_.wait(at_most);
        if (written) writes_.clear();
        if (news) take_news();
        return !stop;
    }

    void take_news() {
        for (auto& news : news_.take()) {
            if (news.port) ports_.push_back(std::move(news.port));
            for (auto& port : ports_) port->clients_are(news.keys);
            // Until now nobody had a key, so the waiting readers have none.
            if (news.keys.needed && !keys_needed_) refuse(readers_.refuse_all(key_needed()));
            keys_needed_ = news.keys.needed;
        }
    }

    void receive_from(PublicPort& port) {
        while (const auto message = port.receive()) {
            const auto& [request, client, descriptor] = *message;
            if (!request) {
                ++options_.figures.malformed;
                continue;
            }
            const auto reader =
                client != nullptr ? Sender::with_key(client->name) : Sender::at(peer_address(descriptor));
            if (keys_needed_ && client == nullptr) {
                options_.guard.refusals().add(&RefusalCounters::feed_without_key, reader.name, "readers need a key");
                refuse({{request->connection, key_needed()}});
            } else if (auto refused =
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
        const auto room = limits::feed_bytes_under_way_max - std::min(used, limits::feed_bytes_under_way_max);
        refuse(
            readers_.serve_due(end_, room, in_flight, options_.now(), [this](const auto& one) { return serve(one); }));
    }

    ReadResult<FeedAnswer> answer_to(const FeedRequest& request) {
        if (const auto* search = std::get_if<Search>(&request)) return ANEL_TRY(reader_.find(*search));
        const auto& [cursor, bytes] = std::get<FeedRead>(request);
        auto portion = ANEL_TRY(reader_.read(cursor, bytes));
        shorten(portion, bytes);
        if (!portion.rounds.empty()) ++options_.figures.answers;
        for (const auto& round : portion.rounds) options_.figures.bytes += round.text.size();
        return portion;
    }

    std::size_t serve(const WaitingReaders::Waiting& reader) {
        const auto answer = answer_to(reader.request);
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
        auto& port = to.has_key ? ports_.back() : ports_.front();
        if (!port->send(to, counted(std::move(answer), in_flight_[sender]))) ++options_.figures.dropped;
        return bytes;
    }

    zmq::context_t& context_;
    FeedOptions options_;
    bool listens_for_keys_ = false;  ///< used only by the thread that calls clients_are()
    Mailbox<News> news_;
    FolderReader reader_;
    WaitingReaders readers_;
    std::vector<std::unique_ptr<PublicPort>> ports_;  ///< the plain one, and later the encrypted one
    bool keys_needed_;
    Mailbox<std::monostate> stop_;
    FileWatch writes_;  ///< to the newest file of the output. If none are reported, each heartbeat checks
    PollSet polled_;
    Sequence end_;  ///< as of the last look
    bool is_settled_ = true;
    Instant look_at_{};
    milliseconds look_after_ = look_every;
    std::map<Sender, BytesInFlight> in_flight_;
    std::thread thread_;  ///< last, because it uses all the others
};

}  // namespace

Result<std::unique_ptr<OutputFeed>> OutputFeed::start(zmq::context_t& context, const FeedOptions& options) {
    auto port = ANEL_TRY(open_port(context, options.at, std::nullopt, options));
    return std::make_unique<Feeder>(context, std::move(port), options);
}

}  // namespace anel
