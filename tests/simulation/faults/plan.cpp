#include "tests/simulation/faults/plan.hpp"

#include <format>

#include "tests/simulation/world.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

namespace {

void draw_link_faults(Plan& plan, Random& random) {
    if (random.chance(0.5)) plan.slow_message = 0.05;
    if (random.chance(0.2)) plan.slow_delay = 1500ms;
    if (random.chance(0.5)) plan.control_loss = random.chance(0.3) ? 0.3 : 0.05;
    if (random.chance(0.5)) plan.control_repeat = 0.1;
    if (random.chance(0.25)) plan.link_loss = 0.02;
    if (random.chance(0.25)) plan.link_repeat = 0.05;
    if (random.chance(0.25)) plan.link_swap = 0.05;
    if (random.chance(0.4)) plan.partition_mean = random.between(200ms, 2000ms);
    if (random.chance(0.4)) plan.link_reset_mean = random.between(100ms, 2000ms);
    if (random.chance(0.2)) plan.stranger = 0.2;
    if (random.chance(0.3)) plan.stale_control_mean = random.between(20ms, 500ms);
    if (random.chance(0.15)) plan.deaf_mean = random.between(300ms, 3000ms);
    if (random.chance(0.3)) plan.drop_late = 0.3;
    if (random.chance(0.1)) plan.no_port = 0.2;
    if (random.chance(0.5)) plan.client_connection_loss = 0.02;
    if (random.chance(0.3)) plan.client_slow = 0.02;
    if (random.chance(0.3)) plan.failover_mean = random.between(50ms, 1000ms);
    if (random.chance(0.2)) plan.rival = true;
    if (random.chance(0.2)) plan.hostile_client = true;
}

void draw_node_faults(Plan& plan, Random& random) {
    if (random.chance(0.5)) plan.crash_mean = random.between(100ms, 2000ms);
    if (random.chance(0.5)) plan.pause_mean = random.between(100ms, 2000ms);
    if (random.chance(0.2)) plan.leave_mean = random.between(300ms, 3000ms);
    if (random.chance(0.3)) plan.pause_at_action = random.chance(0.3) ? 0.02 : 0.001;
    if (random.chance(0.3)) plan.crash_at_action = random.chance(0.3) ? 0.005 : 0.0005;
    if (random.chance(0.5)) plan.freeze_in_call = random.chance(0.3) ? 0.005 : 0.001;
    if (random.chance(0.3)) plan.crash_in_call = random.chance(0.3) ? 0.005 : 0.001;
    if (random.chance(0.15)) plan.hunt_mean = random.between(500ms, 3000ms);
    if (random.chance(0.15)) plan.storm_mean = random.between(500ms, 3000ms);
    if (random.chance(0.1)) plan.all_killed_mean = random.between(500ms, 3000ms);
    if (random.chance(0.1)) plan.second_process_mean = random.between(300ms, 2000ms);
    if (random.chance(0.5)) plan.pause_max = random.between(10ms, 500ms);
    if (random.chance(0.3)) plan.long_pause = 0.2;
    if (random.chance(0.5)) plan.drift_ppm = 20'000;
    if (random.chance(0.3)) plan.wall_jump = 0.5;
    if (random.chance(0.2)) plan.wall_jump_mean = random.between(100ms, 1000ms);
    if (random.chance(0.25)) plan.power_cut_mean = random.between(300ms, 3000ms);
    if (random.chance(0.25)) plan.power_cut_at_name = random.chance(0.5) ? 0.05 : 0.01;
    if (random.chance(0.5)) plan.client_crash_mean = random.between(100ms, 2000ms);
    if (random.chance(0.5)) plan.bye = 0.05;
}

void draw_disk_faults(Plan& plan, Random& random) {
    if (random.chance(0.3)) plan.disk_full_mean = random.between(200ms, 2000ms);
    if (random.chance(0.2)) plan.sync_failure = 0.01;
    plan.words_need_space = random.chance(0.3);
    if (random.chance(0.2)) plan.no_descriptors_mean = random.between(200ms, 2000ms);
    if (random.chance(0.2)) plan.call_failure = 0.0005;
    if (random.chance(0.4)) plan.slow_call = random.chance(0.3) ? 0.02 : 0.003;
    if (random.chance(0.3)) plan.short_write = 0.1;
    if (random.chance(0.5)) plan.log_loss = random.chance(0.3) ? 0.05 : 0.01;
    if (random.chance(0.3)) plan.log_silence = 0.02;
    if (random.chance(0.3)) plan.log_away_mean = random.between(500ms, 3000ms);
}

void draw_cache_losses(Plan& plan, Random& random) {
    if (random.chance(0.6)) plan.keeps_boot_id = 0.7;
    if (random.chance(0.25)) plan.pages_lost_mean = random.between(100ms, 1000ms);
    if (random.chance(0.2)) plan.pages_lost_at_word = 0.02;
}

void draw_retention(Plan& plan, Random& random) {
    if (random.chance(0.5)) plan.compress_mean = random.between(20ms, 300ms);
    if (!random.chance(0.5)) return;
    plan.prune_mean = random.between(20ms, 300ms);
    plan.retention_bytes = random.between(1, 60'000);
    const bool stays = plan.restore_mean + plan.migrate_mean == Duration{0} && !plan.config.remote_ledger;
    plan.has_named_reader = stays && random.chance(0.5);
    if (!plan.has_named_reader) return;
    plan.remove_mean = {};
    // Few syncs are those of its committed cursor, and only a power cut shows what became of one that failed.
    if (plan.power_cut_mean > Duration{0} && random.chance(0.5)) plan.sync_failure = 0.02;
}

void draw_operator(Plan& plan, Random& random) {
    if (random.chance(0.5)) plan.remove_mean = random.between(5ms, 500ms);
    if (random.chance(0.4)) plan.verify_mean = random.between(100ms, 1000ms);
    if (random.chance(0.3)) plan.backup_mean = random.between(200ms, 1000ms);
    if (random.chance(plan.config.remote_ledger ? 0.4 : 0.2)) {
        plan.snapshot_mean = random.between(100ms, 700ms);
        plan.restore_mean = random.between(300ms, 1500ms);
    }
    if (random.chance(0.1)) plan.migrate_mean = random.between(300ms, 1500ms);
}

/// Small limits make rotation, checkpoints and full tokens happen within seconds.
void draw_config(NodeConfig& config, Random& random) {
    if (random.chance(0.5)) config.segment_bytes = random.between(500, 20'000);
    if (random.chance(0.5)) config.checkpoint_rounds = random.between(3, 60);
    if (random.chance(0.3)) config.checkpoint_bytes = random.between(500, 20'000);
    if (random.chance(0.3)) config.bid_bytes = random.between(100, 4000);
    if (random.chance(0.2)) config.token_bytes = random.between(2000, 8000);
    if (random.chance(0.2)) config.pending_bytes = random.between(2000, 8000);
    if (random.chance(0.2)) config.large_round_bytes = random.between(100, 3000);
    if (random.chance(0.2)) config.client_limits.window_bytes = random.between(1000, 4000);
    config.timing.leave_timeout = random.between(100ms, 3000ms);
}

/// Files of the output that are full within seconds.
void draw_rotation(OutputRotation& rotation, Random& random) {
    if (random.chance(0.4)) rotation.bytes = random.between(300, 5000);
    if (random.chance(0.25)) rotation.seconds = 1;
    rotation.seconds_min = 0;
}

/// A small ring on a good network writes many rounds. It is always about to begin a segment, a checkpoint or a file.
void work_the_ledger(Plan& plan, Random& random) {
    plan.nodes = std::min<std::size_t>(plan.nodes, 3);
    plan.remain = std::min(plan.remain, plan.nodes);
    plan.messages_each = random.between(30, 80);
    plan.fault_phase = random.between(1s, 3s);
    plan.sync_max = 2ms;
    plan.config.segment_bytes = random.between(300, 4000);
    plan.config.checkpoint_rounds = random.between(2, 12);
    plan.config.timing = Timing::from(100ms);
    if (random.chance(0.7)) plan.config.rotation.bytes = random.between(300, 3000);
    if (!random.chance(0.04)) return;
    // Some things happen only with much text, such as archives of several frames.
    plan.padding = 15'000;
    plan.config.pending_bytes = NodeConfig{}.pending_bytes;
    plan.config.client_limits = {};
    plan.config.rotation.bytes *= 200;
}

/// Files go moments after they are rotated, and commands are frozen for longer than that.
void keep_little(Plan& plan, Random& random) {
    plan.config.rotation.bytes = random.between(200, 1000) + 10 * plan.padding;
    plan.config.checkpoint_rounds = random.between(2, 4);
    plan.retention_bytes = random.between(1, 40'000);
    plan.prune_mean = random.between(10ms, 50ms);
    plan.compress_mean /= 4;
    plan.remove_mean = {};
    plan.verify_mean = random.between(30ms, 200ms);
    plan.backup_mean = random.between(100ms, 400ms);
    plan.freeze_tool = 0.003;
    if (plan.padding > 0 || !random.chance(0.15)) return;
    // The manifest is trimmed only after 34 files.
    plan.config.rotation.bytes = 1;
    plan.config.rotation.seconds_min = 0;
    plan.messages_each = 150;
    plan.fault_phase = 12s;
    plan.restore_mean = plan.migrate_mean = {};
}

/// A segment is begun and not finished, and the power goes while the next node takes over. Chance alone seldom gets there.
void stop_at_links(Plan& plan) {
    plan.stop_at_link = 0.1;
    plan.power_cut_at_name = 0.05;
}

/// Weeks pass, each day has a file, and one clock may be far off. More wrong clocks would each cost a day.
void retain_days(Plan& plan, Random& random) {
    plan.config.rotation.seconds = 86'400;
    plan.retention_days = random.between(1, 6);
    if (random.chance(0.8)) plan.retention_bytes = 0;
    plan.leap_mean = random.between(20ms, 150ms);
    plan.wall_jump = 0;
    plan.wall_jump_mean = Duration{0};
    const auto hours = static_cast<std::int64_t>(random.between(1, random.chance(0.5) ? 72 : 10'000));
    if (random.chance(0.7)) plan.wrong_clock_us = (random.chance(0.5) ? hours : -hours) * (day_us / 24);
}

/// Sessions retire within seconds. The clocks of writers say how idle one is, so none of them may be wrong by hours.
void retire_soon(Plan& plan, Random& random) {
    plan.config.sessions = random.between(1, 4);
    plan.config.session_idle_us = static_cast<std::int64_t>(random.between(1'000, 300'000));
    plan.config.session_busy_us = plan.config.session_idle_us / 4;
    plan.config.ephemeral_abandoned_us = plan.config.session_idle_us / 2;
    plan.config.resumable_abandoned_us = 2 * plan.config.session_idle_us;
    plan.wall_jump = 0;
    plan.wall_jump_mean = Duration{0};
}

/// Often where sessions end soon: what such a hello finds then is what it is about.
void draw_slept_hellos(Plan& plan, Random& random) {
    if (!random.chance(0.3)) return;
    plan.hello_sleeps = 0.3;
    if (random.chance(0.5)) plan.hello_sleep_max = random.between(50ms, 1000ms);
    if (random.chance(0.5)) retire_soon(plan, random);
}

/// A lap of the token takes up to 4 s, which is 13 timeouts.
Plan slowed(Plan plan, Random& random) {
    plan.delay_max = std::min(random.between(30ms, 400ms), Duration{4s} / static_cast<int>(plan.nodes));
    plan.delay_min = plan.delay_max / 2;
    plan.clients = 4;
    plan.text_clients = 0;  // they give up before a lap is over
    plan.liveness_bound = 10min;
    plan.whole_within = 2min;
    return plan;
}

Plan with_slow_disk(Plan plan, Random& random) {
    if (random.chance(0.4)) plan.use_log();
    constexpr std::array times{50ms, 500ms, 1000ms, 2000ms, 5000ms};
    plan.slow_sync = times.at(random.below(plan.config.remote_ledger ? 3 : times.size()));
    plan.liveness_bound += 8 * plan.slow_sync;
    plan.entry_bytes_max = 1 << 20;
    plan.remain = plan.nodes;
    plan.text_clients = 0;
    plan.messages_each = 1;
    return plan;
}

/// A strict ring with default settings, whose nodes all have full bids. A hop then takes up to eleven timeouts.
Plan with_narrow_lines(Plan plan, Random& random) {
    if (random.chance(0.3)) plan.use_log();
    plan.config.mode = Mode::strict;
    plan.is_mixed = false;
    plan.line_bits_per_second = random.chance(0.5) ? 6'000'000 : random.between(6'000'000, 30'000'000);
    plan.lines_stay_narrow = true;
    plan.entry_bytes_max = 1 << 20;
    plan.remain = plan.nodes;
    plan.clients = 2 * plan.nodes;
    plan.text_clients = 0;
    plan.padding = 40'000;
    plan.messages_each = random.between(15, 60);
    plan.fault_phase = 3s;
    // If a message had to cross all lines twice, one after the other, the ring would still be done in half this time.
    const auto bits = 8 * plan.clients * plan.messages_each * plan.padding;
    plan.liveness_bound += std::chrono::seconds{2 * 2 * plan.nodes * bits / plan.line_bits_per_second};
    plan.whole_within = 1min;
    return plan;
}

}  // namespace

std::optional<FaultLevel> fault_level_named(std::string_view name) {
    for (const auto level : {FaultLevel::none, FaultLevel::slow, FaultLevel::slow_disk, FaultLevel::narrow,
                             FaultLevel::links, FaultLevel::crash, FaultLevel::all}) {
        if (name_of(level) == name) return level;
    }
    return std::nullopt;
}

std::string_view name_of(FaultLevel level) {
    switch (level) {
        case FaultLevel::none: return "none";
        case FaultLevel::slow: return "slow";
        case FaultLevel::slow_disk: return "slow_disk";
        case FaultLevel::narrow: return "narrow";
        case FaultLevel::links: return "links";
        case FaultLevel::crash: return "crash";
        case FaultLevel::all: return "all";
    }
    return "?";
}

Plan plan_of(std::uint64_t seed, const PlanRange& range) {
    Random random{seed ^ 0x9e3779b97f4a7c15ULL};
    Plan plan;
    plan.config.mode = seed % 3 == 1 ? Mode::strict : Mode::fast;
    plan.is_mixed = seed % 6 == 2;
    plan.nodes = random.between(range.nodes_min, range.nodes_max);
    plan.remain = random.chance(0.3) ? random.between(1, plan.nodes) : plan.nodes;
    plan.clients = random.between(1, 4);
    plan.text_clients = random.below(3);
    plan.messages_each = random.between(5, 60);
    plan.fault_phase = random.between(500ms, 4000ms);
    if (random.chance(0.3)) plan.sync_max = 30ms;
    if (range.level == FaultLevel::slow) return slowed(plan, random);
    if (range.level == FaultLevel::slow_disk) return with_slow_disk(plan, random);
    if (range.level == FaultLevel::narrow) return with_narrow_lines(plan, random);
    draw_config(plan.config, random);
    const bool is_about_ledger = range.nodes_min <= 3 && random.chance(0.4);
    if (is_about_ledger) work_the_ledger(plan, random);
    else if (range.level == FaultLevel::links || range.level == FaultLevel::all) draw_link_faults(plan, random);
    if (range.level == FaultLevel::crash || range.level == FaultLevel::all) draw_node_faults(plan, random);
    if (range.level == FaultLevel::all) draw_disk_faults(plan, random);
    if (random.chance(0.15)) retire_soon(plan, random);
    if (range.level == FaultLevel::crash || range.level == FaultLevel::all) draw_slept_hellos(plan, random);
    draw_rotation(plan.config.rotation, random);
    // Each machine of a log writes every round, which large rings would pay dearly for.
    const bool is_small = plan.nodes <= 7;
    if (is_small && random.chance(0.25)) plan.use_log();
    if (random.chance(0.5)) plan.entry_bytes_max = 1280;
    plan.entry_bytes_max += 4 * plan.padding;  // hundreds of parts would take longer than any timeout of the ring
    if (range.level == FaultLevel::all) draw_operator(plan, random);
    if (is_about_ledger && range.level == FaultLevel::all && random.chance(0.5)) {
        plan.power_cut_mean = random.between(200ms, 1000ms);
        plan.power_cut_at_name = 0.02;
        if (random.chance(0.5)) stop_at_links(plan);
    }
    if (!is_small) plan.migrate_mean = {};
    if (range.level == FaultLevel::all) draw_retention(plan, random);
    plan.readers = random.between(1, 2);
    plan.client_rotates = plan.clients > 1 && random.chance(0.2);
    if (is_about_ledger && plan.prune_mean > Duration{0} && random.chance(0.5)) keep_little(plan, random);
    const bool retires_soon = plan.config.sessions != NodeConfig{}.sessions;
    if (plan.prune_mean > Duration{0} && !retires_soon && random.chance(0.3)) retain_days(plan, random);
    plan.settings_differ = random.chance(0.5);
    if (range.level == FaultLevel::all) draw_cache_losses(plan, random);
    if (range.level == FaultLevel::all && plan.config.remote_ledger && random.chance(0.5))
        plan.disk_hangs_mean = random.between(200ms, 2000ms);
    // The operator's commands rebuild the table of idempotency keys at its real size.
    if (plan.restore_mean + plan.migrate_mean == Duration{0} && plan.text_clients > 0 && random.chance(0.5))
        plan.config.idempotency = {random.between(1, 4), random.between(12ms, 600ms), random.between(8, 60)};
    if (random.chance(0.6)) plan.config.kept_bid_bytes = random.between(1, 300);
    const bool has_link_faults =
        !is_about_ledger && (range.level == FaultLevel::links || range.level == FaultLevel::all);
    if (has_link_faults && random.chance(0.15)) plan.line_bits_per_second = random.between(50'000, 500'000);
    // So small that the bids of a single lap can fill it.
    if (plan.config.kept_bid_bytes <= 300 && random.chance(0.15)) plan.config.token_bytes = random.between(200, 600);
    if (range.level == FaultLevel::all && random.chance(0.12)) {
        plan.append_mean = random.between(20ms, 1500ms);
        plan.stop_at_link = 0.1;  // between saving the foreign text and removing it
        // These commands rightly find fault with the foreign text.
        plan.verify_mean = plan.backup_mean = plan.restore_mean = plan.migrate_mean = plan.compress_mean = {};
    }
    return plan;
}

Plan plan_of_months() {
    Plan plan;
    plan.config.mode = Mode::fast;
    plan.nodes = 3;
    plan.clients = 8;
    plan.text_clients = 0;
    plan.messages_each = 4;
    plan.calm_sync_max = 1ms;
    plan.start_takes = 50ms;
    plan.config.segment_bytes = 20'000;
    plan.config.checkpoint_rounds = 200;
    plan.config.sessions = 20;
    plan.config.session_idle_us = plan.config.session_busy_us = 10'000;
    plan.config.clients = 50;
    return plan;
}

std::string describe(const Plan& plan) {
    std::string text =
        std::format("{} nodes, {} remain, {}+{} clients, {} messages each, faults for {} ms:", plan.nodes, plan.remain,
                    plan.clients, plan.text_clients, plan.messages_each, plan.fault_phase.count() / 1000);
    const auto mean = [&](std::string_view name, Duration value) {
        if (value.count() > 0) text += std::format(" {}~{}ms", name, value.count() / 1000);
    };
    const auto part = [&](std::string_view name, double value) {
        if (value > 0) text += std::format(" {}={}", name, value);
    };
    mean("slow_sync", plan.slow_sync);
    mean("crash", plan.crash_mean);
    mean("pause", plan.pause_mean);
    mean("leave", plan.leave_mean);
    mean("power_cut", plan.power_cut_mean);
    mean("partition", plan.partition_mean);
    mean("hunt", plan.hunt_mean);
    mean("storm", plan.storm_mean);
    mean("all_killed", plan.all_killed_mean);
    mean("second_process", plan.second_process_mean);
    mean("deaf", plan.deaf_mean);
    mean("stale_control", plan.stale_control_mean);
    mean("wall_jump", plan.wall_jump_mean);
    mean("failover", plan.failover_mean);
    mean("link_reset", plan.link_reset_mean);
    mean("disk_full", plan.disk_full_mean);
    mean("disk_hangs", plan.disk_hangs_mean);
    mean("no_descriptors", plan.no_descriptors_mean);
    mean("log_away", plan.log_away_mean);
    mean("prune", plan.prune_mean);
    mean("leap", plan.leap_mean);
    mean("compress", plan.compress_mean);
    mean("remove", plan.remove_mean);
    mean("append", plan.append_mean);
    mean("verify", plan.verify_mean);
    mean("backup", plan.backup_mean);
    mean("snapshot", plan.snapshot_mean);
    mean("restore", plan.restore_mean);
    mean("migrate", plan.migrate_mean);
    mean("client_crash", plan.client_crash_mean);
    part("pause_at_action", plan.pause_at_action);
    part("crash_at_action", plan.crash_at_action);
    part("freeze_in_call", plan.freeze_in_call);
    part("freeze_tool", plan.freeze_tool);
    part("slow", plan.slow_message);
    part("control_loss", plan.control_loss);
    part("control_repeat", plan.control_repeat);
    part("no_port", plan.no_port);
    part("link_loss", plan.link_loss);
    part("link_repeat", plan.link_repeat);
    part("link_swap", plan.link_swap);
    part("sync_failure", plan.sync_failure);
    part("power_cut_at_name", plan.power_cut_at_name);
    part("keeps_boot_id", plan.keeps_boot_id);
    mean("pages_lost", plan.pages_lost_mean);
    part("pages_lost_at_word", plan.pages_lost_at_word);
    part("stop_at_link", plan.stop_at_link);
    part("call_failure", plan.call_failure);
    part("slow_call", plan.slow_call);
    part("short_write", plan.short_write);
    part("crash_in_call", plan.crash_in_call);
    part("log_loss", plan.log_loss);
    part("log_silence", plan.log_silence);
    part("long_pause", plan.long_pause);
    part("stranger", plan.stranger);
    part("client_slow", plan.client_slow);
    part("bye", plan.bye);
    part("hello_sleeps", plan.hello_sleeps);
    if (plan.line_bits_per_second > 0) text += std::format(" lines={}kbit/s", plan.line_bits_per_second / 1000);
    if (plan.has_named_reader) text += " named_reader";
    if (plan.wrong_clock_us != 0) text += std::format(" clock_ahead={}h", plan.wrong_clock_us / (day_us / 24));
    if (plan.settings_differ) text += " settings_differ";
    if (plan.config.rotation.bytes == 1) text += " many_files";
    if (plan.rival) text += " rival";
    if (plan.hostile_client) text += " vandal";
    if (plan.config.remote_ledger) text += " remote_ledger";
    if (plan.config.sessions < 100) text += std::format(" sessions<={}", plan.config.sessions);
    if (const auto& keys = plan.config.idempotency; keys.keys_min < 100)
        text += std::format(" idempotency_keys={}..{}", keys.keys_min, keys.keys_max);
    return text;
}

}  // namespace anel::simulation
