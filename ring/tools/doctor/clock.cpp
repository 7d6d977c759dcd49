#include <fmt/format.h>
#include <sys/stat.h>
#include <sys/timex.h>

#include <cstdlib>

#include "common/files/privilege.hpp"
#include "ring/tools/doctor/checks.hpp"

namespace anel::command::doctor {
namespace {

constexpr const char* this_machine = "this machine";
/// If the wall clock drifts from the monotonic clock by more than this while the checks run, it must have been reset.
/// Gradual NTP adjustments are much smaller.
constexpr std::int64_t step_us = 100'000;
/// The tolerance for file timestamps, which use the kernel's coarse clock.
constexpr std::int64_t behind_us = 1'000'000;

bool synchronised() {
    timex state{};
    return ::adjtimex(&state) != TIME_ERROR;
}

/// Returns the modification time of output.txt in microseconds since 1970, or nullopt if the file is missing.
std::optional<std::int64_t> last_written_us(const std::string& folder) {
    struct stat status{};
    if (::stat(reachable(folder + "/output.txt").c_str(), &status) != 0) return std::nullopt;
    return std::int64_t{status.st_mtim.tv_sec} * 1'000'000 + status.st_mtim.tv_nsec / 1000;
}

}  // namespace

Finding check_clock(const Moment& before, const Moment& after, const std::string& folder) {
    const auto step = (after.wall_us - before.wall_us) - (after.steady - before.steady).count();
    if (std::abs(step) > step_us) {
        return {Level::warn, "clock", this_machine,
                fmt::format("jumped by {} ms while this command was running; use a single time service that adjusts "
                            "the clock gradually (timedatectl)",
                            step / 1000)};
    }
    const auto written_us = last_written_us(folder);
    if (written_us && *written_us - after.wall_us > behind_us) {
        return {Level::warn, "clock", this_machine,
                fmt::format("is {} s behind the last change of output.txt, so it was set back. This affects only "
                            "plain-text timestamps and session ages. Correct the clock with timedatectl",
                            (*written_us - after.wall_us) / 1'000'000)};
    }
    return {Level::ok, "clock", this_machine,
            synchronised() ? "steady, synchronised"
                           : "steady; not synchronised, but Anel does not require synchronised clocks"};
}

}  // namespace anel::command::doctor
