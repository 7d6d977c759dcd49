#include "ring/retention/retention_thread.hpp"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <functional>
#include <utility>

namespace anel {
namespace {

using namespace std::chrono_literals;

constexpr auto rest_min = 50ms;
constexpr auto rest_max = 1000ms;
/// Low, but a machine that is always busy must still free disk space.
constexpr int retention_niceness = 10;

}  // namespace

RetentionThread::RetentionThread(std::filesystem::path folder, RetentionLimits limits, Compress compress)
    : folder_{std::move(folder)},
      limits_{limits},
      compress_{compress},
      thread_{std::bind_front(&RetentionThread::run, this)} {}

RetentionThread::Seen RetentionThread::seen() const {
    const std::lock_guard lock{mutex_};
    return seen_;
}

void RetentionThread::run(const std::stop_token& stop) {
    const auto self = static_cast<id_t>(::gettid());  // on Linux each thread has its own priority
    ::setpriority(PRIO_PROCESS, self, std::max(retention_niceness, ::getpriority(PRIO_PROCESS, self)));
    do {
        tend(stop);
        if (compress_ != Compress::off) make_archives(stop);
    } while (rest(limits_.bytes != 0 ? rest_min : rest_max, stop));
}

bool RetentionThread::rest(std::chrono::milliseconds time, const std::stop_token& stop) {
    std::unique_lock lock{mutex_};
    stopped_.wait_for(lock, stop, time, [] { return false; });
    return !stop.stop_requested();
}

void RetentionThread::tend(const std::stop_token& stop) {
    // A ring can write hundreds of megabytes between two regular scans.
    const auto output = status_at(AT_FDCWD, (folder_ / "output.txt").c_str()).value_or(FileStatus{});
    const bool has_grown = output.inode != output_.inode || output.bytes < output_.bytes ||
                           output.bytes - output_.bytes > limits_.bytes / 32;
    const auto begun = Clock::now();
    if (!(has_grown && limits_.bytes != 0) && begun < poll_at_) return;
    output_ = output;
    Seen seen;
    const auto report = scan(seen, stop);
    if (!report && limits_.any()) seen.warning = "retention does not work: " + report.error().message();
    std::erase_if(not_compressed_,
                  [&](const auto& one) { return !status_at(AT_FDCWD, (folder_ / rotated_name(one.first)).c_str()); });
    if (!not_compressed_.empty()) seen.not_compressed = not_compressed_.begin()->second;
    // An obstacle is usually gone a moment later.
    poll_after_ = has_grown ? rest_min : std::min<Clock::duration>(2 * poll_after_, rest_max);
    if (report && report->obstacle == PruneReport::Obstacle::none) poll_after_ = rest_max;
    poll_at_ = begun + poll_after_;
    if (!seen.warning.empty() && seen.warning != logged_ && begun >= log_at_) {
        spdlog::warn("{}", logged_ = seen.warning);
        log_at_ = begun + 1min;
    }
    const std::lock_guard lock{mutex_};
    std::swap(seen_, seen);
}

Result<PruneReport> RetentionThread::scan(Seen& seen, const std::stop_token& stop) {
    auto folders = ANEL_TRY(open_folder_to_read(folder_));
    if (ANEL_TRY(open_inner_folders(folders))) seen.readers = ANEL_TRY(list_readers(files_, folders));
    // Also without limits, because a reader may hold back `anel prune`.
    if (!limits_.any() && seen.readers.empty()) return PruneReport{};
    const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch());
    const PruneOptions options{.limits = limits_, .now_us = now.count(), .pause = [&] { return rest(10ms, stop); }};
    auto report = ANEL_TRY(prune(files_, folder_, options));
    for (const auto& file : report.removed) {
        spdlog::info("retention has removed {}, up to sequence {}", rotated_name(file.number), file.last.value);
    }
    if (report.slowest) seen.held = report.held_text();
    if (report.obstacle == PruneReport::Obstacle::reader) seen.warning = "retention is held back: " + seen.held;
    return report;
}

void RetentionThread::make_archives(const std::stop_token& stop) {
    if (Clock::now() < compress_at_) return;
    compress_at_ = Clock::now() + rest_max / 2;
    const auto report = compress_rotated(files_, folder_, put_off_, [&] {
        tend(stop);
        return !stop.stop_requested();
    });
    const auto warn_once = [](std::string& said, const std::string& text) {
        if (std::exchange(said, text) != text) spdlog::warn("{}", text);
    };
    if (!report) return warn_once(compress_error_, "no file is compressed: " + report.error().message());
    for (const auto& [file, error] : report->failed) warn_once(not_compressed_[file], error.message());
    for (const auto file : report->archived) spdlog::info("{} has become {}", rotated_name(file), archive_name(file));
}

}  // namespace anel
