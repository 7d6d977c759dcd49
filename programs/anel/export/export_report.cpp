// `anel export --heads` with a filter or `--csv`: writes the selected messages as CSV, and proves each of them.
#include <format>
#include <print>
#include <span>
#include <string>
#include <vector>

#include "common/base/print_error.hpp"
#include "common/reading/tailer.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/export/audit_target.hpp"
#include "programs/anel/export/options.hpp"
#include "programs/anel/read/searcher.hpp"
#include "programs/anel/read/stopping.hpp"
#include "programs/anel/support/await_head.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/anel/verify/report.hpp"
#include "store/search/no_match.hpp"
#include "store/signing/audit_paths.hpp"

namespace anel::command {
namespace {

struct ReportRequest {
    const ExportFlags& flags;
    Search period;
    FilterOptions filter;
    std::vector<std::string> columns;
    ChosenSource log;
};

Result<ReportRequest> choose_report(const ExportFlags& flags) {
    const auto period = ANEL_TRY(choose_period(flags.period));
    auto filter = ANEL_TRY(choose_filter(flags.filter));
    auto columns = ANEL_TRY(parse_fields("--csv", flags.csv.value_or("@sequence,@time,@client")));
    for (const auto& field : filter.fields()) {
        if (!flags.csv && !std::ranges::contains(columns, field)) columns.push_back(field);
    }
    ANEL_TRY(DataFolder::open(flags.folder, Intent::read));
    print_notice("export", flags.folder);
    restrict_umask_to(flags.folder);
    auto log = ANEL_TRY(open_source({flags.folder}, ""));
    return ReportRequest{flags, period, std::move(filter), std::move(columns), std::move(log)};
}

class ReportMaker {
public:
    explicit ReportMaker(const ReportRequest& request) : request_{request} {}

    ReadResult<void> make(const Folder& target) {
        const auto matches = ANEL_TRY(find_matches());
        if (matches.empty()) {
            const auto why = why_no_match(request_.filter, {oldest_, last_}, *request_.log.source);
            return read_failure(ReadFault::removed,
                                "no message matches, so there is no report" + (why.empty() ? why : ": " + why));
        }
        const auto heads =
            ANEL_TRY(await_head(*request_.log.source, *request_.flags.heads, matches.back(), head_timeout_s));
        rows_.emplace(ANEL_TRY(NewFile::create(target, {.kind = "rows", .name = report_rows_name})));
        proofs_.emplace(ANEL_TRY(NewFile::create(target, {.kind = "proofs", .name = report_proofs_name})));
        ANEL_TRY(rows_->append({as_bytes(csv_header(request_.columns))}));
        for (std::span rest{matches}; !rest.empty();) {
            const auto head = ANEL_TRY(heads.list.covering(rest.front()));
            if (!head || head->origin != heads.covering.origin) return other_tree(rest.front());
            const std::span covered{rest.begin(), std::ranges::upper_bound(rest, head->last())};
            ANEL_TRY(prove(covered, *head, heads.list));
            rest = rest.subspan(covered.size());
        }
        if (needs_zone(request_.columns))
            ANEL_TRY(replace_file(target, report_zone_name,
                                  std::format("{}\n{}\n", printable(local_zone_name()), zone_.text())));
        ANEL_TRY(proofs_->replace(report_proofs_name));
        ANEL_TRY(rows_->replace(report_rows_name));
        progress_.clear();
        std::print("reported: {}, between sequences {} and {}\n", plural(matches.size(), "message"),
                   matches.front().value, matches.back().value);
        return {};
    }

private:
    static std::unexpected<ReadError> other_tree(Sequence sequence) {
        return read_failure(ReadFault::other_history,
                            std::format("sequence {} is not signed in the same tree as the last match, because the "
                                        "signer started over; make a report for each period",
                                        sequence.value));
    }

    /// Calls `take(round)` for the rest of the tailer's selection.
    ReadResult<void> read_all(Tailer& tailer, std::string_view step, const auto& take) {
        while (!tailer.is_done()) {
            if (signalled()) return stopped();
            for (const auto& round : ANEL_TRY(tailer.next(read_slice))) ANEL_TRY(take(round));
            progress_.show(step, tailer.cursor().sequence.value - first_.value, last_.value - first_.value);
        }
        return {};
    }

    ReadResult<std::vector<Sequence>> find_matches() {
        FilteredSource source{*request_.log.source, request_.filter, make_searcher(request_.log, request_.filter, {})};
        Tailer tailer{source, {.search = request_.period}};
        ANEL_TRY(await([&](auto wait) { return tailer.start(wait); }));
        const Bounds bounds = tailer.bounds();
        if (!is_jsonl(bounds.format)) {
            return read_failure(ReadFault::malformed,
                                "a report requires the jsonl format, because classic lines have no times or senders");
        }
        if (bounds.first < bounds.oldest) {
            print_error("anel export: the log starts at sequence {}; older messages were removed\n",
                        bounds.oldest.value);
        }
        first_ = tailer.cursor().sequence;
        last_ = bounds.last;
        oldest_ = bounds.oldest;
        source.search_up_to(bounds.last, bounds, FilteredSource::Pass::final);
        std::vector<Sequence> matches;
        std::size_t bytes = 0;
        const auto take = [&](const RoundText& round) {
            const auto parsed = for_each_message(round, [&](const ParsedMessage& message) {
                if (!source.passes(message)) return;
                matches.push_back(message.sequence);
                bytes += message.text.size();
            });
            if (matches.size() <= report_messages_max && bytes <= report_bytes_max) return parsed;
            return ReadResult<void>{read_failure(
                ReadFault::unreadable,
                std::format("more than {} messages or {} MiB match; make a report for each period, or an excerpt",
                            report_messages_max, report_bytes_max >> 20))};
        };
        ANEL_TRY(read_all(tailer, "searching", take));
        progress_.clear();
        if (source.passed_piece().value != 0)
            print_error("anel export: {}\n", passed_piece_text(source.passed_piece()));
        return matches;
    }

    /// Hashes the messages from the last stored tree to the head once, for all proofs.
    ReadResult<void> prove(std::span<const Sequence> wanted, const signing::Head& head,
                           const signing::HeadList& heads) {
        const std::uint64_t base = head.origin.first.value;
        signing::AuditPaths tree{
            heads.tree_between(head.origin, 0, wanted.front().value - base + 1).value_or(signing::Tree{})};
        const Sequence first{base + tree.size()};
        std::vector<std::string> leaves;
        Tailer tailer{*request_.log.source, {.start = first, .last = head.last()}};
        const auto take = [&](const RoundText& round) {
            return for_each_message(
                round,
                [&](const ParsedMessage& message) {
                    const bool is_wanted = leaves.size() < wanted.size() && wanted[leaves.size()] == message.sequence;
                    if (is_wanted) leaves.emplace_back(message.text);
                    tree.add(signing::leaf_hash(message.text), is_wanted);
                },
                Erased::keep);
        };
        ANEL_TRY(read_all(tailer, "proving", take));
        if (tree.size() != head.size || tree.finish() != head.root) {
            return read_failure(ReadFault::damaged,
                                std::format("the proofs need {}, but they are not as they were signed",
                                            sequences_text(first, head.last())));
        }
        signing::Proof proof{.leaf = {}, .path = {}, .head = head};
        for (std::size_t at = 0; at < wanted.size(); ++at) {
            proof.leaf = std::move(leaves[at]);
            proof.index = wanted[at].value - base;
            proof.path = tree.paths()[at];
            ANEL_TRY(append(proof));
        }
        return {};
    }

    ReadResult<void> append(const signing::Proof& proof) {
        std::string row;
        if (!append_proven_row(row, format_, proof))
            return read_failure(ReadFault::damaged,
                                std::format("sequence {} cannot be decoded", proof.sequence().value));
        ANEL_TRY(rows_->append({as_bytes(row)}));
        ANEL_TRY(proofs_->append({as_bytes(proof.text())}));
        return {};
    }

    const ReportRequest& request_;
    TimeZone zone_ = needs_zone(request_.columns) ? TimeZone::local() : TimeZone{};
    FieldRows format_{request_.columns, zone_};
    std::optional<NewFile> rows_;
    std::optional<NewFile> proofs_;
    Sequence first_;  ///< with `last_`, the range for which progress is shown
    Sequence last_;
    Sequence oldest_;
    ProgressLine progress_{"export"};
};

}  // namespace

int export_report(const ExportFlags& flags) {
    catch_signals();
    const auto request = choose_report(flags);
    if (!request) return fail("export", request.error());
    const auto target = make_audit_target(flags.target);
    if (!target) return fail("export", target.error());
    if (const auto made = ReportMaker{*request}.make(target->data); !made) {
        const auto& error = made.error();
        return fail("export", error.text, error.fault == ReadFault::malformed ? exit_usage : read_exit_code(error));
    }
    std::print("{}To check it: anel verify {} --public-key KEY\n", report_caveats, shell_word(flags.target));
    return exit_success;
}

}  // namespace anel::command
