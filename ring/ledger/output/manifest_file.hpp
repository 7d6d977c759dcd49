// `.anel/manifest.*` records where each output file starts. Segment headers contain the same information, but old
// segments are deleted. In the functions below, `anel` is `.anel`, and is invalid if that folder is missing.
//
// The manifest is split into chunk files of 32 entries each. A chunk is named after the first output file that it
// lists: `manifest.2`, `manifest.34` and so on. Before retention deletes old chunks, it creates an empty marker such as
// `manifest.34.first`. Chunks numbered below the highest marker are ignored. A deleted chunk therefore does no harm if
// it reappears after a power cut, or if a node recreates it after a long pause.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <algorithm>
#include <filesystem>
#include <initializer_list>
#include <memory>
#include <span>
#include <vector>

#include "common/files/io/folder.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {

/// Lists the output files, oldest first, including deleted ones. The list always starts with file 1. If old entries
/// have been trimmed, file 1 is a placeholder for all of them and is treated as deleted.
///
/// Copies share their entries, so a copy is cheap, and adding an entry is not.
class Manifest {
public:
    /// @param entries  consecutive files, without file 1
    explicit Manifest(std::span<const OutputFile> entries) : Manifest{{}, entries} {}
    Manifest(std::span<const OutputFile> older, std::span<const OutputFile> newer);
    Manifest() : Manifest{{}, {}} {}

    [[nodiscard]] auto begin() const { return files_.begin(); }
    [[nodiscard]] auto end() const { return files_.end(); }
    /// Returns all files but file 1.
    [[nodiscard]] std::span<const OutputFile> entries() const { return files_.subspan(1); }
    [[nodiscard]] const OutputFile& back() const { return files_.back(); }
    void push_back(const OutputFile& file) { assign({files_, {&file, 1}}); }
    void pop_back() { files_ = files_.first(files_.size() - 1); }

    /// Whether to look for the leftovers of crashes and races while this is the newest file. That takes a listing of
    /// all files, so a long series shares each listing among several rotations: with 10,000 files, every 40th.
    [[nodiscard]] bool is_sweep_due() const { return back().number % (1 + files_.size() / files_per_rotation) == 0; }

    /// Returns the lowest file number that has a stored entry. This is initially 2, because file 1 never has one.
    [[nodiscard]] std::uint64_t first_entry() const { return files_.size() > 1 ? files_[1].number : 2; }
    [[nodiscard]] bool is_trimmed(std::uint64_t number) const { return first_entry() > 2 && number < first_entry(); }
    /// @param number  must not exceed the number of the newest file
    [[nodiscard]] const OutputFile& file(std::uint64_t number) const { return files_[index_of(number)]; }
    /// Returns the successor of the rotated file `number`.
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
    /// How many files a sweep may list for each rotation, on average.
    static constexpr std::size_t files_per_rotation = 256;

    void assign(std::initializer_list<std::span<const OutputFile>> parts);
    [[nodiscard]] std::size_t index_of(std::uint64_t number) const {
        return number < first_entry() ? 0 : number - first_entry() + 1;
    }
    template <class IsBefore>
    [[nodiscard]] const OutputFile& last_that(const IsBefore& is_before) const {
        return *std::prev(std::partition_point(begin() + 1, end(), is_before));
    }

    std::shared_ptr<const std::vector<OutputFile>> shared_;
    std::span<const OutputFile> files_;  ///< a prefix of `shared_`
};

/// Fails with `ledger_damaged` if a damaged or missing entry is followed by valid ones.
/// @param known  an earlier result. The chunks that it covers in full are not read again, so their damage goes unnoticed
Result<Manifest> read_manifest(const Folder& anel, const Manifest& known = {});

/// The numbers of the output files that a manifest describes.
struct ManifestRange {
    std::uint64_t first = 1;  ///< all earlier files were deleted, and their entries trimmed
    std::uint64_t newest = 1;
};
/// Reads only the last chunk, so unlike read_manifest(), it does not detect damage to earlier ones.
/// @param known  an earlier result of read_manifest(), or an empty manifest
Result<ManifestRange> read_manifest_range(const Folder& anel, const Manifest& known);

/// Returns the entries that are intact in a damaged manifest.
Result<std::vector<OutputFile>> intact_manifest_entries(const Folder& anel);
/// Returns the number of the first entry that a manifest needs if all files before `oldest` have been deleted.
[[nodiscard]] std::uint64_t first_manifest_entry(std::uint64_t oldest);

/// Returns the error to report when the manifest has lost entries.
[[nodiscard]] std::unexpected<Error> manifest_is_cut(const std::filesystem::path& folder);

/// Writes and syncs a file's entry. All nodes derive it from the same segment header, so they write identical bytes.
Result<void> write_manifest_entry(const Folder& anel, const OutputFile& file);

/// A stored manifest that has the same entries, up to the file `newest`.
struct EarlierManifest {
    Folder anel;
    std::uint64_t newest = 0;
};
/// Writes and syncs the whole manifest for a new ledger. Where it can, it links the chunks of `earlier` instead.
Result<void> write_manifest(const Folder& anel, const Manifest& manifest, const EarlierManifest& earlier = {});

/// Deletes all chunks that precede the one containing file `removed`. If the disk is full, fails with `disk_full` and
/// deletes nothing.
/// @param removed  a file that retention has durably deleted, along with all earlier files
Result<void> trim_manifest(const Folder& anel, std::uint64_t removed);

}  // namespace anel
