#include "store/erase/rewrite.hpp"

#include <algorithm>
#include <format>
#include <set>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/retry.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/escape.hpp"
#include "ring/ledger/index/text_sums.hpp"
#include "store/erase/journal_hold.hpp"
#include "store/read/erased_text.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/healing/rotated_copy.hpp"
#include "store/retention/disk_space.hpp"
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
    FileEraser(const FolderReader& reader, const SequenceSet& sequences, const Progress& progress)
        : folders_{reader.folders()}, manifest_{reader.manifest()}, sequences_{sequences}, progress_{progress} {}

    /// A compressor checks that its plain file still has its name just before it renames its temporary archive. Once
    /// both are gone, no archive with the old text can appear any more. An indexer creates its temporary file before it
    /// reads the archive, so the same holds for a word index.
    Result<void> erase(const std::vector<ListedText>& files) {
        remove_abandoned(folders_.data, "archive");
        std::set<std::string> temporary;
        for (const auto& text : files) {
            temporary.insert(temporary_archive_name(text.file.number));
            try_rewrite(text.file == manifest_.back() ? output_name : rotated_name(text.file.number), text);
        }
        ANEL_TRY(remove_temporary(folders_.data, [&](const std::string& name) {
            return temporary.contains(name) || (is_hidden_name(name) && (is_backup_ || name.starts_with(".archive.")));
        }));
        for (const auto& text : files) {
            if (text.file != manifest_.back()) try_rewrite(archive_name(text.file.number), text);
        }
        const auto words = ANEL_TRY(folders_.anel.open_folder(words_folder));
        ANEL_TRY(remove_temporary(words, is_hidden_name));
        for (const auto& text : files) ANEL_TRY(remove_word_index(folders_, text.file.number));
        if (words.valid()) ANEL_TRY(words.sync());
        return outcome_;
    }

private:
    /// Keeps the first error, so that one file does not keep the others from being erased.
    void try_rewrite(const std::string& name, const ListedText& text) {
        const std::uint64_t bytes = text.file == manifest_.back()
                                        ? folders_.data.size_of(name)
                                        : manifest_.after(text.file.number).base - text.file.base;
        auto done = rewrite({folders_.data, name, bytes, is_backup_}, text);
        if (outcome_) outcome_ = std::move(done);
    }

    Result<void> rewrite(const RotatedCopy& target, const ListedText& text) {
        // A sweep of a node may delete the copy just before it takes its place.
        return retry_on_race([&]() -> Result<void> {
            auto old = ANEL_TRY(StoredText::open(folders_.data, target.name, target.bytes));
            if (!old || ANEL_TRY(old->find_unerased(text, sequences_)).empty()) return {};
            auto copy = ANEL_TRY(NewFile::create_like(old->file(), folders_.data,
                                                      {.kind = "archive", .name = target.name, .sweeps = false}));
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

    DataFolder folders_;
    Manifest manifest_;
    const SequenceSet& sequences_;
    const Progress& progress_;
    bool is_backup_ = folders_.has_backup_files();
    Result<void> outcome_;
};

}  // namespace

ReadResult<void> check_space_to_erase(const std::filesystem::path& folder, const SequenceSet& sequences,
                                      const std::filesystem::path& ring) {
    FolderReader reader{folder};
    ANEL_TRY(reader.refresh());
    const auto& data = reader.folders().data;
    std::string largest;
    std::uint64_t bytes = 0;
    std::uint64_t in_archives = 0;
    const auto files = ANEL_TRY(locate_listed(reader, sequences));
    if (files.empty()) return {};
    for (const auto& text : files) {
        const auto number = text.file.number;
        if (text.file != reader.manifest().back() && data.find(archive_name(number)))
            in_archives +=
                sequences.within(text.file.base_sequence.next(), reader.manifest().after(number).base_sequence).count();
        const std::string plain = text.file == reader.manifest().back() ? output_name : rotated_name(number);
        for (const auto& name : {plain, archive_name(number)}) {
            if (data.size_of(name) > bytes) bytes = data.size_of(largest = name);
        }
    }
    constexpr std::uint64_t hash_bytes = 48;    // the hash in an erased line cannot be compressed
    constexpr std::uint64_t range_bytes = 160;  // in the record, its proof, and the lists
    const auto& notes = reader.folders().anel;
    bytes = std::max({bytes, notes.size_of(erased_list_name), notes.size_of(erasure_records_name)});
    bytes += hash_bytes * in_archives + range_bytes * sequences.ranges().size();
    const auto disk = disk_space_at(data);
    const bool is_rings_disk = ANEL_TRY(data.status()).device == find_file(ring).value_or(FileStatus{}).device;
    const std::uint64_t needed = bytes + (is_rings_disk ? disk.left_to_ring(bytes) : 0);
    if (needed <= disk.available) return {};
    const auto word = shell_word(folder.string());
    const auto way_out =
        largest.ends_with(".zst") || folder != ring
            ? "delete old files with anel prune " + word
            : std::format("have the ring compress it first: anel settings {0} --compress zstd && anel rotate {0}",
                          word);
    return read_failure(ReadFault::unreadable,
                        std::format("rewriting {} needs {} bytes of free space, but its disk has {}. Free more, or {}",
                                    data.path_of(largest), needed, disk.available, way_out));
}

ReadResult<void> erase_in_files(const std::filesystem::path& folder, const SequenceSet& sequences,
                                const Progress& progress) {
    FolderReader reader{folder};
    ANEL_TRY(reader.refresh());
    const auto files = ANEL_TRY(locate_listed(reader, sequences));
    if (files.empty()) return {};
    if (files.back().file == reader.manifest().back() && !reader.folders().has_backup_files()) {
        return read_failure(ReadFault::unreadable,
                            std::format("{} has not been rotated", (folder / output_name).string()));
    }
    FileEraser eraser{reader, sequences, progress};
    reader.close();
    ANEL_TRY(eraser.erase(files));
    return {};
}

// output.txt must stay the ledger's own file, and an interrupted restore starts over, so it is changed in place.
ReadResult<void> erase_in_restored(const std::filesystem::path& folder, const SequenceSet& sequences,
                                   const Progress& progress) {
    FolderReader reader{folder};
    ANEL_TRY(reader.refresh());
    const Sequence rotated = reader.manifest().back().base_sequence;
    ANEL_TRY(erase_in_files(folder, sequences.within({1}, rotated), progress));
    const auto newest = sequences.within(rotated.next(), reader.end());
    if (newest.empty()) return {};
    const auto output = ANEL_TRY(reader.folders().data.open_file(output_name, O_RDWR));
    for (const auto& text : ANEL_TRY(locate_listed(reader, newest))) {
        for (const auto& range : text.ranges) ANEL_TRY(erase_in_place(output, range, newest));
    }
    ANEL_TRY(output.sync_data());
    ANEL_TRY(forget_tail_hash(reader.folders(), reader.identity().id));
    return {};
}

}  // namespace anel
