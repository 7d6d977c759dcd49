#include "store/signing/excerpt_audit.hpp"

#include <algorithm>
#include <format>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "common/text/plural.hpp"
#include "common/text/utc_time.hpp"
#include "store/signing/erasure_audit.hpp"
#include "store/signing/heads_audit.hpp"
#include "store/signing/heads_folder.hpp"
#include "store/signing/proof.hpp"

namespace anel::signing {
namespace {

class ExcerptAuditor {
public:
    /// @param heads  smallest first, and not empty
    ExcerptAuditor(std::span<const HeadFile> heads, ExcerptReport& report)
        : heads_{heads}, origin_{heads.front().head.origin}, excerpt_{report}, report_{report.heads} {}

    void take_file(const Excerpt& excerpt, const std::string& name) {
        if (const auto read = read_file(excerpt, name); !read) {
            report_.unreadable.push_back(read.error().message());
            may_have_missed_ = true;
        }
    }

    void finish() {
        erasures_.add_to(report_);
        const Sequence last = excerpt_.last;
        if (judged_ < last) {
            report_.differing.push_back(
                {judged_.next(), last,
                 std::format("cannot be checked without a signed head that ends at sequence {}", last.value), true});
        }
        if (last.value != 0 && last < report_.newest->last())
            report_.unvouched.push_back({last.next(), report_.newest->last(), not_included});
    }

private:
    static constexpr const char* not_included = "not in this excerpt";

    Result<void> read_file(const Excerpt& excerpt, const std::string& name) {
        auto lines = ANEL_TRY(ExcerptLines::open(excerpt, name));
        bool has_stray = false;
        while (true) {
            const auto line = ANEL_TRY(lines.next());
            if (line.empty()) return {};
            if (const auto message = parse_excerpt_line(line); message && message->first > excerpt_.last) {
                take(*message);
            } else if (!std::exchange(has_stray, true)) {
                report_.strays.push_back(
                    std::format("{} has an invalid or out-of-order line after sequence {}", name, excerpt_.last.value));
            }
        }
    }

    void take(const RoundText& message) {
        const Sequence sequence = message.first;
        if (excerpt_.first.value == 0) begin_with(message);
        else if (sequence != excerpt_.last.next()) skip_gap(sequence);
        may_have_missed_ = false;
        excerpt_.last = sequence;
        excerpt_.last_us = message.wall_us;
        if (sequence < origin_.first) return note_older(sequence);
        if (tree_) tree_->add(leaf_hash(message.text));
        if (MessageParser parser{message, Erased::keep}; const auto* parsed = parser.next()) erasures_.take(*parsed);
        while (!heads_.empty() && heads_.front().head.last() == sequence) judge_next_head();
    }

    void begin_with(const RoundText& message) {
        excerpt_.first = message.first;
        excerpt_.first_us = message.wall_us;
        judged_ = {std::max(message.first, origin_.first).value - 1};
        if (message.first.value > 1) report_.unvouched.push_back({{1}, {message.first.value - 1}, not_included});
        if (message.first <= origin_.first) tree_.emplace();
        for (; !heads_.empty() && heads_.front().head.last() <= judged_; heads_ = heads_.subspan(1)) {
            const auto& file = heads_.front();
            if (file.head.last() == judged_ && !tree_) tree_ = tree_of(file);
        }
    }

    /// Such messages precede all others, so they always extend the first entry.
    void note_older(Sequence sequence) {
        if (report_.differing.empty())
            report_.differing.push_back({sequence, sequence, "cannot be checked: older than the signer's tree", true});
        report_.differing.front().last = sequence;
    }

    /// Fails the messages up to each head whose range has lost some of them.
    void skip_gap(Sequence next) {
        const SequenceRange gap{
            .first = {},
            .last = {},
            .why = std::format("the files lack {}", sequences_text(excerpt_.last.next(), {next.value - 1})),
            .is_unknown = may_have_missed_};
        while (!heads_.empty() && heads_.front().head.last() < next) {
            fault_ = gap;
            judge_next_head();
        }
        if (judged_.next() < next) fault_ = gap;
    }

    /// Judges the messages between the previous head and the next one. read_heads() has compared heads of equal size.
    void judge_next_head() {
        const auto& file = heads_.front();
        heads_ = heads_.subspan(1);
        auto fault = std::exchange(fault_, std::nullopt);
        if (file.head.last() > judged_) {
            if (!fault && !tree_) fault = SequenceRange{{}, {}, needs_frontier_text(judged_), true};
            if (!fault && tree_->root() != file.head.root) fault = SequenceRange{{}, {}, "a message was changed"};
            if (fault) {
                report_.differing.push_back({judged_.next(), file.head.last(), fault->why, fault->is_unknown});
                tree_.reset();
            } else if (!report_.vouched.empty() && report_.vouched.back().last == judged_) {
                report_.vouched.back().last = file.head.last();
            } else {
                report_.vouched.push_back({judged_.next(), file.head.last()});
            }
            judged_ = file.head.last();
        }
        if (!tree_) tree_ = tree_of(file);
    }

    static std::optional<Tree> tree_of(const HeadFile& file) { return read_tree(file.path, file.head); }

    std::span<const HeadFile> heads_;  ///< the heads that have not been reached yet
    Origin origin_;
    ExcerptReport& excerpt_;
    HeadsReport& report_;
    Sequence judged_;                     ///< the report covers all messages up to this one
    std::optional<Tree> tree_;            ///< the tree of all messages so far, if known
    std::optional<SequenceRange> fault_;  ///< what is wrong with the messages after `judged_`; only its reason is set
    ErasureAudit erasures_;
    bool may_have_missed_ = false;  ///< a file could not be read since the last message
};

/// Whether `name` is the archive of one of the excerpt's plain files, and has the same lines.
Result<bool> is_duplicate(const Excerpt& excerpt, const std::string& name) {
    const auto plain = std::ranges::find(excerpt.names, name, [](const std::string& one) { return one + ".zst"; });
    if (plain == excerpt.names.end() || !plain->ends_with(".txt")) return false;
    auto expected = ANEL_TRY(ExcerptLines::open(excerpt, *plain));
    auto found = ANEL_TRY(ExcerptLines::open(excerpt, name));
    while (true) {
        const auto line = ANEL_TRY(found.next());
        if (line != ANEL_TRY(expected.next())) return false;
        if (line.empty()) return true;
    }
}

/// Requires a consistency proof between the excerpt's last head and each head that its lines do not reach. Without one,
/// the key's owner could have signed a different history just for this excerpt.
void connect_heads(const std::vector<HeadFile>& heads, const PublicKey& key, ExcerptReport& report) {
    const auto& last = *std::ranges::find(heads, report.last, [](const HeadFile& file) { return file.head.last(); });
    for (const auto& file : heads) {
        const bool is_later = file.head.last() > report.last;
        if (!is_later && file.head.last().next() >= report.first) continue;
        const auto& older = is_later ? last : file;
        const auto& newer = is_later ? file : last;
        const auto path = file.path.string() + proof_extension;
        const auto text = read_plain(path).value_or("");
        const auto proof = open_consistency(text, older.head, key);
        if (proof && proof->head.size == newer.head.size && proof->head.root == newer.head.root) continue;
        report.heads.unchecked.push_back(
            std::format("{} ends outside this excerpt, and no valid proof connects them: ask the log's owner to run "
                        "anel prove FOLDER --heads HEADS --from {} --to {}, and save the output as {}",
                        file.path.string(), older.path.string(), newer.path.string(), path));
    }
}

}  // namespace

std::string ExcerptReport::contents() const {
    if (first.value == 0) return plural(files, "file");
    return std::format("{}, {}, from {} to {}", plural(files, "file"), sequences_text(first, last), utc_text(first_us),
                       utc_text(last_us));
}

Result<ExcerptReport> audit_excerpt(const Excerpt& excerpt, const std::filesystem::path& heads, const PublicKey* key,
                                    const Progress& progress, bool allows_unrecorded) {
    ExcerptReport report;
    report.heads.allows_unrecorded = allows_unrecorded;
    report.files = excerpt.names.size();
    report.heads.is_of_excerpt = true;
    const auto found = ANEL_TRY(read_heads(heads, key, report.heads));
    if (found.empty()) return report;
    ExcerptAuditor auditor{found, report};
    for (std::uint64_t done = 0; const auto& name : excerpt.names) {
        progress("hashing", done++, report.files);
        auditor.take_file(excerpt, name);
    }
    auditor.finish();
    report.heads.set_resigned_apart();
    for (const auto& name : excerpt.others) {
        const auto duplicate = is_duplicate(excerpt, name);
        if (!duplicate) report.heads.unreadable.push_back(duplicate.error().message());
        else if (!*duplicate)
            report.heads.strays.push_back(name + " is named like an output file, but is not part of the output");
    }
    if (key != nullptr && !report.heads.difference()) connect_heads(found, *key, report);
    return report;
}

}  // namespace anel::signing
