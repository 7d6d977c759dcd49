#include "ring/os/log.hpp"

#include <fmt/format.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <array>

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

/// @param name  stands before the text of each line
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
    auto log = std::make_shared<spdlog::logger>("aneld", std::make_shared<spdlog::sinks::stderr_sink_mt>());
    log->set_level(spdlog::level::from_str(level));
    spdlog::set_default_logger(std::move(log));
    set_log_pattern("");
}

void name_in_log(std::optional<NodeId> id) {
    set_log_pattern(fmt::format("node {}: ", id ? std::to_string(id->value) : "?"));
}

int report_exit(const ExitStatus& status) {
    const auto prefix = priority_prefix(status.exit_code == 0 ? spdlog::level::info : spdlog::level::err);
    if (!status.text.empty()) fmt::print(stderr, "{}aneld: {}\n", logs_to_journal() ? prefix : "", status.text);
    return status.exit_code;
}

}  // namespace anel
