// A temporary folder for the files of one test.
#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace anel::testing {

/// Creates a folder in TMPDIR, and deletes it on destruction.
class TemporaryFolder {
public:
    /// @param purpose  included in the folder's name
    explicit TemporaryFolder(const std::string& purpose) {
        // Resolve symbolic links, because some tests compare this path with the paths in /proc/self/fd.
        const auto below = std::filesystem::canonical(std::filesystem::temp_directory_path());
        std::string name = (below / ("anel-" + purpose + "-XXXXXX")).string();
        if (::mkdtemp(name.data()) == nullptr) throw std::system_error{errno, std::generic_category(), name};
        path_ = name;
    }
    TemporaryFolder(const TemporaryFolder&) = delete;
    TemporaryFolder& operator=(const TemporaryFolder&) = delete;
    ~TemporaryFolder() {
        std::error_code ignored;
        std::filesystem::remove_all(path_, ignored);
    }
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }

private:
    std::filesystem::path path_;
};

}  // namespace anel::testing
