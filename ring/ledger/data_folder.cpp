#include "ring/ledger/data_folder.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <format>
#include <utility>

#include "common/base/format_version.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/folder_version.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/escape.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/marker.hpp"

namespace anel {
namespace {

enum class Locks : std::uint8_t { none, shared, exclusive };
enum class Needs : std::uint8_t {
    any,
    fit,  ///< see check_fit_for_node()
};
enum class Answer : std::uint8_t {
    no,
    yes,
    note,   ///< yes, with a notice
    alone,  ///< yes, with the exclusive lock, because a restore or an upload copies a backup file by file
    some,  ///< only an empty folder without the remains of a ledger, or an interrupted backup, which may be the last copy
};
struct Rule {
    Intent intent;
    Locks lock;
    Needs needs;
    std::array<Answer, std::to_underlying(FolderKind::earlier) + 1> answers;
};

constexpr auto rules = [] {
    using enum Intent;
    using enum Locks;
    using enum Needs;
    using enum Answer;
    // The commands refuse two more cases: `migrate` a moved folder unless it resumes, and `reset` a replica with messages.
    // clang-format off
    return std::to_array<Rule>({
        //                           empty live replica backup moved  unfinished mirror excerpt earlier
        {enter,     none,      any, {yes,  yes, yes,    yes,   yes,   yes,       yes,   yes,    yes}},
        {inspect,   none,      any, {yes,  yes, yes,    yes,   yes,   yes,       yes,   yes,    yes}},
        {fill,      none,      fit, {yes,  yes, yes,    yes,   yes,   yes,       no,    yes,    yes}},
        {read,      none,      any, {yes,  yes, yes,    yes,   note,  note,      no,    yes,    no}},
        {commit,    none,      any, {no,   yes, yes,    no,    note,  no,        no,    no,     no}},
        {back_up,   none,      any, {no,   yes, yes,    yes,   note,  no,        no,    no,     no}},
        {update,    none,      any, {yes,  yes, no,     yes,   no,    some,      yes,   yes,    no}},
        {restore,   shared,    any, {no,   no,  no,     yes,   yes,   yes,       no,    no,     yes}},
        {migrate,   exclusive, any, {no,   yes, yes,    yes,   yes,   no,        no,    no,     no}},
        {run,       shared,    fit, {some, yes, no,     no,    no,    no,        no,    no,     no}},
        {replicate, shared,    fit, {some, yes, yes,    no,    no,    no,        no,    no,     no}},
        {add_key,   shared,    fit, {some, yes, yes,    no,    no,    no,        no,    no,     no}},
        {configure, shared,    any, {some, yes, yes,    no,    no,    no,        no,    no,     no}},
        {prune,     shared,    any, {no,   yes, yes,    alone, alone, no,        no,    no,     no}},
        {erase,     shared,    any, {no,   yes, no,     no,    no,    no,        no,    no,     no}},
        {heal,      shared,    fit, {yes,  yes, yes,    yes,   note,  some,      no,    yes,    no}},
        {repair,    exclusive, fit, {yes,  yes, yes,    yes,   note,  some,      no,    yes,    no}},
        {adopt,     exclusive, fit, {yes,  yes, no,     yes,   yes,   some,      no,    yes,    yes}},
        {salvage,   exclusive, fit, {yes,  yes, yes,    yes,   yes,   yes,       no,    yes,    yes}},
        {replace,   exclusive, fit, {yes,  yes, no,     no,    no,    yes,       no,    no,     no}},
        {reset,     exclusive, fit, {yes,  yes, yes,    yes,   yes,   yes,       no,    yes,    yes}},
    });
    // clang-format on
}();
static_assert(std::ranges::is_sorted(rules, {}, &Rule::intent) &&
              rules.size() == std::to_underlying(Intent::reset) + 1);

const Rule& rule_of(Intent intent) { return rules.at(std::to_underlying(intent)); }
Answer answer_to(Intent intent, FolderKind kind) { return rule_of(intent).answers.at(std::to_underlying(kind)); }

// The markers. All are in `.anel`, except the first.
constexpr const char* unfinished_marker = ".unfinished";
constexpr const char* moved_marker = "moved";
constexpr const char* replica_marker = "replica";
constexpr const char* newcomer_marker = "newcomer";
constexpr const char* founder_marker = "founder";

std::string_view text_of(Filler filler) {
    constexpr std::array texts{"backup\n", "restore\n", "", "replacement\n"};
    return texts.at(std::to_underlying(filler));
}

std::unexpected<Error> cannot_open(const Folders& folders, const Error& error, Needs needs) {
    const auto name = folders.path.string();
    if (needs == Needs::any) return unusable(std::format("cannot open folder {}: {}", name, reason_of(error)));
    switch (error.error_number) {
        case ENOENT:
            return unusable(std::format("data folder {} is missing: create it, or specify another folder", name));
        case ENOTDIR: return unusable(std::format("data folder {} is not a folder", name), "specify a folder instead");
        case EACCES: return explain(folders, {}, EACCES);
        default:
            return unusable(std::format("cannot open data folder {}: {}", name, reason_of(error)),
                            "check its path and its disk");
    }
}

Result<void> take_lock(const Folders& folders, Locks lock, Run run) {
    if (lock == Locks::shared) return share_folder_lock(folders.data, folders);
    return lock == Locks::exclusive && run == Run::real ? take_exclusive_folder_lock(folders.data, folders)
                                                        : Result<void>{};
}

/// A folder that has lost only its ledger is no excerpt.
bool has_only_rotated_files(const Folder& data) {
    const auto names = data.names().value_or(std::vector<std::string>{});
    const auto is_of_ledger = [](const auto& name) { return name == output_name || name.starts_with(ledger_folder); };
    return std::ranges::none_of(names, is_of_ledger) && std::ranges::any_of(names, is_rotated_name);
}

std::unexpected<Error> refuse_replica(const std::string& name, Intent intent) {
    const auto belongs = name + " belongs to a ring on several machines";
    if (intent == Intent::erase) {
        return unusable(
            "a ring on NATS cannot erase, because its stream allows no deletion",
            std::format(
                "stop all nodes, and run: anel backup {} COPY; anel restore COPY SINGLE. Start a node on "
                "SINGLE, erase there with --also COPY, and stop it. Then run anel migrate SINGLE with a new folder for "
                "each machine, and use a new name in ANEL_LEDGER. Finally, delete the old stream and "
                "folders, and COPY",
                shell_word(name)));
    }
    if (intent == Intent::adopt) {
        return unusable(std::format(
            "{}, so adopting it would give new messages sequence numbers that are already in use: {}. For a standalone "
            "ring, make a copy of it with anel backup, and adopt the copy",
            belongs, hints::start_on_backup));
    }
    if (intent == Intent::reset) {
        return unusable(belongs + ", and its ledger is on the NATS servers",
                        "to replace only this replica, give its node another folder or volume. To start over, give all "
                        "nodes empty folders and change the name at the end of ANEL_LEDGER");
    }
    return unusable(belongs,
                    "set ANEL_LEDGER. For a standalone ring, make a copy with anel backup, and run anel repair --adopt "
                    "on the copy");
}

std::unexpected<Error> refuse_backup(const std::string& name, Intent intent) {
    const auto cause = name + " is a backup";
    if (intent == Intent::erase) return unusable(cause, "specify its data folder, and add --also " + shell_word(name));
    if (intent == Intent::run || intent == Intent::replicate)
        return modified_externally(cause,
                                   hints::adopt(name, "to keep it, use anel restore; to continue with this copy, "));
    return unusable(cause + ", so its keys, settings and named readers cannot be changed",
                    "specify the data folder, or restore the backup first");
}

}  // namespace

Result<DataFolder> DataFolder::open(const std::filesystem::path& path, Intent intent, Run run) {
    const auto& rule = rule_of(intent);
    ANEL_TRY(enter_data_folder(path));
    DataFolder folder;
    folder.path = path;
    auto data = Folder::open(path);
    if (!data) return cannot_open(folder, data.error(), rule.needs);
    folder.data = std::move(*data);
    if (rule.needs == Needs::fit) ANEL_TRY(check_fit_for_node(folder, run == Run::real));

    // The kind must be found under the lock. But a refusal comes before a conflict, because waiting would not help.
    auto locked = take_lock(folder, rule.lock, run);
    if (std::ranges::contains(std::array{Intent::enter, Intent::fill, Intent::update, Intent::replace, Intent::reset},
                              intent)) {
        std::ignore = folder.find_kind(ledger_folder);  // `.anel` may be anything, and belong to anybody
    } else if (const auto loaded = folder.reload(); !loaded) {
        return explain(folder, loaded.error(), rule.needs == Needs::fit ? loaded.error().error_number : 0);
    }
    if (intent == Intent::enter || intent == Intent::inspect) return folder;
    if (auto version = check_folder_version(folder); !version && !old_format_of(folder)) return forward_error(version);
    ANEL_TRY(folder.allows(intent));
    if (locked && answer_to(intent, folder.kind_) == Answer::alone) locked = take_lock(folder, Locks::exclusive, run);
    if (!locked && folder.kind_ == FolderKind::backup)
        return unusable(path.string() + " is being updated, restored or uploaded", "try again when that has finished");
    ANEL_TRY(std::move(locked));
    return folder;
}

Result<void> DataFolder::reload() {
    ANEL_TRY(open_inner_folders(*this));
    return find_kind(ledger_folder);
}

Result<void> DataFolder::make_ledger_folders(const char* name) {
    anel = ANEL_TRY(make_folder(*this, data, name));
    journal = ANEL_TRY(make_folder(*this, anel, "journal"));
    checkpoint = ANEL_TRY(make_folder(*this, anel, "checkpoint"));
    return find_kind(name);
}

/// Looks for the ledger first. The markers of a new replica or copy are created before it, so none of them is missed.
Result<void> DataFolder::find_kind(const char* ledger_name) {
    using enum FolderKind;
    const auto has = [&](const char* name) { return data.has(std::format("{}/{}", ledger_name, name)); };
    has_ledger_ = ANEL_TRY(has("ledger"));
    is_replicated_ = ANEL_TRY(has(replica_marker));
    has_backup_files_ = ANEL_TRY(has(backup_contents_name));
    // `.anel` is missing for a moment while an update replaces it.
    if (!has_ledger_ && !ANEL_TRY(data.has(ledger_name)))
        has_backup_files_ = data.find(std::format("{}/{}", unfinished_ledger, backup_contents_name)).has_value();

    if (ANEL_TRY(data.has(unfinished_marker))) kind_ = unfinished;
    else if (has_ledger_ && old_format_of(*this, ledger_name)) kind_ = earlier;
    else if (ANEL_TRY(has(moved_marker))) kind_ = moved;
    else if (is_replicated_) kind_ = replica;
    else if (has_backup_files_) kind_ = backup;
    else if (has_ledger_) kind_ = live;
    else if (ANEL_TRY(data.has(mirror_state_name))) kind_ = mirror;
    else kind_ = has_only_rotated_files(data) ? excerpt : empty;
    return {};
}

Result<void> DataFolder::allows(Intent intent) const {
    const auto answer = answer_to(intent, kind_);
    if (answer == Answer::some && kind_ == FolderKind::empty) return check_no_remains(*this);
    if (answer == Answer::no || (answer == Answer::some && !ANEL_TRY(is_filled_by(Filler::backup))) ||
        (intent == Intent::restore && !has_backup_files_))
        return refusal(intent);
    const bool is_moved_backup = kind_ == FolderKind::moved && has_backup_files_;
    if (is_moved_backup && answer_to(intent, FolderKind::backup) == Answer::no) return refuse_backup(path, intent);
    return {};
}

std::unexpected<Error> DataFolder::refusal(Intent intent) const {
    const auto name = path.string();
    if (intent == Intent::restore && kind_ == FolderKind::replica)
        return unusable(name + " is a replica, not a backup", "make a backup of it with anel backup");
    if (intent == Intent::restore && kind_ != FolderKind::earlier && kind_ != FolderKind::mirror) {
        return unusable(name + " is not a finished backup (.anel/backup is missing)",
                        "if it is a plain copy of a data folder, use anel repair --adopt instead");
    }
    if (intent == Intent::update && kind_ != FolderKind::earlier)
        return unusable(name + " is not empty, and is not a backup that can be updated", "specify a new folder");
    if (intent == Intent::replace) {
        constexpr auto move_it = "move it aside, or specify a new folder";
        if (kind_ == FolderKind::backup)
            return unusable(name + " is a backup, not a data folder",
                            "name the backup first, and then the data folder");
        if (kind_ == FolderKind::replica)
            return unusable(name + " is not empty, and belongs to a ring on several machines", move_it);
        if (kind_ != FolderKind::mirror)
            return unusable(name + " is not empty, and is not the data folder of a current ring", move_it);
    }
    switch (kind_) {
        case FolderKind::replica: return refuse_replica(name, intent);
        case FolderKind::backup: return refuse_backup(name, intent);
        case FolderKind::moved:
            return unusable(
                std::format("the ledger in {} was moved by anel migrate, which made a copy for each node", name),
                std::format("use the copies instead. To undo the migration and discard everything acked since, stop "
                            "their nodes and run anel repair --adopt {}",
                            shell_word(name)));
        case FolderKind::unfinished: return unusable(notice(Intent::read), "wait for that command, or run it again");
        case FolderKind::mirror:
            if (rule_of(intent).needs == Needs::fit) {
                return unusable(name + " is the target of anel mirror, not a data folder",
                                std::format("specify another folder, or stop the mirror and remove {}/{}", name,
                                            mirror_state_name));
            }
            return unusable(
                std::format("there is no ledger in {}, only the text that anel mirror has copied", name),
                "specify the data folder instead (with Compose: docker compose exec cluster_sync_1 anel ..., which "
                "needs no folder argument)");
        case FolderKind::earlier:
            return older_format(
                name, has_backup_files_ && old_format_of(*this).value_or(OldFormat{}).has_current_layout
                          ? std::format("run anel restore {} NEW_FOLDER, and back up into another folder", name)
                          : hints::adopt(path).text);
        case FolderKind::excerpt:
            if (intent == Intent::run || intent == Intent::replicate) {
                if (auto checked = check_no_rotated_files(*this); !checked) return forward_error(checked);
            }
            break;
        case FolderKind::empty:
        case FolderKind::live: break;
    }
    return ledger_is_missing(*this);
}

std::string DataFolder::notice(Intent intent) const {
    const auto answer = answer_to(intent, kind_);
    if (!is_closed() || answer == Answer::yes || answer == Answer::no) return {};
    if (kind_ == FolderKind::unfinished)
        return path.string() + " is an incomplete copy because a backup, restore or migration has not finished";
    return std::format(
        "the ledger in {} was moved by anel migrate and ends here; later messages are in the migrated folders",
        path.string());
}

Hint DataFolder::suited(Hint hint) const {
    return kind_ == FolderKind::replica && !hint.for_replica.empty() ? Hint{std::move(hint.for_replica)} : hint;
}

Result<void> DataFolder::begin_filling(Filler filler) const {
    return Marker{data, unfinished_marker}.put(text_of(filler));
}

Result<File> DataFolder::lock_filling() const {
    auto marker = ANEL_TRY(data.open_file(unfinished_marker));
    if (marker.valid() && marker.lock(LockKind::exclusive) == Lock::busy)
        return unusable(path.string() + " is specified twice, or another command is writing to it");
    return marker;
}

Result<bool> DataFolder::is_filled_by(Filler filler) const {
    return Marker{data, unfinished_marker}.has_text(text_of(filler));
}

Result<void> DataFolder::finish_filling() const { return Marker{data, unfinished_marker}.remove(); }

bool DataFolder::marks_filling(std::string_view name) { return name == unfinished_marker; }

Result<void> DataFolder::join_log(Role role) const {
    const Marker newcomer{anel, newcomer_marker};
    const Marker founder{anel, founder_marker};
    ANEL_TRY(Marker(anel, replica_marker).put());
    if (role != Role::member) ANEL_TRY(newcomer.put());
    ANEL_TRY(role == Role::founder ? founder.put() : founder.remove());
    return role == Role::member ? newcomer.remove() : Result<void>{};
}

Result<DataFolder::Role> DataFolder::role() const {
    if (ANEL_TRY(Marker(anel, founder_marker).exists())) return Role::founder;
    return ANEL_TRY(Marker(anel, newcomer_marker).exists()) ? Role::newcomer : Role::member;
}

Result<void> DataFolder::close(std::string_view copies) const { return Marker{anel, moved_marker}.put(copies); }

Result<bool> DataFolder::was_moved_to(std::string_view copies) const {
    return Marker{anel, moved_marker}.has_text(copies);
}

bool DataFolder::was_moved(const std::filesystem::path& path) {
    return find_file(path / ledger_folder / moved_marker).has_value();
}

}  // namespace anel
