// `anel settings`: shows and changes how a ledger rotates, retains and compresses its output.
#include <format>
#include <memory>
#include <print>

#include "common/files/io/file_lock.hpp"
#include "common/os/clock.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/servers_copy.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "programs/shared/settings/settings_json.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/retention/prune.hpp"

namespace anel::command {
namespace {

struct SettingsFlags {
    std::string folder;
    Values values;
    bool yes = false;
    bool json = false;
};

struct SettingsChange {
    OutputFormat format = OutputFormat::classic;
    OutputSettings before{};
    OutputSettings after{};  ///< equals `before` if nothing was stored
    DueText due{};           ///< the most data that lowered retention limits could delete now
    bool is_replica = false;
    bool is_running = false;  ///< a node runs on this folder
    bool has_readers = false;
    bool needs_yes = false;  ///< set if the change was not stored because it requires --yes

    [[nodiscard]] bool changes_rotation() const { return after.rotation_in_force() != before.rotation_in_force(); }
    [[nodiscard]] bool needs_restart() const { return changes_rotation() && is_replica; }
};

bool is_lower(std::uint64_t limit, std::uint64_t before) { return limit != 0 && (before == 0 || limit < before); }

/// Whether the new settings could delete files that the old settings would keep.
bool retains_less(const OutputSettings& wanted, const OutputSettings& old) {
    const bool stops_compressing = old.compress != Compress::off && wanted.compress == Compress::off;
    return is_lower(wanted.retention.bytes, old.retention.bytes) ||
           is_lower(wanted.retention.days, old.retention.days) || (stops_compressing && wanted.retention.bytes != 0);
}

std::string text_of(const DueText& due) {
    const auto adopted = std::format(" and {} of adopted text", plural(due.unnumbered_bytes, "byte"));
    return std::format("up to {}{}", plural(due.messages, "message"), due.unnumbered_bytes > 0 ? adopted : "");
}

Result<SettingsChange> change_settings(const SettingsFlags& flags) {
    const auto folders =
        ANEL_TRY(DataFolder::open(flags.folder, flags.values.empty() ? Intent::read : Intent::configure));
    const auto ledger = ANEL_TRY(open_ledger(folders));
    const auto lock = flags.values.empty() ? File{} : ANEL_TRY(lock_out_other_writers(folders.anel));
    SettingsChange change{.format = ledger.file.identity().format, .is_replica = folders.is_replicated()};
    change.after = change.before = ANEL_TRY(read_settings(folders));
    const auto wanted = ANEL_TRY(with_values(change.before, {"flag", flags.values}));
    if (retains_less(wanted, change.before)) {
        change.due = ANEL_TRY(count_due(flags.folder, wanted.retention, moment_now().wall_us));
    }
    change.is_running = RegisterFiles::has_node(flags.folder);
    change.has_readers = change.due.any() && !list_readers(folders).value_or(std::vector<ReaderName>{}).empty();
    change.needs_yes = change.due.any() && !flags.yes;
    if (wanted == change.before || change.needs_yes) return change;
    change.after = wanted;
    if (change.due.any() && wanted.retention.bytes != 0) {
        ANEL_TRY(allow_removal(folders, change.due.last_file, wanted.retention.bytes));
    }
    if (change.needs_restart()) ANEL_TRY(unshared_rotation(folders).put());
    ANEL_TRY(replace_settings(folders, wanted));
    return change;
}

/// Says what the new limits remove, and when. Only running nodes remove files, and only rotated ones.
void print_removal(const SettingsChange& change, const std::string& folder) {
    if (const auto rotated = change.due.rotated(); rotated.any()) {
        if (change.is_running) std::print("retention will now remove {}\n", text_of(rotated));
        else
            std::print("retention will remove {} when a node starts; to free the space now, run anel prune {}\n",
                       text_of(rotated), folder);
    }
    if (const auto unrotated = change.due.unrotated(); unrotated.any()) {
        std::print(
            "output.txt alone exceeds the limit, so retention will remove all of it ({}) after its next rotation; to "
            "free the space now, {}run anel rotate {}\n",
            text_of(unrotated), change.is_running ? "" : "start a node and ", folder);
    }
    if (change.has_readers)
        std::print("a file is kept until all named readers have read it; see anel reader list {}\n", folder);
    if (is_lower(change.after.retention.days, change.before.retention.days))
        std::print(
            "the age of a file counts from its rotation, so the age limit removes nothing from output.txt yet\n");
}

void print_change(const SettingsChange& change, const std::string& folder) {
    const bool is_changed = change.after != change.before;
    if (is_changed) std::print("before: {}\n", summary_of(change.format, change.before));
    std::print("output: {}\n", summary_of(change.format, change.after));
    if (!is_changed) return;
    print_removal(change, folder);
    if (const auto limit = change.after.retention.bytes;
        limit != 0 && change.after.rotation_in_force().bytes > limit / 2) {
        std::print(
            "only whole files are removed, so the retained output may be far below the limit; lower --output-bytes\n");
    }
    if (change.is_replica) std::print("retention and compression apply to this machine's folder only\n");
    if (!change.needs_restart()) return;
    std::print("restart the nodes one by one, starting with this folder's node, so that they use the new rotation\n");
}

int run(SettingsFlags flags) {
    if (flags.folder.empty() && flags.values.empty()) flags.folder = default_data_folder();
    const auto folder = folder_to_change("settings", flags.folder);
    if (!folder) return fail("settings", folder.error());
    flags.folder = *folder;
    const auto change = change_settings(flags);
    if (!change) return fail("settings", change.error());
    print_notice("settings", flags.folder);
    if (flags.json) {
        auto json = settings_json<nlohmann::json>(change->format, change->after);
        json["changed"] = change->after != change->before;
        json["messages_due"] = change->due.messages;
        json["adopted_bytes_due"] = change->due.unnumbered_bytes;
        json["needs_rotation"] = change->due.unrotated().any();
        json["needs_restart"] = change->needs_restart();
        print_json(json);
    } else {
        print_change(*change, flags.folder);
    }
    if (change->is_replica && (change->after.retention.any() || change->due.any()))
        std::print(flags.json ? stderr : stdout, "{}\n", servers_copy_notice);
    if (!change->needs_yes) return exit_success;
    return fail(
        "settings",
        std::format(
            "nothing was changed, because these limits would remove {}{}; to confirm, add --yes", text_of(change->due),
            change->due.unrotated().any() ? ", including all of output.txt after its next rotation (anel rotate)" : ""),
        exit_incomplete);
}

}  // namespace

Command settings_command() {
    auto flags = std::make_shared<SettingsFlags>();
    Command command{"settings", "Show or change rotation, retention and compression", [flags] { return run(*flags); }};
    add_folder_argument(command, flags->folder);
    for (const auto& setting : setting_table()) {
        if (setting.scope != Setting::Scope::ledger) continue;
        const std::function<void(const std::string&)> take = [flags, &setting](const std::string& value) {
            flags->values[setting.name] = value;
        };
        command.add(flag_of(setting.name), take, setting.help, "VALUE").values = setting.allowed;
    }
    command.add("--yes", &flags->yes, "Apply the limits even if that deletes existing messages");
    command.add("--json", &flags->json, "Print the current settings as JSON");
    command.footer =
        "These settings are stored in the ledger and apply to all nodes. Running nodes apply them without a restart.\n"
        "On several machines, changing the rotation requires a restart. The format cannot be changed.\n"
        "Exit codes: 0 success, 1 not changed: --yes is missing, or the file cannot be written, 2 usage error or\n"
        "no ledger.\n\n"
        "Example:\n"
        "  anel settings shared_data --retention-bytes 20G --retention-days 30d --compress zstd";
    return command;
}

}  // namespace anel::command
