// The kinds of faults that the simulator injects and counts. `simulate --kinds` lists them.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string_view>

namespace anel::simulation {

enum class Fault : std::size_t {
    // Between nodes.
    control_lost,
    control_repeated,
    control_slow,
    control_out_of_order,
    control_stale,
    link_lost,
    link_repeated,
    link_swapped,
    link_reset,
    link_deaf,
    link_without_port,
    link_end_heard_late,
    link_stranger,
    narrow_line,
    partition,
    one_way_partition,
    // Nodes.
    killed,
    killed_between_actions,
    killed_in_call,
    frozen,
    frozen_between_actions,
    frozen_in_call,
    stopped_at_link,
    two_candidates,
    holders_hunted,
    restart_storm,
    all_killed,
    second_process,
    left,
    paused,
    removed,
    clock_drift,
    wall_clock_wrong,
    wall_clock_jump,
    // Disks, and what the ledger does there.
    power_cut,
    volume_lost,
    write_back_failed,
    page_evicted,
    round_lost,
    bytes_lost,
    name_lost,
    no_space,
    no_space_for_a_word,
    round_refused,
    no_descriptor,
    call_slow,
    call_failed,
    write_short,
    sync_failed,
    fenced,
    number_relinked,
    rotated,
    output_continues,
    trimmed,
    overtaken_by_trimming,
    segment_used_again,
    pruned,
    manifest_trimmed,
    archived,
    // The replicated log.
    append_lost,
    append_late,
    answer_lost,
    entry_slow,
    ledger_away,
    ledger_silent,
    // The operator.
    file_removed,
    text_appended,
    verified,
    backed_up,
    backup_restored,
    snapshot_restored,
    log_put_back,
    sleeper_met_other_log,
    migrated,
    old_folder_started,
    node_told_restored,
    reader_told_restored,
    reader_told_removed,
    // Clients.
    client_killed,
    state_lost,
    state_copied,
    failover_in_batch,
    two_clients_with_one_id,
    client_line_lost,
    client_frame_slow,
    acked_pushed_again,
    session_retired,
    key_evicted,
    evicted_key_used_again,
    hello_slept,
    hostile_frame,
    text_given_up,
    count_
};
inline constexpr auto fault_kinds = static_cast<std::size_t>(Fault::count_);
using FaultCounts = std::array<std::uint64_t, fault_kinds>;

[[nodiscard]] std::string_view name_of(Fault fault);

}  // namespace anel::simulation
