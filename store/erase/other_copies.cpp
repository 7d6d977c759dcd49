#include "store/erase/other_copies.hpp"

#include <algorithm>
#include <format>
#include <set>

#include "common/files/users/privilege.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/erase/erase.hpp"
#include "store/read/erased_text.hpp"
#include "store/read/reader_names.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

/// Whether a ledger that an adoption has replaced, or has not finished, may have text of this output file or later ones.
Result<bool> may_have_text(const Folder& ledger, std::uint64_t first_file) {
    for (const auto& name : ANEL_TRY(ledger.names())) {
        if (name.starts_with(last_file_prefix) && parse_number(name.substr(last_file_prefix.size())) < first_file)
            return false;
    }
    for (const auto* inner : {"journal", "spare", "tail", "words2"}) {
        const auto folder = ANEL_TRY(ledger.open_folder(inner, O_NOFOLLOW));
        if (!ANEL_TRY(folder.names()).empty()) return true;
    }
    return false;
}

ReadResult<SequenceSet> text_in_backup(const std::filesystem::path& backup, const SequenceSet& erased,
                                       const ErasureSelection& selection, std::chrono::milliseconds timeout) {
    ANEL_TRY(add_target_folder(backup));
    // Any later update copies the erased lines.
    const auto locked = ANEL_TRY(lock_backup(backup, LockKind::shared, timeout));
    FolderReader reader{backup};
    ANEL_TRY(reader.refresh());
    auto found = ANEL_TRY(find_unerased(reader, erased));
    found.add(ANEL_TRY(listed_at_end(backup, erased)));
    found.add(ANEL_TRY(select_to_erase(backup, selection, no_progress)).messages);
    // A record can be listed if it was named after retention had deleted it from the data folder.
    return found.without(ANEL_TRY(select_to_erase(backup, {.sequences = found}, no_progress)).records);
}

}  // namespace

Result<std::vector<std::string>> find_copies_aside(const FolderReader& reader, const SequenceSet& erased) {
    const auto& manifest = reader.manifest();
    const auto& data = reader.folders().data;
    std::set<std::uint64_t> files;
    for (const auto& [first, last] : erased.ranges()) {
        for (auto file = manifest.with_sequence(first).number; file <= manifest.with_sequence(last).number; ++file)
            files.insert(file);
    }
    std::vector<std::string> lines;
    if (files.empty()) return lines;
    const auto name = [&](const std::string& entry) {
        lines.push_back(data.path_of(entry) + " may still have the text; delete it, or move it away");
    };
    for (const auto& copy : ANEL_TRY(list_discarded_text(reader.folders()))) {
        if (files.contains(parse_number(copy.substr(0, copy.find('-'))).value_or(0)))
            name(std::format("{}/{}", discarded_folder, copy));
    }
    for (const auto& entry : ANEL_TRY(data.names())) {
        const bool is_ledger = entry.starts_with(".anel.") && entry != discarded_folder &&
                               data.find(entry, AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).is_folder();
        const auto ledger = is_ledger ? ANEL_TRY(data.open_folder(entry, O_NOFOLLOW)) : Folder{};
        if (is_ledger ? ANEL_TRY(may_have_text(ledger, *files.begin()))
                      : entry.starts_with("output") && !is_text_name(entry))
            name(entry);
    }
    return lines;
}

Result<std::vector<std::string>> find_backups_with(const Folders& folders, const SequenceSet& erased,
                                                   const ErasureSelection& selection,
                                                   std::chrono::milliseconds timeout) {
    std::vector<std::string> lines;
    std::set<std::string> paths;
    for (const auto& hold : ANEL_TRY(list_readers(folders))) {
        std::string path;
        if (!hold.is_hold() || !append_unescaped(path, hold.backup)) continue;
        if (!paths.insert(path).second) {
            lines.push_back(
                std::format("several backups take turns at {}, and those that are away may still have the "
                            "text; repeat this command with --also for each",
                            path));
            continue;
        }
        const auto found = text_in_backup(path, erased, selection, timeout);
        if (!found) {
            lines.push_back(
                std::format("the backup in {} may still have the text: {}. If it no longer exists, run: "
                            "anel reader remove {} {}",
                            path, found.error().text, hold.name, folders.path.string()));
        } else if (!found->empty()) {
            lines.push_back(std::format("the backup in {0} still has {1}; erase that with --sequence {2} --also {0}",
                                        path, found->text(), found->ranges().size() <= 100 ? found->list() : "LIST"));
        }
    }
    return lines;
}

}  // namespace anel
