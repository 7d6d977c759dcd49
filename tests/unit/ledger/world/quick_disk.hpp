// For tests that need neither free space nor durability.
#pragma once

#include "ring/os/files.hpp"

namespace anel::test {

/// A disk that is always quick and never full.
class QuickDisk : public FileSystem {
public:
    int reserve(int, off_t, off_t) override { return 0; }
    int extend(int, off_t, off_t) override { return 0; }
    int fdatasync(int) override { return 0; }
    int sync_tail(int, const MappedTail&) override { return 0; }
    int fsync(int) override { return 0; }
};

}  // namespace anel::test
