// The thread of a node that applies retention to its folder, makes archives, and watches the named readers. No ack
// waits for it.
//
// Every node of a folder has one, so a frozen node stops nothing.
#pragma once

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

#include "ring/retention/compress.hpp"
#include "ring/retention/prune.hpp"

namespace anel {

class RetentionThread {
public:
    /// As of the last scan, which is about a second ago at most.
    struct Seen {
        std::vector<ReaderName> readers;
        std::string held;            ///< names the reader that needs the oldest rotated file; empty: none does
        std::string warning;         ///< why the folder is beyond its limits, with a hint; empty: it is not
        std::string not_compressed;  ///< why the oldest file that failed stays plain; empty: none has failed
    };

    RetentionThread(std::filesystem::path folder, RetentionLimits limits, Compress compress);

    /// Any thread may call it.
    [[nodiscard]] Seen seen() const;

private:
    using Clock = std::chrono::steady_clock;
    void run(const std::stop_token& stop);
    /// Scans if a scan is due, or if output.txt has grown much.
    void tend(const std::stop_token& stop);
    [[nodiscard]] Result<PruneReport> scan(Seen& seen, const std::stop_token& stop);
    /// Compresses the files that are due, if it is time to check for some. Retention goes on meanwhile.
    void make_archives(const std::stop_token& stop);
    /// @return false: the thread has to end
    bool rest(std::chrono::milliseconds time, const std::stop_token& stop);

    std::filesystem::path folder_;
    RetentionLimits limits_;
    Compress compress_;
    PutOff put_off_;
    Clock::time_point compress_at_{};
    std::map<std::uint64_t, std::string> not_compressed_;  ///< why each such file stays plain, by its number
    std::string compress_error_;                           ///< why the last call could compress nothing at all
    FileSystem files_;
    FileStatus output_;  ///< output.txt at the last scan
    Clock::time_point poll_at_{};
    Clock::duration poll_after_{};
    std::string logged_;  ///< the last warning that was logged
    Clock::time_point log_at_{};
    mutable std::mutex mutex_;  ///< guards `seen_`
    std::condition_variable_any stopped_;
    Seen seen_;
    std::jthread thread_;  ///< last, because it uses all the others
};

}  // namespace anel
