// Finds the finished pieces of the output, and exports each as a file that appears complete or not at all.
#pragma once

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/command/export/rows.hpp"
#include "common/descriptor.hpp"
#include "common/result.hpp"

namespace anel::command {

/// A file `output.NNNNNN.txt`.
struct Piece {
    std::uint64_t number = 0;
    std::filesystem::path path;
};

struct Pieces {
    std::vector<Piece> finished;     ///< in the order of their numbers
    std::optional<Piece> uncertain;  ///< the first one that a restart of the machine may have torn
};

/// The numbered files of the folder. A file gets its number when it is whole. If there is a ledger beside them, only
/// those that it knows to be durable: after a reboot a ring has to form first and rewrite what was torn.
[[nodiscard]] Result<Pieces> finished_pieces(const std::filesystem::path& folder);

/// The folder for exported files. One process at a time may use it.
class ExportFolder {
public:
    /// Makes the folder if only its last part is missing. `bad_configuration`: it cannot be used, or another process
    /// uses it.
    [[nodiscard]] static Result<ExportFolder> open(const std::filesystem::path& path, RowFormat format);

    [[nodiscard]] std::string name_of(const Piece& piece) const;
    [[nodiscard]] bool has(const Piece& piece) const;
    /// `bad_configuration`: the existing file for this piece has other rows, for example those of another output.
    [[nodiscard]] Result<void> compare(const Piece& piece) const;
    /// Writes NAME.part, makes it durable, and then gives it its name. So a program that sees the name reads the whole
    /// file, even after a power cut. @return the number of rows.
    [[nodiscard]] Result<std::uint64_t> add(const Piece& piece) const;

private:
    ExportFolder(std::filesystem::path path, Descriptor descriptor, RowFormat format)
        : path_{std::move(path)}, descriptor_{std::move(descriptor)}, format_{format} {}

    std::filesystem::path path_;
    Descriptor descriptor_;
    RowFormat format_;
};

}  // namespace anel::command
