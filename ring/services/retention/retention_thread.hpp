// The thread of a node that tends its folder as the ledger's settings say: it applies retention, makes archives and
// their word indexes, and watches the named readers and the free space. No ack waits for it.
//
// Every node of a folder has one, so a frozen node stops nothing.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <filesystem>
#include <map>
#include <mutex>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "ring/services/retention/change_gate.hpp"
#include "ring/services/retention/compress.hpp"
#include "ring/services/retention/disk_space.hpp"
#include "ring/services/retention/folder_checks.hpp"
#include "ring/services/retention/prune.hpp"
#include "ring/services/retention/removed_files.hpp"
#include "ring/services/retention/word_indexer.hpp"

namespace anel {

class RetentionThread {
public:
    /// As of the last scan, which is about a second ago at most.
    struct Seen {
        OutputSettings settings;
        DiskSpace disk;
        std::vector<ReaderName> readers;
        std::optional<std::chrono::seconds> backup_age;  ///< of the last `anel backup --update`; none: there was none
        std::string held;                   ///< names the reader or oversized file that holds retention back, if any
        std::vector<std::string> warnings;  ///< each with a hint
    };
    /// The node's own warnings about the ledger's settings. It is called on this thread, too.
    using CheckSettings = std::function<std::vector<std::string>(const OutputSettings&)>;

    RetentionThread(std::filesystem::path folder, CheckSettings check_settings);

    // Any thread may call these.
    [[nodiscard]] Seen seen() const;
    /// A reader could not read this message. There is a warning for as long as that stays so.
    void check_again(Sequence damaged) { damaged_ = damaged.value; }

private:
    using Clock = std::chrono::steady_clock;
    /// When the data folder, `.anel` and the folders in it last gained or lost a name, in nanoseconds.
    using FolderTimes = std::vector<std::int64_t>;
    /// What the result of prune() depends on.
    struct PruneInputs {
        FolderTimes times;
        OutputSettings settings;
        std::set<std::uint64_t> not_compressible;
        bool has_room = false;
        std::uint64_t old_files = 0;
        std::uint64_t output_bytes = 0;  ///< 0: output.txt cannot have outgrown the limit
        std::uint64_t slowest_file = 0;  ///< the rotated file that the slowest reader is in; 0: none
        std::string slowest{};           ///< that reader
        friend bool operator==(const PruneInputs&, const PruneInputs&) = default;
    };

    /// The number of files that are too old, for as long as the time is in this range.
    struct OldFiles {
        std::uint64_t count = 0;
        WallTime from_us = 0;
        WallTime until_us = 0;
    };

    void run(const std::stop_token& stop);
    /// Scans if a scan is due, or if output.txt has grown much.
    void tend(const std::stop_token& stop);
    /// Fills in all that needs no scan of the output.
    [[nodiscard]] Result<void> inspect(Seen& seen);
    [[nodiscard]] Result<PruneReport> scan(Seen& seen, const std::stop_token& stop);
    [[nodiscard]] PruneInputs prune_inputs(const Seen& seen, const PruneOptions& options);
    /// Whether output.txt would exceed the limit of bytes if it grew by this much.
    [[nodiscard]] bool is_near_limit(std::uint64_t bytes) const;
    /// As count_old_files() for `manifest_`, which is too slow to call each second.
    [[nodiscard]] std::uint64_t old_files_at(WallTime now_us);
    /// Logs the warnings that are new, and lets other threads see it.
    void publish(Seen seen);
    /// Compresses the files that are due, if it is time to check for some. Retention goes on meanwhile.
    void make_archives(const std::stop_token& stop);
    /// The same for the indexes of archives, also if the ledger no longer compresses. Compression goes on meanwhile.
    void make_word_indexes(const std::stop_token& stop);
    /// @return false: the thread has to end
    bool rest(std::chrono::milliseconds time, const std::stop_token& stop);

    std::filesystem::path folder_;
    CheckSettings check_settings_;
    OutputSettings settings_;  ///< at the last scan; the defaults if they could not be read
    FolderChecks checks_;
    Clock::time_point check_at_{};
    std::atomic<std::uint64_t> damaged_ = 0;  ///< from check_again(); 0: none
    Backoff backoff_;
    Clock::time_point compress_at_{};
    Clock::time_point index_at_{};
    std::map<std::uint64_t, std::string> not_compressed_;  ///< why each such file stays plain, by its number
    std::string compress_error_;  ///< why the last call could compress nothing at all; empty: it could
    RemovedFiles files_;
    WordIndexer indexer_{files_, folder_};
    FolderTimes times_;  ///< at the last inspection
    ChangeGate<FolderTimes> compress_gate_;
    ChangeGate<FolderTimes> index_gate_;
    ChangeGate<PruneInputs> prune_gate_;
    OldFiles old_files_;
    PruneReport pruned_;               ///< by the last call of prune()
    Manifest manifest_;                ///< at that time
    std::uint64_t pruned_output_ = 0;  ///< the size of output.txt at that time
    FileStatus output_;                ///< output.txt at the last scan
    Clock::time_point poll_at_{};
    Clock::duration poll_after_{};
    Clock::time_point log_held_at_{};
    mutable std::mutex mutex_;  ///< guards `seen_`
    std::condition_variable_any stopped_;
    Seen seen_;
    std::jthread thread_;  ///< last, because it uses all the others
};

}  // namespace anel
