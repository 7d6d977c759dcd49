// Gives each archive its word index, and removes the indexes of archives that are gone. Any number of processes may do
// so in one folder at once: all make the same bytes, and an index that is stale or left over does no harm.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <string>

#include "ring/services/reading/folder_reader.hpp"

namespace anel {

class WordIndexer {
public:
    /// @param files  outlives this
    WordIndexer(FileSystem& files, std::filesystem::path folder) : files_{files}, folder_{std::move(folder)} {}

    /// Makes the indexes that are missing or unusable, the newest first. A failure is logged once for each file.
    /// @param go_on  called every few milliseconds of work; false: give up
    /// @return false: some work is left, so call it again even if the folder does not change
    [[nodiscard]] bool run(const std::function<bool()>& go_on);

private:
    /// Tells an archive and its index from those that replace them.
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
    std::map<std::uint64_t, Version> done_;    ///< by the number of the file, so that each index is read only once
    std::map<std::uint64_t, Failure> failed_;  ///< the same; 0 stands for the folder as a whole
};

}  // namespace anel
