// `.anel/manifest.*`: where each file of the output begins. Headers of segments say the same, but segments are trimmed.
// `anel` is the folder's descriptor, invalid if there is no such folder.
//
// The entries are stored in chunks of 32, and each chunk is named after its first file: `manifest.2`, `manifest.34` and
// so on.
// Retention removes the chunks of files that are gone. Before that it makes an empty marker, such as
// `manifest.34.first`.
// Chunks below the highest marker do not count, so it does no harm if a late node or a power cut brings one back.
#pragma once

#include <algorithm>
#include <filesystem>
#include <vector>

#include "ring/ledger/output/output_file.hpp"
#include "ring/os/files.hpp"

namespace anel {

/// The files of the output, the oldest first, whether they still exist or not. It always begins with file 1. If entries
/// were trimmed, file 1 stands for all those files together, and counts as removed.
class Manifest {
public:
    [[nodiscard]] auto begin() const { return files_.begin(); }
    [[nodiscard]] auto end() const { return files_.end(); }
    [[nodiscard]] const OutputFile& back() const { return files_.back(); }
    void push_back(const OutputFile& file) { files_.push_back(file); }
    void pop_back() { files_.pop_back(); }

    /// The lowest number that has an entry; 2 if nothing was trimmed.
    [[nodiscard]] std::uint64_t first_entry() const { return files_.size() > 1 ? files_[1].number : 2; }
    [[nodiscard]] bool is_trimmed(std::uint64_t number) const { return first_entry() > 2 && number < first_entry(); }
    /// @param number  at most that of the newest file
    [[nodiscard]] const OutputFile& file(std::uint64_t number) const { return files_[index_of(number)]; }
    /// @param number  of a rotated file
    [[nodiscard]] const OutputFile& after(std::uint64_t number) const { return files_[index_of(number) + 1]; }

    [[nodiscard]] const OutputFile& with_offset(std::uint64_t offset) const {
        return last_that([&](const OutputFile& one) { return one.base <= offset; });
    }
    [[nodiscard]] const OutputFile& with_round(Round round) const {
        return last_that([&](const OutputFile& one) { return one.base_round < round.value; });
    }
    [[nodiscard]] const OutputFile& with_sequence(Sequence sequence) const {
        return last_that([&](const OutputFile& one) { return one.base_sequence < sequence; });
    }

private:
    [[nodiscard]] std::size_t index_of(std::uint64_t number) const {
        return number < first_entry() ? 0 : number - first_entry() + 1;
    }
    template <class IsBefore>
    [[nodiscard]] const OutputFile& last_that(const IsBefore& is_before) const {
        return *std::prev(std::partition_point(begin() + 1, end(), is_before));
    }

    std::vector<OutputFile> files_{OutputFile{}};
};

/// `ledger_damaged` if an entry is damaged or missing before others.
[[nodiscard]] Result<Manifest> read_manifest(FileSystem& files, int anel);

/// The error for missing entries.
[[nodiscard]] tl::unexpected<Error> manifest_is_cut(const std::filesystem::path& folder);

/// Adds the entry of a file, durably. All nodes take it from the header of the same segment, so they write the same
/// bytes.
[[nodiscard]] Result<void> write_manifest_entry(FileSystem& files, int anel, const OutputFile& file);

/// Writes all entries into a new ledger, durably.
[[nodiscard]] Result<void> write_manifest(FileSystem& files, int anel, const Manifest& manifest);

/// Removes the chunks before that of this file. `disk_full`: they stay.
/// @param removed  retention has durably removed this file, and all before it
[[nodiscard]] Result<void> trim_manifest(FileSystem& files, int anel, std::uint64_t removed);

}  // namespace anel
