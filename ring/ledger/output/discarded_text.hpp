// Keeps a copy of any text that recovery removes from the output.
//
// Text without a journal record is usually the remains of a round that was never acked. However, it looks the same if
// the journal was damaged or replaced with an older copy, and then it may be the only copy of acked messages.
//
// Each copy is a file in `.anel.discarded`, named after its output file, its offset in that file and its checksum, such
// as `000003-7000-1a2b3c4d.txt`. The folder is next to `.anel`, so that it survives the replacement of the ledger.
#pragma once

#include <functional>

#include "ring/ledger/output/output_reader.hpp"

namespace anel {

inline constexpr const char* discarded_folder = ".anel.discarded";

/// Durably copies a range of the output, with the permissions of output.txt. Call this before overwriting or truncating
/// the range. Idempotent. Fails with `disk_full`, `io_failed` or `sync_failed`.
/// Also fails like make_folder() or OutputReader::read().
/// @param confirm  called after the text has been read; if it fails, no copy is kept and its error is returned
/// @return the path of the copy, or nullopt if the range is blank
Result<std::optional<std::filesystem::path>> save_discarded_text(const Folders& folders, const OutputReader& output,
                                                                 const ByteRange& range,
                                                                 const std::function<Result<void>()>& confirm = {});

/// Durably copies the text that follows the last round of a rotated file. Idempotent while the file stays unchanged.
/// The name has the file's modification time before the checksum, so that a line that is appended again is saved again.
/// Returns that name. Fails like save_discarded_text().
/// @param range  offsets in that file
Result<std::string> save_appended_text(const Folders& folders, const File& rotated, std::uint64_t number,
                                       const ByteRange& range);
/// Returns how the names of all copies from this offset of this output file begin.
[[nodiscard]] std::string copy_name_prefix(std::uint64_t number, std::uint64_t offset);

/// Durably keeps a rotated file or archive that a repair is about to replace, under a name such as
/// `000003-1a2b3c4d.txt.zst`. Returns its path relative to the data folder. Fails like save_discarded_text().
Result<std::string> set_aside(const Folders& folders, const std::string& name);

/// An adoption renames `.anel` to this prefix and a number.
inline constexpr std::string_view old_ledger_prefix = ".anel.old-";
/// An adoption leaves an empty file in `.anel.old-N`, whose name is this prefix and the number of output.txt.
inline constexpr std::string_view last_file_prefix = "last-file.";
/// Deletes the journal and indexes of each old ledger that has no round after output file `number`.
/// Fails with `io_failed`.
Result<void> clear_old_ledgers(const Folders& folders, std::uint64_t number);

/// Returns the names of the copies.
/// Fails with `io_failed`.
Result<std::vector<std::string>> list_discarded_text(const Folders& folders);

/// Durably deletes the copies that were taken from output file `number` and from earlier files.
/// Fails with `io_failed` or `sync_failed`.
Result<void> remove_discarded_text(const Folders& folders, std::uint64_t number);

}  // namespace anel
