// Connects a simulated node to its ledger. In aneld, a Backend does this.
#include "store/replication/log/log_ledger.hpp"
#include "tests/simulation/host.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

struct Host::OpenLedger {
    LedgerAnswers answers;
    std::unique_ptr<Ledger> ledger;
    std::function<Result<void>()> check_path;
    std::optional<LedgerQueue> queue;
};

Host::Host(Cluster& cluster, Process self, Network& network, ClientNetwork& client_network)
    : cluster_{cluster},
      world_{cluster.world},
      kernel_{cluster.kernel},
      judge_{cluster.judge},
      self_{self},
      node_id_{node_of(self)},
      network_{network},
      client_network_{client_network} {}

Host::~Host() = default;

Result<History> Host::open_ledger() {
    ledger_ = std::make_unique<OpenLedger>();
    ANEL_TRY(cluster_.has_log() ? open_log() : open_folder());
    auto history = ANEL_TRY(ledger_->ledger->read(Round{}));
    if (history.has_many_segments) judge_.checkpoint_requested();
    ledger_->queue.emplace(*ledger_->ledger, [this](Result<Input> answer) {
        kernel_.check_alive();
        take_answer(std::move(answer));
    });
    return history;
}

void Host::start_driver() {
    driver_.emplace(static_cast<Driver::Host&>(*this), *node_, *ledger_->queue, ledger_->answers);
}

void Host::close_ledger() { ledger_.reset(); }

OutputSettings Host::given_settings() const {
    const auto& plan = world_.plan;
    const std::uint64_t times = plan.settings_differ ? 1 + (node_id_.value + life_) % 3 : 1;
    OutputSettings settings{.rotation = plan.config.rotation,
                            .retention = {plan.retention_bytes * times, plan.retention_days * times}};
    settings.rotation.bytes *= times;
    if (plan.compress_mean > Duration{0} && times == 2) settings.compress = Compress::zstd;
    return settings;
}

Result<void> Host::open_folder() {
    LedgerOptions options;
    options.folder = station_->data();
    options.settings = given_settings();
    kernel_.slow_sync_listener() = [this](Duration took) { take_answer(Input{SyncEnded{took}}); };
    options.durable = [this](const Result<Round>& durable) {
        take_answer(durable.transform([](Round round) -> Input { return BecameDurable{round}; }));
    };
    auto opened = ANEL_TRY(FileLedger::open(options));
    ledger_->check_path = [files = opened.get()] { return files->check_path(); };
    ledger_->ledger = std::move(opened);
    return {};
}

Result<void> Host::open_log() {
    const auto& config = world_.plan.config;
    auto& start_of_log = cluster_.servers.start;
    const auto own = ANEL_TRY(LocalReplica::id_of(station_->data()));
    kernel_.check_alive();
    if (!own && !start_of_log) start_of_log = LogStart{LedgerId{kernel_.random()}, {}, 0};
    LocalReplica::Options options;
    options.folder = station_->data();
    options.id = own ? *own : start_of_log->id;
    options.checkpoint_bytes = std::min(config.checkpoint_bytes, config.segment_bytes / 2);
    options.checkpoint_rounds = config.checkpoint_rounds;
    options.idempotency = config.idempotency;
    options.settings = given_settings();
    auto copy = ANEL_TRY(LocalReplica::open(options));
    // After a migration only one folder may begin the log, and the others wait for it.
    const auto new_log = ANEL_TRY(copy->start_of_new_log());
    if (!start_of_log) start_of_log = new_log;
    while (!start_of_log) kernel_.sleep(50ms);
    ledger_->check_path = [files = copy.get()] { return files->check_path(); };
    const auto failed = [this](const Result<Round>& durable) { take_answer(std::unexpected{durable.error()}); };
    ledger_->ledger = ANEL_TRY(LogLedger::open(cluster_.servers.connect(), std::move(copy), *start_of_log,
                                               {.rotation = given_settings().rotation, .durable = failed}));
    return {};
}

Result<void> Host::check_folder() {
    kernel_.check_alive();
    return ledger_->check_path();
}

void Host::take_answer(Result<Input> answer) {
    if (!ledger_) return;  // it is being closed
    ledger_->answers.put(std::move(answer));
    has_answers_ = true;
    kernel_.wake(*program_, &inbox_);
}

void Host::note_answer(const Input& answer) {
    const auto note_history = [&](const History& history) {
        if (history.has_many_segments) judge_.checkpoint_requested();
        if (history.snapshot && node_->status().tip.round > Round{}) world_.strike(Fault::overtaken_by_trimming);
    };
    if (is_one_of<Granted, GrantRefused>(answer)) world_.candidates.erase(self_);
    std::visit(Overloaded{[&](const Granted& granted) {
                              world_.count("grants");
                              if (is_judged()) judge_.granted(node_id_, granted.grant);
                              note_history(granted.history);
                          },
                          [&](const CaughtUp& caught_up) { note_history(caught_up.history); },
                          [&](const Rotated&) { world_.strike(Fault::rotated); },
                          [&](const RoundRefused& refused) {
                              world_.strike(refused.why == DecideRefusal::epoch_must_end ? Fault::fenced
                                                                                         : Fault::round_refused);
                          },
                          [](const auto&) {}},
               answer);
}

}  // namespace anel::simulation
