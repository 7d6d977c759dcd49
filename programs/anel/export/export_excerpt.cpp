// `anel export --heads`: copies the files of a period, and the signed heads that an audit of them needs.
#include <algorithm>
#include <format>
#include <print>
#include <span>
#include <string>
#include <vector>

#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/export/audit_target.hpp"
#include "programs/anel/export/options.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/read/folder_reader.hpp"
#include "store/signing/excerpt_audit.hpp"
#include "store/signing/heads_audit.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::command {
namespace {

struct ExcerptRequest {
    std::filesystem::path folder;  ///< a data folder or a backup
    std::filesystem::path heads;
    std::filesystem::path target;  ///< must be new or empty
    Search period;
};

/// The whole rotated files that cover a period.
struct CoveringFiles {
    std::vector<OutputFile> files;
    Sequence last;                     ///< the last message in the files
    std::vector<std::string> lacking;  ///< describes the parts of the period that are not in the files
};

ReadResult<CoveringFiles> choose_files(FolderReader& reader, const ExcerptRequest& request) {
    const auto bounds = ANEL_TRY(reader.find(request.period));
    if (!is_jsonl(bounds.format)) {
        return read_failure(ReadFault::malformed,
                            "--heads: this output uses the classic format, whose lines have no sequence numbers, so "
                            "exported files could not be audited; this option requires jsonl");
    }
    const auto& manifest = reader.manifest();
    const Sequence first = std::max(bounds.first, bounds.oldest);
    const Sequence last = std::min(bounds.last, manifest.back().base_sequence);
    CoveringFiles covering;
    if (bounds.first < first && request.period.since != 0) {
        covering.lacking.push_back(
            std::format("the log starts at sequence {}, because older messages were removed; "
                        "export them from a backup",
                        first.value));
    }
    if (last < bounds.last && (request.period.until != 0 || last < first)) {
        covering.lacking.push_back(std::format("not exported until output.txt is rotated (anel rotate): {}",
                                               sequences_text(std::max(first, last.next()), bounds.last)));
    }
    if (last < first) {
        return read_failure(ReadFault::removed, covering.lacking.empty() ? "the log has no messages in this period"
                                                                         : covering.lacking.front());
    }
    const std::uint64_t newest = manifest.with_sequence(last).number;
    for (auto number = manifest.with_sequence(first).number; number <= newest; ++number)
        covering.files.push_back(manifest.file(number));
    covering.last = manifest.after(newest).base_sequence;
    return covering;
}

/// Returns the signer's heads from the one that ends before the first file to the one that ends with the last file.
Result<std::vector<signing::HeadFile>> choose_heads(const std::filesystem::path& folder,
                                                    const CoveringFiles& covering) {
    const Sequence before = covering.files.front().base_sequence;
    // The signer makes a file's last head permanent only when the next message arrives. Until then, it is the newest.
    const auto newest = signing::read_head(folder / signing::newest_head_name, nullptr);
    std::vector<signing::HeadFile> chosen;
    for (const auto& path : ANEL_TRY(signing::list_heads(folder))) {
        const auto last = signing::is_signers_own(path) ? signing::last_by_name(path) : std::nullopt;
        if (last && *last >= before && *last <= covering.last) {
            auto head = ANEL_TRY(signing::read_head(path, nullptr));
            chosen.push_back({path, std::move(head)});
        }
    }
    std::ranges::sort(chosen, {}, [](const signing::HeadFile& file) { return file.head.size; });
    if (!chosen.empty() && chosen.back().head.last() == covering.last) {
        chosen.push_back({folder / signing::newest_head_name, signing::Head{chosen.back().head}});
    } else if (newest && newest->last() == covering.last) {
        chosen.push_back({folder / signing::newest_head_name, *newest});
    } else {
        return failure(ErrorCode::try_again,
                       std::format("{} has no signed head for the end of {} (sequence {})", folder.string(),
                                   rotated_name(covering.files.back().number), covering.last.value),
                       "let anel sign catch up, and try again");
    }
    return chosen;
}

Result<void> copy_output_file(const OutputReader& output, const OutputFile& file, const Folders& to) {
    constexpr mode_t permissions = 0666;  // the umask is restricted to the output's permissions
    const auto name = rotated_name(file.number);
    if (!ANEL_TRY(output.size_of(file))) return failure(ErrorCode::io_failed, name + " is missing");
    const auto archive = output.archive_of(file);
    const auto read = [&](std::span<std::byte> into, std::uint64_t at) { return output.read(into, file.base + at); };
    if (archive) return copy_whole(*archive, to.data, archive_name(file.number));
    return copy_bytes(read, output.end_of(file.number) - file.base, {}, to.data, name, permissions);
}

/// The notes of restores let an auditor use the heads of earlier trees.
Result<void> copy_chosen_heads(const std::filesystem::path& from, const std::vector<signing::HeadFile>& heads,
                               const Folders& to) {
    const auto top = ANEL_TRY(make_folder(to, to.data, signing::heads_folder_name));
    for (const auto& restore : ANEL_TRY(signing::read_restores(from, nullptr)))
        ANEL_TRY(signing::write_restore(top, restore));
    for (const auto& [path, head] : heads) {
        if (signing::is_signers_own(path))
            ANEL_TRY(
                signing::write_permanent(top, path.parent_path().filename(), head, signing::read_tree(path, head)));
        else ANEL_TRY(replace_file(top, signing::newest_head_name, head.note));
    }
    return {};
}

/// Copies the heads last, so that an interrupted copy cannot pass an audit.
Result<signing::ExcerptReport> make_excerpt(const ExcerptRequest& request, const OutputReader& output,
                                            const CoveringFiles& covering) {
    ProgressLine progress{"export"};
    const auto heads = ANEL_TRY(choose_heads(request.heads, covering));
    const auto target = ANEL_TRY(make_audit_target(request.target));
    for (std::uint64_t done = 0; const auto& file : covering.files) {
        progress.show("copying", done++, covering.files.size());
        ANEL_TRY(copy_output_file(output, file, target));
    }
    ANEL_TRY(copy_chosen_heads(request.heads, heads, target));
    const auto excerpt = ANEL_TRY(open_excerpt(request.target));
    if (!excerpt) return failure(ErrorCode::io_failed, request.target.string() + " was changed during the export");
    return signing::audit_excerpt(*excerpt, request.target / signing::heads_folder_name, nullptr, progress.callback(),
                                  true);
}

int copy_and_audit(const ExcerptRequest& request) {
    FolderReader reader{request.folder};
    const auto covering = choose_files(reader, request);
    if (!covering) {
        const auto& error = covering.error();
        return fail("export", error.text, error.fault == ReadFault::malformed ? exit_usage : read_exit_code(error));
    }
    const auto report = make_excerpt(request, reader.output(), *covering);
    if (!report) return fail("export", report.error());
    std::print("copied: {}\n", report->contents());
    auto difference = report->heads.difference();
    if (report->first != covering->files.front().base_sequence.next() || report->last != covering->last)
        difference = difference.value_or("messages are missing at its start or end");
    if (difference)
        return fail("export", "the exported messages do not match their signed heads: " + *difference, exit_incomplete);
    const auto& unrecorded = report->heads.unrecorded;
    if (!unrecorded.empty()) std::print("erased, with no record in this excerpt: {}\n", unrecorded.text());
    std::print("To audit: anel verify {} --heads {} {}--public-key KEY\n", request.target.string(),
               (request.target / signing::heads_folder_name).string(), unrecorded.empty() ? "" : "--allow-erased ");
    for (const auto& line : covering->lacking) fail("export", line, exit_incomplete);
    return covering->lacking.empty() ? exit_success : exit_incomplete;
}

}  // namespace

int export_excerpt(const ExportFlags& flags) {
    const auto period = choose_period(flags.period);
    if (!period) return fail("export", period.error());
    if (const auto folder = DataFolder::open(flags.folder, Intent::read); !folder)
        return fail("export", folder.error());
    print_notice("export", flags.folder);
    restrict_umask_to(flags.folder);
    return copy_and_audit({.folder = flags.folder, .heads = *flags.heads, .target = flags.target, .period = *period});
}

}  // namespace anel::command
