// The destination folder of an export. Each file is created atomically.
#pragma once

#include <filesystem>
#include <functional>

#include "common/files/io/folder.hpp"
#include "store/export/rows.hpp"

namespace anel {

/// Generates the rows for one output file, and passes them to the callback in batches.
using RowMaker = std::function<ReadResult<void>(const std::function<Result<void>(std::string_view)>&)>;

/// Only one process can use the folder at a time. `file` is always an output file number.
class ExportFolder {
public:
    /// Creates the folder if necessary, but not its parents. Fails with `bad_configuration` if it is unusable or in
    /// use.
    /// Also fails like add_target_folder().
    /// @param format  `json`, `parsed_json` or `csv`
    static Result<ExportFolder> open(const std::filesystem::path& path, RowFormat format);

    [[nodiscard]] const Folder& folder() const { return folder_; }
    [[nodiscard]] std::filesystem::path path_of(std::uint64_t file) const { return folder_.path_of(name_of(file)); }
    [[nodiscard]] bool has(std::uint64_t file) const;
    /// Returns the highest exported file number, or 0.
    /// Fails with `io_failed`.
    Result<std::uint64_t> newest() const;
    /// Returns 0 if the exported file is missing. Users can create an empty file here to make the export skip the
    /// corresponding output file.
    [[nodiscard]] std::uint64_t size_of(std::uint64_t file) const { return folder_.size_of(name_of(file)); }
    /// Whether a line of the exported file begins with this text.
    /// Fails with `io_failed`.
    Result<bool> has_line(std::uint64_t file, std::string_view begin) const;
    /// Creates the file atomically, so that it is never seen incomplete, even after a power loss.
    /// Fails with an error of `rows`, or with `unreadable` if the file cannot be written.
    ReadResult<void> add(std::uint64_t file, const RowMaker& rows) const;

private:
    ExportFolder(Folder folder, RowFormat format) : folder_{std::move(folder)}, format_{format} {}

    [[nodiscard]] std::string name_of(std::uint64_t file) const;

    Folder folder_;
    RowFormat format_;
    mutable bool is_swept_ = false;  ///< add() has deleted what earlier exports abandoned
};

}  // namespace anel
