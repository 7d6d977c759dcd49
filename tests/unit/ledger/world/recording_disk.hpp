// The simulator's disk under ledgers with real threads. It keeps what a power cut would find after each call, and lets a
// chosen call fail.
#pragma once

#include <condition_variable>
#include <mutex>
#include <set>

#include "tests/simulation/system/power_cut.hpp"
#include "tests/unit/ledger/world/world.hpp"

namespace anel::test {

using simulation::PowerCut;
using simulation::SharedFile;

/// One of the calls fails.
struct Fault {
    enum class How {
        once,     ///< this call alone
        lasting,  ///< and all of its kind from then on, until heal()
        half      ///< a write comes half, and the next write fails
    };
    std::size_t call = 0;  ///< its index in calls()
    int error = 0;
    How how = How::once;
};

/// While this exists, it is the Env of the process. It has one data folder.
class RecordingDisk final : public Env {
public:
    /// The time after a call that has changed something.
    struct Moment {
        PowerCut cut;
        std::uint64_t vouched = 0;
    };

    RecordingDisk();
    ~RecordingDisk() override;
    [[nodiscard]] std::filesystem::path folder() const { return root_.path() / "data"; }
    /// Makes the folder anew, durably, and forgets all that was recorded. No ledger may be open.
    void put(const SharedFile& image);
    /// The same with a copy of a real folder.
    void put(const std::filesystem::path& other);

    /// Records each moment from now on.
    void record();
    /// Ends that. @return the moments
    [[nodiscard]] std::vector<Moment> take_moments();
    /// The index of the present moment among them; 0 if none is recorded.
    [[nodiscard]] std::size_t moment() const;
    [[nodiscard]] PowerCut cut_power() const;

    void vouch(std::uint64_t round);
    /// All rounds up to here were called durable: by vouch(), by the word of a segment, or by the name of its successor.
    [[nodiscard]] std::uint64_t vouched() const;

    /// The next sync of this file does not return before release(); wait_held() returns when it has begun.
    void hold(const std::string& path);
    void wait_held();
    void release();

    void fail(const Fault& fault);
    void heal();
    /// The kind of each call so far that makes, changes or syncs something. `extend` counts as `reserve`.
    [[nodiscard]] const std::vector<FileCall::Kind>& calls() const { return calls_; }
    /// A descriptor was synced again after that had failed.
    [[nodiscard]] bool synced_again() const { return synced_again_; }

    std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make) override;
    int status(int fd, const char* name, int flags, unsigned mask, struct statx& into) override;

private:
    /// Counts the call. @return the errno with which it has to fail, or 0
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
    std::set<std::pair<int, std::uint64_t>> failed_;  ///< descriptors whose sync has failed, with their files
    bool synced_again_ = false;
};

}  // namespace anel::test
