#include "ring/os/log.hpp"

#include <fmt/format.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

#include <array>

#include "common/plural.hpp"
#include "ring/os/log_writer.hpp"
#include "ring/os/systemd.hpp"

namespace anel {
namespace {

std::string_view priority_prefix(spdlog::level::level_enum level) {
    if (level >= spdlog::level::err) return "<3>";
    if (level == spdlog::level::warn) return "<4>";
    return level == spdlog::level::info ? "<6>" : "<7>";
}

class PriorityFlag final : public spdlog::custom_flag_formatter {
public:
    void format(const spdlog::details::log_msg& message, const std::tm&, spdlog::memory_buf_t& line) override {
        line.append(priority_prefix(message.level));
    }
    [[nodiscard]] std::unique_ptr<custom_flag_formatter> clone() const override {
        return std::make_unique<PriorityFlag>();
    }
};

class StderrSink final : public spdlog::sinks::base_sink<std::mutex> {
public:
    LogWriter& writer = *new LogWriter{STDERR_FILENO, [this](std::uint64_t lines) { report_dropped(lines); }};

private:
    void sink_it_(const spdlog::details::log_msg& message) override {
        spdlog::memory_buf_t line;
        formatter_->format(message, line);
        writer.write({line.data(), line.size()});
    }
    void flush_() override {}
    void report_dropped(std::uint64_t lines) {
        const auto text =
            fmt::format("dropped {}, because standard error was not being read", plural(lines, "log line"));
        log({{}, spdlog::level::warn, text});
    }
};

/// Never destroyed, because its thread may still run while the program exits.
const std::shared_ptr<StderrSink>& stderr_sink() {
    static const auto& sink = *new std::shared_ptr<StderrSink>{std::make_shared<StderrSink>()};
    return sink;
}

/// @param name  the prefix of each message
void set_log_pattern(const std::string& name) {
    const std::string start = logs_to_journal() ? "%*" : "%Y-%m-%dT%H:%M:%S.%eZ %L ";
    auto formatter = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
    formatter->add_flag<PriorityFlag>('*');
    formatter->set_pattern(start + name + "%v");
    spdlog::set_formatter(std::move(formatter));
}

}  // namespace

void write_log(LogLevel level, fmt::string_view format, fmt::format_args arguments) {
    constexpr std::array levels{spdlog::level::debug, spdlog::level::info, spdlog::level::warn, spdlog::level::err};
    const auto wanted = levels.at(static_cast<std::size_t>(level));
    auto* log = spdlog::default_logger_raw();
    if (log->should_log(wanted)) log->log(wanted, spdlog::string_view_t{fmt::vformat(format, arguments)});
}

void start_log(const std::string& level) {
    auto log = std::make_shared<spdlog::logger>("aneld", stderr_sink());
    log->set_level(spdlog::level::from_str(level));
    spdlog::set_default_logger(std::move(log));
    set_log_pattern("");
}

void name_in_log(std::optional<NodeId> id) {
    set_log_pattern(fmt::format("node {}: ", id ? std::to_string(id->value) : "?"));
}

void finish_log(const std::string& last_line) { stderr_sink()->writer.finish(last_line); }

int report_exit(const ExitStatus& status) {
    const auto prefix = priority_prefix(status.exit_code == 0 ? spdlog::level::info : spdlog::level::err);
    finish_log(status.text.empty() ? "" : fmt::format("{}aneld: {}\n", logs_to_journal() ? prefix : "", status.text));
    return status.exit_code;
}

}  // namespace anel
