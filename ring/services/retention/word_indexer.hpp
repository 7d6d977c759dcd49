// Creates a word index for each archive, and deletes orphaned indexes. Any number of processes can do this
// concurrently, because the output is deterministic and stale indexes are harmless.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "ring/services/reading/folder_reader.hpp"

namespace anel {

class WordIndexer {
public:
    /// @param files  must outlive this object
    WordIndexer(FileSystem& files, std::filesystem::path folder) : files_{files}, folder_{std::move(folder)} {}

    /// Builds missing or unusable indexes, newest first. Each failure is logged once per file.
    /// @param go_on  called every few milliseconds; return false to cancel
    /// @return false if work remains. The caller should then call run() again, even if the folder has not changed.
    [[nodiscard]] bool run(const std::function<bool()>& go_on);

private:
    /// Changes whenever the archive or its index is replaced.
    using Version = std::array<std::uint64_t, 4>;
    struct Failure {
        Env::Time retry_at;
        std::chrono::seconds backoff{0};
    };
    [[nodiscard]] Result<bool> index_all(const std::function<bool()>& go_on);
    /// @return whether the archive has a usable index now
    [[nodiscard]] ReadResult<bool> index_one(FolderReader& reader, std::uint64_t file,
                                             const std::function<bool()>& go_on);
    void back_off(std::uint64_t file, const std::string& why);

    FileSystem& files_;
    std::filesystem::path folder_;
    /// The versions already checked, by file number, to avoid reading an index twice.
    std::map<std::uint64_t, Version> done_;
    std::map<std::uint64_t, Failure> failed_;  ///< keyed by file number; 0 stands for the whole folder
};

}  // namespace anel
