#include "tests/simulation/faults/fault_kinds.hpp"

namespace anel::simulation {

std::string_view name_of(Fault fault) {
    switch (fault) {
        case Fault::control_lost: return "control lost";
        case Fault::control_repeated: return "control repeated";
        case Fault::control_slow: return "control slow";
        case Fault::control_out_of_order: return "control out of order";
        case Fault::control_stale: return "control stale";
        case Fault::link_lost: return "link message lost";
        case Fault::link_repeated: return "link message repeated";
        case Fault::link_swapped: return "link messages swapped";
        case Fault::link_reset: return "link reset";
        case Fault::link_deaf: return "links deaf";
        case Fault::link_without_port: return "link without a port";
        case Fault::link_end_heard_late: return "link's end heard late";
        case Fault::link_stranger: return "stranger on a link";
        case Fault::narrow_line: return "queued on a narrow line";
        case Fault::partition: return "partition";
        case Fault::one_way_partition: return "one-way partition";
        case Fault::killed: return "killed";
        case Fault::killed_between_actions: return "killed between actions";
        case Fault::killed_in_call: return "killed before a call";
        case Fault::frozen: return "frozen";
        case Fault::frozen_between_actions: return "frozen between actions";
        case Fault::frozen_in_call: return "frozen before a call";
        case Fault::stopped_at_link: return "stopped where a file gets its name";
        case Fault::two_candidates: return "two candidates";
        case Fault::holders_hunted: return "holders hunted";
        case Fault::restart_storm: return "restart storm";
        case Fault::all_killed: return "all killed";
        case Fault::second_process: return "second process of an id";
        case Fault::left: return "left";
        case Fault::paused: return "paused";
        case Fault::removed: return "removed for good";
        case Fault::clock_drift: return "clock drifts";
        case Fault::wall_clock_wrong: return "wall clock wrong";
        case Fault::wall_clock_jump: return "wall clock jumps";
        case Fault::power_cut: return "power cut";
        case Fault::volume_lost: return "volume lost and mounted again";
        case Fault::write_back_failed: return "write-back failed";
        case Fault::page_evicted: return "unwritten page evicted";
        case Fault::round_lost: return "record left out by a grant";
        case Fault::bytes_lost: return "bytes lost";
        case Fault::name_lost: return "name lost";
        case Fault::no_space: return "no room";
        case Fault::no_space_for_a_word: return "no room for a word";
        case Fault::round_refused: return "no room for a round";
        case Fault::no_descriptor: return "no descriptor";
        case Fault::call_slow: return "call slow";
        case Fault::call_failed: return "call failed";
        case Fault::write_short: return "write short";
        case Fault::sync_failed: return "sync failed";
        case Fault::fenced: return "fenced";
        case Fault::number_relinked: return "trimmed number linked again";
        case Fault::rotated: return "rotated";
        case Fault::output_continues: return "output goes on in a new file";
        case Fault::trimmed: return "trimmed";
        case Fault::overtaken_by_trimming: return "overtaken by trimming";
        case Fault::segment_used_again: return "segment used again";
        case Fault::pruned: return "file pruned";
        case Fault::manifest_trimmed: return "series trimmed";
        case Fault::archived: return "file archived";
        case Fault::append_lost: return "append lost";
        case Fault::append_late: return "append late";
        case Fault::answer_lost: return "answer of the log lost";
        case Fault::entry_slow: return "entry slow";
        case Fault::ledger_away: return "log away";
        case Fault::ledger_silent: return "log never answers one node";
        case Fault::file_removed: return "finished file removed";
        case Fault::text_appended: return "foreign text appended";
        case Fault::verified: return "verified";
        case Fault::backed_up: return "backed up";
        case Fault::backup_restored: return "backup restored";
        case Fault::snapshot_restored: return "snapshot restored";
        case Fault::log_put_back: return "log put back";
        case Fault::sleeper_met_other_log: return "sleeper met another log";
        case Fault::migrated: return "migrated";
        case Fault::old_folder_started: return "old folder started";
        case Fault::node_told_restored: return "node told of a restore";
        case Fault::reader_told_restored: return "reader told of a restore";
        case Fault::reader_told_removed: return "reader told of a removal";
        case Fault::client_killed: return "client killed";
        case Fault::state_lost: return "state lost";
        case Fault::state_copied: return "state copied";
        case Fault::failover_in_batch: return "fail-over in a batch";
        case Fault::two_clients_with_one_id: return "two clients with one id";
        case Fault::client_line_lost: return "client line lost";
        case Fault::client_frame_slow: return "client frame slow";
        case Fault::acked_pushed_again: return "acked pushed again";
        case Fault::session_retired: return "session retired";
        case Fault::key_evicted: return "idempotency key evicted";
        case Fault::evicted_key_used_again: return "evicted key used again";
        case Fault::hello_slept: return "hello slept";
        case Fault::hostile_frame: return "hostile frame";
        case Fault::text_given_up: return "text given up";
        case Fault::count_: break;
    }
    return "?";
}

}  // namespace anel::simulation
