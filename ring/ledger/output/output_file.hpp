// The output files and their names.
//
// Offsets run continuously across all files. The newest file is output.txt, and rotated files are output.000001.txt and
// so on. A new file is created under a random hidden name and then renamed to output.txt. That rename can succeed only
// once, so a node that resumes after a pause cannot replace output.txt with an older file.
#pragma once

#include <format>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/folder.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// Describes an output file, as stored in segment headers. File 1 is the ledger's original output.txt.
struct OutputFile {
    std::uint64_t number = 1;
    std::uint64_t segment = 0;  ///< the first segment whose rounds go to this file
    std::uint64_t base = 0;     ///< the total size of all earlier files
    std::uint64_t base_round = 0;
    std::int64_t begun_us = 0;  ///< the time of the round that started this file, or 0 for file 1
    FileIdentity identity{};    ///< unset for file 1; see LedgerIdentity::output
    std::uint64_t tag = 0;      ///< the random part of the file's temporary name
    Sequence base_sequence{};   ///< the sequence number of the last message before this file
    friend bool operator==(const OutputFile&, const OutputFile&) = default;
};

/// The name of the newest file, in the data folder.
inline constexpr const char* output_name = "output.txt";
/// The name of a rotated file, in the data folder.
[[nodiscard]] inline std::string rotated_name(std::uint64_t file) { return std::format("output.{:06d}.txt", file); }
/// The name of a rotated file after compression.
[[nodiscard]] inline std::string archive_name(std::uint64_t file) { return rotated_name(file) + ".zst"; }
/// Extracts the file number from the name of a rotated file or archive. Leading zeros are optional. Returns nullopt for
/// other names.
[[nodiscard]] std::optional<std::uint64_t> rotated_number(std::string_view name);
/// The unique hidden name of a new file before it becomes output.txt.
[[nodiscard]] inline std::string waiting_name(const OutputFile& file) {
    return std::format(".output.{:06d}.{:016x}", file.number, file.tag);
}
/// The temporary name of a new archive. The temporary file is always safe to delete, because the original is kept until
/// the archive has its final name.
[[nodiscard]] inline std::string temporary_archive_name(std::uint64_t file) { return waiting_name({.number = file}); }
/// The folder in `.anel` that holds the indexes. When retention deletes an index, it saves the last entry in
/// `<number>.last` (see index/round_index.hpp).
inline constexpr const char* index_folder = "index";
inline constexpr std::string_view last_ending = ".last";
/// The path of a file's index, relative to the data folder.
[[nodiscard]] inline std::string index_name(std::uint64_t file) {
    return std::format("{}/{}/{}", ledger_folder, index_folder, file);
}
/// Parses the number and tag in a hidden name. Returns nullopt for other names.
[[nodiscard]] std::optional<OutputFile> waiting_file(const std::string& name);

/// Deletes unused hidden files numbered up to `file`. These are left behind by nodes that died or lost a race.
/// Fails with `io_failed` if the data folder cannot be listed.
Result<void> trim_waiting_outputs(const Folders& folders, const OutputFile& file);

}  // namespace anel
