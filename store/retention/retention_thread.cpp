#include "store/retention/retention_thread.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <functional>
#include <utility>

#include "common/base/thread_name.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/os/log.hpp"
#include "common/os/priority.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/disk_space.hpp"
#include "store/search/word_index.hpp"

namespace anel {

FileNumbers WordIndexer::run(std::uint64_t first, const std::function<bool()>& should_continue) {
    FileNumbers finished;
    if (due_.empty()) return finished;
    const auto folders = DataFolder::open(ledger_.folder, Intent::inspect);  // the retention thread reports any error
    if (!folders || !folders->anel.valid()) return finished;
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

namespace {

using namespace std::chrono_literals;

constexpr auto wakeup_interval_min = 50ms;
constexpr auto wakeup_interval_max = 1000ms;
/// An upper bound on what a ring can write within `wakeup_interval_max`.
constexpr std::uint64_t bytes_per_wakeup_max = std::uint64_t{2} << 30U;
/// File sizes are rounded up to whole blocks, so writing a single byte can increase the total by a block.
constexpr std::uint64_t block_bytes = in_blocks(1);
/// The pace of the background pass over the old files. At this pace, a year of daily files takes three minutes.
constexpr auto review_every = 2s;
constexpr std::uint64_t files_per_review = 4;
/// A rotation reads only the manifest's newest chunk, so this bounds how long damage to an older one goes unnoticed.
constexpr auto reread_manifest_every = 5min;
/// A grace period before we warn about deleted files that are still open. Nodes close such files within a second.
constexpr auto closed_within = 5s;

std::vector<std::int64_t> times_of(const Folders& folders) {
    const auto& anel = folders.anel;
    return {change_time(folders.data), change_time(folders.checkpoint), change_time(anel),
            change_time(anel, index_folder), change_time(anel, words_folder)};
}

}  // namespace

RetentionThread::RetentionThread(KnownLedger ledger, FolderHealth::CheckSettings check_settings)
    : ledger_{std::move(ledger)}, health_{ledger_, std::move(check_settings)} {
    // Load the settings now, so that the first status includes them. The first scan reports any error.
    if (FolderReport result; inspect(result)) health_.publish(std::move(result));
    thread_ = std::jthread{std::bind_front(&RetentionThread::run, this)};
}

void RetentionThread::run(const std::stop_token& stop) {
    name_this_thread("anel-retention");
    lower_thread_priority();
    do {
        scan_if_due(stop);
        make_archives(stop);
        make_word_indexes(stop);
    } while (
        sleep_unless_stopped(is_near_limit(bytes_per_wakeup_max) ? wakeup_interval_min : wakeup_interval_max, stop));
}

bool RetentionThread::sleep_unless_stopped(std::chrono::milliseconds time, const std::stop_token& stop) {
    std::unique_lock lock{mutex_};
    stopped_.wait_for(lock, stop, time, [] { return false; });
    return !stop.stop_requested();
}

void RetentionThread::scan_if_due(const std::stop_token& stop) {
    // Check the output's size between regular scans, because it can grow by hundreds of megabytes in that time.
    const auto output = find_file((ledger_.folder / "output.txt")).value_or(FileStatus{});
    const auto limit = settings_.retention.bytes;
    const bool has_grown =
        output.inode != output_.inode || output.bytes < output_.bytes || output.bytes - output_.bytes > limit / 32;
    const auto begun = Clock::now();
    if (!(has_grown && limit != 0) && begun < poll_at_) return;
    output_ = output;
    FolderReport result;
    const auto report =
        inspect(result).and_then([&] { return update_inventory(); }).and_then([&] { return scan(result, stop); });
    if (!report) {
        result.warn(WarningCode::retention_failed, "retention failed: " + report.error().message());
        prune_gate_.reopen();
    }
    // Whatever prevents pruning is usually temporary, so retry soon.
    poll_after_ = has_grown ? wakeup_interval_min : std::min<Clock::duration>(2 * poll_after_, wakeup_interval_max);
    if (report && report->obstacle == PruneReport::Obstacle::none) poll_after_ = wakeup_interval_max;
    poll_at_ = begun + poll_after_;
    health_.publish(std::move(result));
}

Result<void> RetentionThread::inspect(FolderReport& result) {
    const auto folders = ANEL_TRY(DataFolder::open(ledger_.folder, Intent::inspect));
    result.disk = disk_space_at(folders.data);
    if (!folders.anel.valid()) return {};
    times_ = times_of(folders);
    const auto inspected = health_.inspect(folders, inventory_, result);
    settings_ = result.settings;
    ANEL_TRY(inspected);
    const bool compresses = settings_.compress != Compress::off;
    std::erase_if(not_compressed_,
                  [&](const auto& one) { return !compresses || !folders.data.find(rotated_name(one.first)); });
    if (compresses && !compress_error_.empty()) result.warn(WarningCode::not_compressed, compress_error_);
    if (!not_compressed_.empty()) result.warn(WarningCode::not_compressed, not_compressed_.begin()->second);
    // It is normal for a reader to keep one deleted file open, and a file is about one eighth of the size limit. Warn
    // only if much more space than that is in use.
    const auto held = removed_.bytes_held(Clock::now() - closed_within);
    if (settings_.retention.bytes != 0 && held > settings_.retention.bytes / 2) {
        result.warn(WarningCode::deleted_files_open,
                    std::format("a program is holding deleted files of {} open, and they use more than half of the "
                                "retention limit: find the program with lsof +L1, and stop it",
                                ledger_.folder.string()));
    }
    return {};
}

Result<void> RetentionThread::update_manifest() {
    const bool rereads = Clock::now() >= manifest_read_at_ + reread_manifest_every;
    if (!rereads && ledger_.manifest.back().number == inventory_.range().newest) return {};
    const auto known = rereads ? KnownLedger{ledger_.folder} : ledger_;
    ledger_.manifest = ANEL_TRY(open_to_read(known, MissingOutput::allow)).output.manifest();
    if (rereads) manifest_read_at_ = Clock::now();
    old_files_ = {};
    return {};
}

Result<void> RetentionThread::update_inventory() {
    const auto folders = ANEL_TRY(DataFolder::open(ledger_.folder, Intent::inspect));
    if (!folders.anel.valid()) return {};
    const bool needs_sizes = settings_.retention.bytes != 0;
    if (inventory_gate_.opens({times_, needs_sizes}, Clock::now())) {
        if (auto updated = inventory_.update(folders, ledger_.manifest, needs_sizes); !updated) {
            inventory_gate_.reopen();
            return updated;
        }
    }
    ANEL_TRY(update_manifest());
    if (Clock::now() < review_at_) return {};
    review_at_ = Clock::now() + review_every;
    indexer_.add(inventory_.review_next(folders, files_per_review));
    return {};
}

void RetentionThread::examine(const FileNumbers& numbers) {
    if (numbers.empty()) return;
    const auto folders = DataFolder::open(ledger_.folder, Intent::enter);
    if (!folders) return;  // the next scan reports the error
    for (const auto number : numbers) inventory_.examine(*folders, number);
}

Result<PruneReport> RetentionThread::scan(FolderReport& result, const std::stop_token& stop) {
    // Scan even if no retention limit is set, so that we can report a reader that would block `anel prune`.
    if (!settings_.retention.any() && result.readers.empty()) return PruneReport{};
    const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch());
    PruneOptions options{.now_us = now.count(), .needs_total = is_near_limit(block_bytes), .pause = [&] {
                             return sleep_unless_stopped(10ms, stop);
                         }};
    options.removed = &removed_;
    options.sweeps = ledger_.manifest.is_sweep_due();
    for (const auto& [file, why] : not_compressed_) options.not_compressible.insert(file);
    if (prune_gate_.opens(prune_inputs(result, options), Clock::now())) {
        pruned_ = ANEL_TRY(prune(ledger_, options));
        for (const auto& file : pruned_.removed) {
            log_info("retention has removed {}, up to sequence {}", rotated_name(file.number), file.last.value);
        }
    }
    const auto& report = pruned_;
    if (report.slowest) result.blocker = report.held_text();
    result.is_held_by_backup = report.obstacle == PruneReport::Obstacle::reader && report.slowest->is_hold();
    const bool is_oversized = report.obstacle == PruneReport::Obstacle::oversized;
    if (is_oversized) result.blocker = report.oversized_text(settings_.retention.bytes);
    if (is_oversized || report.obstacle == PruneReport::Obstacle::reader)
        result.warn(WarningCode::retention_blocked, "retention is held back: " + result.blocker);
    return report;
}

RetentionThread::PruneInputs RetentionThread::prune_inputs(const FolderReport& result, const PruneOptions& options) {
    PruneInputs inputs{settings_, options.not_compressible, result.disk.has_headroom(), old_files_at(options.now_us),
                       inventory_.oldest()};
    if (is_near_limit(block_bytes)) inputs.output_bytes = output_.bytes;
    if (is_near_limit(block_bytes) || pruned_.obstacle != PruneReport::Obstacle::none) inputs.times = times_;
    if (const auto slowest = slowest_before(result.readers, ledger_.manifest.back())) {
        const auto& file = slowest->is_hold() ? ledger_.manifest.with_round(slowest->round.next())
                                              : ledger_.manifest.with_sequence(slowest->committed_to.next());
        inputs.slowest_file = file.number;
        inputs.slowest = slowest->name;
    }
    return inputs;
}

bool RetentionThread::is_near_limit(std::uint64_t bytes) const {
    const auto limit = settings_.retention.bytes;
    return limit != 0 && inventory_.bytes() + output_.bytes + bytes > limit;
}

std::uint64_t RetentionThread::old_files_at(WallTime now_us) {
    constexpr WallTime ahead_us = 60'000'000;
    if (now_us < old_files_.from_us || now_us >= old_files_.until_us) {
        const auto count_at = [&](WallTime time) {
            return count_old_files(ledger_.manifest, settings_.retention.days, time);
        };
        const auto count = count_at(now_us);
        old_files_ = {count, now_us, count_at(now_us + ahead_us) == count ? now_us + ahead_us : now_us};
    }
    return old_files_.count;
}

void RetentionThread::make_word_indexes(const std::stop_token& stop) {
    if (Clock::now() < index_at_) return;
    index_at_ = Clock::now() + wakeup_interval_max;
    const auto should_continue = [&] {
        scan_if_due(stop);
        make_archives(stop);  // compression frees space, so it must not wait for a long indexing backlog
        return !stop.stop_requested();
    };
    indexer_.add(inventory_.take_unindexed());
    examine(indexer_.run(inventory_.range().first, should_continue));
}

void RetentionThread::make_archives(const std::stop_token& stop) {
    if (Clock::now() < compress_at_) return;
    compress_at_ = Clock::now() + wakeup_interval_max / 2;
    for (const auto& line : appended_text_.run(ledger_, inventory_.plain())) log_warning("{}", line);
    if (settings_.compress == Compress::off) return;
    if (inventory_.plain().empty()) return compress_error_.clear();
    const auto should_continue = [&] {
        scan_if_due(stop);
        return !stop.stop_requested() && settings_.compress != Compress::off;
    };
    const auto report = compress_rotated(ledger_, backoff_, should_continue, &removed_, &inventory_.plain());
    examine(FileNumbers{inventory_.plain()});  // pass a copy, because this changes the set
    compress_error_ = report ? "" : "cannot compress files: " + report.error().message();
    if (!report) return;
    for (const auto& [file, error] : report->failed) {
        // Skip the oldest file's error, because it is logged with the other status warnings.
        const bool is_new = std::exchange(not_compressed_[file], error.message()) != error.message();
        if (is_new && file != not_compressed_.begin()->first) log_warning("{}", error.message());
    }
    for (const auto file : report->archived) log_info("{} has become {}", rotated_name(file), archive_name(file));
}

}  // namespace anel
