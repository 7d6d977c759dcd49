// Makes a folder whose name survives a power cut.
#pragma once

#include <fcntl.h>

#include <cerrno>
#include <filesystem>

#include "common/descriptor.hpp"

namespace anel::command {

/// Does nothing if the folder exists. Its parent has to exist.
[[nodiscard]] inline std::error_code make_lasting_folder(const std::filesystem::path& path) {
    std::error_code error;
    if (!std::filesystem::create_directory(path, error)) return error;
    const Descriptor parent{::open((path / "..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!parent.valid() || ::fsync(parent.get()) != 0) return {errno, std::generic_category()};
    return {};
}

}  // namespace anel::command
