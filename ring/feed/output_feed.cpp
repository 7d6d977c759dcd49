#include "ring/feed/output_feed.hpp"

#include <fmt/format.h>
#include <sys/inotify.h>

#include <algorithm>
#include <atomic>
#include <numeric>
#include <thread>

#include "common/file_watch.hpp"
#include "common/try.hpp"
#include "ring/feed/waiting_readers.hpp"
#include "ring/inspect/durable_end.hpp"
#include "ring/transport/guard/public_port.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {
namespace {

using std::chrono::milliseconds;

/// The time between two checks of the ledger. All that became durable meanwhile goes out together. A check for
/// every round would wake each reader far more often and save it at most 5 ms.
constexpr milliseconds look_every{5};
/// The longest time between two checks while a round waits for its sync. Nothing tells the feed when a sync ends. The
/// time begins at `look_every` and doubles with each check.
constexpr milliseconds look_slowly{80};
constexpr milliseconds close_linger{200};
constexpr auto key_needed = "readers of this ring need a key: anel key new makes one";

/// How many bytes of output libzmq has not sent yet. Their blobs may outlive the feed.
using BytesInFlight = std::shared_ptr<PerGroup<std::atomic<std::uint64_t>>>;

Blob counted(Bytes bytes, const BytesInFlight& in_flight, Group group) {
    (*in_flight)[group] += bytes.size();
    const std::shared_ptr<const Bytes> owner{new Bytes{std::move(bytes)}, [in_flight, group](const Bytes* one) {
                                                 (*in_flight)[group] -= one->size();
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
    Feeder(zmq::context_t& context, OpenedLedger opened, std::unique_ptr<PublicPort> port, const FeedOptions& options)
        : context_{context},
          options_{options},
          opened_{std::move(opened)},
          ledger_{fmt::format("{:016x}", opened_.file.identity().id.value)},
          end_{files_, opened_},
          readers_{ledger_},
          keys_needed_{options.keys_needed} {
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
        writes_.add(opened_.folders.path, IN_MODIFY);
        while (wait()) {
            for (auto& port : ports_) receive_from(*port);
            if (readers_.waiting() > 0 && options_.now() >= look_at_) look();
            answer_due();
            opened_.output.forget_finished();  // a removed file takes space as long as somebody has it open
            options_.figures.waiting = readers_.waiting();
        }
        answer(readers_.refuse_all(FeedRefusal::shutting_down, "this node is leaving: read from another one"));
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
            const bool told = mark_.all && !readers_.lack_room() && options_.now() >= look_at_;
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
            if (news.keys.needed && !keys_needed_) answer(readers_.refuse_all(FeedRefusal::key_needed, key_needed));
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
            const auto reader = client != nullptr ? client->name : peer_address(descriptor);
            if (keys_needed_ && client == nullptr) {
                options_.guard.refusals().add(&RefusalCounters::feed_without_key, reader, "readers need a key");
                send(Refusal{request->connection, {FeedRefusal::key_needed, key_needed}});
            } else if (auto refused = readers_.add_request(request->connection, group_of(reader),
                                                           request->frame.bytes(), options_.now())) {
                send(*refused);
            }
        }
    }

    void look() {
        const auto before = mark_;
        auto mark = end_.look();
        if (!mark) {
            look_at_ = options_.now() + look_slowly;
            return answer(readers_.refuse_all(FeedRefusal::unreadable, mark.error().text));
        }
        mark_ = *mark;
        options_.figures.round = mark_.round.value;
        const bool grew = mark_.offset != before.offset || mark_.all;
        look_after_ = grew ? look_every : std::min(look_slowly, 2 * look_after_);
        look_at_ = options_.now() + look_after_;
    }

    void answer_due() {
        PerGroup<std::uint64_t> in_flight;
        std::ranges::copy(*in_flight_, in_flight.begin());
        const auto used = std::accumulate(in_flight.begin(), in_flight.end(), std::size_t{0});
        const auto room = limits::feed_bytes_under_way_max - std::min(used, limits::feed_bytes_under_way_max);
        const ByteRange there{.begin = std::min(mark_.begin, mark_.offset), .end = mark_.offset};
        answer(readers_.due(there, room, in_flight, options_.now()));
    }

    void answer(const std::vector<ReaderAnswer>& answers) {
        for (const auto& one : answers) {
            std::visit([this](const auto& what) { send(what); }, one);
        }
    }

    void send(const Refusal& refusal) {
        ++options_.figures.refused;
        static_cast<void>(send(refusal.to, encode(FeedAnswer{refusal.reject})));
    }

    void send(const Portion& portion) {
        bytes_.resize(portion.bytes);
        auto got = opened_.output.read(bytes_, portion.offset);
        if (!got || *got < portion.bytes) {
            const auto why = got ? std::string{"output.txt was shortened"} : got.error().text;
            return send(Refusal{portion.to, {FeedRefusal::unreadable, why}});
        }
        auto text = as_text(bytes_);
        // Ends the answer with a whole line, unless a line is longer than an answer. So readers that work by lines need
        // not join any.
        const auto line_end = text.rfind('\n');
        if (line_end != std::string_view::npos) text = text.substr(0, line_end + 1);
        const FeedOutput output{ledger_, portion.offset, mark_.offset, mark_.round, text};
        if (!send(portion.to, encode(FeedAnswer{output}), portion.group) || text.empty()) return;
        ++options_.figures.answers;
        options_.figures.bytes += text.size();
    }

    /// Drops an answer that finds no room, because its reader is gone or does not read. Such a reader asks again.
    [[nodiscard]] bool send(const Connection& to, Bytes answer, Group group = 0) {
        auto& port = to.has_key ? ports_.back() : ports_.front();
        const bool sent = port->send(to, counted(std::move(answer), in_flight_, group));
        if (!sent) ++options_.figures.dropped;
        return sent;
    }

    zmq::context_t& context_;
    FeedOptions options_;
    bool listens_for_keys_ = false;  ///< used only by the thread that calls clients_are()
    Mailbox<News> news_;
    FileSystem files_;
    OpenedLedger opened_;
    std::string ledger_;
    DurableEnd end_;
    WaitingReaders readers_;
    std::vector<std::unique_ptr<PublicPort>> ports_;  ///< the plain one, and later the encrypted one
    bool keys_needed_;
    Mailbox<std::monostate> stop_;
    FileWatch writes_;  ///< to the newest file of the output. If none are reported, each heartbeat checks
    PollSet polled_;
    DurableMark mark_;
    Instant look_at_{};
    milliseconds look_after_ = look_every;
    Bytes bytes_;
    BytesInFlight in_flight_ = std::make_shared<BytesInFlight::element_type>();
    std::thread thread_;  ///< last, because it uses all the others
};

}  // namespace

Result<std::unique_ptr<OutputFeed>> OutputFeed::start(zmq::context_t& context, const FeedOptions& options) {
    static FileSystem files;
    auto opened = ANEL_TRY(open_to_look(files, options.folder));
    auto port = ANEL_TRY(open_port(context, options.at, std::nullopt, options));
    return std::make_unique<Feeder>(context, std::move(opened), std::move(port), options);
}

}  // namespace anel
