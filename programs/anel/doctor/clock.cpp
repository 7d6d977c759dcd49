
#include <format>

#include "common/files/io/file.hpp"
#include "common/os/clock.hpp"
#include "programs/anel/doctor/checks.hpp"

namespace anel::command::doctor {
namespace {

constexpr const char* this_machine = "this machine";
/// The tolerance for file timestamps, which use the kernel's coarse clock.
constexpr std::int64_t behind_us = 1'000'000;

/// Returns the modification time of output.txt in microseconds since 1970, or nullopt if the file is missing.
std::optional<std::int64_t> last_written_us(const std::string& folder) {
    const auto times = File::open(folder + "/output.txt", O_PATH).and_then(&File::times);
    return times ? std::optional{times->modified_ns / 1000} : std::nullopt;
}

}  // namespace

Finding check_clock(const std::string& folder) {
    const auto written_us = last_written_us(folder);
    const auto now_us = moment_now().wall_us;
    if (written_us && *written_us - now_us > behind_us) {
        return {Level::warn, "clock", this_machine,
                std::format("is {} s behind the last change of output.txt, so it was set back. This affects only "
                            "plain-text timestamps and session ages. Correct the clock with timedatectl",
                            (*written_us - now_us) / 1'000'000)};
    }
    return {Level::ok, "clock", this_machine, "no sign that it was set back"};
}

}  // namespace anel::command::doctor
