#include "tests/simulation/host.hpp"

#include <format>

#include "common/base/try.hpp"
#include "tests/traces/print.hpp"
#include "tests/traces/terms.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

Moment Host::Clock::read(SimTime now) const {
    const auto us = now.count() + now.count() / 1'000'000 * drift_ppm + now.count() % 1'000'000 * drift_ppm / 1'000'000;
    return {Instant{Duration{us + offset_us}}, us + wall_offset_us};
}

SimTime Host::Clock::when(Instant instant) const {
    const auto us = instant.time_since_epoch().count() - offset_us;
    auto at = SimTime{us - us / 1'000'000 * drift_ppm};
    // The inverse is only near; walk to the first moment at which the clock has come so far.
    while (read(at).steady >= instant)
        at -= Duration{std::max<std::int64_t>(1, (read(at).steady - instant).count() / 2)};
    while (read(at).steady < instant) {
        at += Duration{std::max<std::int64_t>(1, (instant - read(at).steady).count() * 9 / 10)};
    }
    return at;
}

std::optional<std::uint64_t> Host::life() const { return alive() ? std::optional{life_} : std::nullopt; }

void Host::start() {
    if (started() || removed_) return;
    station_ = &cluster_.station_of(node_id_);
    if (station_->is_closed) {
        if (world_.is_healed && self_ == first_process_of(node_id_)) world_.events.after(50ms, [this] { start(); });
        return;
    }
    ++life_;
    incarnation_ = {world_.random.number() | 1U};
    set_clock();
    world_.count("starts");
    world_.tell(
        [&] { return std::format("node {} starts, life {}, incarnation {}", self_.value, life_, incarnation_.value); });
    program_ = &kernel_.spawn(
        std::format("node {}", self_.value), *station_, Program::Role::node, [this] { live(); }, [this] { ended(); });
}

void Host::set_clock() {
    auto& random = world_.random;
    clock_.offset_us = static_cast<std::int64_t>(random.below(1'000'000'000));
    clock_.drift_ppm =
        static_cast<std::int64_t>(random.below(static_cast<std::uint64_t>(world_.plan.drift_ppm) * 2 + 1)) -
        world_.plan.drift_ppm;
    clock_.wall_offset_us = first_wall_us + world_.leaps_us + (node_id_.value == 0 ? world_.plan.wrong_clock_us : 0);
    if (world_.faults && clock_.drift_ppm != 0) world_.strike(Fault::clock_drift);
    if (random.chance(world_.plan.wall_jump)) {
        world_.strike(Fault::wall_clock_wrong);
        clock_.wall_offset_us += static_cast<std::int64_t>(random.below(20'000'000'000)) - 10'000'000'000;
    }
}

void Host::remove() {
    removed_ = true;
    kill("it is removed");
}

void Host::kill(std::string_view why) {
    if (started()) kernel_.kill(*program_, why);
}

void Host::ended() {
    driver_.reset();
    close_ledger();
    program_ = nullptr;
    node_.reset();
    inbox_.clear();
    has_answers_ = is_disk_hung_ = false;
    paused_until_.reset();
    if (kernel_.is_shut_down()) return;
    world_.count("deaths");
    world_.trace.mix(life_ << 8U | self_.value);
    world_.candidates.erase(self_);
    cluster_.living.erase(self_);
    network_.process_died(self_);
    // After the faults everything that is down comes back, so that the ring has to become whole.
    if (world_.is_healed && self_ == first_process_of(node_id_)) world_.events.after(100ms, [this] { start(); });
}

void Host::end(const Error& error) {
    kernel_.check_alive();
    // A ring on a shared disk waits for free space. A node that starts, or has a disk of its own, steps aside.
    const bool lacks_space = program_->met_full_disk && (!alive() || cluster_.has_log());
    const bool found_by_reading_back = program_->outlived_failed_write && error.code == ErrorCode::sync_failed;
    if (!program_->met_error && !lacks_space && !found_by_reading_back) cluster_.complain(*station_, error);
    kernel_.exit(error.message());
}

void Host::jump_wall() {
    if (!alive()) return;
    world_.strike(Fault::wall_clock_jump);
    clock_.wall_offset_us += static_cast<std::int64_t>(world_.random.below(20'000'000'000)) - 10'000'000'000;
}

void Host::freeze(Duration length) {
    if (started()) kernel_.freeze(*program_, length);
}

void Host::thaw() {
    if (started()) kernel_.thaw(*program_);
}

void Host::hang_disk() {
    if (!alive() || !cluster_.has_log()) return;
    is_disk_hung_ = true;
    kernel_.wake(*program_, &inbox_);
}

void Host::arrive(Input input) {
    if (!alive()) return;
    inbox_.push_back(std::move(input));
    kernel_.wake(*program_, &inbox_);
}

void Host::register_changed() {
    if (!alive()) return;
    world_.events.after(100us, [this, life = life_] {
        if (life == life_) arrive(living_nodes());
    });
}

void Host::live() {
    const auto ready_at = world_.now() + world_.plan.start_takes;
    const auto history = open_ledger();
    if (!history) end(history.error());
    kernel_.sleep(ready_at - world_.now());
    rounds_read_ = history->rounds.size();
    auto config = world_.plan.config;
    config.self = node_id_;
    if (world_.plan.is_mixed && (node_id_.value + life_) % 2 == 0) config.mode = Mode::strict;
    strict_watch_ = StrictWatch{config};
    node_.emplace(config, incarnation_, *history, std::mt19937_64{world_.random.number()}, clock_.read(world_.now()));
    cluster_.living.insert(self_);
    cluster_.registered();
    kernel_.sleep(1us);
    start_driver();
    inbox_.push_front(Ticked{});
    while (!paused_until_ || world_.now() < *paused_until_) {
        const auto ran = run_cycle();
        kernel_.check_alive();
        const bool is_own_disk_full =
            !ran && ran.error().code == ErrorCode::disk_full && cluster_.has_log() && program_->met_full_disk;
        if (!ran && !is_own_disk_full) end(ran.error());
        if (is_own_disk_full || is_disk_hung_) pause();
    }
    kernel_.exit("its disk works again");
}

Result<void> Host::run_cycle() {
    const auto now = [this] { return clock_.read(world_.now()).steady; };
    if (inbox_.empty() && !has_answers_) kernel_.wait_for(&inbox_, clock_.when(driver_->next_wakeup()));
    ANEL_TRY(driver_->begin_cycle(now(), std::exchange(has_answers_, false)));
    for (auto& input : std::exchange(inbox_, {})) {
        // While it is paused, aneld refuses clients without asking the core.
        if (!paused_until_ || !is_one_of<ClientArrived>(input)) ANEL_TRY(driver_->step(std::move(input)));
    }
    return driver_->end_cycle(now());
}

void Host::pause() {
    if (paused_until_) return;
    world_.strike(Fault::paused);
    world_.tell([&] { return std::format("node {} pauses, because its disk is full or has hung", self_.value); });
    paused_until_ = world_.now() + world_.random.between(1ms, 1000ms);
    driver_->leave_now();
}

Actions Host::step_core(const Input& input) {
    kernel_.check_alive();
    if (is_ledger_answer(input)) note_answer(input);
    world_.count("inputs");
    if (instant_ != world_.now()) {
        instant_ = world_.now();
        inputs_this_instant_ = 0;
    }
    // Frames of a long pause arrive at once; a step that causes itself does not end.
    if (++inputs_this_instant_ > 20'000) {
        throw Violation{
            std::format("node {} takes inputs without end in one instant, the last is {}", self_.value, print(input))};
    }
    world_.trace.mix(static_cast<std::uint64_t>(world_.now().count()) << 12U | self_.value << 6U | input.index());
    world_.tell([&] {
        const auto text = print(input);
        // A line of a trace can be fed to a node again, as it stands.
        if (print(traces::input_of(traces::Term::parse(text))) != text) throw Violation{"the trace language: " + text};
        return std::format("node {} <- {}", self_.value, text);
    });
    const auto now = clock_.read(world_.now());
    auto actions = node_->step(input, now);
    strict_watch_.check(*node_, node_id_, input, actions, now.steady);
    return actions;
}

}  // namespace anel::simulation
