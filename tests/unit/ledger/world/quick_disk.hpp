// A file system that skips syncs and space reservations, for tests that do not need them.
#pragma once

#include "ring/os/files.hpp"

namespace anel::test {

/// Simulates a disk that is always fast and never full.
class QuickDisk : public FileSystem {
public:
    int reserve(int, off_t, off_t) override { return 0; }
    int extend(int, off_t, off_t) override { return 0; }
    int fdatasync(int) override { return 0; }
    int sync_tail(int, const MappedTail&) override { return 0; }
    int fsync(int) override { return 0; }
};

}  // namespace anel::test
