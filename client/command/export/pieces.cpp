#include "client/command/export/pieces.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <optional>

#include "client/command/lasting_folder.hpp"
#include "common/try.hpp"
#include "ring/inspect/durable_end.hpp"

namespace anel::command {
namespace {

constexpr std::size_t piece_chunk_bytes = 256 * 1024;

tl::unexpected<Error> failed(const std::filesystem::path& path, const char* what) {
    return failure(ErrorCode::io_failed, fmt::format("{}: {}: {}", path.string(), what, std::strerror(errno)));
}

Descriptor open_file(const std::filesystem::path& path, int flags) {
    return Descriptor{::open(path.c_str(), flags | O_CLOEXEC, 0666)};
}

/// Gives the rows of a piece to `take`, some at a time. @return how many there are.
Result<std::uint64_t> read_rows(const Piece& piece, RowFormat format,
                                const std::function<Result<void>(std::string_view)>& take) {
    const auto from = open_file(piece.path, O_RDONLY);
    if (!from.valid()) return failed(piece.path, "cannot be read");
    RowWriter writer{piece.number, format};
    std::vector<char> chunk(piece_chunk_bytes);
    while (const auto got = ::read(from.get(), chunk.data(), chunk.size())) {
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return failed(piece.path, "cannot be read");
        ANEL_TRY(take(writer.add({chunk.data(), static_cast<std::size_t>(got)})));
    }
    if (!writer.whole()) {
        return failure(ErrorCode::malformed, fmt::format("{}: ends in the middle of a line or a message: it is not a "
                                                         "finished piece of an output",
                                                         piece.path.string()));
    }
    return writer.rows();
}

/// Writes the rows of a piece to `part` and makes them durable. @return how many there are.
Result<std::uint64_t> write_rows(const Piece& piece, const std::filesystem::path& part, RowFormat format) {
    const auto to = open_file(part, O_WRONLY | O_CREAT | O_TRUNC);
    if (!to.valid()) return failed(part, "cannot be made");
    FileSystem files;
    std::uint64_t end = 0;
    auto rows = read_rows(piece, format, [&](std::string_view text) {
        end += text.size();
        return write_all(files, to.get(), {as_bytes(text)}, end - text.size(), "export.write", part.native());
    });
    if (rows && ::fsync(to.get()) != 0) return failed(part, "cannot be made durable");
    return rows;
}

/// Selects the pieces that the ledger knows to be durable.
Result<Pieces> certain_of(const std::filesystem::path& folder, std::vector<Piece> pieces) {
    FileSystem files;
    auto opened = open_to_look(files, folder);
    if (!opened) {
        if (opened.error().code == ErrorCode::folder_unusable) return Pieces{std::move(pieces), std::nullopt};
        return tl::unexpected{opened.error()};
    }
    DurableEnd look{files, *opened};
    const auto end = ANEL_TRY(look.look());
    const auto& output = opened->output;
    Pieces found;
    for (auto& piece : pieces) {
        if (piece.number >= output.newest().number) break;  // for a moment it is also still output.txt
        if (output.end_of(piece.number) > end.offset) {
            found.uncertain = std::move(piece);
            break;
        }
        found.finished.push_back(std::move(piece));
    }
    return found;
}

}  // namespace

Result<Pieces> finished_pieces(const std::filesystem::path& folder) {
    std::error_code error;
    std::vector<Piece> pieces;
    for (std::filesystem::directory_iterator entry{folder, error}, end; !error && entry != end;
         entry.increment(error)) {
        if (const auto number = finished_number(entry->path().filename().string()))
            pieces.push_back({*number, entry->path()});
    }
    if (error) return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", folder.string(), error.message()));
    std::sort(pieces.begin(), pieces.end(), [](const Piece& a, const Piece& b) { return a.number < b.number; });
    return pieces.empty() ? Pieces{} : certain_of(folder, std::move(pieces));
}

Result<ExportFolder> ExportFolder::open(const std::filesystem::path& path, RowFormat format) {
    const auto not_made = make_lasting_folder(path);
    auto descriptor = open_file(path, O_RDONLY | O_DIRECTORY);
    const auto refuse = [&](const char* why) {
        return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", path.string(), why));
    };
    if (!descriptor.valid()) return refuse(std::strerror(errno));
    if (not_made) return refuse(not_made.message().c_str());
    if (::flock(descriptor.get(), LOCK_EX | LOCK_NB) != 0) {
        return refuse("another anel export is using this folder");
    }
    return ExportFolder{path, std::move(descriptor), format};
}

std::string ExportFolder::name_of(const Piece& piece) const {
    return piece.path.stem().string() + (format_ == RowFormat::csv ? ".csv" : ".jsonl");
}

bool ExportFolder::has(const Piece& piece) const {
    std::error_code ignored;
    return std::filesystem::exists(path_ / name_of(piece), ignored);
}

Result<void> ExportFolder::compare(const Piece& piece) const {
    const auto name = path_ / name_of(piece);
    std::ifstream file{name};
    if (!file) return failed(name, "cannot be read");
    const auto differs = failure(ErrorCode::bad_configuration,
                                 fmt::format("{}: has other rows than {}: name a new folder for this output",
                                             name.string(), piece.path.string()));
    ANEL_TRY(read_rows(piece, format_, [&](std::string_view rows) {
        std::string there(rows.size(), '\0');
        return file.read(there.data(), std::ssize(there)) && there == rows ? Result<void>{} : differs;
    }));
    return file.peek() == EOF ? Result<void>{} : differs;
}

Result<std::uint64_t> ExportFolder::add(const Piece& piece) const {
    const auto name = path_ / name_of(piece);
    const auto part = name.string() + ".part";
    auto rows = write_rows(piece, part, format_);
    if (!rows) {
        ::unlink(part.c_str());
        return rows;
    }
    if (::rename(part.c_str(), name.c_str()) != 0) return failed(name, "cannot be created");
    if (::fsync(descriptor_.get()) != 0) return failed(path_, "cannot be made durable");
    return rows;
}

}  // namespace anel::command
