// A temporary folder, and hooks that record sync calls and can make them fail.
#pragma once

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <vector>

#include "tests/support/temporary_folder.hpp"

namespace test_disk {

/// The paths on which fsync has been called.
inline std::vector<std::filesystem::path> synced;
inline std::atomic<int> data_sync_error{0};          ///< the errno for the next fdatasync, or 0 for success
inline std::atomic<std::uintmax_t> synced_bytes{0};  ///< the size of the file when the last fdatasync started

struct TestFolder {
    [[nodiscard]] std::filesystem::path file() const { return path / "state"; }
    anel::testing::TemporaryFolder temporary{"state"};
    std::filesystem::path path = temporary.path();
};

}  // namespace test_disk
