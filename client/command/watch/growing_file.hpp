// What a Follower reads: the bytes behind a name, and whether the name still belongs to them.
#pragma once

#include <cstdint>
#include <filesystem>
#include <memory>
#include <span>

#include "common/result.hpp"

namespace anel::command {

class GrowingFile {
public:
    GrowingFile() = default;
    GrowingFile(const GrowingFile&) = delete;
    GrowingFile& operator=(const GrowingFile&) = delete;
    virtual ~GrowingFile() = default;

    /// Opens the file if it is there. @return whether it is open.
    [[nodiscard]] virtual bool open() = 0;
    virtual void close() = 0;
    /// Reads from an offset. Returns less than was asked for at the end of the file.
    [[nodiscard]] virtual Result<std::size_t> read(std::span<std::byte> into, std::uint64_t offset) = 0;
    [[nodiscard]] virtual std::uint64_t size() const = 0;
    /// The first byte that is there, and the first byte of the file that has the name.
    [[nodiscard]] virtual std::uint64_t begin() const = 0;
    [[nodiscard]] virtual std::uint64_t newest() const = 0;

    enum class Name {
        same,     ///< it is still the same file's, or there is none now
        goes_on,  ///< it belongs to a newer file, which begins where this one ends
        other,    ///< it belongs to another file
    };
    [[nodiscard]] virtual Name look() = 0;
};

/// Any file. For output.txt, the finished files beside it are part of the same text.
[[nodiscard]] std::unique_ptr<GrowingFile> growing_file(const std::filesystem::path& path);

/// Whether a file is a mount of its own. Its name then stays with it when the output goes on in a new file.
[[nodiscard]] bool is_mounted_alone(const std::filesystem::path& path);

}  // namespace anel::command
