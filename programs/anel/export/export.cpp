// `anel export`, and its default mode, which exports rotated output files as rows.
#include <fcntl.h>
#include <sys/inotify.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <functional>
#include <memory>
#include <optional>
#include <print>
#include <set>
#include <tuple>
#include <utility>

#include "common/base/file_watch.hpp"
#include "common/base/print_error.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/reading/named_reader.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/export/audit_target.hpp"
#include "programs/anel/export/options.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/export/export_folder.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/change_gate.hpp"
#include "store/search/no_match.hpp"
#include "store/search/node_search.hpp"
#include "store/search/search_text.hpp"

namespace anel::command {
namespace {

/// Some file systems do not report changes, so the folder is checked again after this time.
constexpr std::chrono::milliseconds check_interval{2000};

/// Spells a filter as options. Their order, repetitions and a case that -i ignores make no difference.
FilterWords words_of(const FilterOptions& filter) {
    FilterWords words;
    const auto add = [&](std::string_view option, const std::string& value) {
        words.insert(std::format("{}{}{}", option, value.starts_with('-') ? '=' : ' ', shell_word(value)));
    };
    const auto folded = [&](const std::string& text) { return filter.ignores_case ? fold_case(text) : text; };
    for (const auto& [field, values] : filter.conditions) {
        for (const auto& value : values) add("--where", condition_text({field, Relation::equal, value}));
    }
    for (const auto& comparison : filter.comparisons) add("--where", condition_text(comparison));
    if (needs_zone(filter.fields())) words.insert("TZ=" + shell_word(local_zone_name()));
    for (const auto& client : filter.clients) add("--client", client);
    for (const auto& client : filter.excluded_clients) add("--exclude-client", client);
    for (const auto& text : filter.texts) add("--grep", folded(text));
    for (const auto& text : filter.excluded_texts) add("--exclude", folded(text));
    if (filter.ignores_case) words.insert("-i");
    // The locale decides where a word ends, and that of a cron job often differs from that of a terminal.
    if (filter.whole_words) words.insert(filter.unicode_words ? "-w (with LC_ALL=C.UTF-8)" : "-w (with LC_ALL=C)");
    return words;
}

class Exporter {
public:
    Exporter(const ExportFlags& flags, const FilterOptions& filter, ExportFolder& target)
        : flags_{flags}, target_{target}, reader_{flags.folder}, filter_{filter}, search_{flags.folder} {}

    /// Exports the rotated files that were not exported yet, in order. It stops at the first failure.
    ReadResult<void> export_rotated() {
        ANEL_TRY(reader_.refresh());
        const Changes changes{change_time(reader_.folders().data), change_time(target_.folder()),
                              reader_.manifest().with_round(reader_.last_round().next()).number};
        if (!gate_.opens(changes, std::chrono::steady_clock::now())) return commit_cursor();
        auto done = export_missing();
        if (!done) gate_.reopen();
        return done;
    }

    /// Fails if the log has messages, but the target has none and no rotation was set up to bring any.
    ReadResult<void> check_not_futile() const {
        const Sequence first = manifest_.back().base_sequence.next();
        if (first > bounds_.end || bounds_.oldest < first || checked_ > 0) return {};
        const auto settings = ANEL_TRY(read_settings(reader_.folders()));
        if (settings.rotates_on_purpose()) return {};
        return read_failure(
            ReadFault::unreadable,
            std::format("nothing was exported, because this log {}, and output.txt has all its messages. Run anel "
                        "rotate {} first, while its ring is running, or use anel read --json",
                        settings.rotation.bytes == 0 ? "never rotates by itself" : "rotates only at 1 GiB",
                        shell_word(flags_.folder)));
    }

    void print_remaining() const {
        if (is_new_target_ && bounds_.oldest.value > 1) {
            print_error("anel export: skipped messages whose files were removed: {}\n",
                        sequences_text({1}, {bounds_.oldest.value - 1}));
        }
        const Sequence first = manifest_.back().base_sequence.next();
        if (first <= bounds_.end) {
            print_error("anel export: not exported until output.txt is rotated (anel rotate): {}\n",
                        sequences_text(first, bounds_.end));
        }
        if (bounds_.unnumbered_bytes > 0) {
            print_error(
                "anel export: left out: {} of text without sequence numbers, which a restore or repair had kept\n",
                plural(bounds_.unnumbered_bytes, "byte"));
        }
    }

private:
    /// The change times of the data folder and the target, and the number of the file that the next round goes to.
    using Changes = std::tuple<std::int64_t, std::int64_t, std::uint64_t>;

    ReadResult<void> export_missing() {
        bounds_ = ANEL_TRY(reader_.find({}));
        ANEL_TRY(check_applicable(filter_.options(), bounds_.format));
        manifest_ = reader_.manifest();
        // Ignore files created after find().
        while (manifest_.back().base_round > reader_.last_round().value) manifest_.pop_back();
        const std::uint64_t exported = ANEL_TRY(target_.newest());
        if (exported != checked_) ANEL_TRY(check_target(exported));
        checked_ = exported;
        is_new_target_ = exported == 0;
        if (!is_new_target_) ANEL_TRY(record_options());
        ANEL_TRY(commit_cursor());
        std::uint64_t last_file = 0;
        for (std::uint64_t file = 1; file < manifest_.back().number && !(signalled() && flags_.follow); ++file) {
            if (target_.has(file)) continue;
            if (ANEL_TRY(may_skip(file))) continue;
            ANEL_TRY(record_options());
            std::uint64_t rows = 0;
            const auto added = target_.add(file, rows_of(file, rows));
            progress_.clear();
            if (filter_.passed_piece().value != 0 && !std::exchange(has_warned_of_pieces_, true))
                print_error("anel export: {}\n", passed_piece_text(filter_.passed_piece()));
            if (!added && ANEL_TRY(may_skip(file))) continue;  // the file was just deleted
            if (!added) return with_resume_hint(added.error(), file);
            checked_ = std::max(checked_, file);
            ANEL_TRY(commit_cursor());
            const auto name = target_.path_of(file).filename().string();

            if (flags_.json) print_json_line({{"file", name}, {"rows", rows}});
            else std::print("{}: {}\n", name, plural(rows, "row"));
            std::fflush(stdout);
            last_file = file;
            has_rows_or_hint_ = has_rows_or_hint_ || rows > 0;
        }
        if (last_file > 0 && !has_rows_or_hint_) explain_empty_files(last_file);
        return {};
    }

    void explain_empty_files(std::uint64_t last_file) {
        const auto why =
            why_no_match(filter_.options(), {bounds_.oldest, manifest_.after(last_file).base_sequence}, reader_);
        has_rows_or_hint_ = !why.empty();
        if (!why.empty()) print_error("anel export: {}\n", why);
    }

    Result<void> record_options() {
        if (ANEL_TRY(target_.record_options()) && !filter_.passes_all()) {
            print_error(
                "anel export: {} had no record of its filter, and now has that of this run. Its existing files were "
                "not changed, so export to a new folder if they were made with another filter\n",
                printable(flags_.target));
        }
        return {};
    }

    /// With --reader, commits the cursor after the newest exported file, so retention keeps all later files. The target
    /// is the truth, so a new target moves the name back.
    ReadResult<void> commit_cursor() {
        if (flags_.reader.empty()) return {};
        const Sequence last = manifest_.file(std::min(checked_ + 1, manifest_.back().number)).base_sequence;
        const bool may_make = !std::exchange(has_name_, true);
        ANEL_TRY(reader_.commit_cursor({flags_.reader, Cursor{bounds_.ledger, last}, may_make, true}));
        return {};
    }

    /// A deleted file is an error if it leaves a gap after the files that were already exported. For a new target, it is
    /// an error unless it was deleted on purpose.
    Result<bool> may_skip(std::uint64_t file) {
        if ((checked_ > 0 && file > checked_) || !is_away(file)) return false;
        const auto missing = checked_ == 0 ? ANEL_TRY(reader_.output().first_missing()) : std::nullopt;
        return !missing || file < missing->number;
    }

    /// Whether a file was deleted. If someone is copying a deleted file back, it still counts as deleted until the copy
    /// is complete.
    [[nodiscard]] bool is_away(std::uint64_t file) {
        if (manifest_.is_trimmed(file) || reader_.output().is_expired(file).value_or(false)) return true;
        const auto& data = reader_.folders().data;
        const std::uint64_t bytes = manifest_.after(file).base - manifest_.file(file).base;
        const auto status = data.look_up(rotated_name(file));
        // A copy grows without changing its folder, so keep checking until it is complete.
        const auto unless_complete = [&](bool is_complete) {
            if (!is_complete) gate_.reopen();
            return !is_complete;
        };
        if (!status) return false;  // reading the file will report the error
        if (*status) return seen_removed_.contains(file) && unless_complete((*status)->bytes >= bytes);
        const auto archive = data.open_file(archive_name(file), O_RDONLY | O_NONBLOCK);
        if (!archive) return false;
        if (archive->valid()) {
            const auto is_complete = [&](ArchiveReader reader) { return reader.is_complete(*archive); };
            return seen_removed_.contains(file) &&
                   unless_complete(ArchiveReader::open(*archive, bytes).and_then(is_complete).value_or(true));
        }
        seen_removed_.insert(file);
        return true;
    }

    /// Checks that the target's last row belongs to this ledger's current history. This uses the index, so it works
    /// even if the text was deleted manually.
    /// @param file  the newest file in the target
    ReadResult<void> check_target(std::uint64_t file) {
        const auto has_no_rows = [&] {
            if (!filter_.passes_all()) return target_.size_of(file) <= header().size();
            return file < manifest_.back().number &&
                   manifest_.after(file).base_sequence == manifest_.file(file).base_sequence;
        };
        while (file > 0 && (target_.size_of(file) == 0 || has_no_rows())) --file;
        if (file == 0 || manifest_.is_trimmed(file)) return {};
        const auto name = target_.path_of(file).string();
        if (file < manifest_.back().number) {
            if (!filter_.passes_all() && is_away(file)) return {};
            const Sequence last = ANEL_TRY(last_match_in(file));
            const auto entry = ANEL_TRY(reader_.round_of(last));
            if (!entry && is_away(file)) return {};  // retention has removed the index, too
            if (!entry) {
                return read_failure(ReadFault::damaged,
                                    std::format("{} cannot be checked, because {} lacks sequence {}. To continue, "
                                                "restore the index or specify a new folder",
                                                name, index_name(file), last.value));
            }
            const auto begin = row_begin(flags_.row_format(), last, entry->round, entry->wall_us);
            if (ANEL_TRY(target_.has_line(file, begin))) return {};
            // An erased message may have no row.
            const auto erased =
                ANEL_TRY(read_erased(reader_.folders())).first_from(manifest_.file(file).base_sequence.next());
            if (erased && *erased <= manifest_.after(file).base_sequence) return {};
        }
        const auto first = manifest_.file(std::min(file, manifest_.back().number)).base_sequence.next();
        return read_failure(
            ReadFault::other_history,
            std::format(
                "{} has rows that {} does not have, starting at or before sequence {}. Either the rows are from "
                "another ring or another filter, or a backup was restored after the export. To continue, specify a new "
                "folder",
                name, flags_.folder, first.value));
    }

    /// Returns the file's last message if none matches.
    ReadResult<Sequence> last_match_in(std::uint64_t file) {
        Sequence last = manifest_.after(file).base_sequence;
        const auto note = [&](std::span<const RoundText> parts) -> ReadResult<void> {
            if (!parts.empty()) last = parts.back().last();
            return {};
        };
        if (!filter_.passes_all()) ANEL_TRY(read_matches(file, note));
        return last;
    }

    /// Passes the file's matching messages to `take`, in batches.
    ReadResult<void> read_matches(std::uint64_t file,
                                  const std::function<ReadResult<void>(std::span<const RoundText>)>& take) {
        constexpr std::size_t batch_bytes = 256 * 1024;
        const Sequence before = manifest_.file(file).base_sequence;
        const Sequence last = manifest_.after(file).base_sequence;
        const auto name = rotated_name(file);
        for (Cursor cursor{bounds_.ledger, before}; cursor.sequence < last;) {
            if (signalled()) return read_failure(ReadFault::shutting_down, "stopped before the end of " + name);
            if (filter_.passes_all()) {
                const auto batch = ANEL_TRY(reader_.read(cursor, batch_bytes));  // a batch never spans two files
                ANEL_TRY(take(batch.rounds));
                cursor = batch.next;
            } else {
                const auto found =
                    ANEL_TRY(search_.search(cursor, last, filter_, {batch_bytes, steady_now() + search_step_time}));
                search_.close();
                for (const auto& part : found.parts) {
                    if (!found.has_only_matches)
                        ANEL_TRY(for_each_message(part, [](const ParsedMessage& message) { (void)message.payload(); }));
                }
                ANEL_TRY(take(found.parts));
                cursor = found.next;
            }
            progress_.show(name, cursor.sequence.value - before.value, last.value - before.value);
        }
        return {};
    }

    [[nodiscard]] std::string_view header() const {
        return flags_.row_format() == RowFormat::csv ? csv_head(bounds_.format) : "";
    }

    /// @param count  receives the number of rows
    [[nodiscard]] RowMaker rows_of(std::uint64_t file, std::uint64_t& count) {
        return [this, file, &count](const std::function<Result<void>(std::string_view)>& take) -> ReadResult<void> {
            RowWriter writer{flags_.row_format()};
            if (!header().empty()) ANEL_TRY(take(header()));
            std::string rows;
            return read_matches(file, [&](std::span<const RoundText> parts) -> ReadResult<void> {
                rows.clear();
                for (const auto& part : parts) count += ANEL_TRY(writer.append(rows, part));
                ANEL_TRY(take(rows));
                return {};
            });
        };
    }

    [[nodiscard]] std::unexpected<ReadError> with_resume_hint(ReadError error, std::uint64_t file) const {
        if (error.fault == ReadFault::removed || error.fault == ReadFault::damaged) {
            error.text += std::format(". To continue without {}, create an empty file {}", rotated_name(file),
                                      target_.path_of(file).string());
        }
        return std::unexpected{std::move(error)};
    }

    const ExportFlags& flags_;
    ExportFolder& target_;
    FolderReader reader_;
    MessageFilter filter_;
    FolderSearch search_;
    ChangeGate<Changes> gate_;
    Bounds bounds_;
    Manifest manifest_;          ///< lists the output files; the last one is the current output.txt
    std::uint64_t checked_ = 0;  ///< the newest exported file, which is known to match the output
    std::set<std::uint64_t> seen_removed_;
    bool is_new_target_ = false;
    bool has_name_ = false;
    bool has_warned_of_pieces_ = false;
    bool has_rows_or_hint_ = false;
    ProgressLine progress_{"export"};
};

int export_rows(const ExportFlags& flags) {
    catch_signals();
    if (flags.parse_json && flags.format == "csv")
        return fail("export", "--parse-json requires --format jsonl", exit_usage);
    if (const auto good = check_reader_name(flags.reader); !good && !flags.reader.empty()) {
        return fail("export", "--reader: " + good.error().message(), exit_usage);
    }
    const auto filter = choose_filter(flags.filter);
    if (!filter) return fail("export", filter.error());
    if (const auto folder = DataFolder::open(flags.folder, Intent::read); !folder)
        return fail("export", folder.error());
    print_notice("export", flags.folder);
    FileWatch arrivals;
    watch_file(arrivals, flags.folder, IN_CREATE | IN_MOVED_TO);
    restrict_umask_to(flags.folder);
    if (is_audit_target(flags.target))
        return fail("export", flags.target + " is an excerpt or a report; specify another folder", exit_usage);
    auto target = ExportFolder::open(flags.target, flags.row_format(), words_of(*filter));
    if (!target) return fail("export", target.error());
    bool has_warned = false;
    for (Exporter exporter{flags, *filter, *target};; arrivals.wait(check_interval)) {
        auto done = exporter.export_rotated();
        const bool is_last = !flags.follow || signalled();
        if (const auto useful = done ? exporter.check_not_futile() : ReadResult<void>{}; !useful) {
            // With --follow, somebody may still rotate by hand.
            if (is_last) done = useful;
            else if (!std::exchange(has_warned, true)) fail("export", useful.error().text, exit_incomplete);
        }
        const auto fault = done ? std::nullopt : std::optional{done.error().fault};
        // With --follow, keep waiting if the ring has not started yet.
        if (flags.follow && (done || fault == ReadFault::no_ledger || fault == ReadFault::shutting_down)) {
            if (is_last) return exit_success;
            continue;
        }
        if (fault == ReadFault::no_ledger || fault == ReadFault::malformed)
            return fail("export", done.error().text, exit_usage);
        if (!done) return fail("export", done.error().text, exit_incomplete);
        exporter.print_remaining();
        return exit_success;
    }
}

int run_export(ExportFlags flags) {
    if (!flags.is_signed && !flags.heads && !flags.period.is_given() && !flags.csv) return export_rows(flags);
    const auto heads = flags.heads ? *flags.heads : require_heads(flags.folder);
    if (!heads) return fail("export", heads.error());
    flags.heads = *heads;
    return flags.csv || flags.filter.is_given() ? export_report(flags) : export_excerpt(flags);
}

}  // namespace

Command export_command() {
    auto flags = std::make_shared<ExportFlags>();
    Command command{"export", "Convert rotated files to JSON Lines or CSV, or make an excerpt or a report for an audit",
                    [flags] { return run_export(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("target", &flags->target, "Destination folder, created if missing", "TARGET").required = true;
    auto& format = command.add("--format", &flags->format, "Export format");
    format.show_default = true;
    format.one_of = {"jsonl", "csv"};
    command.add("--parse-json", &flags->parse_json, "Embed JSON payloads as objects, like anel read --parse-json");
    command.add("--follow", &flags->follow, "Keep exporting files as they are rotated, until stopped");
    command.add("--reader", &flags->reader, "Register a named reader in FOLDER, so that retention waits for the export",
                "NAME");
    command.add("--json", &flags->json, "Print one JSON object per exported file");
    const std::vector<std::string> of_rows{"--format", "--parse-json", "--follow", "--reader", "--json"};
    command
        .add("--signed", &flags->is_signed,
             "Make an excerpt, or with a filter or --csv a report, that signed heads prove")
        .excludes = of_rows;
    command.add("--heads", &flags->heads, std::format("The signed heads ({})", default_heads_help), "DIR").excludes =
        of_rows;
    command.add("--since", &flags->period.since, "Begin the excerpt or report at this time", "TIME").excludes = of_rows;
    command.add("--until", &flags->period.until, "End the excerpt or report with this time", "TIME").excludes = of_rows;
    auto& during = add_during_option(command, flags->period);
    during.excludes.insert(during.excludes.end(), of_rows.begin(), of_rows.end());
    add_filter_options(command, flags->filter);
    command
        .add("--csv", &flags->csv,
             "The columns of a report, as for anel read --csv (default: @sequence, @time, @client and the fields of "
             "--where)",
             "FIELDS")
        .excludes = of_rows;
    command.footer =
        "Each rotated file (output.NNNNNN.txt, or its archive) becomes one file in TARGET, with the same rows as\n"
        "anel read --json. A file appears only once it is complete and durable. Existing files are never changed,\n"
        "so TARGET records the filter, its time zone and --parse-json, and refuses an export with others.\n"
        "--heads, --since, --until, --during and --csv imply --signed.\n"
        "With --signed, TARGET must be new or empty, and becomes an excerpt: whole files that anel verify, read and "
        "prove\n"
        "accept without the ledger. It contains no keys. This requires the jsonl format.\n"
        "With a filter or --csv as well, it becomes a report: rows.csv has the matches of the whole log, and proofs "
        "has a\n"
        "proof for each. The proofs disclose whole messages, and cannot show that no other message matches.\n"
        "Exit codes: 0 success, 1 messages were deleted or damaged, TARGET contains rows from a different\n"
        "history, the export was interrupted (without --follow), all messages are in output.txt with no rotation set "
        "up,\n"
        "part of the period is not rotated or signed yet, or a report would be empty, 2 usage error, no ledger,\n"
        "or TARGET was exported with other options.\n\n"
        "Examples:\n"
        "  anel export shared_data /srv/rows --format csv --follow\n"
        "  anel export shared_data second-quarter --signed --since 2026-04-01 --until 2026-07-01\n"
        "  anel export shared_data report --signed --where actor=u123 --csv @time,type,cents";
    return command;
}

}  // namespace anel::command
