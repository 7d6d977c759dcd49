// A node's maintenance thread. It applies retention, creates archives and their word indexes, and runs FolderHealth.
// It never delays acks.
//
// Every node runs this thread, so maintenance continues if one node freezes.
#pragma once

#include <array>
#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "common/reading/source.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/appended_text.hpp"
#include "store/retention/compress.hpp"
#include "store/retention/folder_health.hpp"
#include "store/retention/prune.hpp"
#include "store/retention/removed_files.hpp"

namespace anel {

// Creates a word index for each archive, and deletes orphaned indexes. Any number of processes can do this
// concurrently, because the output is deterministic and stale indexes are harmless.

class WordIndexer {
public:
    /// @param ledger  must outlive this object
    explicit WordIndexer(const KnownLedger& ledger) : ledger_{ledger} {}

    /// Schedules a check of these files' word indexes.
    void add(FileNumbers files) { due_.merge(files); }
    /// Checks the scheduled files, newest first. Builds missing or unusable indexes, and deletes orphaned ones. A file
    /// that cannot be finished now stays scheduled. Each failure is logged once per file.
    /// @param first  the number of the oldest file in the manifest
    /// @param should_continue  called every few milliseconds; return false to cancel. It may call add().
    /// @return the files that were finished
    [[nodiscard]] FileNumbers run(std::uint64_t first, const std::function<bool()>& should_continue);

private:
    /// Changes whenever the archive or its index is replaced.
    using Version = std::array<std::uint64_t, 4>;
    struct Failure {
        Env::Time retry_at;
        std::chrono::seconds backoff{0};
    };
    /// Deletes abandoned temporary files, and the indexes of files before `first`.
    Result<void> sweep(const Folders& folders, std::uint64_t first);
    /// @return whether the file is finished
    [[nodiscard]] bool check(FolderReader& reader, const Folders& folders, std::uint64_t file,
                             const std::function<bool()>& should_continue);
    /// @return whether the archive has a usable index now
    ReadResult<bool> index_one(FolderReader& reader, std::uint64_t file, const std::function<bool()>& should_continue);
    void back_off(std::uint64_t file, const std::string& why);

    const KnownLedger& ledger_;
    FileNumbers due_;
    Env::Time sweep_at_{};
    /// The versions already checked, by file number, to avoid reading an index twice.
    std::map<std::uint64_t, Version> done_;
    std::map<std::uint64_t, Failure> failed_;  ///< keyed by file number; 0 stands for the whole folder
};

class RetentionThread {
public:
    RetentionThread(KnownLedger ledger, FolderHealth::CheckSettings check_settings);

    /// Other threads may call only its thread-safe functions.
    [[nodiscard]] FolderHealth& health() { return health_; }

private:
    using Clock = std::chrono::steady_clock;
    /// The modification times of the data folder, `.anel` and its subfolders, in nanoseconds.
    using FolderTimes = std::vector<std::int64_t>;
    /// The inputs that determine the result of prune().
    struct PruneInputs {
        OutputSettings settings;
        std::set<std::uint64_t> not_compressible;
        bool has_headroom = false;
        std::uint64_t old_files = 0;
        std::uint64_t oldest_file = 0;
        /// Empty while the output is safely within its limits, because new files and checkpoints do not matter then.
        FolderTimes times{};
        /// The size of output.txt, or 0 while the output is safely below the size limit.
        std::uint64_t output_bytes = 0;
        std::uint64_t slowest_file = 0;  ///< the rotated file that the slowest reader is reading, or 0
        std::string slowest{};           ///< the name of the slowest reader
        friend bool operator==(const PruneInputs&, const PruneInputs&) = default;
    };

    /// The cached number of expired files, and the time range in which it is valid.
    struct OldFiles {
        std::uint64_t count = 0;
        WallTime from_us = 0;
        WallTime until_us = 0;
    };

    void run(const std::stop_token& stop);
    /// Scans if a scan is due, or if output.txt has grown significantly.
    void scan_if_due(const std::stop_token& stop);
    /// Fills in the fields that do not require scanning the output.
    Result<void> inspect(FolderReport& result);
    /// Updates the inventory, and continues the background pass over the old files.
    Result<void> update_inventory();
    Result<void> update_manifest();
    /// Updates the inventory for files that may have been compressed or indexed.
    void examine(const FileNumbers& numbers);
    Result<PruneReport> scan(FolderReport& result, const std::stop_token& stop);
    [[nodiscard]] PruneInputs prune_inputs(const FolderReport& result, const PruneOptions& options);
    /// Whether the total output would exceed the retention limit if output.txt grew by `bytes`.
    [[nodiscard]] bool is_near_limit(std::uint64_t bytes) const;
    /// Returns count_old_files() for the manifest. The result is cached, because it is too slow to compute every second.
    [[nodiscard]] std::uint64_t old_files_at(WallTime now_us);
    /// Periodically removes appended text, and compresses eligible files. Retention keeps running in the meantime.
    void make_archives(const std::stop_token& stop);
    /// Periodically indexes archives, even if compression is now disabled. Compression keeps running in the meantime.
    void make_word_indexes(const std::stop_token& stop);
    /// Sleeps, and returns false if the thread must stop.
    bool sleep_unless_stopped(std::chrono::milliseconds time, const std::stop_token& stop);

    KnownLedger ledger_;                                 ///< its manifest is updated with the inventory
    Clock::time_point manifest_read_at_ = Clock::now();  ///< when all of the manifest was last read
    FolderHealth health_;
    OutputSettings settings_;  ///< the settings from the last scan, or the defaults if they could not be read
    AppendedTextRemover appended_text_;
    Backoff backoff_;
    Clock::time_point compress_at_{};
    Clock::time_point index_at_{};
    std::map<std::uint64_t, std::string> not_compressed_;  ///< compression errors by file number
    std::string compress_error_;                           ///< set if the last compression run failed entirely
    RemovedFiles removed_;
    WordIndexer indexer_{ledger_};
    FolderTimes times_;  ///< updated by inspect()
    Inventory inventory_;
    ChangeGate<std::pair<FolderTimes, bool>> inventory_gate_;
    Clock::time_point review_at_{};
    ChangeGate<PruneInputs> prune_gate_;
    OldFiles old_files_;
    PruneReport pruned_;  ///< the result of the last prune()
    FileStatus output_;   ///< the status of output.txt at the last scan
    Clock::time_point poll_at_{};
    Clock::duration poll_after_{};
    std::mutex mutex_;  ///< only for `stopped_`
    std::condition_variable_any stopped_;
    std::jthread thread_;  ///< declared last because it uses the other members
};

}  // namespace anel
