// The parameters of one simulation, derived from its seed: the number of nodes and clients, and the rate of each fault.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "ring/core/config.hpp"

namespace anel::simulation {

/// `slow` has no faults, but a machine so busy that each message takes tenths of a second, to the end.
/// `slow_disk` has one fault at a time, while every sync takes up to 5 s.
/// `narrow` has no other faults, but a heavy load on lines of 6 to 30 Mbit/s, to the end.
enum class FaultLevel { none, slow, slow_disk, narrow, links, crash, all };
[[nodiscard]] std::optional<FaultLevel> fault_level_named(std::string_view name);
[[nodiscard]] std::string_view name_of(FaultLevel level);

/// A mean of zero: never.
struct Plan {
    std::size_t nodes = 3;
    std::size_t remain = 3;  ///< so many of them come back after the faults
    std::size_t clients = 3;
    std::size_t text_clients = 1;  ///< there are as many keyed clients
    std::size_t readers = 1;
    bool rival = false;           ///< a second client has the first one's id
    bool hostile_client = false;  ///< somebody sends what no client sends
    std::uint64_t messages_each = 20;
    std::size_t padding = 0;  ///< bytes that each message is longer
    Duration fault_phase{0};
    Duration start_takes{0};  ///< at least; so nodes that are started together are ready together
    Duration liveness_bound = std::chrono::seconds{30};
    Duration whole_within = std::chrono::seconds{8};  ///< after the last ack, the ring has all nodes and rests

    Duration client_delay_max = std::chrono::microseconds{500};  ///< between a client and its node

    // Between nodes.
    Duration delay_min = std::chrono::microseconds{50};
    Duration delay_max = std::chrono::microseconds{400};
    double slow_message = 0;  ///< takes up to `slow_delay`
    Duration slow_delay = std::chrono::milliseconds{50};
    /// Of the line from each node to each other one, on which all messages wait in one queue. 0: unlimited.
    std::uint64_t line_bits_per_second = 0;
    bool lines_stay_narrow = false;  ///< after the fault phase. Clients then wait for as long as their node lives
    double control_loss = 0;
    double control_repeat = 0;
    double link_loss = 0;  ///< a PAIR does not lose; the core should not care
    double link_repeat = 0;
    double link_swap = 0;
    Duration partition_mean{0};
    Duration link_reset_mean{0};
    double stranger = 0;                ///< a new link hears what belongs to an older one
    Duration stale_control_mean{0};     ///< a control message of long ago comes once more
    Duration deaf_mean{0};              ///< a node answers control messages, but none of its links stands
    double drop_late = 0;               ///< the peer of a dead node hears of it late
    double no_port = 0;                 ///< a link cannot be bound
    double client_connection_loss = 0;  ///< per frame
    double client_slow = 0;             ///< per frame, takes up to `client_slow_delay`
    Duration client_slow_delay = std::chrono::milliseconds{1500};

    // Nodes.
    Duration crash_mean{0};
    Duration pause_mean{0};
    Duration leave_mean{0};
    double pause_at_action = 0;
    double crash_at_action = 0;
    double freeze_in_call = 0;  ///< before a call on a file, of any thread of any process
    double crash_in_call = 0;
    Duration hunt_mean{0};   ///< holder after holder is killed
    Duration storm_mean{0};  ///< one node is killed and started again and again
    Duration all_killed_mean{0};
    Duration second_process_mean{0};
    double long_pause = 0;  ///< of pauses: longer than several epochs
    Duration pause_max = std::chrono::seconds{2};
    std::int64_t drift_ppm = 0;  ///< clocks run so much too fast or too slow at most
    double wall_jump = 0;        ///< at a start: the wall clock is anything
    Duration wall_jump_mean{0};  ///< while the node runs

    // Disks.
    bool client_rotates = false;  ///< the last client has an id of `anel rotate`, so each of its sessions ends a file
    Duration sync_max = std::chrono::milliseconds{4};
    Duration calm_sync_max = std::chrono::milliseconds{2};  ///< outside of the fault phase
    Duration slow_sync{0};  ///< for `slow_disk`. Clients then wait for as long as their node lives
    /// Each sync takes just that long, and other calls no time. Then one call more in the ledger changes no story.
    bool is_disk_even = false;
    Duration power_cut_mean{0};
    double power_cut_at_name = 0;  ///< soon after a name has changed
    double freeze_tool = 0;        ///< a reader or a command beside the nodes is frozen before a call
    double stop_at_link = 0;       ///< a process is killed or frozen just before or after a file gets its name
    Duration disk_full_mean{0};
    Duration disk_hangs_mean{0};    ///< only a node with a disk of its own notices, and pauses
    double keeps_boot_id = 0;       ///< such a cut hits only the volume, which is mounted again
    Duration pages_lost_mean{0};    ///< a write-back fails, and its pages are evicted sooner or later
    double pages_lost_at_word = 0;  ///< the same, while a node that has just changed a word is paused
    double sync_failure = 0;
    bool words_need_space = false;  ///< as on btrfs
    Duration no_descriptors_mean{0};
    double call_failure = 0;
    double slow_call = 0;  ///< only this thread waits
    double short_write = 0;

    // The replicated log.
    std::size_t entry_bytes_max = 4000;
    double log_loss = 0;     ///< for each kind of thing that may become of a request
    double log_silence = 0;  ///< an append is not answered until the ring has done without its node
    Duration log_away_mean{0};

    // What the nodes do with rotated files, each at times of its own.
    Duration prune_mean{0};
    std::uint64_t retention_bytes = 0;
    std::uint64_t retention_days = 0;
    bool settings_differ = false;     ///< each node is given other limits; those of a ledger's first node count
    Duration leap_mean{0};            ///< hours pass at once
    std::int64_t wrong_clock_us = 0;  ///< the wall clock of node 0 is so much ahead
    bool has_named_reader = false;    ///< the first one. Nothing but retention removes files then
    Duration compress_mean{0};

    // The operator.
    Duration remove_mean{0};
    Duration append_mean{0};  ///< another program appends to output.txt
    Duration verify_mean{0};
    Duration backup_mean{0};
    Duration snapshot_mean{0};
    Duration restore_mean{0};
    Duration migrate_mean{0};

    // Clients.
    Duration client_crash_mean{0};
    Duration failover_mean{0};  ///< a client leaves its node with pushes under way
    double state_lost = 0.3;    ///< of client crashes
    double repeats = 0.02;      ///< an acked batch is pushed again
    double bye = 0;             ///< an idle client says bye
    double hello_sleeps = 0;    ///< of hellos: another node, which was frozen, reads it late
    Duration hello_sleep_max = std::chrono::seconds{3};

    NodeConfig config;      ///< of every node, `self` aside
    bool is_mixed = false;  ///< each node changes its mode whenever it restarts

    /// From now on the ledger is a replicated log, and each node has a machine of its own.
    void use_log() { config.remote_ledger = true; }
};

struct PlanRange {
    std::size_t nodes_min = 1;
    std::size_t nodes_max = 7;
    FaultLevel level = FaultLevel::all;
};

/// The plan of a seed: each kind of fault is in it or not, at random, so that no kind hides another.
[[nodiscard]] Plan plan_of(std::uint64_t seed, const PlanRange& range);
/// No faults, tiny segments and checkpoints, few sessions: what takes months in life takes seconds.
[[nodiscard]] Plan plan_of_months();
[[nodiscard]] std::string describe(const Plan& plan);

}  // namespace anel::simulation
