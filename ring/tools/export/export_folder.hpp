// The folder for exported files: each appears complete or not at all.
#pragma once

#include <filesystem>
#include <functional>

#include "common/descriptor.hpp"
#include "ring/tools/read/rows.hpp"

namespace anel::command {

/// Makes the rows of one file of the output, and gives them to its argument, some at a time.
using RowMaker = std::function<ReadResult<void>(const std::function<Result<void>(std::string_view)>&)>;

/// One process at a time may use it. `file` is always the number of a file of the output.
class ExportFolder {
public:
    /// Makes the folder if only its last part is missing. `bad_configuration`: it cannot be used, or another process
    /// uses it.
    /// @param format  `json`, `parsed_json` or `csv`
    [[nodiscard]] static Result<ExportFolder> open(const std::filesystem::path& path, RowFormat format);

    [[nodiscard]] std::filesystem::path path_of(std::uint64_t file) const;
    [[nodiscard]] bool has(std::uint64_t file) const;
    /// The highest file that it has; 0: none.
    [[nodiscard]] Result<std::uint64_t> newest() const;
    /// Whether the exported file is missing or empty. An empty one is how people leave a file out.
    [[nodiscard]] bool is_empty(std::uint64_t file) const;
    /// Whether a line of the exported file begins with this text.
    [[nodiscard]] Result<bool> has_line(std::uint64_t file, std::string_view begin) const;
    /// A program that sees the name of the new file reads all of it, even after a power cut.
    [[nodiscard]] ReadResult<void> add(std::uint64_t file, const RowMaker& rows) const;

private:
    ExportFolder(std::filesystem::path path, Descriptor descriptor, RowFormat format)
        : path_{std::move(path)}, descriptor_{std::move(descriptor)}, format_{format} {}

    std::filesystem::path path_;
    Descriptor descriptor_;
    RowFormat format_;
};

}  // namespace anel::command
