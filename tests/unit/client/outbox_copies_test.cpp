// Processes that die at any moment, start again from their outbox files, from copies of them and from old ones, several
// at once; beside them the client side of three real nodes. The seed is printed with each failure.
#include <filesystem>
#include <map>
#include <memory>
#include <random>
#include <set>

#include "client/outbox/outbox_file.hpp"
#include "ring/core/clients/clients.hpp"
#include "ring/core/token/round_builder.hpp"
#include "tests/unit/client/world.hpp"
#include "tests/unit/temporary_folder.hpp"

// Ring and client have values of one name, Input say: here they are the client's.
namespace anel::client {
namespace {

using namespace std::chrono_literals;

constexpr std::size_t nodes = 3;

/// Nodes that are always in one ring. A round takes what they have; the bytes of the output are counted by message.
class Ring {
public:
    Ring() {
        for (std::uint64_t id = 0; id < nodes; ++id) {
            NodeConfig config;
            config.self = {id};
            all_.push_back(std::make_unique<Node>(std::move(config)));
            view_.members.push_back({{id}, {id + 1}, "a"});
        }
    }

    void take(std::size_t node, const std::string& line, const Blob& frame) {
        all_[node]->clients.arrived({{line, {}}, frame});
    }

    /// One lap of the token; `durable`: the sync behind it is over, too.
    void turn(bool durable) {
        std::vector<Bid> bids;
        std::vector<bool> has_bid;
        for (auto& node : all_) {
            while (node->clients.wants_segment_state()) {
                node->clients.segment_state_asked();
                node->clients.segment_state_read(node->context.tip.round);
            }
            auto bid = node->clients.make_bid(1'000'000, true);
            has_bid.push_back(bid.has_value());
            if (bid) bids.push_back(std::move(*bid));
        }
        if (auto record = build_round(all_.front()->context, view_, std::move(bids))) write(*record);
        for (std::size_t node = 0; node < nodes; ++node) {
            if (has_bid[node]) all_[node]->clients.bid_round_closed(false);
        }
        if (!durable) return;
        for (auto& node : all_) {
            node->context.durable = node->context.tip.round;
            node->clients.durable_raised();
        }
    }

    /// What the nodes have said since the last look, by line.
    std::vector<std::pair<std::string, ClientReply>> said() {
        std::vector<std::pair<std::string, ClientReply>> replies;
        for (auto& node : all_) {
            for (const auto& action : std::exchange(node->context.actions, {})) {
                if (const auto* reply = std::get_if<ReplyClient>(&action)) {
                    replies.emplace_back(reply->connection.routing_id, reply->reply);
                }
            }
        }
        return replies;
    }

    std::map<std::string, int> written;  ///< how often each message stands in the output

private:
    struct Node {
        explicit Node(NodeConfig config)
            : context{.config = std::move(config),
                      .incarnation = {1},
                      .random = std::mt19937_64{1},
                      .now = {Instant{1000s}, 1'700'000'000'000'000},
                      .actions = {},
                      .sessions = {},
                      .tip = {},
                      .durable = {}} {}
        Context context;
        Clients clients{context};
    };

    void write(const RoundRecord& record) {
        constexpr std::string_view head = "Mensagem: ";
        for (auto at = record.text.find(head); at != std::string::npos; at = record.text.find(head, at)) {
            at += head.size();
            ++written[record.text.substr(at, record.text.find('\n', at) - at)];
        }
        const RoundResult result{
            {1}, record.round, record.first, record.count, record.wall_us, record.text.size(), record.changes};
        for (auto& node : all_) {
            auto whole = result;
            node->clients.apply_round(whole);
        }
    }

    std::vector<std::unique_ptr<Node>> all_;
    View view_{{1}, {0}, {1}, {}};
};

/// What everybody was told, over all processes and copies.
struct Told {
    std::set<std::string> taken, durable, refused, unknown;
    std::map<std::string, int> copies_unsent;  ///< copies of an outbox that had the message, not yet pushed
};

/// A process with a session and its outbox file. It may die between any two actions.
class Process {
public:
    Process(Ring& ring, Told& told, std::string file, std::string name, std::mt19937_64& random)
        : ring_{ring}, told_{told}, random_{random}, name_{std::move(name)} {
        auto outbox = OutboxFile::open(file, {.client_id = "tea", .fresh_client_id = "tea"});
        BOOST_REQUIRE(outbox);
        outbox_.emplace(std::move(*outbox));
        for (const auto& message : outbox_->kept().messages) texts_.push_back(message.payload);
        Options options{.nodes = numbered(nodes), .client_id = "tea", .outbox_file = file};
        options.first_node = random_() % nodes;
        options.batch_messages = 3;
        session_.emplace(
            std::move(options), [&] { return Instance{random_() | 1U}; }, std::exchange(outbox_->kept(), {}));
    }

    void push() {
        const auto text = name_ + "/" + std::to_string(++made_);
        if (session_->refusal(text)) return;
        const std::string_view payload = text;
        BOOST_REQUIRE(outbox_->add(1, {&payload, 1}));
        session_->add(1, text);
        texts_.push_back(text);
        told_.taken.insert(text);
    }
    /// @return false: it has died in the middle of its actions.
    bool step(const Input& input, int dies_in_so_many = 0) {
        Actions actions;
        session_->step(input, now_, actions);
        for (const auto& action : actions) {
            if (dies_in_so_many > 0 && random_() % static_cast<unsigned>(dies_in_so_many) == 0) return false;
            std::visit([this](const auto& one) { perform(one); }, action);
        }
        return true;
    }
    bool tick(Duration time, int dies_in_so_many = 0) {
        now_ += time;
        if (!step(Ticked{}, dies_in_so_many)) return false;
        return session_->state() != LinkState::connecting || step(Connected{}, dies_in_so_many);
    }
    [[nodiscard]] bool hears(const std::string& line) const { return line == line_; }
    [[nodiscard]] bool ended() const { return session_->state() == LinkState::ended; }
    [[nodiscard]] bool at_rest() const { return ended() || session_->unsettled_messages() == 0; }

private:
    void perform(const OpenLink& open) {
        node_ = std::stoul(open.node);
        line_ = std::to_string(random_());
    }
    void perform(const CloseLink&) { line_.clear(); }
    void perform(const SendFrame& send) {
        if (!line_.empty()) ring_.take(node_, line_, send.frame);
    }
    void perform(const KeepUnsent&) { BOOST_REQUIRE(outbox_->take_numbers_back()); }
    void perform(const KeepSession& one) { BOOST_REQUIRE(outbox_->begin_session(one.instance, one.birth, one.acked)); }
    void perform(const KeepSent& sent) { BOOST_REQUIRE(outbox_->note_pushed(sent.last)); }
    void perform(const ForgetKept& forget) { BOOST_REQUIRE(outbox_->forget(forget.last)); }
    void perform(const Lost& lost) { BOOST_FAIL(lost.text); }
    void perform(const ReplaceKept&) { BOOST_REQUIRE(outbox_->replace(session_->outbox())); }
    void perform(const SetAside& aside) { BOOST_REQUIRE(outbox_->set_aside(aside.payloads)); }
    void perform(const Settled& run) {
        for (auto ordinal = run.first.value; ordinal <= run.last.value; ++ordinal) {
            const auto& text = texts_.at(ordinal - 1);
            if (std::holds_alternative<Durable>(run.outcome)) told_.durable.insert(text);
            else if (std::holds_alternative<Refused>(run.outcome)) told_.refused.insert(text);
            else if (!std::get<Unknown>(run.outcome).kept) told_.unknown.insert(text);
        }
    }
    void perform(const Ended&) { line_.clear(); }

    Ring& ring_;
    Told& told_;
    std::mt19937_64& random_;
    std::string name_;
    int made_ = 0;
    std::optional<OutboxFile> outbox_;
    std::optional<Session> session_;
    std::vector<std::string> texts_;  ///< by ordinal
    std::size_t node_ = 0;
    std::string line_;  ///< empty: there is no link
    Instant now_{1000s};
};

/// Places for outbox files, with a process at each or none.
class Places {
public:
    explicit Places(std::uint64_t seed) : random_{seed} {}

    void turn() {
        const auto place = random_() % processes_.size();
        auto& process = processes_[place];
        if (!process || process->ended()) {
            process.reset();
            if (random_() % 8 == 0) copy();
            start(place);
        }
        for (auto count = random_() % 4; count > 0; --count) process->push();
        const bool lives = random_() % 12 == 0 ? process->step(Disconnected{"gone"}, dying)
                                               : process->tick(random_() % 9 == 0 ? 3s : 20ms, dying);
        if (!lives || random_() % 30 == 0) process.reset();
        if (random_() % 2 == 0) ring_.turn(random_() % 3 != 0);
        deliver(dying);
    }

    /// One process after the other settles what its place has, undisturbed.
    void finish() {
        for (auto& process : processes_) process.reset();
        for (std::size_t place = 0; place < processes_.size(); ++place) {
            start(place);
            for (int turn = 0; turn < 500 && !processes_[place]->at_rest(); ++turn) {
                static_cast<void>(processes_[place]->tick(20ms));
                ring_.turn(true);
                deliver(0);
            }
            BOOST_TEST(!processes_[place]->ended());
            BOOST_TEST(processes_[place]->at_rest());
            processes_[place].reset();
        }
    }

    void check() const {
        for (const auto& text : told_.taken) {
            const auto found = ring_.written.find(text);
            const int written = found == ring_.written.end() ? 0 : found->second;
            const auto unsent = told_.copies_unsent.find(text);
            const int copies = unsent == told_.copies_unsent.end() ? 0 : unsent->second;
            BOOST_TEST(written <= 1 + copies, text << " is written " << written << " times");
            if (told_.durable.contains(text)) BOOST_TEST(written > 0, text << " is acked and not written");
            else BOOST_TEST((told_.unknown.contains(text) || told_.refused.contains(text)), text << " is lost");
        }
    }
    [[nodiscard]] const Told& told() const { return told_; }

private:
    static constexpr int dying = 60;

    [[nodiscard]] std::string file(std::size_t place) const { return folder_.path() / std::to_string(place); }
    void start(std::size_t place) {
        processes_[place].emplace(ring_, told_, file(place), std::to_string(++started_), random_);
    }
    /// One place gets a copy of what another one has, while a process may live there; or keeps an old one of its own.
    void copy() {
        const auto from = random_() % processes_.size();
        const auto to = random_() % processes_.size();
        const auto old = folder_.path() / "old";
        if (!std::filesystem::exists(file(from)) || processes_[to] || from == to) return;
        if (random_() % 3 == 0 && std::filesystem::exists(old)) {
            overwrite(old, file(to));
        } else {
            overwrite(file(from), file(to));
            overwrite(file(from), old);
        }
    }
    void overwrite(const std::filesystem::path& from, const std::filesystem::path& to) {
        // What is written over is nobody's loss but its user's.
        if (std::filesystem::exists(to)) {
            for (const auto& message : kept_in(to).messages) told_.unknown.insert(message.payload);
        }
        std::filesystem::copy_file(from, to, std::filesystem::copy_options::overwrite_existing);
        const auto kept = kept_in(to);
        for (auto index = kept.sent; index < kept.messages.size(); ++index) {
            ++told_.copies_unsent[kept.messages[index].payload];
        }
    }
    static KeptOutbox kept_in(const std::filesystem::path& file) {
        auto outbox = OutboxFile::open(file, {.client_id = "tea", .fresh_client_id = "tea"});
        BOOST_REQUIRE(outbox);
        return std::move(outbox->kept());
    }
    void deliver(int dies_in_so_many) {
        for (const auto& [line, reply] : ring_.said()) {
            for (auto& process : processes_) {
                if (process && process->hears(line) && !process->step(Replied{reply}, dies_in_so_many)) process.reset();
            }
        }
    }

    std::mt19937_64 random_;
    testing::TemporaryFolder folder_{"copies"};
    Ring ring_;
    Told told_;
    std::array<std::optional<Process>, 3> processes_;
    int started_ = 0;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(outbox_copies)

// The trap: two processes use copies of one outbox, or one process uses an old copy.
BOOST_AUTO_TEST_CASE(an_ack_is_true_and_no_message_is_lost_or_doubled_whoever_has_a_copy_of_its_outbox) {
    std::size_t durable = 0;
    std::size_t unknown = 0;
    for (std::uint64_t seed = 1; seed <= 300; ++seed) {
        BOOST_TEST_INFO_SCOPE("seed " << seed);
        Places places{seed};
        for (int turn = 0; turn < 300; ++turn) places.turn();
        places.finish();
        places.check();
        durable += places.told().durable.size();
        unknown += places.told().unknown.size();
    }
    BOOST_TEST(durable > unknown);
    BOOST_TEST(unknown > 0U);  // or no old copy was ever used
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::client
