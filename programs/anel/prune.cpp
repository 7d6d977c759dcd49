// `anel prune`: applies retention manually.
#include <chrono>
#include <format>
#include <memory>
#include <print>

#include "common/base/print_error.hpp"
#include "common/os/clock.hpp"
#include "common/reading/source.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/servers_copy.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/prune.hpp"

namespace anel::command {
namespace {

struct PruneFlags {
    std::string folder;
    std::string bytes;
    std::string days;
    bool dry_run = false;
    bool json = false;

    [[nodiscard]] bool has_limits() const { return !bytes.empty() || !days.empty(); }
};

/// Returns the limits from the command line, or the ledger's stored limits if none were given. The two are never
/// combined, because that could delete more than the user asked for.
Result<RetentionLimits> retention_limits_of(const PruneFlags& flags, const DataFolder& folder) {
    Values given;
    if (!flags.bytes.empty()) given["retention_bytes"] = flags.bytes;
    if (!flags.days.empty()) given["retention_days"] = flags.days;
    auto settings = ANEL_TRY(with_values({}, {"flag", given}));
    bool has_gap = false;
    if (given.empty()) {
        const auto ledger = ANEL_TRY(open_ledger(folder));
        if (folder.has_backup_files() && !folder.is_replicated()) {
            return failure(ErrorCode::bad_configuration, flags.folder + " is a backup, which has no limits of its own",
                           "specify --retention-bytes or --retention-days");
        }
        settings = ANEL_TRY(read_settings(ledger.folders));
        has_gap = ANEL_TRY(ledger.output.first_missing()).has_value();
    }
    if (settings.retention.any() || has_gap) return settings.retention;
    return failure(ErrorCode::bad_configuration, "no limit is set", "specify --retention-bytes or --retention-days");
}

Result<PruneReport> prune_manually(const PruneFlags& flags, RetentionLimits limits) {
    using namespace std::chrono_literals;
    const PruneOptions options{.limits = limits,
                               .now_us = moment_now().wall_us,
                               .dry_run = flags.dry_run,
                               .accepts_gap = !flags.has_limits(),
                               .pause = [] {
                                   sleep_for(10ms);
                                   return true;
                               }};
    // A rotated file cannot be deleted until a checkpoint covers it. Wait briefly for that checkpoint, in case the user
    // has just run `anel rotate`.
    const PruneOptions trial{
        .limits = options.limits, .now_us = options.now_us, .dry_run = true, .accepts_gap = options.accepts_gap};
    for (const auto until = steady_now() + 2s; steady_now() < until; sleep_for(20ms)) {
        if (ANEL_TRY(prune(flags.folder, trial)).obstacle != PruneReport::Obstacle::checkpoint) break;
    }
    return prune(flags.folder, options);
}

/// Explains why the folder still exceeds its limits. Returns an empty string if it does not.
std::string obstacle_text(const PruneReport& report, RetentionLimits limits) {
    switch (report.obstacle) {
        case PruneReport::Obstacle::none: break;
        case PruneReport::Obstacle::reader: return report.held_text();
        case PruneReport::Obstacle::oversized: return report.oversized_text(limits.bytes);
        case PruneReport::Obstacle::checkpoint:
            return std::format(
                "{} is still needed for crash recovery, so it is kept for now; run this command again after the next "
                "rotation",
                rotated_name(report.oldest));
        case PruneReport::Obstacle::compression:
            return "some files are waiting to be compressed, which may free enough space. Run this command again "
                   "afterwards, or check anel status if compression is stuck";
        case PruneReport::Obstacle::not_rotated:
            return "output.txt alone exceeds the limit, but only rotated files can be removed; run anel rotate, then "
                   "try again";
    }
    return {};
}

/// Returns the age in days of the oldest remaining message, or 0 if there is none or it is unreadable.
std::uint64_t oldest_age_days(const std::string& folder, const PruneReport& report) {
    FolderReader reader{folder};
    const auto bounds = reader.find({});
    if (!bounds) return 0;
    const auto first =
        report.removed.empty() ? bounds->oldest : std::max(bounds->oldest, report.removed.back().last.next());
    const auto round = reader.round_of(first).value_or(std::nullopt);
    const auto age_s = round ? std::max<WallTime>(0, moment_now().wall_us - round->wall_us) / 1'000'000 : 0;
    return static_cast<std::uint64_t>(age_s) / seconds_of_day;
}

int run_prune(PruneFlags flags) {
    const auto folder = folder_to_change("prune", flags.folder).and_then([&](const std::string& path) {
        return DataFolder::open(flags.folder = path, Intent::prune, flags.dry_run ? Run::dry : Run::real);
    });
    if (!folder) return fail("prune", folder.error());
    print_notice("prune", flags.folder, Intent::prune);
    const auto limits = retention_limits_of(flags, *folder);
    if (!limits) return fail("prune", limits.error());
    const auto report = prune_manually(flags, flags.has_limits() ? *limits : RetentionLimits{});
    if (!report) return fail("prune", report.error());
    const auto obstacle = obstacle_text(*report, *limits);
    const auto age = oldest_age_days(flags.folder, *report);
    for (const auto number : report->given_up) {
        std::print(flags.json ? stderr : stdout, "{} {}, which was missing\n",
                   flags.dry_run ? "would give up" : "gave up", rotated_name(number));
    }
    auto removed = nlohmann::json::array();
    for (const auto& [number, bytes, first, last] : report->removed) {
        const auto name = rotated_name(number);
        removed.push_back(
            {{"file", name}, {"bytes", bytes}, {"first_sequence", first.value}, {"last_sequence", last.value}});
        if (flags.json) continue;
        std::print("{} {}: {}, {}\n", flags.dry_run ? "would remove" : "removed", name, plural(bytes, "byte"),
                   first <= last ? sequences_text(first, last) : "no messages");
    }
    if (flags.json) {
        print_json({{"removed", removed},
                    {"retained_bytes", report->retained_bytes},
                    {"oldest_age_days", age},
                    {"within_limits", obstacle.empty()}});
    } else {
        std::print("{} bytes {} retained\n", report->retained_bytes, flags.dry_run ? "would be" : "are");
    }
    if (folder->kind() == FolderKind::replica) std::print(flags.json ? stderr : stdout, "{}\n", servers_copy_notice);
    if (obstacle.empty() && limits->days != 0 && age > 2 * limits->days) {
        print_error(
            "anel prune: the oldest remaining message is {} days old, not {}. Only whole files are removed, and "
            "a long pause between two files counts as one day. To start a new file each day, run anel "
            "settings --output-seconds 1d\n",
            age, limits->days);
    }
    return obstacle.empty() ? exit_success : fail("prune", obstacle, exit_incomplete);
}

}  // namespace

Command prune_command() {
    auto flags = std::make_shared<PruneFlags>();
    Command command{"prune", "Delete the oldest rotated output files", [flags] { return run_prune(*flags); }};
    add_folder_argument(command, flags->folder);
    command.add("--retention-bytes", &flags->bytes, "Maximum size of the output and its index, such as 20G", "BYTES");
    command.add("--retention-days", &flags->days, "Keep the files from the last N days; a long pause counts as one day",
                "N");
    command.add("--dry-run", &flags->dry_run, "Show what would be deleted");
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "Safe while the ring runs. Deletes only whole rotated files that no named reader or incremental backup needs.\n"
        "Without a limit option, the ledger's own limits apply (see anel settings), and if the oldest files were\n"
        "deleted by hand, they no longer count as a gap.\n"
        "With a limit option, this is also the way to drop old files from a backup.\n"
        "Exit codes: 0 the folder is within the limits, 1 the folder still exceeds a limit (for example, because\n"
        "a reader is behind) or a file cannot be deleted, 2 usage error or no ledger.\n\n"
        "Example:\n"
        "  anel prune shared_data --retention-days 30 --dry-run";
    return command;
}

}  // namespace anel::command
