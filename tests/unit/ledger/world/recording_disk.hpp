// Runs ledgers with real threads on the simulator's disk. It records what a power cut could leave after each call, and
// can make a chosen call fail.
#pragma once

#include <condition_variable>
#include <mutex>
#include <set>

#include "tests/simulation/system/power_cut.hpp"
#include "tests/unit/ledger/world/world.hpp"

namespace anel::test {

using simulation::PowerCut;
using simulation::SharedFile;

/// Specifies which call fails, and how.
struct Fault {
    enum class How {
        once,     ///< only this call fails
        lasting,  ///< this call and all later calls of its kind fail, until heal() is called
        half      ///< this write stores only half of its bytes, and the next write fails
    };
    std::size_t call = 0;  ///< the index of the call in calls()
    int error = 0;
    How how = How::once;
};

/// Acts as the process's Env for as long as it exists. It contains one data folder.
class RecordingDisk final : public Env {
public:
    /// The state of the disk after a call that modified it.
    struct Moment {
        PowerCut cut;
        std::uint64_t vouched = 0;
    };

    RecordingDisk();
    ~RecordingDisk() override;
    [[nodiscard]] std::filesystem::path folder() const { return root_.path() / "data"; }
    /// Replaces the folder with a durable copy of `image`, and discards the recording. No ledger may be open.
    void put(const SharedFile& image);
    /// Replaces the folder with a copy of a real folder.
    void put(const std::filesystem::path& other);

    /// Starts recording the state of the disk after each change.
    void record();
    /// Stops recording, and returns the recorded states.
    [[nodiscard]] std::vector<Moment> take_moments();
    /// Returns the index of the current state in the recording, or 0 if the recording is empty.
    [[nodiscard]] std::size_t moment() const;
    [[nodiscard]] PowerCut cut_power() const;

    void vouch(std::uint64_t round);
    /// Returns the last round that has been reported as durable, whether through report_durable(), by a segment's
    /// durable counter, or by the existence of the next segment.
    [[nodiscard]] std::uint64_t vouched() const;

    /// Makes the next sync of this file block until release() is called. wait_held() waits for that sync to start.
    void hold(const std::string& path);
    void wait_held();
    void release();

    void fail(const Fault& fault);
    void heal();
    /// Lists the kind of each call so far that created, modified or synced a file. `extend` is listed as `reserve`.
    [[nodiscard]] const std::vector<FileCall::Kind>& calls() const { return calls_; }
    /// Returns true if a file descriptor was synced again after a failed sync.
    [[nodiscard]] bool synced_again() const { return synced_again_; }

    std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make) override;
    int status(int fd, const char* name, int flags, unsigned mask, struct statx& into) override;

private:
    /// Records the call. @return the errno with which it must fail, or 0
    [[nodiscard]] int error_for(FileCall::Kind kind);
    [[nodiscard]] std::int64_t change(const FileCall& what, const std::function<std::int64_t()>& make);
    void note_moment();

    mutable std::mutex mutex_;
    std::condition_variable changed_;
    Folder root_;
    simulation::Disk disk_{root_.path()};
    bool is_recording_ = false;
    std::vector<Moment> moments_;
    std::uint64_t vouched_ = 0;
    SharedFile to_hold_;
    bool is_held_ = false;
    std::vector<FileCall::Kind> calls_;
    std::optional<Fault> fault_;
    std::set<std::pair<int, std::uint64_t>> failed_;  ///< the descriptor and file of each failed sync
    bool synced_again_ = false;
};

}  // namespace anel::test
