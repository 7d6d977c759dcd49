#include "store/retention/word_indexer.hpp"

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <utility>

#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/os/log.hpp"
#include "store/retention/disk_space.hpp"
#include "store/search/word_index.hpp"

namespace anel {

FileNumbers WordIndexer::run(std::uint64_t first, const std::function<bool()>& should_continue) {
    FileNumbers finished;
    if (due_.empty()) return finished;
    auto folders = open_folder_to_read(ledger_.folder);  // the retention thread reports any error
    if (!folders || !open_inner_folders(*folders).value_or(false)) return finished;
    if (env().now() >= sweep_at_ && ledger_.manifest.is_sweep_due()) {
        sweep_at_ = env().now() + std::chrono::hours{1};
        if (const auto swept = sweep(*folders, first); !swept)
            back_off(0, "cannot clean up word indexes: " + swept.error().message());
    }
    FolderReader reader{ledger_};
    for (const auto file : std::exchange(due_, {})) {
        (check(reader, *folders, file, should_continue) ? finished : due_).insert(file);
    }
    return finished;
}

Result<void> WordIndexer::sweep(const Folders& folders, std::uint64_t first) {
    done_.erase(done_.begin(), done_.lower_bound(first));
    const auto words = ANEL_TRY(folders.anel.open_folder(words_folder));
    remove_abandoned(words, "words");
    for (const auto file : ANEL_TRY(list_word_indexes(folders))) {
        if (file < first) ANEL_TRY(remove_word_index(folders, file));
    }
    return {};
}

bool WordIndexer::check(FolderReader& reader, const Folders& folders, std::uint64_t file,
                        const std::function<bool()>& should_continue) {
    if (const auto failed = failed_.find(file); failed != failed_.end() && env().now() < failed->second.retry_at)
        return false;
    const auto status_of_name = [&](const std::string& name) { return folders.data.find(name); };
    if (!status_of_name(archive_name(file))) {
        const auto removed = status_of_name(word_index_name(file)) ? remove_word_index(folders, file) : Result<void>{};
        if (removed) failed_.erase(file);
        else back_off(file, removed.error().message());
        return removed.has_value();
    }
    const auto version = [&] {
        const auto archive = status_of_name(archive_name(file)).value_or(FileStatus{});
        const auto index = status_of_name(word_index_name(file)).value_or(FileStatus{});
        return Version{archive.inode, archive.bytes, index.inode, index.bytes};
    };
    // While the plain file exists, readers use it instead of the archive.
    if (status_of_name(rotated_name(file)) || done_[file] == version()) return true;
    if (!should_continue()) return false;
    const auto indexed = index_one(reader, file, should_continue);
    if (indexed && *indexed) done_[file] = version();
    if (!indexed && indexed.error().fault != ReadFault::shutting_down && status_of_name(archive_name(file))) {
        back_off(file, std::format("{} has no word index, so searches read all of it: {}", archive_name(file),
                                   indexed.error().text));
    }
    return indexed.value_or(false);
}

ReadResult<bool> WordIndexer::index_one(FolderReader& reader, std::uint64_t file,
                                        const std::function<bool()>& should_continue) {
    ANEL_TRY(reader.refresh());
    const auto& output = reader.output();
    // Skip files that the ledger does not manage.
    if (file == 0 || file >= output.newest().number || ANEL_TRY(output.is_expired(file))) return true;
    if (read_word_index(reader, file)) return true;

    // The lock only keeps several nodes from building the same index. Lock the archive's round index file instead of
    // the archive itself, because an exclusive lock needs write access and the archive may be read-only.
    const auto folders = [&]() -> const Folders& { return reader.folders(); };  // a read may reopen the folders
    const auto lock = folders().data.open_file(index_name(file), O_RDWR | O_NOFOLLOW).value_or(File{});
    if (lock.valid() && lock_range(lock, LockKind::exclusive, compression_byte) != Lock::taken &&
        is_write_locked(lock, compression_byte)) {
        return false;
    }
    if (read_word_index(reader, file)) return true;  // the previous lock holder just created the index

    const auto archive = ANEL_TRY(folders().data.open_file(archive_name(file), O_RDONLY | O_NONBLOCK));
    if (!archive.valid()) return false;
    const auto words = ANEL_TRY(make_folder(folders(), folders().anel, words_folder));
    // An index reveals which words the archive contains, so it gets the archive's permissions.
    auto made = ANEL_TRY(
        NewFile::create_like(archive, words, {.kind = "words", .name = std::to_string(file), .sweeps = false}));
    // An erasure replaces the archive, and then deletes its index and all temporary ones. The archive is therefore
    // opened again now that our file exists, because an earlier descriptor may still have the erased words.
    ANEL_TRY(reader.refresh());
    const auto append = [&](BytesView part) -> ReadResult<void> {
        const auto disk = disk_space_at(words);
        if (disk.available < disk.reserve() + part.size())
            return read_failure(ReadFault::unreadable, "the disk is nearly full");
        ANEL_TRY(made.append({part}));
        return {};
    };
    const auto crc = ANEL_TRY(make_word_index(reader, file, should_continue, append));
    ANEL_TRY(made.write({bytes_of(crc)}, 0, "words.write"));
    const auto named = made.replace(std::to_string(file));
    if (!named && named.error().error_number == ENOENT) return false;  // an erasure has deleted our file
    ANEL_TRY(named);
    return true;
}

void WordIndexer::back_off(std::uint64_t file, const std::string& why) {
    using namespace std::chrono_literals;
    auto& failure = failed_[file];
    if (failure.backoff == 0s) log_warning("{}", why);
    failure.backoff = std::clamp<std::chrono::seconds>(4 * failure.backoff, 1s, 1h);
    failure.retry_at = env().now() + failure.backoff;
}

}  // namespace anel
