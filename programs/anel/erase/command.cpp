// `anel erase`: checks the request, says what it selects, erases that in the folder and its backups, and names what is left.
#include <algorithm>
#include <chrono>
#include <format>
#include <map>
#include <memory>
#include <optional>
#include <print>
#include <ranges>
#include <set>
#include <string>
#include <vector>

#include "common/base/print_error.hpp"
#include "common/base/random_number.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/erase/records.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/console.hpp"
#include "ring/ledger/last_backup.hpp"
#include "store/backup/set_aside.hpp"
#include "store/erase/backups.hpp"
#include "store/erase/leftovers.hpp"
#include "store/erase/rewrite.hpp"
#include "store/read/erased_text.hpp"
#include "store/search/no_match.hpp"
#include "store/signing/head_list.hpp"

namespace anel::command {
namespace {

struct EraseFlags {
    RotateOptions ring;
    std::vector<std::string> sequences;
    PeriodFlags period;
    FilterFlags filter;
    std::string reason;
    std::vector<std::string> backups;
    std::string heads;
    bool yes = false;
};

constexpr std::size_t reason_bytes_max = 500;

constexpr const char* out_of_reach =
    "Out of reach: exports, excerpts, reports, proofs, unlisted copies and snapshots, the programs that sent or read "
    "the "
    "messages, and the disk's free blocks.\n"
    "The hashes that stay can confirm a guess, so a password or another guessable secret must still be changed.\n";

Result<void> check_is_fixed(const char* option, const std::optional<std::string>& time,
                            decltype(parse_time) parse = parse_time) {
    constexpr WallTime year_us = WallTime{366} * 86'400 * 1'000'000;
    const WallTime now = moment_now().wall_us;
    if (!time || parse(*time, now) == parse(*time, now + year_us)) return {};
    return invalid_value(option, *time, "a time with its date, so that every run selects the same messages");
}

Result<ErasureSelection> choose_selection(const EraseFlags& flags) {
    const std::string_view reason = flags.reason;
    const auto is_control = [](unsigned char byte) { return byte < ' '; };
    if (trimmed(reason).empty() || reason.size() > reason_bytes_max || !is_utf8(reason) ||
        std::ranges::any_of(reason, is_control))
        return invalid_value("--reason", reason,
                             std::format("one line of text, with at most {} bytes", reason_bytes_max));
    if (flags.sequences.empty() && !flags.period.is_given() && !flags.filter.is_given())
        return failure(ErrorCode::bad_configuration, "nothing is selected; use --sequence, --where or another filter");
    ANEL_TRY(check_is_fixed("--since", flags.period.since));
    ANEL_TRY(check_is_fixed("--until", flags.period.until));
    ANEL_TRY(check_is_fixed("--during", flags.period.during, parse_period));
    ErasureSelection selection{.period = ANEL_TRY(choose_period(flags.period))};
    selection.filter = ANEL_TRY(choose_filter(flags.filter));
    for (const auto& list : flags.sequences) {
        const auto named = SequenceSet::parse(list);
        if (!named || named->empty()) return invalid_value("--sequence", list, "N or N..M, where 1 <= N <= M");
        (selection.sequences ? *selection.sequences : selection.sequences.emplace()).add(*named);
    }
    return selection;
}

Result<void> check_can_erase(const OpenedLedger& ledger) {
    if (is_jsonl(ledger.file.identity().format)) return {};
    return unusable("the classic format has no room for the hash of an erased message",
                    std::format("start a new ring with ANEL_FORMAT=jsonl, and copy the other messages with: anel read "
                                "{} -z --exclude TEXT | anel send -z --nodes NEW_NODES -. Then delete the old folder "
                                "and its backups",
                                shell_word(ledger.folders.path.string())));
}

std::string printable_word(std::string_view text) {
    std::string word;
    append_printable(word, shell_word(text));
    return word;
}

class Eraser {
public:
    Eraser(const EraseFlags& flags, ErasureSelection selection) : flags_{flags}, selection_{std::move(selection)} {}

    ReadResult<int> run() {
        ANEL_TRY(open());
        ANEL_TRY(select());
        ANEL_TRY(search_copies());
        ANEL_TRY(plan());
        const auto space = check_space();
        progress_.clear();
        if (!selected_.records.empty())
            std::print("left alone, as the record of an erasure: {}\n", selected_.records.text());
        if (!flags_.yes) return preview(space);
        if (!space) return fail("erase", "nothing was changed: " + space.error().text, exit_incomplete);
        ANEL_TRY(erase_here());
        ANEL_TRY(erase_in_backups());
        ANEL_TRY(search_again());
        explain_empty_selection();
        const int code = ANEL_TRY(name_what_stays());
        const auto& named = selection_.sequences;
        if (named && !selected_.records.empty() && named->without(selected_.records).empty())
            return fail("erase", "the record of an erasure is never erased", exit_incomplete);
        return code;
    }

private:
    // --- finding out -----------------------------------------------------------------------------

    ReadResult<void> open() {
        folders_ = ANEL_TRY(DataFolder::open(folder_, Intent::erase));
        ANEL_TRY(open_ledger(folders_).and_then(check_can_erase));
        if (flags_.yes) lock_ = ANEL_TRY(lock_out_rewrites(folders_));
        listed_ = ANEL_TRY(read_erased(folders_));
        interrupted_ = ANEL_TRY(read_erasure(folders_, erasing_name));
        bounds_ = ANEL_TRY(reader_.find({}));
        return {};
    }

    ReadResult<void> select() {
        const auto named = selection_.sequences.value_or(SequenceSet{});
        if (const auto beyond = named.first_from(bounds_.end.next())) {
            return read_failure(ReadFault::malformed, std::format("there is no sequence {}: the log ends with {}",
                                                                  beyond->value, bounds_.end.value));
        }
        selected_ = ANEL_TRY(select_to_erase(folder_, selection_, options_.progress));
        selection_.links = selected_.links;
        // A named message is listed even without its text, so that a repair cannot bring it back.
        if (selection_.filter.passes_all() && selection_.period == Search{}) meant_ = named.without(selected_.records);
        return {};
    }

    void explain_empty_selection() {
        if (erases_anything() || rotated_file_ != 0) return;
        progress_.clear();
        Sequence last = reader_.find(selection_.period).value_or(bounds_).last;
        if (selection_.sequences) last = std::min(last, selection_.sequences->ranges().rbegin()->second);
        const auto why = why_no_match(selection_.filter, {bounds_.oldest, last}, reader_);
        if (!why.empty()) print_error("anel erase: {}\n", why);
    }

    /// Searches the backups that have not been searched yet. One that the operator has named must be usable.
    ReadResult<void> search_copies() {
        std::vector<std::string> parents{folder_};  // of what a restore has set aside
        for (const auto& path : flags_.backups) {
            const bool is_mirror = callers_file_status(std::filesystem::path{path} / mirror_state_name).has_value();
            const ListedCopy copy{is_mirror ? CopyKind::mirror : CopyKind::backup, place_of_folder(path)};
            if (!places_.insert(copy.place).second) continue;
            if (is_mirror) mirrors_.push_back(copy);
            else backups_.push_back(ANEL_TRY(search(path)));
            if (!is_mirror) parents.push_back(path);
            if (flags_.yes && (is_mirror || backups_.back().source == place_)) ANEL_TRY(list_copy(folders_, copy));
        }
        for (const auto& copy : ANEL_TRY(known_copies(folders_))) {
            if (!places_.insert(copy.place).second) continue;
            if (copy.kind == CopyKind::backup) parents.push_back(copy.place);
            // A backup that a restore has set aside is empty until its next update.
            const bool is_emptied = copy.kind == CopyKind::backup && !set_aside_in(copy.place).empty() &&
                                    !callers_file_status(copy.place + "/" + output_name);
            if (const auto why = why_gone(copy, bounds_.ledger); !why.empty()) name_unreachable(copy, why, "attach it");
            else if (!is_emptied) search_listed(copy);
        }
        for (const auto& path : parents | std::views::transform(set_aside_in) | std::views::join) {
            if (!places_.insert(place_of_folder(path)).second) continue;
            if (auto earlier = search(path)) take_listed({CopyKind::backup, path}, std::move(*earlier));
            else
                problems_.push_back(std::format("{} may still have the text: {}; delete it, or move it away",
                                                printable_word(path.string()), earlier.error().text));
        }
        return {};
    }

    ReadResult<SearchedBackup> search(const std::string& path) {
        if (flags_.yes) ANEL_TRY(settle_backup(path, options_.timeout));
        return search_backup(path, reader_, selection_, options_);
    }

    void search_listed(const ListedCopy& copy) {
        if (copy.kind == CopyKind::mirror) return mirrors_.push_back(copy);
        auto backup = search(copy.place);
        if (!backup) return name_unreachable(copy, backup.error().text, "repair or delete it");
        take_listed(copy, std::move(*backup));
    }

    void take_listed(const ListedCopy& copy, SearchedBackup backup) {
        if (backup.source == place_) return backups_.push_back(std::move(backup));
        foreign_.push_back(copy.place);
        if (backup.found.empty()) return;
        problems_.push_back(std::format("{} has {} to erase, but {}; if it is a copy of this log, add --also {}",
                                        copy.text(), plural(backup.found.count(), "message"),
                                        backup.source.empty()
                                            ? "does not name its source"
                                            : "names another source, " + printable_word(backup.source),
                                        printable_word(copy.place)));
    }

    void name_unreachable(const ListedCopy& copy, std::string_view why, std::string_view cure) {
        problems_.push_back(
            std::format("{} may still have the text: {}; {}, and run this command again. If it is gone, {}",
                        copy.text(), why, cure, how_to_forget()));
    }
    [[nodiscard]] std::string how_to_forget() const { return "run: anel backup --forget-gone " + shell_word(folder_); }

    /// Decides what to erase in the folder, and which records the log lacks.
    ReadResult<void> plan() {
        for (const auto& backup : backups_) meant_.add(backup.found.within({1}, backup.shared));
        wanted_ = meant_.without(listed_);
        wanted_.add(selected_.messages);
        if (wanted_.ranges().size() + listed_.ranges().size() > erased_ranges_max) {
            return read_failure(
                ReadFault::unreadable,
                std::format("a log can have {} separate ranges of erased messages; to remove more, copy "
                            "the other messages to a new ring",
                            erased_ranges_max));
        }
        const auto records = ANEL_TRY(read_stored_records(folders_));
        ANEL_TRY(reader_.refresh());
        SequenceSet recorded = wanted_;
        for (const auto& record : records) {
            if (record.erasure.copy == LedgerId{} && is_in_log(record, reader_)) recorded.add(record.erasure.sequences);
        }
        // A listed message that neither a record nor this command names stays unrecorded, because it may be a forgery.
        const auto add_missing = [&](const SequenceSet& sequences, const std::string& reason) {
            const auto missing = sequences.also_in(listed_).without(recorded);
            if (!missing.empty()) missing_records_[reason].add(missing);
            recorded.add(missing);
        };
        for (const auto& record : records) {
            if (is_in_log(record, reader_)) continue;
            const Sequence last = reader_.identity().left(record.subject()).value_or(Sequence{});
            add_missing(record.erasure.sequences.within(bounds_.oldest, last), record.erasure.reason);
        }
        add_missing(meant_, flags_.reason);
        return {};
    }

    ReadResult<void> check_space() {
        ANEL_TRY(check_space_to_erase(folder_, wanted_, folder_));
        for (const auto& backup : backups_) {
            if (backup.found.empty()) continue;
            const auto locked = ANEL_TRY(lock_backup(backup.path, LockKind::shared, options_.timeout));
            ANEL_TRY(check_space_to_erase(backup.path, backup.found, folder_));
        }
        return {};
    }

    /// Retention has deleted the others from the folder.
    [[nodiscard]] SequenceSet wanted_here() const { return wanted_.within(bounds_.oldest, {INT64_MAX}); }

    ReadResult<int> preview(const ReadResult<void>& space) {
        if (!interrupted_.sequences.empty())
            std::print("would finish an interrupted erasure of {}\n", interrupted_.sequences.text());
        for (const auto& [reason, sequences] : missing_records_)
            std::print("would store the missing record for {}\n", sequences.text());
        const auto here = wanted_here();
        std::print("would erase {}{}\n", plural(here.count(), "message"), here.empty() ? "" : ": " + here.text());
        for (const auto& backup : backups_)
            std::print("would erase {} in {}\n", plural(backup.found.count(), "message"), printable_word(backup.path));
        for (const auto& mirror : mirrors_) std::print("would check {}\n", mirror.text());
        if (!space) problems_.push_back(space.error().text);
        explain_empty_selection();
        ANEL_TRY(name_what_stays());
        return fail("erase", "nothing was changed. An erasure cannot be undone; to confirm it, add --yes",
                    exit_incomplete);
    }

    // --- erasing ---------------------------------------------------------------------------------

    [[nodiscard]] bool erases_anything() const {
        return !wanted_.empty() || !missing_records_.empty() ||
               std::ranges::any_of(backups_, [](const auto& backup) { return !backup.found.empty(); });
    }

    ReadResult<void> record(const Erasure& erasure) {
        recorded_.add(ANEL_TRY(store_record(flags_.ring, reader_, erasure)));
        return {};
    }

    ReadResult<void> rotate() {
        ANEL_TRY(reader_.refresh());
        if (rotated_file_ == 0) rotated_file_ = reader_.manifest().back().number;
        return rotate_for_erasure(flags_.ring);
    }

    /// An upload that runs meanwhile may have the text too, so call this both before and after erasing.
    Result<void> outdate_snapshots() {
        if (!erases_anything() || !ANEL_TRY(folders_.anel.has(last_upload_file))) return {};
        ANEL_TRY(replace_file(folders_.anel, offsite_erased_name, std::format("{:016x}\n", random_number())));
        return {};
    }

    ReadResult<void> erase_here() {
        if (!wanted_.without(listed_).empty()) ANEL_TRY(check_ring_accepts(flags_.ring));
        ANEL_TRY(outdate_snapshots());
        const auto rest = wanted_.without(finish_interrupted());
        for (const auto& [reason, sequences] : missing_records_) {
            const auto stored = ANEL_TRY(store_record(flags_.ring, reader_, {sequences, reason}));
            std::print("stored the missing record for {}, as {}\n", sequences.text(), stored.text());
        }
        if (!rest.empty()) ANEL_TRY(erase_in_folder(folders_, {rest, flags_.reason}, options_, interrupted_));
        // Deleted files leave their text in the journal, so this is needed even if nothing is selected.
        return rotated_file_ != 0 ? ReadResult<void>{} : clear_journal(folders_, {{}, flags_.reason}, options_);
    }

    /// Returns the messages that it has erased. An erasure that cannot be finished does not block this one.
    SequenceSet finish_interrupted() {
        if (interrupted_.sequences.empty()) return {};
        const auto done = [&]() -> ReadResult<void> {
            const auto left = ANEL_TRY(find_unerased(reader_, interrupted_.sequences));
            ANEL_TRY(check_space_to_erase(folder_, left, folder_));
            return erase_in_folder(folders_, interrupted_, options_);
        }();
        progress_.clear();
        if (!done) {
            problems_.push_back(std::format("an earlier erasure of {} is not finished: {}",
                                            interrupted_.sequences.text(), done.error().text));
            return {};
        }
        std::print("finished an interrupted erasure of {}\n", plural(interrupted_.sequences.count(), "message"));
        return std::exchange(interrupted_, {}).sequences;
    }

    /// Stores a record for what no record names in a backup's own history.
    ReadResult<void> record_for_backups() {
        std::map<LedgerId, SequenceSet> unnamed;
        std::map<LedgerId, SequenceSet> named;
        std::map<LedgerId, SequenceSet> named_in_copies;
        for (const auto& record : ANEL_TRY(read_stored_records(folders_)))
            (record.erasure.copy == LedgerId{} ? named : named_in_copies)[record.subject()].add(
                record.erasure.sequences);
        for (const auto& backup : backups_) {
            const auto here = backup.found.within({1}, backup.shared).also_in(named[backup.ledger]);
            unnamed[backup.ledger].add(backup.found.without(here).without(named_in_copies[backup.ledger]));
        }
        for (const auto& [ledger, sequences] : unnamed) {
            if (!sequences.empty()) ANEL_TRY(record({sequences, flags_.reason, ledger}));
        }
        return {};
    }

    ReadResult<void> erase_in_backups() {
        for (auto& backup : backups_) {
            if (backup.ledger != bounds_.ledger) continue;
            if (const auto added = add_copied_since(backup, wanted_, options_); !added)
                name_failure(backup, added.error());
        }
        ANEL_TRY(search_copies());  // one may have been made meanwhile
        ANEL_TRY(record_for_backups());
        const auto heads = require_heads(folder_, flags_.heads).value_or("");
        const bool is_proved = ANEL_TRY(prove_records(reader_, heads, flags_.ring.timeout_s));
        const auto records = ANEL_TRY(read_stored_records(folders_));
        std::vector<std::string> parts{plural(wanted_here().count(), "message") + " here"};
        for (const auto& backup : backups_) {
            if (const auto erased = erase_in_backup(reader_, backup, records, options_); !erased)
                name_failure(backup, erased.error());
            else if (!backup.found.empty())
                parts.push_back(std::format("{} in {}", backup.found.count(), printable_word(backup.path)));
        }
        ANEL_TRY(outdate_snapshots());
        progress_.clear();
        print_result(std::move(parts));
        if (is_proved || backups_.empty() || (heads.empty() && !ANEL_TRY(has_signer()))) return {};
        std::print(
            "the record is not yet signed, so erased backups fail their audit; once anel sign has caught up, run "
            "this command again{}\n",
            heads.empty() ? ", with --heads" : "");
        return {};
    }

    void name_failure(const SearchedBackup& backup, const ReadError& error) {
        problems_.push_back(std::format("{} is not done: {}; then run this command again",
                                        ListedCopy{CopyKind::backup, backup.path}.text(), error.text));
    }

    Result<bool> has_signer() {
        return std::ranges::any_of(ANEL_TRY(list_readers(folders_)), [](const ReaderName& reader) {
            return reader.name.starts_with(signer_name_prefix);
        });
    }

    void print_result(std::vector<std::string> parts) {
        const auto recorded = recorded_.empty() ? "" : "; recorded as " + recorded_.text();
        const auto last = parts.back();
        parts.pop_back();
        if (parts.empty() && wanted_.empty())
            std::print("nothing to erase: no selected message has its text in {}{}\n", folder_, recorded);
        else std::print("erased {}{}{}{}\n", join(parts, ", "), parts.empty() ? "" : " and ", last, recorded);
        if (rotated_file_ == 0) return;
        const bool is_archived =
            !folders_.data.find(rotated_name(rotated_file_)) && folders_.data.find(archive_name(rotated_file_));
        std::print("output.txt was rotated: its other messages are in {}, and anel read shows all files\n",
                   is_archived ? archive_name(rotated_file_) : rotated_name(rotated_file_));
    }

    // --- what stays ------------------------------------------------------------------------------

    /// Reads what was erased, and what has arrived since the first search.
    ReadResult<void> search_again() {
        const auto left = ANEL_TRY(select_to_erase(folder_, {.sequences = wanted_}, options_.progress)).messages;
        if (!left.empty())
            problems_.push_back(std::format("the text of {} is still there; see anel verify", left.text()));
        const auto since = selection_.within(selected_.end.next(), {INT64_MAX});
        const auto added = ANEL_TRY(select_to_erase(folder_, since, options_.progress)).messages;
        if (!added.empty()) {
            problems_.push_back(std::format(
                "{} arrived meanwhile, with a match; stop the sender, and run this command again", added.text()));
        }
        return {};
    }

    ReadResult<void> search_leftovers() {
        auto erased = listed_;
        erased.add(wanted_);
        const LeftoverSearch search{selection_, erased, !flags_.yes, options_.timeout};
        problems_.append_range(ANEL_TRY(find_leftovers(folder_, search)));
        const auto add = [&](const ListedCopy& copy, const ReadResult<std::vector<std::string>>& lines) {
            if (lines) problems_.append_range(*lines);
            else name_unreachable(copy, lines.error().text, "repair or delete it");
        };
        auto paths = foreign_;
        for (const auto& backup : backups_) paths.push_back(backup.path);
        for (const auto& path : paths) {
            const auto locked = lock_backup(path, LockKind::shared, options_.timeout);
            add({CopyKind::backup, path},
                locked.and_then([&](const DataFolder&) { return find_leftovers(path, search); }));
        }
        for (const auto& mirror : mirrors_) {
            const auto lines =
                add_copy_folder(mirror.place).and_then([&] { return find_in_mirror(mirror, reader_, search); });
            add(mirror, lines.transform_error([](const Error& error) { return ReadError{error}; }));
        }
        for (const auto& hold : ANEL_TRY(holds_of_replaced(folders_))) {
            problems_.push_back(
                std::format("another backup has been in {}, and may still have the text; attach it, and run "
                            "this command again. Once each such backup is done or gone, {}",
                            hold.backup, how_to_forget()));
        }
        const bool has_old_snapshots =
            ANEL_TRY(folders_.anel.has(offsite_erased_name)) || (!flags_.yes && erases_anything());
        if (has_old_snapshots && ANEL_TRY(folders_.anel.has(last_upload_file))) {
            problems_.push_back(std::format(
                "off-site snapshots from before an erasure still have the text; load the settings of restic, and run: "
                "/usr/libexec/anel/offsite upload {} {} --drop-older",
                shell_word(folder_), uploaded_backup()));
        }
        return {};
    }

    [[nodiscard]] std::string uploaded_backup() const {
        for (const auto& backup : backups_) {
            if (callers_file_status(backup.path + "/.offsite")) return printable_word(backup.path);
        }
        return "BACKUP";
    }

    void print_mentions() {
        constexpr std::size_t lines_max = 10;
        // Shows the place that has the most of them, because a backup may have files that retention has deleted.
        std::map<std::vector<std::string>, std::pair<std::uint64_t, std::string>> most;
        const auto take = [&](const Mentions& mentions, const std::string& where) {
            for (const auto& [values, count] : mentions) {
                if (count > most[values].first) most[values] = {count, where};
            }
        };
        take(selected_.mentions, folder_);
        for (const auto& backup : backups_) take(backup.mentions, backup.path);
        for (const auto& [values, found] : most | std::views::take(lines_max)) {
            const auto words = values | std::views::transform(printable_word) | std::ranges::to<std::vector>();
            std::print("not selected: {} that contain{} {}; see anel read {} -w --grep={}\n",
                       plural(found.first, "other message"), found.first == 1 ? "s" : "", join(words, " and "),
                       printable_word(found.second), join(words, " --grep="));
        }
        if (most.size() > lines_max)
            std::print("and likewise for {} of --where\n", plural(most.size() - lines_max, "more value"));
    }

    ReadResult<int> name_what_stays() {
        ANEL_TRY(search_leftovers());
        progress_.clear();
        print_mentions();
        if (const auto ids = ANEL_TRY(with_sessions(folder_, selected_.senders)); !ids.empty()) {
            std::print("the sender's client id {}{} stays in the ring's table of sessions, also in backups\n",
                       printable_word(ids.front()),
                       ids.size() > 1 ? std::format(", like {} more,", ids.size() - 1) : "");
        }
        std::print("{}", out_of_reach);
        std::fflush(stdout);
        for (const auto& line : problems_) fail("erase", line, exit_incomplete);
        return problems_.empty() ? exit_success : exit_incomplete;
    }

    const EraseFlags& flags_;
    const std::string& folder_ = flags_.ring.folder;
    const std::string place_ = place_of_folder(folder_);
    ErasureSelection selection_;
    ProgressLine progress_{"erase"};
    EraseOptions options_{.record = std::bind_front(&Eraser::record, this),
                          .rotate = std::bind_front(&Eraser::rotate, this),
                          .timeout = std::chrono::milliseconds{timeout_ms_of(flags_.ring.timeout_s)},
                          .progress = progress_.callback()};
    DataFolder folders_;
    File lock_;
    FolderReader reader_{folder_};
    Bounds bounds_;
    SequenceSet listed_;
    Erasure interrupted_;
    Selected selected_;
    SequenceSet meant_;   ///< selected by their sequences or in a backup, whether or not the folder has their text
    SequenceSet wanted_;  ///< to erase in the folder, or at least to list
    std::map<std::string, SequenceSet> missing_records_;  ///< by their reason
    std::set<std::string> places_;                        ///< of the copies that have been looked at
    std::vector<SearchedBackup> backups_;                 ///< those that may be changed
    std::vector<std::string> foreign_;                    ///< the other backups
    std::vector<ListedCopy> mirrors_;
    SequenceSet recorded_;  ///< the records of this erasure
    std::uint64_t rotated_file_ = 0;
    std::vector<std::string> problems_;  ///< each says where the text may be left, and what to do
};

int run_erase(const EraseFlags& flags) {
    auto selection = choose_selection(flags);
    if (!selection) return fail("erase", selection.error());
    if (const auto heads = signing::HeadList::open(flags.heads); !heads && !flags.heads.empty())
        return fail("erase", "--heads " + heads.error().message(), exit_usage);
    keep_others_out_like(flags.ring.folder);
    const auto done = Eraser{flags, std::move(*selection)}.run();
    if (done) return *done;
    return fail("erase", done.error().text,
                done.error().fault == ReadFault::malformed ? exit_usage : read_exit_code(done.error()));
}

}  // namespace

Command erase_command() {
    auto flags = std::make_shared<EraseFlags>();
    Command command{"erase", "Erase messages permanently, and keep all others provable",
                    [flags] { return run_erase(*flags); }};
    command.add("folder", &flags->ring.folder, "The data folder, whose ring must be running", "FOLDER").required = true;
    command.add("--sequence", &flags->sequences, "Select these messages; repeatable, or separated by commas", "N|N..M");
    command.add("--since", &flags->period.since, "Select messages from this date or time on; it must not be relative",
                "TIME");
    command.add("--until", &flags->period.until, "Select messages up to this date or time; it must not be relative",
                "TIME");
    add_during_option(command, flags->period);
    add_filter_options(command, flags->filter);
    command.add("--reason", &flags->reason, "Why they are erased. It stays in the log, so leave the secret out", "TEXT")
        .required = true;
    command.add("--also", &flags->backups,
                "Also cover this backup or mirror, if it is not listed or names another data folder; repeatable",
                "BACKUP");
    command.add("--heads", &flags->heads,
                "The signed heads, with which erased backups get a proof of the record (default: FOLDER-signer/heads)",
                "DIR");
    command.add("--yes", &flags->yes, "Confirm the erasure; without it, nothing is changed");
    add_nodes_option(command, flags->ring.nodes);
    add_key_option(command, flags->ring.key_file);
    add_timeout_option(command, flags->ring.timeout_s,
                       "Give up after waiting this long for the ring, a backup or a mirror");
    command.hints = {
        {"-n --count --from --cursor --offset", "--sequence or a filter, which select the same in every run"},
        {"--dry-run", "the command without --yes"}};
    command.synonyms = {"delete", "redact", "forget"};
    command.footer =
        "Replaces the lines with blanks and their hash, here and in all backups of this folder. It stores a record of "
        "the\n"
        "erasure, and rotates output.txt. If it is interrupted, run it again.\n"
        "Exit codes: 0 a last search found nothing, 1 --yes or space is missing, the erasure is unfinished, or the "
        "places\n"
        "that it names may still have the text, 2 usage error, or a ledger that cannot erase.\n\n"
        "Examples:\n"
        "  anel erase shared_data --sequence 7594 --reason 'password, ticket 812'\n"
        "  anel erase /var/lib/anel --where customer=c00007 --reason 'request 55' --yes";
    return command;
}

}  // namespace anel::command
