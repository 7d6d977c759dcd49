// A folder for the files of one test.
#pragma once

#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <system_error>

namespace anel::testing {

/// A new folder below TMPDIR that is gone with this object.
class TemporaryFolder {
public:
    /// @param purpose  becomes a part of its name
    explicit TemporaryFolder(const std::string& purpose) {
        // Some tests compare this path with what /proc/self/fd shows, and that has no links in it.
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
