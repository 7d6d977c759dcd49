#include "common/os/log.hpp"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdio>
#include <format>
#include <mutex>

#include "common/os/clock.hpp"
#include "common/os/log_writer.hpp"
#include "common/os/systemd.hpp"
#include "common/text/plural.hpp"
#include "common/text/utc_time.hpp"

namespace anel {
namespace {

struct LevelNames {
    std::string_view setting;
    char letter;
    std::string_view priority;  ///< for journald
};

/// In the order of LogLevel.
constexpr std::array<LevelNames, 4> level_names{
    {{"debug", 'D', "<7>"}, {"info", 'I', "<6>"}, {"warn", 'W', "<4>"}, {"error", 'E', "<3>"}}};

const LevelNames& names_of(LogLevel level) { return level_names.at(static_cast<std::size_t>(level)); }

/// For example, "2026-03-01T09:30:00.125Z".
std::string log_time() {
    const auto text = utc_text(moment_now().wall_us);
    return text.substr(0, text.find('.') + 4) + 'Z';
}

std::atomic<std::size_t> lowest_log_level{static_cast<std::size_t>(LogLevel::info)};
std::atomic<bool> is_log_started{false};

class StderrLog {
public:
    /// Never destroyed, because its thread may still run while the program exits.
    static StderrLog& get() {
        static auto& log = *new StderrLog;
        return log;
    }

    void write(LogLevel level, std::string_view text) {
        const std::lock_guard lock{mutex_};
        const auto& names = names_of(level);
        const auto start = to_journal_ ? std::string{names.priority} : std::format("{} {} ", log_time(), names.letter);
        writer_.write(std::format("{}{}{}\n", start, name_, text));
    }
    void set_name(std::string name) {
        const std::lock_guard lock{mutex_};
        name_ = std::move(name);
    }
    void finish(const std::string& last_line) { writer_.finish(last_line); }

private:
    void report_dropped(std::uint64_t lines) {
        write(LogLevel::warning,
              std::format("dropped {}, because standard error was not being read", plural(lines, "log line")));
    }

    bool to_journal_ = logs_to_journal();
    std::mutex mutex_;  ///< guards the name, and keeps the lines in the order of their times
    std::string name_;
    LogWriter& writer_ = *new LogWriter{STDERR_FILENO, [this](std::uint64_t lines) { report_dropped(lines); }};
};

}  // namespace

bool is_logged(LogLevel level) { return static_cast<std::size_t>(level) >= lowest_log_level; }

void write_log(LogLevel level, std::string_view format, std::format_args arguments) {
    if (!is_logged(level)) return;
    const auto text = std::vformat(format, arguments);
    if (is_log_started) StderrLog::get().write(level, text);
    else std::fputs((text + '\n').c_str(), stderr);
}

void start_log(const std::string& level) {
    const auto* found = std::ranges::find(level_names, level, &LevelNames::setting);
    lowest_log_level = static_cast<std::size_t>(found - level_names.begin());
    StderrLog::get();
    is_log_started = true;
}

void silence_log() { lowest_log_level = level_names.size(); }

void name_in_log(std::optional<NodeId> id) {
    StderrLog::get().set_name(std::format("node {}: ", id ? std::to_string(id->value) : "?"));
}

void finish_log(const std::string& last_line) { StderrLog::get().finish(last_line); }

int report_exit(const ExitStatus& status) {
    const auto prefix = names_of(status.exit_code == 0 ? LogLevel::info : LogLevel::error).priority;
    finish_log(status.text.empty() ? "" : std::format("{}aneld: {}\n", logs_to_journal() ? prefix : "", status.text));
    return status.exit_code;
}

}  // namespace anel
