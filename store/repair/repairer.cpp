#include "store/repair/repairer.hpp"

#include <algorithm>
#include <map>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/reading/cursor.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/repair/new_ledger.hpp"
#include "store/repair/unpack_archives.hpp"
#include "store/search/word_index.hpp"
#include "store/verify/verify_output.hpp"

namespace anel {
namespace {

/// Acts on the findings of verify_ledger(). No node may be running.
class Repairer {
public:
    Repairer(const LedgerView& view, OutputWriter& output, const VerifyReport& found, RepairMode mode,
             RepairReport& report)
        : view_{view}, output_{output}, found_{found}, mode_{mode}, report_{report} {}

    Result<void> rewrite() {
        for (const auto& finding : found_.findings) {
            if (finding.kind == FindingKind::word_index) ANEL_TRY(remove_word_index(view_.folders, finding.file));
        }
        ANEL_TRY(save_foreign_text());
        for (const auto& bytes : found_.ranges(FindingKind::appended)) {
            if (!found_.has_all_text()) break;  // an insertion may have pushed the ring's own text there
            ANEL_TRY(save(bytes));
            if (ANEL_TRY(output_.size()) != bytes.end)
                return failure(ErrorCode::try_again, "another program is still appending to output.txt",
                               "stop it, and try again");
            ANEL_TRY(output_.cut_off(bytes.begin));
        }
        ANEL_TRY(unpack_archives(view_.folders, output_, found_, mode_, report_.archives_put_aside));
        const auto end = ANEL_TRY(write_journal());
        return found_.has(FindingKind::index_differs) ? end.index.write(view_.folders) : Result<void>{};
    }

    /// @param id  the id of the new ledger
    /// @param salvage  what is left of a damaged ledger, or null if the journal is intact
    Result<void> adopt(LedgerId id, const RepairOptions& options, const Salvage* salvage) {
        using enum FindingKind;
        ANEL_TRY(save_foreign_text());
        ANEL_TRY(unpack_archives(view_.folders, output_, found_, mode_, report_.archives_put_aside));
        ANEL_TRY(clear_bad_blocks());
        // Replace lost text with spaces, and sync them before writing anything further on. Otherwise, a power cut could
        // leave a range of zeros that a later repair would accept as text.
        for (const auto& range : found_.ranges(lost)) ANEL_TRY(output_.write_filler(range.begin, range.end));
        if (found_.has(lost)) ANEL_TRY(output_.make_durable(found_.removed_bytes));
        auto end = ANEL_TRY(salvage != nullptr ? write_salvaged(*salvage) : write_journal());
        end.unnumbered_bytes = ANEL_TRY(end_output());
        const HealNewLedger heal = [&](const LedgerView& fresh, const CheckpointMark& mark) {
            const HealOptions from{.folder = options.folder, .source = options.source, .progress = options.progress};
            return heal_new_ledger(fresh, mark, from, report_.healing);
        };
        const bool heals = !options.source.empty() && (salvage != nullptr || found_.gives_up_text());
        const auto old = ANEL_TRY(replace_ledger(view_, output_, end, id, heals ? heal : nullptr));
        report_discarded_text(view_.folders, report_);
        if (options.is_own_copy) return remove_tree(view_.folders.data, old);
        report_.old_ledger = old;
        return {};
    }

private:
    /// Saves the text that differs from the journal, because the repair will overwrite it. Makes one copy per file.
    Result<void> save_foreign_text() {
        std::map<std::uint64_t, ByteRange> spans;
        for (const auto& finding : found_.findings) {
            if (finding.kind != FindingKind::differs || ANEL_TRY(output_.is_blank(finding.bytes))) continue;
            spans.try_emplace(finding.file, finding.bytes).first->second.end = finding.bytes.end;
        }
        for (const auto& [file, span] : spans) ANEL_TRY(save(span));
        return {};
    }

    Result<void> save(const ByteRange& bytes) {
        if (const auto copy = ANEL_TRY(save_discarded_text(view_.folders, output_, bytes)))
            report_.saved_text.push_back(copy->string());
        return {};
    }

    /// Makes the accepted text readable for nodes, which do not read around bad blocks.
    Result<void> clear_bad_blocks() {
        if (!found_.has(FindingKind::unreadable)) return {};
        for (const auto& file : output_.manifest()) {
            const auto name = output_.name_of(file);
            const auto is_about_file = [&](const VerifyFinding& finding) {
                return finding.kind == FindingKind::unreadable && finding.path.filename() == name;
            };
            if (std::ranges::none_of(found_.findings, is_about_file)) continue;
            const auto damaged = ANEL_TRY(view_.folders.data.open_file(name, O_RDWR));
            const ByteRange whole{0, ANEL_TRY(damaged.status()).bytes};
            ANEL_TRY(BadBlocks::current()->clear(damaged, whole));
        }
        return {};
    }

    /// Writes the journal's text to the output and syncs it. Returns the state needed to start a new ledger.
    Result<LedgerEnd> write_journal() {
        auto snapshot = ANEL_TRY(LedgerSnapshot::take(view_, output_));
        snapshot.keep_rounds_up_to(found_.last_round);
        // When adopting, rewrite the text even if it looks correct. After a failed write-back, it may exist only in the
        // page cache.
        const auto put = [this](std::string_view text, std::uint64_t offset, const OutputFile&) {
            return mode_ == RepairMode::adopt ? output_.write(text, offset) : output_.write_if_missing(text, offset);
        };
        LastBlock block{view_.folders, output_, snapshot.mark()};
        const auto synced = block.begin();
        if (!ANEL_TRY(output_.is_stored_from(synced))) ANEL_TRY(block.drop_output_cache());
        auto end = ANEL_TRY(read_ledger_end(snapshot, put));
        ANEL_TRY(output_.make_durable(found_.removed_bytes));
        if (!ANEL_TRY(output_.is_stored_from(synced))) return not_stored(output_name);
        return end;
    }

    /// Like write_journal(), for the records that have survived.
    Result<LedgerEnd> write_salvaged(const Salvage& salvage) {
        for (const auto& [round, record] : salvage.journal.records) {
            if (record.whole) ANEL_TRY(output_.write(record.whole->text, record.header.output_offset));
        }
        ANEL_TRY(output_.make_durable(found_.removed_bytes));
        if (!ANEL_TRY(output_.is_stored_from(output_.newest().base))) return not_stored(output_name);
        return salvage.end;
    }

    /// Ensures that output.txt ends with a complete line. If a power cut left text after the last round, that text is
    /// saved and overwritten with spaces, as a node would do. Any other text is kept. Returns the number of bytes kept
    /// after the last round.
    Result<std::uint64_t> end_output() {
        const auto size = ANEL_TRY(output_.size());
        if (found_.has(FindingKind::trailing) && !found_.is_restored()) {
            ANEL_TRY(save_discarded_text(view_.folders, output_, {found_.output_bytes, size}));
            ANEL_TRY(output_.write_filler(found_.output_bytes, size));
            return 0;
        }
        if (!ANEL_TRY(output_.ends_with_line_feed())) ANEL_TRY(output_.write_filler(size, size + 1));
        return size - std::min(size, found_.output_bytes);
    }

    LedgerView view_;
    OutputWriter& output_;
    const VerifyReport& found_;
    RepairMode mode_;
    RepairReport& report_;
};

}  // namespace

Result<void> rewrite_output(const LedgerView& view, OutputWriter& output, const VerifyReport& found,
                            RepairReport& report) {
    return Repairer{view, output, found, RepairMode::rewrite, report}.rewrite();
}

Result<void> adopt_output(const LedgerView& view, OutputWriter& output, const VerifyReport& found,
                          const Salvage* salvage, const RepairOptions& options, RepairReport& report) {
    const auto id = options.keep_id ? view.id() : descendant_of(view.id(), env().random());
    return Repairer{view, output, found, RepairMode::adopt, report}.adopt(id, options, salvage);
}

}  // namespace anel
