// Creates a word index for each archive, and deletes orphaned indexes. Any number of processes can do this
// concurrently, because the output is deterministic and stale indexes are harmless.
#pragma once

#include <array>
#include <functional>
#include <map>
#include <string>

#include "store/read/folder_reader.hpp"
#include "store/retention/inventory.hpp"

namespace anel {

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

}  // namespace anel
