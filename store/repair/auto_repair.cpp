#include "store/repair/auto_repair.hpp"

#include <algorithm>
#include <format>
#include <optional>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/env.hpp"
#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/reader_names.hpp"
#include "store/repair/repair.hpp"

namespace anel {
namespace {

using enum FindingKind;

struct AutoPlan {
    std::string accident;
    std::uint64_t cut_at = UINT64_MAX;     ///< the output is cut off here, and then rewritten from the journal
    std::uint64_t save_from = UINT64_MAX;  ///< the output from here on is saved first
    bool adopts = false;
};

/// Returns null if nothing has happened to the output.
const char* accident_of(const VerifyReport& report) {
    if (report.has(ledger_copied)) return "the folder was copied";
    if (report.has(output_missing)) return "output.txt was deleted";
    if (report.has(output_replaced)) return "output.txt was replaced by another file";
    for (const auto& finding : report.findings) {
        if (!finding.is_fault) continue;
        const auto kind = finding.kind;
        if (kind == differs || kind == changed || kind == lost) return "output.txt was edited or shortened";
        if (kind == appended || kind == trailing) return "text was appended to output.txt";
    }
    return nullptr;
}

Result<bool> find_only_missing(const LedgerView& view) {
    const auto& identity = view.file.identity();
    if (view.folders.kind() != FolderKind::live || !same_file(view.file.present(), identity.file)) return false;
    auto opened = ANEL_TRY(OutputReader::open(view.folders));
    auto output = opened ? std::move(*opened) : ANEL_TRY(OutputReader::open_without_newest(view.folders));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(view, output));
    const auto size = ANEL_TRY(output.size());
    if (size < snapshot.journal_begin().output_end || size > ANEL_TRY(snapshot.end()).output_end) return false;
    const auto& newest = output.newest();
    bool is_missing =
        size == newest.base && (!output.has_newest() || !same_file(output.identity(), output_of(identity, newest)));
    bool is_edited = false;
    Bytes found;
    const auto compare = [&](std::string_view text, std::uint64_t offset, const OutputFile& file) -> Result<void> {
        if (file.number != newest.number) return {};
        found.resize(text.size());
        found.resize(ANEL_TRY(output.read(found, offset)));
        const auto state = classify_text(found, text);
        is_missing = is_missing || state == TextState::unwritten;
        is_edited = is_edited || state == TextState::foreign;
        return {};
    };
    const auto compare_round = [&](const JournalRound& round) {
        return compare(round.record.text, round.entry.output_offset, round.file);
    };
    ANEL_TRY(snapshot.walk_journal({.padding = compare, .round = compare_round}));
    return is_missing && !is_edited;
}

/// Returns why the repair must be left to an operator, or null.
/// @param only_adds  the repair adds only text that matches its checksums, which nobody who relies on the log can mind
Result<const char*> manual_repair_reason(const LedgerView& view, const VerifyReport& report, bool only_adds) {
    const auto& folders = view.folders;
    if (report.is_backup) return "it is a backup";
    if (folders.is_replicated()) return "it is a replica";
    if (report.has(lost, changed, unchecked, index_lost, incomplete, sessions, file_missing, file_extra))
        return "messages would be lost";
    if (only_adds) return nullptr;
    if (ANEL_TRY(keys_are_needed(folders))) return "it has keys";
    for (const auto* name : {last_backup_file, last_upload_file}) {
        if (ANEL_TRY(folders.anel.has(name))) return "it has a recorded backup";
    }
    if (!ANEL_TRY(list_readers(folders)).empty()) return "it has named readers";
    return nullptr;
}

Hint manual_repair(const VerifyReport& report, const std::filesystem::path& folder) {
    if (report.is_backup) return std::format("to use its messages, run anel restore {} NEW_FOLDER", folder.string());
    if (report.failure) return report.failure->hint;
    return report.needs_adoption() ? hints::adopt(folder) : hints::repair(folder);
}

/// Decides what to do, without changing anything.
/// @param otherwise  the objection to raise if there is no other, or null
Result<std::optional<AutoPlan>> plan_auto_repair(const LedgerView& view, const char* otherwise,
                                                 Accidents accidents = Accidents::all) {
    const bool only_adds = find_only_missing(view).value_or(false);
    if (accidents == Accidents::missing_text && !only_adds) return std::nullopt;
    auto output = ANEL_TRY(OutputReader::open(view.folders));
    auto nothing = ANEL_TRY(OutputReader::open_without_newest(view.folders));
    const auto found = ANEL_TRY(verify_ledger(view, output ? *output : nothing, VerifyScope::checksums));
    const auto* accident = accident_of(found);
    if (accident == nullptr && !found.failure) return std::nullopt;
    if (view.folders.is_closed()) return view.folders.refusal(Intent::run);
    // The verifier gives up on a file whose text has all moved, so ask whether the journal can do without that file.
    const auto report = found.failure ? ANEL_TRY(verify_ledger(view, nothing, VerifyScope::checksums)) : found;
    if (accident == nullptr || report.failure) return std::unexpected{*found.failure};
    if (const auto* objection = ANEL_TRY(manual_repair_reason(view, report, only_adds));
        objection != nullptr || otherwise != nullptr) {
        const auto hint = view.folders.suited(manual_repair(found, view.folders.path));
        return modified_externally(std::format("{}, and {} is not repaired automatically, because {}", accident,
                                               view.folders.path.string(), objection ? objection : otherwise),
                                   Hint::on_own_line(hint.text));
    }
    // Text that may be the ring's own is not cut off. Nodes blank what a power cut has left, and an adoption keeps the
    // rounds that were written while the folder was being copied.
    const bool has_more_rounds = report.has(trailing) && !report.has(differs) &&
                                 ANEL_TRY(output->has_torn_round_at(report.output_bytes, view.file.identity().format));
    const bool is_other_file = found.has(output_missing, output_replaced);
    AutoPlan plan{
        .accident = accident,
        .adopts = found.has(ledger_copied) || (is_other_file && (has_more_rounds || nothing.newest().number > 1))};
    const bool will_be_blanked = report.has(trailing) && !report.is_restored();
    if (will_be_blanked) plan.save_from = report.output_bytes;
    if (only_adds || has_more_rounds || will_be_blanked) return plan;
    const auto* first = report.find(differs);
    plan.cut_at = plan.save_from =
        std::max(nothing.newest().base, first != nullptr ? first->bytes.begin : report.output_bytes);
    return plan;
}

/// Leaves an output.txt that only lacks text. Returns the path of the copy of what was cut off, if there is one.
Result<std::optional<std::filesystem::path>> cut_output(const LedgerView& view, const AutoPlan& plan) {
    ANEL_TRY(OutputWriter::create(view.folders));
    auto output = ANEL_TRY(OutputWriter::reopen(view.folders));
    const auto size = ANEL_TRY(output.size());
    auto copy = ANEL_TRY(save_discarded_text(view.folders, output, {std::min(plan.save_from, size), size}));
    ANEL_TRY(output.cut_off(plan.cut_at));
    ANEL_TRY(output.make_durable(output.newest().base));
    // Make a new file the ledger's own. An adoption would do that too, but drop the journal that the next accident needs.
    auto identity = view.file.identity();
    if (!plan.adopts && output.newest().number == 1 && !same_file(output.identity(), identity.output)) {
        identity.output = output.identity();
        ANEL_TRY(LedgerFile::replace(view.folders, identity));
    }
    return copy;
}

}  // namespace

Result<bool> needs_auto_repair(const std::filesystem::path& folder) {
    auto folders = ANEL_TRY(DataFolder::open(folder, Intent::inspect));
    const auto file = ANEL_TRY(LedgerFile::open(folders, false));
    if (!file) return false;
    ANEL_TRY(check_inner_folders(folders));
    const auto boot = ANEL_TRY(this_boot());
    return ANEL_TRY(plan_auto_repair({folders, *file, boot}, nullptr)).has_value();
}

Result<std::string> auto_repair(const std::filesystem::path& folder, Accidents accidents) {
    // Lock the folder only if there is work, because the lock keeps nodes from starting.
    if (accidents == Accidents::all ? !ANEL_TRY(needs_auto_repair(folder)) : !lacks_only_text(folder)) return "";
    std::optional<AutoPlan> plan;
    std::optional<std::filesystem::path> copy;
    {
        auto folders = ANEL_TRY(DataFolder::open(folder, Intent::fill));
        ANEL_TRY(check_inner_folders(folders));
        const auto file = ANEL_TRY(LedgerFile::open(folders, true));
        if (!file) return "";
        const bool has_exclusive_locks =
            take_exclusive_folder_lock(folders.data, folders) && take_exclusive_folder_lock(file->handle(), folders);
        if (!has_exclusive_locks && accidents == Accidents::missing_text)
            return failure(ErrorCode::try_again, "other nodes are using it");
        const auto boot = ANEL_TRY(this_boot());
        const LedgerView view{folders, *file, boot};
        plan = ANEL_TRY(plan_auto_repair(view, has_exclusive_locks ? nullptr : "other nodes are using it", accidents));
        if (!plan) return "";
        copy = ANEL_TRY(cut_output(view, *plan));
    }
    const RepairOptions options{.folder = folder, .mode = plan->adopts ? RepairMode::adopt : RepairMode::rewrite};
    auto report = ANEL_TRY(repair(options));
    if (!report.leaves_usable_folder()) return modified_externally(describe(report, options).back());
    if (copy) report.saved_text.push_back(copy->string());
    auto line = plan->accident + "; it has been repaired, and no message was lost";
    for (const auto& path : report.saved_text) line += ". The text that was removed is saved in " + path;
    return line;
}

bool lacks_only_text(const std::filesystem::path& folder) {
    const auto ledger = open_to_read(folder, MissingOutput::allow);
    return ledger && find_only_missing(ledger->view()).value_or(false);
}

TextHealer::TextHealer(std::filesystem::path folder) : folder_{std::move(folder)} {
    const auto note_truncation = [&]() -> Result<void> {
        auto ledger = ANEL_TRY(open_to_read(folder_));
        const std::uint64_t certain = ledger.mark.value_or(CheckpointMark{}).output_end;
        const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
        const auto last = ANEL_TRY(snapshot.last_entry());
        const auto size = ANEL_TRY(snapshot.output().size());
        if (!last) return {};
        // A node that has crashed may not have written the last round.
        const auto written = RegisterFiles::all_have_left(folder_) ? last->output_end() : last->output_offset;
        if (size >= written || size < certain || snapshot.is_after_reboot() || !lacks_only_text(folder_)) return {};
        return snapshot.folders().data.open_or_create(healed_name).and_then(record_repair);
    };
    static_cast<void>(note_truncation());  // the node reports any error itself
    healed_before_ = last_healed();
}

Result<void> TextHealer::record_repair(const File& record) {
    return record.write_durably(as_bytes(std::format("{}\n", seconds_now().time_since_epoch().count())), 0,
                                "healed.write");
}

std::int64_t TextHealer::last_healed() const {
    const auto folder = Folder::open(folder_).value_or(Folder{});
    return folder.valid() && folder.size_of(healed_name) > 0
               ? folder.times_of(healed_name).value_or(FileTimes{}).modified_ns
               : 0;
}

// The file that records a repair is also the lock for one. A node whose start has failed because of that repair therefore
// finds either the lock, or a newer record.
Result<bool> TextHealer::heal(bool saw_lack) const {
    using namespace std::chrono_literals;
    const auto folder = Folder::open(folder_);
    if (!folder || (!saw_lack && !folder->find(healed_name) && !lacks_only_text(folder_))) return false;
    const auto record = folder->open_or_create(healed_name);
    if (!record) return false;
    while (record->lock(LockKind::exclusive) == Lock::busy) env().sleep(50ms);
    if (last_healed() != healed_before_ && !lacks_only_text(folder_)) return true;

    const auto begun = env().now();
    for (bool has_waited = false, has_warned = false;; has_waited = true, env().sleep(200ms)) {
        auto done = auto_repair(folder_, Accidents::missing_text);
        if (done && done->empty() && !saw_lack && !has_waited) return false;
        if (done) break;
        // A node that has just started may have taken its lock between two steps.
        const auto code = done.error().code;
        const bool is_in_use = code == ErrorCode::try_again ||
                               (code == ErrorCode::folder_unusable && lacks_only_text(folder_) &&
                                DataFolder::open(folder_, Intent::run) && !DataFolder::open(folder_, Intent::repair));
        // Other damage prevents a repair, but the recovery of a starting node may do. If not, that node comes here again.
        if (!is_in_use)
            return saw_lack && code == ErrorCode::modified_externally ? Result<bool>{true} : forward_error(done);
        if (env().now() - begun > 10s && !std::exchange(has_warned, true))
            log_warning(
                "output.txt lacks text, which is written again once all nodes have stopped: resume or stop any frozen "
                "node");
    }
    static_cast<void>(record_repair(*record));  // a full disk must not stop a ring that can go on
    return true;
}

}  // namespace anel
