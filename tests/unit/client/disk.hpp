// A folder for a test, and a way to watch the calls to its disk and to let them fail.
#pragma once

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <vector>

#include "tests/unit/temporary_folder.hpp"

namespace test_disk {

/// Everything that fsync was called for.
inline std::vector<std::filesystem::path> synced;
inline std::atomic<int> data_sync_error{0};          ///< what the next fdatasync fails with
inline std::atomic<std::uintmax_t> synced_bytes{0};  ///< the size of the file when the last fdatasync began

struct Folder {
    [[nodiscard]] std::filesystem::path file() const { return path / "state"; }
    anel::testing::TemporaryFolder temporary{"state"};
    std::filesystem::path path = temporary.path();
};

}  // namespace test_disk
