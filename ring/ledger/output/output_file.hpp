// The files that the output consists of, and their names.
//
// Offsets count through all files, as if they were one. The newest file is output.txt, rotated ones are
// output.000001.txt and so on. A new file first has a hidden name with a random number, and then gets output.txt's name
// by a rename. That rename can succeed only once, so a node that was paused for a while cannot give that name to an
// older file.
#pragma once

#include <fmt/format.h>

#include "ring/core/ledger.hpp"
#include "ring/os/files.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// One file of the output, as the headers of its segments describe it. File 1 is the output.txt that the ledger began
/// with.
struct OutputFile {
    std::uint64_t number = 1;
    std::uint64_t segment = 0;  ///< the first segment whose rounds go to this file
    std::uint64_t base = 0;     ///< bytes of output in the files before
    std::uint64_t base_round = 0;
    std::int64_t begun_us = 0;  ///< time of the round that it was begun for; 0 for file 1, where it is not known
    FileIdentity identity{};    ///< not for file 1: .anel/ledger has that one's
    std::uint64_t tag = 0;      ///< the random number in its hidden name
    Sequence base_sequence{};   ///< the last message in the files before
    friend bool operator==(const OutputFile&, const OutputFile&) = default;
};

/// The name of the newest file, in the data folder.
inline constexpr const char* output_name = "output.txt";
/// The name of a rotated file, in the data folder.
[[nodiscard]] inline std::string rotated_name(std::uint64_t file) { return fmt::format("output.{:06d}.txt", file); }
/// The name that it has when it is compressed.
[[nodiscard]] inline std::string archive_name(std::uint64_t file) { return rotated_name(file) + ".zst"; }
/// The number in either of these names, with or without leading zeros; none: it is another kind of name.
[[nodiscard]] std::optional<std::uint64_t> rotated_number(std::string_view name);
/// The hidden name of a file that is not output.txt yet, in the data folder. It is used only once.
[[nodiscard]] inline std::string waiting_name(const OutputFile& file) {
    return fmt::format(".output.{:06d}.{:016x}", file.number, file.tag);
}
/// The hidden name that an archive has for a moment. It may be removed at any time: then the plain file stays.
[[nodiscard]] inline std::string temporary_archive_name(std::uint64_t file) { return waiting_name({.number = file}); }
/// The folder in `.anel` with the index of each file. Of a file that retention has removed, only the last entry is left,
/// under its number and this ending (journal/round_index.hpp).
inline constexpr const char* index_folder = "index";
inline constexpr std::string_view last_ending = ".last";
/// The path of a file's index, from the data folder.
[[nodiscard]] inline std::string index_name(std::uint64_t file) {
    return fmt::format("{}/{}/{}", ledger_folder, index_folder, file);
}
/// The number and the tag in a hidden name; none: it is another kind of name.
[[nodiscard]] std::optional<OutputFile> waiting_file(const std::string& name);

/// Removes hidden files up to this number that no segment names: other nodes made them, and were not first, or died.
[[nodiscard]] Result<void> trim_waiting_outputs(FileSystem& files, const Folders& folders, const OutputFile& file);

}  // namespace anel
