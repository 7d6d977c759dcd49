#include "store/retention/folder_health.hpp"

#include <format>

#include "common/os/clock.hpp"
#include "common/os/log.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/backup_failures.hpp"

namespace anel {
namespace {

constexpr std::chrono::seconds check_messages_every{5};
/// A little less than the time between two regular scans, so that none of them skips the check.
constexpr std::chrono::milliseconds check_output_every{900};
constexpr std::size_t damaged_messages_max = 16;

bool is_signer(const ReaderName& reader) { return reader.name.starts_with(signer_name_prefix); }

/// Returns the first of these rounds whose text does not match its checksum.
Result<std::optional<IndexEntry>> first_changed(DurableRounds& rounds, Round from, Round to) {
    const auto& output = rounds.output();
    ReadAhead ahead;
    while (const auto entry = ANEL_TRY(rounds.first_intact(from, to))) {
        const ByteRange text{entry->output_offset, entry->output_end()};
        if (ANEL_TRY(crc_of_text(ahead, output.text(), text)) != entry->text_crc && !ANEL_TRY(output.is_removed(text)))
            return entry;
        from = entry->round.next();
    }
    return std::nullopt;
}

}  // namespace

std::string OutputCheck::run() {
    const auto changed_at = change_time(Folder::open(ledger_.folder).value_or(Folder{}), output_name);
    if (rounds_ && rounds_->is_stale()) rounds_.reset();  // also in an idle ring, which would keep deleted files open
    if (!gate_.opens(changed_at, std::chrono::steady_clock::now()) && fault_.empty()) return {};
    auto fault = find_fault();
    if (fault && fault->empty()) rounds_->close_files();
    else rounds_.reset();  // the next run confirms a fault on its own
    // Other errors are not about output.txt, and the node or its readers report them.
    if (!fault) fault = fault.error().code == ErrorCode::modified_externally ? fault.error().message() : "";
    return std::exchange(fault_, *fault) == *fault ? fault_ : "";
}

Result<std::string> OutputCheck::find_fault() {
    auto opened = ANEL_TRY(open_to_read(ledger_));
    ANEL_TRY(check_files(opened.folders, opened.file, opened.output));
    if (!rounds_ || rounds_->output().identity() != opened.output.identity()) rounds_.emplace(std::move(opened));
    auto& rounds = *rounds_;
    const auto& output = rounds.output();
    ANEL_TRY(rounds.refresh(Evidence::counters));
    const Round last = rounds.last_round();
    if (changed_) changed_ = ANEL_TRY(first_changed(rounds, changed_->round, std::min(changed_->round, last)));
    if (const auto newest = changed_ ? std::nullopt : ANEL_TRY(rounds.first_intact(last, last))) {
        const auto is_near_end = [&](const IndexEntry& entry) {
            return entry.output_end() + OutputReader::tail_bytes > newest->output_end();
        };
        const Round first = ANEL_TRY(first_round_that(rounds, {output.newest().base_round + 1}, last, is_near_end));
        changed_ = ANEL_TRY(first_changed(rounds, first, last));
    }
    if (!changed_) return std::string{};
    return std::format("another program has changed or truncated {} at sequence {}: run anel verify {}",
                       output.name_of(rounds.file_of(changed_->round)), changed_->first.value, ledger_.folder.string());
}

Result<void> FolderHealth::inspect(const Folders& folders, Inventory& inventory, FolderReport& report) {
    using enum WarningCode;
    const auto wall_time = seconds_now();
    report.backup_age = age_of_backup(folders.anel, last_backup_file, wall_time);
    report.audit_age = age_of_backup(folders.anel, last_audit_file, wall_time);
    report.upload_age = age_of_backup(folders.anel, last_upload_file, wall_time);
    report.settings = ANEL_TRY(read_settings(folders));
    report.readers = ANEL_TRY(list_readers(folders));
    if (steady_now() >= check_messages_at_) {
        check_messages(report.readers);
        check_messages_at_ = steady_now() + check_messages_every;
    }
    if (steady_now() >= check_output_at_) {
        output_fault_ = output_check_.run();
        check_output_at_ = steady_now() + check_output_every;
    }

    for (const auto& text : check_settings_(report.settings)) report.warn(settings, text);
    if (!output_fault_.empty()) report.warn(output_changed, output_fault_);
    if (const auto age = age_of_backup(folders.data, healed_name, wall_time); age && *age < std::chrono::days{1}) {
        report.warn(
            output_healed,
            std::format(
                "output.txt was truncated, moved or deleted, and has been written again from the journal; no message "
                "was lost. Only the ring may change it: keep logrotate away from it, and remove messages with anel "
                "erase. This warning ends after a day, or with rm {}",
                (folders.path / healed_name).string()));
    }
    for (const auto& text : ANEL_TRY(list_backup_failures(folders))) report.warn(backup_failed, text);
    report.warnings.append_range(message_warnings_);
    if (const auto file = inventory.find_missing(folders); file != 0) {
        report.warn(damaged,
                    std::format("{} is missing, although older and newer files exist: run anel repair {} --from BACKUP",
                                rotated_name(file), ledger_.folder.string()));
    }
    if (const auto file = inventory.find_missing_oldest(folders); file != 0) {
        report.warn(damaged,
                    std::format("{}{}: {}", rotated_name(file), missing_oldest, missing_oldest_hint(ledger_.folder)));
    }
    if (report.upload_age && folders.anel.find("offsite-damaged"))
        report.warn(damaged,
                    "the off-site repository has failed its check, so it may not be restorable: run restic check");
    if (report.disk.is_low()) {
        report.warn(
            disk_low,
            std::format(
                "the disk of {} has less than {} MiB left: free some space, or limit the output with anel settings",
                ledger_.folder.string(), (report.disk.reserve() + (1U << 20U) - 1) >> 20U));
    }
    return {};
}

void FolderHealth::check_messages(const std::vector<ReaderName>& readers) {
    const Sequence damaged{damaged_.exchange(0)};
    if (damaged.value != 0 && damage_.size() < damaged_messages_max) damage_.try_emplace(damaged);
    if (damage_.empty() && std::ranges::none_of(readers, is_signer)) return message_warnings_.clear();
    FolderReader messages{ledger_};
    if (!messages.refresh()) return;

    const auto before = std::exchange(behind_, {});
    message_warnings_.clear();
    for (const auto& reader : readers) {
        if (!is_signer(reader) || reader.committed_to >= messages.end()) continue;
        behind_.emplace(reader.name, reader.committed_to);
        if (!before.contains({reader.name, reader.committed_to})) continue;
        message_warnings_.emplace_back(
            WarningCode::signer_stalled,
            std::format("the reader {} has stopped or is slow, so messages after {} are not signed yet: restart anel "
                        "sign. If you sign rarely on purpose, remove this reader and choose a name that does not begin "
                        "with 'signer', which turns off this warning",
                        reader.name, reader.committed_to.value));
    }

    for (auto& [sequence, why] : damage_) {
        const auto read = messages.read({.sequence = {sequence.value - 1}}, 1);
        why = !read && read.error().fault == ReadFault::damaged ? read.error().text : "";
    }
    std::erase_if(damage_, [](const auto& one) { return one.second.empty(); });
    if (!damage_.empty())
        message_warnings_.emplace_back(WarningCode::damaged, "a reader found damaged data: " + damage_.begin()->second);
}

void FolderHealth::publish(FolderReport report) {
    std::ranges::stable_sort(report.warnings, {}, &Warning::code);
    const auto before = last_report().warnings;
    for (const auto& warning : report.warnings) {
        if (std::ranges::contains(before, warning)) continue;
        if (warning.code != WarningCode::retention_blocked || blocked_limit_.may_log(steady_now()))
            log_warning("{}", warning.text);
    }
    published_.update([&](FolderReport& published) { std::swap(published, report); });
}

}  // namespace anel
