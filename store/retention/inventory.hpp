// Remembers the rotated files, so that routine maintenance does not have to examine all of them.
//
// The ring changes only the files at the two ends: it rotates and compresses the newest ones, and deletes the oldest.
// update() follows those changes. Anything that happens in between, such as an operator deleting or unpacking an
// archive, is found by review_next(), which visits a few files at a time.
//
// The inventory may be out of date, so it only decides whether to look for work. It never decides what to delete.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "common/files/data_folder/folders.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {

/// Rounds up to whole blocks, because a quiet ring that rotates often can fill a disk with tiny files.
[[nodiscard]] constexpr std::uint64_t in_blocks(std::uint64_t bytes) {
    constexpr std::uint64_t disk_block_bytes = 4096;
    return (bytes + disk_block_bytes - 1) / disk_block_bytes * disk_block_bytes;
}

/// The numbers of output files, newest first.
using FileNumbers = std::set<std::uint64_t, std::greater<>>;

class Inventory {
public:
    /// Examines the files at both ends. The others are only listed, once, until a call `needs_sizes`.
    /// Fails like read_manifest_range().
    Result<void> update(const Folders& folders, const Manifest& known, bool needs_sizes);
    /// Examines one file again.
    void examine(const Folders& folders, std::uint64_t number);
    /// Examines the next `count` files, from newest to oldest and then starting over. Returns their numbers.
    [[nodiscard]] FileNumbers review_next(const Folders& folders, std::uint64_t count);

    /// Returns the number of a rotated file that is missing although an older one exists, or 0.
    [[nodiscard]] std::uint64_t find_missing(const Folders& folders);
    /// Returns the number of the oldest file that was not deleted on purpose if that is missing, or else 0.
    [[nodiscard]] std::uint64_t find_missing_oldest(const Folders& folders);

    /// The total size of the rotated files and of all indexes, as prune() counts it. Too low until sizes are needed.
    [[nodiscard]] std::uint64_t bytes() const { return bytes_; }
    /// The number of the oldest file that has text or an index, or 0.
    [[nodiscard]] std::uint64_t oldest() const { return entries_.empty() ? 0 : entries_.begin()->first; }
    [[nodiscard]] const ManifestRange& range() const { return range_; }
    /// The rotated files that are not compressed.
    [[nodiscard]] const FileNumbers& plain() const { return plain_; }
    /// Returns the files whose word index was found to be missing or orphaned since the last call.
    [[nodiscard]] FileNumbers take_unindexed() { return std::exchange(unindexed_, {}); }

private:
    /// The sizes of the files that belong to one output file, in whole blocks. A size is unset if the file is missing.
    struct Entry {
        std::optional<std::uint64_t> plain{};
        std::optional<std::uint64_t> archive{};
        std::optional<std::uint64_t> index{};
        std::optional<std::uint64_t> words{};
        friend bool operator==(const Entry&, const Entry&) = default;
        [[nodiscard]] std::uint64_t bytes() const {
            return plain.value_or(archive.value_or(0)) + index.value_or(0) + words.value_or(0);
        }
    };

    /// Records all files that exist, with the size 0. The round indexes are taken for granted, because every use of them
    /// examines the file first.
    Result<void> list(const Folders& folders);
    void record(std::uint64_t number, const Entry& now);

    bool has_sizes_ = false;
    std::map<std::uint64_t, Entry> entries_;  ///< keyed by file number; has no entry of which all files are missing
    ManifestRange range_;
    /// The newest file that has an index. Checkpoints no longer extend the indexes of older files.
    std::uint64_t growing_ = 0;
    std::uint64_t reviewed_ = 0;  ///< the file that review_next() examined last
    std::uint64_t bytes_ = 0;
    std::set<std::uint64_t> textless_;  ///< the entries that have only indexes
    FileNumbers plain_;
    FileNumbers unindexed_;
};

}  // namespace anel
