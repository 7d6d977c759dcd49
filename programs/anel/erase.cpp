// `anel erase`: checks the request, says what it selects, and erases that in the folder and in the named backups.
#include <algorithm>
#include <chrono>
#include <format>
#include <iterator>
#include <memory>
#include <optional>
#include <print>
#include <string>
#include <vector>

#include "anel/client.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/reading/source.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/read_exit_code.hpp"
#include "programs/anel/support/rotation.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/erase/erase.hpp"
#include "store/erase/other_copies.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/erased_text.hpp"
#include "store/repair/backup_commit.hpp"

namespace anel::command {
namespace {

struct EraseFlags {
    std::string folder;
    std::vector<std::string> sequences;
    std::optional<std::string> since;
    std::optional<std::string> until;
    FilterFlags filter;
    std::string reason;
    std::vector<std::string> backups;
    std::string nodes;
    std::string key_file;
    double timeout_s = 30;
    bool yes = false;
};

// Stores the record of an erasure through the ring, and has the ring rotate its output.

std::unexpected<ReadError> not_recorded(const client::ClientError& error) {
    return read_failure(ReadFault::unreadable, "cannot store the record of the erasure: " + to_text(error));
}

ReadResult<void> send_record(client::Client& sender, const Erasure& erasure, std::chrono::milliseconds timeout,
                             SequenceSet& records) {
    const auto outcome = sender.send(record_of(erasure), timeout);
    if (const auto* durable = std::get_if<client::Durable>(&outcome)) {
        if (durable->sequence) records.add(*durable->sequence);
        return {};
    }
    if (const auto* unknown = std::get_if<client::Unknown>(&outcome)) return not_recorded(*unknown);
    const auto& ranges = erasure.sequences.ranges();
    const auto& refused = std::get<client::Refused>(outcome);
    if (refused.code != client::Code::too_large || ranges.size() == 1) return not_recorded(refused);
    const Sequence middle = std::next(ranges.begin(), std::ssize(ranges) / 2)->first;
    ANEL_TRY(
        send_record(sender, {erasure.sequences.within({1}, {middle.value - 1}), erasure.reason}, timeout, records));
    return send_record(sender, {erasure.sequences.within(middle, {INT64_MAX}), erasure.reason}, timeout, records);
}

/// Opens a session, calls `use`, and ends the session.
ReadResult<void> with_session(const EraseFlags& flags, const std::function<ReadResult<void>(client::Client&)>& use) {
    const auto ring = ANEL_TRY(choose_ring(flags.nodes, flags.folder));
    if (ring.nodes.empty()) {
        return read_failure(
            ReadFault::unreadable,
            "no node is running in " + flags.folder + ". Start the ring, which has to store the record of the erasure");
    }
    auto options = ring.client_options();
    options.ephemeral = options.claim_at_start = true;
    if (!flags.key_file.empty()) options.key_file = flags.key_file;
    auto sender = client::Client::open(std::move(options));
    if (!sender) return not_recorded(sender.error());
    auto used = use(*sender);
    const std::chrono::milliseconds timeout{used ? timeout_ms_of(flags.timeout_s) : 0};
    if (sender->close(timeout, client::OnClose::end_session) || !used) return used;
    return not_recorded(sender->last_error().value_or(client::ClientError{client::Code::timeout, "no answer in time"}));
}

/// Clients read their key files as the caller, and the owner's ids do not reach threads that are already running.
ReadResult<void> as_caller(const EraseFlags& flags, const std::function<ReadResult<void>()>& talk) {
    leave_data_folder();
    auto done = talk();
    leave_data_folder();
    ANEL_TRY(enter_data_folder(flags.folder));
    return done;
}

/// Fails with `unreadable` unless a node of the folder accepts a session from us.
ReadResult<void> check_ring_accepts(const EraseFlags& flags) {
    return as_caller(flags, [&] { return with_session(flags, [](client::Client&) { return ReadResult<void>{}; }); });
}

/// Fails with `unreadable`.
/// @param records  receives the sequences of the records. A large erasure needs several
ReadResult<void> record_and_rotate(const EraseFlags& flags, const Erasure& erasure, SequenceSet& records) {
    return as_caller(flags, [&]() -> ReadResult<void> {
        const std::chrono::milliseconds timeout{timeout_ms_of(flags.timeout_s)};
        ANEL_TRY(with_session(flags,
                              [&](client::Client& sender) { return send_record(sender, erasure, timeout, records); }));
        ANEL_TRY(rotate_now(
            {.folder = flags.folder, .nodes = flags.nodes, .key_file = "", .timeout_s = flags.timeout_s}, "erase"));
        return {};
    });
}

constexpr std::size_t reason_bytes_max = 500;

constexpr const char* out_of_reach =
    "Out of reach: other backups and snapshots, exports, excerpts, reports, proofs, stopped mirrors, the programs that "
    "sent or read the messages, and the disk's free blocks.\n"
    "The hashes that stay can confirm a guess, so a password or another guessable secret must still be changed.\n";

Result<void> check_is_fixed(const char* option, const std::optional<std::string>& time) {
    constexpr WallTime year_us = WallTime{366} * 86'400 * 1'000'000;
    const WallTime now = moment_now().wall_us;
    if (!time || parse_time(*time, now) == parse_time(*time, now + year_us)) return {};
    return invalid_value(option, *time, "a time with its date, so that every run selects the same messages");
}

Result<ErasureSelection> choose_selection(const EraseFlags& flags) {
    const std::string_view reason = flags.reason;
    const auto is_control = [](unsigned char byte) { return byte < ' '; };
    if (trimmed(reason).empty() || reason.size() > reason_bytes_max || !is_utf8(reason) ||
        std::ranges::any_of(reason, is_control))
        return invalid_value("--reason", reason,
                             std::format("one line of text, with at most {} bytes", reason_bytes_max));
    if (flags.sequences.empty() && !flags.since && !flags.until && !flags.filter.is_given())
        return failure(ErrorCode::bad_configuration, "nothing is selected; use --sequence, --where or another filter");
    ANEL_TRY(check_is_fixed("--since", flags.since));
    ANEL_TRY(check_is_fixed("--until", flags.until));
    ErasureSelection selection{.period = ANEL_TRY(choose_period(flags.since, flags.until))};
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

Result<void> check_is_backup_of(const OpenedLedger& ledger, const std::string& backup) {
    const auto copy = ANEL_TRY(open_to_read(backup));
    if (!copy.folders.has_backup_files() || copy.folders.is_replicated())
        return unusable(std::format("--also: {} is not a backup", backup), "");
    if (copy.file.identity().id == ledger.file.identity().id) return {};
    return unusable(std::format("--also: {} holds a different ledger from {}", backup, ledger.folders.path.string()),
                    "if it is from before a restore or an adoption, delete it, and make a new backup");
}

class Eraser {
public:
    Eraser(const EraseFlags& flags, ErasureSelection selection) : flags_{flags}, selection_{std::move(selection)} {}

    ReadResult<int> run() {
        ANEL_TRY(open());
        ANEL_TRY(select());
        progress_.clear();
        if (!records_.empty()) std::print("left alone, as the record of an erasure: {}\n", records_.text());
        if (!flags_.yes) return preview();
        if (!wanted_.without(listed_).empty()) ANEL_TRY(check_can_record());
        if (!interrupted_.sequences.empty()) ANEL_TRY(erase(interrupted_, "finished an interrupted erasure of"));
        const auto rest = wanted_.without(interrupted_.sequences);
        if (!rest.empty()) ANEL_TRY(erase({rest, flags_.reason}, "erased"));
        else if (interrupted_.sequences.empty())
            std::print("nothing to erase: no selected message has its text in {}\n", flags_.folder);
        for (auto& [backup, sequences] : in_backups_) {
            // An update may have copied some of the text in the meantime.
            const auto listed = ANEL_TRY(read_erased(folders_));
            const auto copied = ANEL_TRY(select_in_backup(backup)).messages;
            sequences.add(copied.without(copied.without(listed)));
            ANEL_TRY(erase_in_backup(flags_.folder, backup, sequences, options_));
            progress_.clear();
            std::print("erased {} in {}\n", plural(sequences.count(), "message"), backup);
        }
        return name_other_copies();
    }

private:
    ReadResult<void> open() {
        folders_ = ANEL_TRY(DataFolder::open(flags_.folder, Intent::erase));
        const auto ledger = ANEL_TRY(open_ledger(folders_));
        ANEL_TRY(check_can_erase(ledger));
        for (const auto& backup : flags_.backups) {
            ANEL_TRY(add_target_folder(backup));
            if (flags_.yes && ANEL_TRY(DataFolder::open(backup, Intent::enter).and_then(is_unsettled_backup))) {
                const auto alone = ANEL_TRY(lock_backup(backup, LockKind::exclusive, options_.timeout));
                ANEL_TRY(settle_update(backup));
            }
            const auto locked = ANEL_TRY(lock_backup(backup, LockKind::shared, options_.timeout));
            ANEL_TRY(check_is_backup_of(ledger, backup));
        }
        if (flags_.yes) lock_ = ANEL_TRY(lock_out_rewrites(folders_));
        listed_ = ANEL_TRY(read_erased(folders_));
        interrupted_ = ANEL_TRY(read_erasure(folders_, erasing_name));
        return {};
    }

    /// A backup is searched by itself, so that nothing in the data folder can widen what is erased there.
    ReadResult<void> select() {
        FolderReader reader{flags_.folder};
        const auto bounds = ANEL_TRY(reader.find({}));
        const auto named = selection_.sequences.value_or(SequenceSet{});
        if (const auto beyond = named.first_from(bounds.end.next())) {
            return read_failure(ReadFault::malformed, std::format("there is no sequence {}: the log ends with {}",
                                                                  beyond->value, bounds.end.value));
        }
        wanted_ = ANEL_TRY(find_unerased(reader, listed_));
        const auto selected = ANEL_TRY(select_to_erase(flags_.folder, selection_, options_.progress));
        wanted_.add(selected.messages);
        records_ = selected.records;
        // A named message is listed even without its text. A reused segment or a backup may still have that.
        const bool is_only_named = selection_.filter.passes_all() && selection_.period == Search{};
        const auto certain = is_only_named ? named.without(records_) : SequenceSet{};
        wanted_.add(certain.without(listed_));
        for (const auto& backup : flags_.backups) {
            auto [found, records] = ANEL_TRY(select_in_backup(backup));
            wanted_.add(found.within({1}, bounds.end).without(listed_));
            // An interrupted run may have erased them in only one of a file and its archive.
            found.add(certain.without(certain.without(listed_)).without(records));
            in_backups_.emplace_back(backup, std::move(found));
        }
        if (wanted_.ranges().size() + listed_.ranges().size() <= erased_ranges_max) return {};
        return read_failure(
            ReadFault::unreadable,
            std::format("a log can have {} separate ranges of erased messages; to remove more, copy the "
                        "other messages to a new ring",
                        erased_ranges_max));
    }

    ReadResult<Selected> select_in_backup(const std::string& backup) {
        const auto locked = ANEL_TRY(lock_backup(backup, LockKind::shared, options_.timeout));
        return select_to_erase(backup, selection_, options_.progress);
    }

    ReadResult<void> check_can_record() {
        if (!flags_.key_file.empty() || !ANEL_TRY(folders_.anel.has(clients_folder))) return check_ring_accepts(flags_);
        return read_failure(
            ReadFault::unreadable,
            "cannot store the record of the erasure: this ring needs a key. Add --key, with one that may push");
    }

    int preview() {
        if (!interrupted_.sequences.empty())
            std::print("would finish an interrupted erasure of {}\n", interrupted_.sequences.text());
        std::print("would erase {}{}\n", plural(wanted_.count(), "message"),
                   wanted_.empty() ? "" : ": " + wanted_.text());
        for (const auto& [backup, sequences] : in_backups_)
            std::print("would erase {} in {}\n", plural(sequences.count(), "message"), backup);
        return fail("erase", "nothing was changed. An erasure cannot be undone; to confirm it, add --yes",
                    exit_incomplete);
    }

    ReadResult<void> erase(const Erasure& erasure, std::string_view verb) {
        recorded_ = {};
        const auto files = ANEL_TRY(erase_in_folder(folders_, erasure, options_));
        progress_.clear();
        std::print("{} {} in {}{}\n", verb, plural(erasure.sequences.count(), "message"), plural(files, "file"),
                   recorded_.empty() ? "" : "; recorded as " + recorded_.text());
        std::fflush(stdout);
        return {};
    }

    ReadResult<int> name_other_copies() {
        FolderReader reader{flags_.folder};
        ANEL_TRY(reader.refresh());
        const auto erased = ANEL_TRY(read_erased(folders_));
        auto lines = ANEL_TRY(find_copies_aside(reader, erased));
        for (auto& line : ANEL_TRY(find_backups_with(folders_, erased, selection_, options_.timeout)))
            lines.push_back(std::move(line));
        std::print("{}", out_of_reach);
        std::fflush(stdout);
        for (const auto& line : lines) fail("erase", line, exit_incomplete);
        const bool is_refused =
            selection_.sequences && !records_.empty() && selection_.sequences->without(records_).empty();
        if (is_refused) return fail("erase", "the record of an erasure is never erased", exit_incomplete);
        return lines.empty() ? exit_success : exit_incomplete;
    }

    const EraseFlags& flags_;
    ErasureSelection selection_;
    ProgressLine progress_{"erase"};
    EraseOptions options_{
        .record_and_rotate = [this](const Erasure& erasure) { return record_and_rotate(flags_, erasure, recorded_); },
        .timeout = std::chrono::milliseconds{timeout_ms_of(flags_.timeout_s)},
        .progress = progress_.callback()};
    DataFolder folders_;
    File lock_;
    SequenceSet listed_;
    Erasure interrupted_;
    SequenceSet wanted_;    ///< to erase in the folder, or at least to record
    SequenceSet records_;   ///< selected records of earlier erasures
    SequenceSet recorded_;  ///< the records of the current erasure
    std::vector<std::pair<std::string, SequenceSet>> in_backups_;
};

int run_erase(const EraseFlags& flags) {
    auto selection = choose_selection(flags);
    if (!selection) return fail("erase", selection.error());
    keep_others_out_like(flags.folder);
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
    command.add("folder", &flags->folder, "The data folder, whose ring must be running", "FOLDER").required = true;
    command.add("--sequence", &flags->sequences, "Select these messages; repeatable, or separated by commas", "N|N..M");
    command.add("--since", &flags->since, "Select messages from this date or time on; it must not be relative", "TIME");
    command.add("--until", &flags->until, "Select messages up to this date or time; it must not be relative", "TIME");
    add_filter_options(command, flags->filter);
    command.add("--reason", &flags->reason, "Why they are erased. It stays in the log, so leave the secret out", "TEXT")
        .required = true;
    command.add("--also", &flags->backups,
                "Erase the selection in this backup too, which may update it first; repeatable", "BACKUP");
    command.add("--yes", &flags->yes, "Confirm the erasure; without it, nothing is changed");
    add_nodes_option(command, flags->nodes);
    add_key_option(command, flags->key_file);
    add_timeout_option(command, flags->timeout_s, "Give up after waiting this long for the ring or for a backup");
    command.hints = {
        {"-n --count --from --cursor --offset", "--sequence or a filter, which select the same in every run"},
        {"--dry-run", "the command without --yes"}};
    command.synonyms = {"delete", "redact", "forget"};
    command.footer =
        "Replaces the lines with blanks and their hash, stores a record of the erasure, and rotates output.txt. If "
        "the\n"
        "ring requires keys, --key must be allowed to push. If it is interrupted, run it again.\n"
        "Exit codes: 0 the text is in no file of the folder or its incremental backups, 1 --yes is missing, the "
        "erasure\n"
        "is unfinished, or the copies that it names still have the text, 2 usage error, or a ledger that cannot "
        "erase.\n\n"
        "Examples:\n"
        "  anel erase shared_data --sequence 7594 --reason 'password, ticket 812'\n"
        "  anel erase /var/lib/anel --where customer=c00007 --reason 'request 55' --also /var/backups/anel --yes";
    return command;
}

}  // namespace anel::command
