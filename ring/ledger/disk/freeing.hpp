// Gives the space of removed files back to the disk in small steps.
//
// When the last descriptor of a removed file is closed, the file system frees all its blocks in one commit, and every
// sync waits for that commit: 10 to 20 ms for a segment of 64 MiB on a disk mounted with `discard`. So the file is
// truncated 4 MiB at a time.
#pragma once

#include <chrono>
#include <deque>

#include "ring/ledger/disk/files.hpp"

namespace anel {

class Freeing {
public:
    static constexpr off_t step_bytes = 4 << 20;
    /// Time between two steps. This frees about twice as much as a ring at full load removes.
    static constexpr std::chrono::milliseconds pause{10};
    /// A file that another process has open is tried this many times, once per pause. After that, the last close frees
    /// it.
    static constexpr unsigned tries_max = 100;

    /// Takes over removed files. The removal of their names must be durable: otherwise a power cut could bring back the
    /// name of a file that was made shorter here.
    void take(std::vector<Descriptor> removed);
    [[nodiscard]] bool done() const { return waiting_.empty(); }
    /// Makes one file shorter, if no other process has it open. A process that opens it by its old name at this very
    /// moment sees that it has no name any more (Segment::open), so nobody reads a truncated file.
    void step(FileSystem& files);

private:
    struct Removed {
        Descriptor fd;
        unsigned tries = 0;
        bool alone = false;  ///< no other process has it open, and none can open it without a name
        off_t bytes = 0;     ///< what is left; known once it is alone
    };
    std::deque<Removed> waiting_;
};

}  // namespace anel
