#include "store/erase/rewrite.hpp"

#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/retry.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/index/text_sums.hpp"
#include "store/erase/journal_hold.hpp"
#include "store/read/erased_text.hpp"
#include "store/repair/healing/rotated_copy.hpp"
#include "store/search/word_index.hpp"

namespace anel {
namespace {

/// Durably deletes the temporary files in a folder, even those in use. Their writers then fail to publish them.
Result<void> remove_temporary(const Folder& folder, const std::function<bool(const std::string&)>& is_temporary) {
    for (const auto& name : ANEL_TRY(folder.names())) {
        if (is_temporary(name)) ANEL_TRY(folder.remove(name));
    }
    return folder.valid() ? folder.sync() : Result<void>{};
}

class FileEraser {
public:
    FileEraser(const Folders& folders, const SequenceSet& sequences, bool is_backup, const Progress& progress)
        : folders_{folders}, sequences_{sequences}, is_backup_{is_backup}, progress_{progress} {}

    /// A compressor checks that its plain file still has its name just before it renames its temporary archive. Once
    /// both are gone, no archive with the old text can appear any more. An indexer creates its temporary file before it
    /// reads the archive, so the same holds for a word index.
    Result<void> erase(const ListedText& text, std::uint64_t bytes) {
        const auto number = text.file.number;
        ANEL_TRY(rewrite({folders_.data, rotated_name(number), bytes, is_backup_}, text));
        ANEL_TRY(remove_temporary(folders_.data, [&](const std::string& name) {
            return name == temporary_archive_name(number) || (is_hidden_name(name) && name.starts_with(".archive.")) ||
                   (is_backup_ && is_hidden_name(name));
        }));
        ANEL_TRY(rewrite({folders_.data, archive_name(number), bytes, is_backup_}, text));
        const auto words = ANEL_TRY(folders_.anel.open_folder(words_folder));
        ANEL_TRY(remove_temporary(words, is_hidden_name));
        ANEL_TRY(remove_word_index(folders_, number));
        return words.valid() ? words.sync() : Result<void>{};
    }

private:
    Result<void> rewrite(const RotatedCopy& target, const ListedText& text) {
        // A sweep of a node may delete the copy just before it takes its place.
        return retry_on_race([&]() -> Result<void> {
            auto old = ANEL_TRY(StoredText::open(folders_.data, target.name, target.bytes));
            if (!old || ANEL_TRY(old->find_unerased(text, sequences_)).empty()) return {};
            auto copy =
                ANEL_TRY(NewFile::create_like(old->file(), folders_.data, {.kind = "archive", .name = target.name}));
            ANEL_TRY(write_copy(*old, target, copy));
            old.reset();
            auto freed =
                is_backup_ ? File{} : folders_.data.open_file(target.name, O_RDWR | O_NOFOLLOW).value_or(File{});
            if (!ANEL_TRY(target.put_in_place(copy))) return try_again(target.name + " was replaced");
            free_gently(std::move(freed));
            return {};
        });
    }

    /// An erasure keeps the CRC, so the copy must have that of the text that was read.
    Result<void> write_copy(StoredText& old, const RotatedCopy& target, NewFile& copy) {
        const auto read = with_erasures(old.reader(), sequences_);
        std::uint32_t crc = 0;
        const auto fill = [&](Bytes& text, std::uint64_t at) -> Result<void> {
            progress_("erasing in " + target.name, at, target.bytes);
            if (ANEL_TRY(read(text, at)) < text.size()) {
                return modified_externally(target.name + " is truncated or damaged",
                                           "repair it as anel verify says, and run this command again");
            }
            crc = crc32c(text, crc);
            return {};
        };
        ANEL_TRY(target.write(copy, fill));
        auto written = ANEL_TRY(StoredText::of(copy, target.name.ends_with(".zst"), target.bytes));
        ReadAhead ahead;
        if (ANEL_TRY(crc_of_text(ahead, written.reader(), {0, target.bytes})) == crc) return {};
        return not_stored(target.name);
    }

    const Folders& folders_;
    const SequenceSet& sequences_;
    bool is_backup_;
    const Progress& progress_;
};

}  // namespace

ReadResult<std::size_t> erase_in_files(const std::filesystem::path& folder, const SequenceSet& sequences,
                                       const Progress& progress) {
    FolderReader reader{folder};
    ANEL_TRY(reader.refresh());
    const auto files = ANEL_TRY(locate_listed(reader, sequences));
    const DataFolder folders = reader.folders();
    const Manifest manifest = reader.manifest();
    reader.close();
    FileEraser eraser{folders, sequences, folders.has_backup_files(), progress};
    for (const auto& text : files) {
        if (text.file == manifest.back())
            return read_failure(ReadFault::unreadable,
                                std::format("{} has not been rotated", (folder / output_name).string()));
        ANEL_TRY(eraser.erase(text, manifest.after(text.file.number).base - text.file.base));
    }
    return files.size();
}

}  // namespace anel
