#include "ring/services/retention/word_indexer.hpp"

#include <fcntl.h>

#include <set>

#include "ring/os/durable_file.hpp"
#include "ring/os/file_lock.hpp"
#include "ring/os/log.hpp"
#include "ring/services/reading/word_index.hpp"
#include "ring/services/retention/disk_space.hpp"

namespace anel {
namespace {

/// Returns the numbers of the files that exist only as archives, newest first.
Result<std::set<std::uint64_t, std::greater<>>> list_archives(const Folders& folders) {
    std::set<std::uint64_t, std::greater<>> archives;
    const auto names = ANEL_TRY(list_names(folders.data.get(), "the data folder"));
    for (const auto& name : names) {
        if (const auto file = rotated_number(name); file && name == archive_name(*file)) archives.insert(*file);
    }
    for (const auto& name : names) {
        if (const auto file = rotated_number(name); file && name == rotated_name(*file)) archives.erase(*file);
    }
    return archives;
}

}  // namespace

bool WordIndexer::run(const std::function<bool()>& go_on) {
    const auto done = index_all(go_on);
    if (!done) back_off(0, "cannot build word indexes: " + done.error().message());
    return done.value_or(false);
}

Result<bool> WordIndexer::index_all(const std::function<bool()>& go_on) {
    auto folders = ANEL_TRY(open_folder_to_read(folder_));
    if (!ANEL_TRY(open_inner_folders(folders))) return true;
    const auto status_of_name = [&](const std::string& name) { return status_at(folders.data.get(), name.c_str()); };
    const auto archives = ANEL_TRY(list_archives(folders));
    for (const auto file : ANEL_TRY(list_word_indexes(files_, folders))) {
        if (!archives.contains(file) && !status_of_name(archive_name(file)))
            ANEL_TRY(remove_word_index(files_, folders, file));
    }
    std::erase_if(done_, [&](const auto& one) { return !archives.contains(one.first); });
    std::erase_if(failed_, [&](const auto& one) { return one.first != 0 && !archives.contains(one.first); });
    const auto version_of = [&](std::uint64_t file) {
        const auto archive = status_of_name(archive_name(file)).value_or(FileStatus{});
        const auto index = status_of_name(word_index_name(file)).value_or(FileStatus{});
        return Version{archive.inode, archive.bytes, index.inode, index.bytes};
    };
    FolderReader reader{folder_};
    bool is_done = true;
    for (const auto file : archives) {
        const auto version = version_of(file);
        if (done_[file] == version) continue;
        // Skip a file that failed recently. Leave `is_done` set, so that an idle node does not keep rescanning the
        // folder just to retry this file.
        if (const auto failed = failed_.find(file); failed != failed_.end() && env().now() < failed->second.retry_at)
            continue;
        if (!go_on()) return false;
        const auto indexed = index_one(reader, file, go_on);
        if (indexed && *indexed) done_[file] = version;
        else if (indexed || indexed.error().fault == ReadFault::shutting_down) is_done = false;
        else if (status_of_name(archive_name(file)))
            back_off(file, fmt::format("{} has no word index, so searches read all of it: {}", archive_name(file),
                                       indexed.error().text));
    }
    return is_done;
}

ReadResult<bool> WordIndexer::index_one(FolderReader& reader, std::uint64_t file, const std::function<bool()>& go_on) {
    ANEL_TRY(reader.refresh());
    const auto& output = reader.output();
    // Skip files that the ledger does not manage.
    if (file == 0 || file >= output.newest().number || ANEL_TRY(output.is_expired(file))) return true;
    if (output.end_of(file) - output.manifest().file(file).base > indexed_text_bytes_max) return true;
    if (WordIndex::load(reader, file)) return true;

    // The lock only keeps several nodes from building the same index. Lock the archive's round index file instead of
    // the archive itself, because an exclusive lock needs write access and the archive may be read-only.
    const auto folders = [&]() -> const Folders& { return reader.folders(); };  // a read may reopen the folders
    const Descriptor lock{open_at(folders().data.get(), index_name(file).c_str(), O_RDWR | O_NOFOLLOW | O_CLOEXEC)};
    if (lock.valid() && lock_range(lock.get(), LockKind::exclusive, compression_byte) != Lock::taken &&
        is_write_locked(lock.get(), compression_byte)) {
        return false;
    }
    if (WordIndex::load(reader, file)) return true;  // the previous lock holder just created the index
    const auto index = ANEL_TRY(make_word_index(reader, file, go_on));
    const auto disk = disk_space_at(folders().data.get());
    if (disk.available < disk.reserve() + index.size())
        return read_failure(ReadFault::unreadable, "the disk is nearly full");

    const auto archive =
        ANEL_TRY(open_existing(files_, folders().data.get(), archive_name(file), O_RDONLY | O_NONBLOCK));
    if (!archive.valid()) return false;
    const auto words = ANEL_TRY(make_folder(files_, folders(), folders().anel.get(), words_folder));
    // An index reveals which words the archive contains, so it gets the archive's permissions.
    auto made = ANEL_TRY(
        NewFile::create_like(archive.get(), files_, words.get(), {.kind = "words", .what = word_index_name(file)}));
    ANEL_TRY(made.append({index}));
    ANEL_TRY(made.replace(std::to_string(file)));
    ANEL_TRY(remove_word_index(files_, folders(), file, {old_words_folder}));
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
