// The destination folder of an export. Each file is created atomically.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <set>
#include <string>

#include "common/files/io/folder.hpp"
#include "store/export/rows.hpp"

namespace anel {

/// Generates the rows for one output file, and passes them to the callback in batches.
using RowMaker = std::function<ReadResult<void>(const std::function<Result<void>(std::string_view)>&)>;

inline constexpr const char* export_record_name = ".anel-export";

/// The options that select rows, such as `--grep timeout`. Equivalent filters must have the same spelling, which must
/// never change, because it is stored.
using FilterWords = std::set<std::string>;

/// All files in the folder have the same filter, and all JSON files have the same format. A hidden file records both.
/// It binds only while there are files that it describes.
///
/// Only one process can use the folder at a time. `file` is always an output file number.
class ExportFolder {
public:
    /// Creates the folder if necessary, but not its parents. Fails with `bad_configuration` if it is unusable or in
    /// use, if its files were exported with other options, or if the record of those is damaged.
    /// Also fails with `io_failed`, with `unsupported` if a later release wrote the record, or like
    /// add_target_folder().
    /// @param format  `json`, `parsed_json` or `csv`
    static Result<ExportFolder> open(const std::filesystem::path& path, RowFormat format, FilterWords filter = {});

    /// Durably records the options, unless that has been done. Returns true if the folder had files but no record, as
    /// after an export of version 3.0. Call this once those files have been checked, and before each add().
    /// Fails like replace_file().
    Result<bool> record_options();

    [[nodiscard]] const Folder& folder() const { return folder_; }
    [[nodiscard]] std::filesystem::path path_of(std::uint64_t file) const { return folder_.path_of(name_of(file)); }
    [[nodiscard]] bool has(std::uint64_t file) const;
    /// Returns the highest exported file number, or 0.
    /// Fails with `io_failed`.
    Result<std::uint64_t> newest() const { return newest_in(format_); }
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
    struct Options {
        FilterWords filter;
        std::optional<RowFormat> json_format{};  ///< unset until JSON files have been exported
        friend bool operator==(const Options&, const Options&) = default;
    };

    ExportFolder(Folder folder, RowFormat format, FilterWords filter)
        : folder_{std::move(folder)}, format_{format}, options_{.filter = std::move(filter)} {}

    [[nodiscard]] static std::string text_of(const Options& options);
    /// Returns nullopt if there is no record.
    Result<std::optional<Options>> read_record() const;
    /// Checks this run's options against the record, and completes `options_` with what stays of that.
    Result<void> check_options();
    /// Returns the highest number among the files in this format, or 0.
    Result<std::uint64_t> newest_in(RowFormat format) const;
    [[nodiscard]] std::string name_of(std::uint64_t file) const;

    Folder folder_;
    RowFormat format_;
    Options options_;
    bool is_recorded_ = false;       ///< the folder's record had `options_` when it was last read or written
    mutable bool is_swept_ = false;  ///< add() has deleted what earlier exports abandoned
};

}  // namespace anel
