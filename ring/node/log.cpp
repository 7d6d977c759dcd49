#include "ring/node/log.hpp"

#include <fmt/format.h>
#include <spdlog/pattern_formatter.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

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

}  // namespace

void start_log(const Settings& settings) {
    auto log = std::make_shared<spdlog::logger>("aneld", std::make_shared<spdlog::sinks::stderr_sink_mt>());
    log->set_level(spdlog::level::from_str(settings.log_level));
    spdlog::set_default_logger(std::move(log));
    name_in_log(settings.id);
}

void name_in_log(std::optional<NodeId> id) {
    const auto* start = logs_to_journal() ? "%*" : "%Y-%m-%dT%H:%M:%S.%eZ %L ";
    auto formatter = std::make_unique<spdlog::pattern_formatter>(spdlog::pattern_time_type::utc);
    formatter->add_flag<PriorityFlag>('*');
    formatter->set_pattern(fmt::format("{}node {}: %v", start, id ? std::to_string(id->value) : "?"));
    spdlog::set_formatter(std::move(formatter));
}

int report_exit(const ExitStatus& ending) {
    const auto prefix = priority_prefix(ending.exit_code == 0 ? spdlog::level::info : spdlog::level::err);
    if (!ending.text.empty()) fmt::print(stderr, "{}aneld: {}\n", logs_to_journal() ? prefix : "", ending.text);
    return ending.exit_code;
}

}  // namespace anel
