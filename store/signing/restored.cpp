#include "store/signing/restored.hpp"

#include <algorithm>
#include <bit>
#include <format>

#include "common/base/format_version.hpp"
#include "common/base/random_number.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/text/utc_time.hpp"
#include "store/read/folder_reader.hpp"
#include "store/signing/heads_audit.hpp"
#include "store/signing/signer.hpp"

namespace anel::signing {
namespace {

constexpr TextFormat restored_format{"restored", 1};

std::string restored_text(const Restored& restored) {
    auto text = std::format("{}{} {} {} {}\n", restored_format.first_line(), hash_text(restored.ledger.value),
                            hash_text(restored.tree), restored.end.value, restored.time);
    for (const auto& restore : restored.earlier) text += std::format("restore {}\n", to_base64(restore.note));
    for (const auto& [month, head, tree] : restored.heads) {
        text +=
            std::format("{} {} {}\n", month, to_base64(head.note), tree ? to_base64(hash_lines(tree->frontier())) : "");
    }
    if (const auto& whole = restored.whole)
        text += std::format("whole {} {}\n", whole->size(), to_base64(hash_lines(whole->frontier())));
    return text + "end\n";
}

Result<Restored> parse_restored(std::string_view text, const PublicKey* key) {
    const auto damaged = failure(ErrorCode::malformed, "it is damaged");
    auto rest = text;
    if (!ANEL_TRY(restored_format.take_first_line(rest, "it"))) return damaged;
    Restored restored;
    restored.ledger = {parse_hash(take_until(' ', rest)).value_or(0)};
    restored.tree = parse_hash(take_until(' ', rest)).value_or(0);
    restored.end = {parse_number(take_until(' ', rest)).value_or(0)};
    restored.time = take_until('\n', rest);
    for (auto line = take_until('\n', rest); !rest.empty(); line = take_until('\n', rest)) {
        const std::string word{take_until(' ', line)};
        const auto field = take_until(' ', line);
        const auto note = from_base64(field).value_or("");
        const auto lines = from_base64(line).value_or("");
        std::string_view rest_of_lines = lines;
        auto frontier = take_hash_lines(rest_of_lines).value_or(std::vector<Hash>{});
        if (word == "restore") {
            restored.earlier.push_back(ANEL_TRY(open_restore(note, key)));
        } else if (word == "whole") {
            restored.whole = Tree::with_frontier(parse_number(field).value_or(0), std::move(frontier));
        } else {
            auto head = ANEL_TRY(key != nullptr ? open_head(note, *key) : parse_unchecked_head(note));
            if (word.contains('/') || !is_signers_own(permanent_path(word, head.last())) || head.last() > restored.end)
                return damaged;
            auto tree = head.tree_with(std::move(frontier));
            restored.heads.push_back({word, std::move(head), std::move(tree)});
        }
    }
    if (restored.time.find_first_not_of("0123456789-T:.Z") != text.npos || restored_text(restored) != text ||
        (!restored.heads.empty() && !restored.heads.back().tree))
        return damaged;
    return restored;
}

/// The heads of one folder that belong to its newest tree, or that this tree has kept.
struct FoundHeads {
    std::vector<HeadFile> files;
    std::optional<Lineage> lineage;
};

Result<FoundHeads> find_heads(const std::filesystem::path& folder, const PublicKey* key) {
    if (!callers_file_status(folder)) return FoundHeads{};
    HeadsReport report;
    auto files = ANEL_TRY(read_heads(folder, key, report));
    return FoundHeads{std::move(files), std::move(report.lineage)};
}

/// No head may end near the last restored message, but the frontier of a withdrawn one pins most of those before it.
std::optional<HeadFile> part_of_withdrawn(const std::filesystem::path& heads, Sequence end) {
    const auto state = read_signer_state(heads, nullptr).value_or(std::nullopt);
    if (!state || state->cursor.sequence <= end || state->origin.first > end) return std::nullopt;
    const std::uint64_t leaves = end.value - state->origin.first.value + 1;
    const auto differing_bits = std::bit_width(leaves ^ state->tree.size());
    const auto tree = state->tree.front(leaves >> differing_bits << differing_bits);
    if (!tree || tree->size() == 0) return std::nullopt;
    return HeadFile{heads / signer_state_name, {state->origin, tree->size(), tree->root(), {}}};
}

/// Adds the messages after `at`, up to `last`. Returns nullopt if the reader cannot supply them.
std::optional<Tree> extended(Tree tree, FolderReader& reader, Sequence at, Sequence last) {
    constexpr std::size_t batch_bytes = 256 * 1024;
    const auto add = [&](const ParsedMessage& message) {
        if (message.sequence != at.next() || at == last) return;
        tree.add(leaf_hash(message.text));
        at = message.sequence;
    };
    for (Sequence before = at; at < last; before = at) {
        const auto batch = reader.read({.sequence = at}, batch_bytes);
        if (!batch) return std::nullopt;
        for (const auto& round : batch->rounds) {
            if (!for_each_message(round, add, Erased::keep)) return std::nullopt;
        }
        if (at == before) return std::nullopt;
    }
    return tree;
}

/// Returns the tree of all restored messages, if the lost ones lead from it to the first withdrawn head.
std::optional<Tree> pinned_by_lost(const Restored& restored, FolderReader& reader, const Head& withdrawn,
                                   const std::filesystem::path& old_folder) {
    const auto kept = restored.heads.empty() ? Tree{} : *restored.heads.back().tree;
    const auto whole = extended(kept, reader, {withdrawn.origin.first.value + kept.size() - 1}, restored.end);
    FolderReader old{old_folder};
    if (!whole || old_folder.empty() || !old.refresh()) return std::nullopt;
    const auto signed_tree = extended(*whole, old, restored.end, withdrawn.last());
    return signed_tree && signed_tree->root() == withdrawn.root ? whole : std::nullopt;
}

/// Returns what contradicts the heads, if anything. Messages that cannot be checked count too.
std::string objection_to(const HeadsReport& report) {
    return report.differing.empty() ? "" : "the restored log fails its audit: " + report.differing.front().text();
}

}  // namespace

Result<std::optional<Restored>> read_restored(const std::filesystem::path& heads, const PublicKey* key) {
    constexpr std::size_t bytes_max = std::size_t{1} << 30U;
    const auto path = heads / restored_name;
    if (!callers_file_status(path).value_or(FileStatus{}).is_regular()) return std::nullopt;
    auto restored = parse_restored(ANEL_TRY(read_whole(path, bytes_max)), key);
    if (!restored) restored.error().cause = std::format("{}: {}", path.string(), restored.error().cause);
    return restored;
}

bool awaits_signer(const std::filesystem::path& heads, LedgerId ledger) {
    const auto restored = read_restored(heads, nullptr).value_or(std::nullopt);
    return restored && restored->ledger == ledger;
}

Result<std::optional<Continuation>> tell_signer(const std::filesystem::path& folder, const RestoreAudit& audit,
                                                const Progress& progress) {
    const PublicKey* key = audit.key ? &*audit.key : nullptr;
    auto [files, lineage] = ANEL_TRY(find_heads(audit.heads, key));
    const auto of_backup = ANEL_TRY(find_heads(audit.heads_of_backup, key));
    const auto signed_last = files.empty() ? std::nullopt : std::optional{files.back().head.last()};
    if (!lineage) lineage = of_backup.lineage;
    if (!lineage) return std::nullopt;

    FolderReader reader{folder};
    reader.omit_repair_hints();
    if (const auto read = reader.refresh(); !read) return failure(ErrorCode::io_failed, read.error().text);
    Restored restored{reader.identity().id, random_number(), reader.end(), utc_text(moment_now().wall_us), {},
                      lineage->restores()};
    // The signer has not seen the messages that followed the restore before this one.
    if (const auto before = read_restored(audit.heads, key).value_or(std::nullopt);
        before && reader.identity().left(before->ledger))
        restored.end = std::min(restored.end, before->end);
    // A copy from before an earlier restore has none of the messages that followed that one.
    for (const auto& restore : lineage->restores()) {
        const bool has_its_heads = of_backup.lineage && of_backup.lineage->shared_with(restore.to);
        if (!has_its_heads && !reader.identity().left(restore.to.ledger))
            restored.end = std::min(restored.end, restore.end);
    }
    Continuation continuation{restored.end, !signed_last || *signed_last > restored.end, {}};
    if (!are_related(lineage->newest().ledger, restored.ledger)) {
        continuation.objection = audit.heads.string() + " has the heads of another log";
        return continuation;
    }

    const auto is_withdrawn = [&](const HeadFile& file) { return file.head.last() > restored.end; };
    const auto first_lost = std::ranges::find_if(files, is_withdrawn);
    const auto withdrawn = first_lost != files.end() ? std::optional{first_lost->head} : std::nullopt;
    std::ranges::copy_if(of_backup.files, std::back_inserter(files),
                         [&](const HeadFile& file) { return lineage->keeps(file.head); });
    if (auto part = part_of_withdrawn(audit.heads, restored.end)) files.push_back(std::move(*part));
    std::erase_if(files, is_withdrawn);
    std::ranges::stable_sort(files, {}, [](const HeadFile& file) { return file.head.size; });
    const auto month = month_of(restored.time);
    const auto keep = [&](const HeadFile& file, const std::optional<Tree>& tree) {
        const bool is_permanent = is_signers_own(file.path);
        if (!is_permanent && (file.path.filename() != newest_head_name || !tree)) return;
        if (!restored.heads.empty() && restored.heads.back().head.size == file.head.size) return;
        restored.heads.push_back({is_permanent ? file.path.parent_path().filename().string() : month, file.head, tree});
    };
    const auto report = files.empty() ? HeadsReport{} : audit_some_heads(reader, files, keep, progress);
    continuation.objection =
        report ? objection_to(*report) : "the restored log cannot be audited: " + report.error().text;
    if (!continuation.objection.empty()) return continuation;
    while (!restored.heads.empty() && !restored.heads.back().tree) restored.heads.pop_back();
    const Sequence unpinned =
        restored.heads.empty() ? lineage->newest().first : restored.heads.back().head.last().next();
    if (withdrawn && unpinned <= restored.end)
        restored.whole = pinned_by_lost(restored, reader, *withdrawn, audit.old_folder);
    if (continuation.has_new_tree && !restored.whole)
        continuation.unpinned = SequenceSet::all().within(unpinned, restored.end);
    const bool was_behind = !of_backup.files.empty() && of_backup.files.back().head.last() > reader.end() &&
                            of_backup.files.back().path.filename() == head_ahead_name;
    if (was_behind && !continuation.unpinned.empty()) {
        continuation.objection =
            std::format("the data folder had already lost signed messages when it was backed up, so {} may be forged",
                        continuation.unpinned.text());
        return continuation;
    }

    ANEL_TRY(add_target_folder(audit.heads));
    if (const auto parent = audit.heads.parent_path(); !parent.empty() && !callers_file_status(parent))
        ANEL_TRY(add_target_folder(parent).and_then([&] { return Folder::create(parent, 0755); }));
    const auto heads = ANEL_TRY(Folder::create(audit.heads));
    auto file = ANEL_TRY(NewFile::create(heads, {.kind = "restored"}));
    ANEL_TRY(file.append({as_bytes(restored_text(restored))}));
    ANEL_TRY(file.let_all_read());  // the signer is another user, and our umask is that of the log
    ANEL_TRY(file.replace(restored_name));
    return continuation;
}

}  // namespace anel::signing
