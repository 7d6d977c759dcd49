#include "store/retention/appended_text.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <optional>
#include <ranges>
#include <utility>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/file_lock.hpp"
#include "ring/ledger/index/text_sums.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/retention/disk_space.hpp"

namespace anel {
namespace {

/// A run checks this many of the newest files, and as many older ones, so its cost does not grow with the log.
constexpr std::size_t files_per_run = 8;
constexpr std::chrono::seconds retry_after{10};

enum class Cut {
    not_due,     ///< the file is gone, has nothing to cut, is not checkpointed yet, or another process is working on it
    growing,     ///< the program appended more while the text was being saved
    first_time,  ///< no other text from the end of this file is saved
    again,
};

/// An insertion also makes a file longer, and pushes acked text beyond the end. It moves the last round, too.
Result<bool> has_last_round_in_place(const Folders& folders, const File& plain, const OutputFile& file,
                                     const OutputFile& next) {
    if (file.base_sequence == next.base_sequence) return true;
    const auto last = ANEL_TRY(last_with_messages(folders, file, next));
    if (!last) return false;
    ReadAhead ahead;
    const ByteRange text{last->output_offset - file.base, last->output_end() - file.base};
    return ANEL_TRY(crc_of_text(ahead, plain.reader(), text)) == last->text_crc;
}

Result<Cut> save_and_cut(const Folders& folders, const File& plain, std::uint64_t number, const ByteRange& text) {
    if (2 * (text.end - text.begin) > disk_space_at(folders.data).available)
        return failure(ErrorCode::disk_full, "a copy would take more than half of the free space", "free some space");
    const auto name = ANEL_TRY(save_appended_text(folders, plain, number, text));
    const auto is_earlier = [&, prefix = copy_name_prefix(number, text.begin)](const std::string& copy) {
        return copy != name && copy.starts_with(prefix);
    };
    const bool has_earlier = std::ranges::any_of(ANEL_TRY(list_discarded_text(folders)), is_earlier);
    // Nothing can hold back the other program, so do nothing else between this check and the truncation.
    const std::uint64_t size = ANEL_TRY(plain.status()).bytes;
    if (size < text.end) return Cut::not_due;
    if (size > text.end) {
        const auto copies = ANEL_TRY(folders.data.open_folder(discarded_folder));
        ANEL_TRY(copies.remove(name));  // the next copy will include this text
        return Cut::growing;
    }
    ANEL_TRY(plain.truncate(text.begin));
    ANEL_TRY(plain.sync());
    return has_earlier ? Cut::again : Cut::first_time;
}

Result<Cut> remove_appended_text(const KnownLedger& known, std::uint64_t number) {
    const auto ledger = ANEL_TRY(open_to_read(known));
    const auto& manifest = ledger.output.manifest();
    if (number >= manifest.back().number || ANEL_TRY(ledger.output.is_expired(number))) return Cut::not_due;
    const OutputFile file = manifest.file(number);
    const OutputFile next = manifest.after(number);
    // The index has the last round's checksum only after a checkpoint.
    if (!ledger.mark || ledger.mark->segment.value < next.segment) return Cut::not_due;
    const auto plain = ANEL_TRY(ledger.folders.data.open_file(rotated_name(number), O_RDWR | O_NOFOLLOW));
    // Without the lock, a node that resumes after a pause could cut off newer text than it has saved.
    if (!plain.valid() || ANEL_TRY(lock_range(plain, LockKind::exclusive, compression_byte)) != Lock::taken)
        return Cut::not_due;
    const ByteRange text{next.base - file.base, ANEL_TRY(plain.status()).bytes};
    if (text.end <= text.begin) return Cut::not_due;
    if (!ANEL_TRY(has_last_round_in_place(ledger.folders, plain, file, next))) {
        return modified_externally("its messages or its index were changed too",
                                   std::format("run anel verify {} for details", known.folder.string()));
    }
    return save_and_cut(ledger.folders, plain, number, text);
}

}  // namespace

std::vector<std::string> AppendedTextRemover::run(const KnownLedger& ledger, const FileNumbers& plain) {
    std::erase_if(watched_, [&](const auto& one) { return !plain.contains(one.first); });
    std::vector<std::string> warnings;
    for (const auto number : choose(plain)) {
        if (auto warning = check(ledger, number); !warning.empty()) warnings.push_back(std::move(warning));
    }
    return warnings;
}

FileNumbers AppendedTextRemover::choose(const FileNumbers& plain) {
    auto chosen = plain | std::views::take(files_per_run) | std::ranges::to<FileNumbers>();
    for (std::size_t turn = 0; turn < files_per_run && plain.size() > files_per_run; ++turn) {
        const auto older = plain.upper_bound(reviewed_);
        reviewed_ = older != plain.end() ? *older : *std::next(plain.begin(), files_per_run);
        chosen.insert(reviewed_);
    }
    chosen.insert_range(watched_ | std::views::keys);
    return chosen;
}

std::string AppendedTextRemover::check(const KnownLedger& ledger, std::uint64_t number) {
    const auto& manifest = ledger.manifest;
    if (number >= manifest.back().number || manifest.is_trimmed(number)) return {};
    const auto path = ledger.folder / rotated_name(number);
    const std::uint64_t bytes = find_file(path, AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).bytes;
    // Leave a program that keeps appending alone until it pauses. Otherwise, each run would make another copy.
    if (const auto seen = watched_.find(number); seen != watched_.end()) {
        if (std::exchange(seen->second.bytes, bytes) != bytes || env().now() < seen->second.retry_at) return {};
    }
    if (bytes <= manifest.after(number).base - manifest.file(number).base) return {};
    const auto cut = remove_appended_text(ledger, number);
    if (cut == Cut::not_due) return {};
    auto& watched = watched_[number];
    watched.bytes = cut ? 0 : bytes;
    if (!cut) watched.retry_at = env().now() + retry_after;
    const auto error = cut ? "" : cut.error().message();
    if (std::exchange(watched.error, error) != error && !cut)
        return std::format("{} is longer than the ring wrote it, and the rest cannot be set aside: {}", path.string(),
                           error);
    if (cut != Cut::first_time) return {};
    return std::format(
        "another program appended text to {}, and it was moved to {}. If that program still has the file open, stop "
        "it, because what it writes after the file is compressed or deleted is lost. Use anel send instead",
        rotated_name(number), (ledger.folder / discarded_folder).string());
}

}  // namespace anel
