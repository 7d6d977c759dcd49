#include "programs/shared/settings/ledger_settings.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "programs/shared/cli/quantity.hpp"

namespace anel {
namespace {

Settings holding(const OutputSettings& output) {
    Settings settings;
    settings.output = output;
    return settings;
}

/// Returns an empty string if the node's configuration matches the ledger's stored or effective settings.
std::string difference_text(const Settings& node, const OutputSettings& stored) {
    const auto as_stored = holding(stored);
    const auto in_force = holding({stored.rotation_in_force(), stored.retention, stored.compress});
    std::vector<std::string> given;
    std::vector<std::string> used;
    std::string flags;
    for (const auto& setting : setting_table()) {
        if (setting.scope != Setting::Scope::ledger || !node.given.contains(setting.name)) continue;
        const auto value = setting.show(node);
        if (value == setting.show(as_stored) || value == setting.show(in_force)) continue;
        given.push_back(std::format("{}={}", setting.environment, value));
        used.push_back(setting.show(in_force));
        flags += std::format(" {} {}", flag_of(setting.name), value);
    }
    if (given.empty()) return {};
    return std::format(
        "this node was given {}, but the ledger has {}, which takes precedence: remove the setting from the node, or "
        "change the ledger with anel settings {}{}",
        join(given, ", "), join(used, ", "), node.data, flags);
}

}  // namespace

Result<OutputSettings> with_values(const OutputSettings& settings, const Source& source) {
    return ANEL_TRY(resolve_settings({source}, holding(settings))).output;
}

Values limit_flags(const std::string& days, const std::string& bytes) {
    Values values{{"retention_days", days}, {"retention_bytes", bytes}};
    std::erase_if(values, [](const auto& value) { return value.second.empty(); });
    return values;
}

OutputSettings settings_of_new_ledger(const Settings& node) {
    auto settings = node.output;
    // An erasure needs space for a copy of the largest file.
    if (is_jsonl(node.format) && !node.given.contains("output_bytes")) settings.rotation.bytes = automatic_file_bytes;
    return settings;
}

std::string summary_of(OutputFormat format, const OutputSettings& settings) {
    const auto either = [](const std::string& one, const std::string& other) {
        return one + (one.empty() || other.empty() ? "" : " or ") + other;
    };
    const auto [file_bytes, seconds, seconds_min] = settings.rotation_in_force();
    const auto [bytes, days] = settings.retention;
    const auto rotation = either(file_bytes == 0 ? "" : "at " + bytes_text(file_bytes),
                                 seconds == 0 ? "" : "every " + seconds_text(seconds));
    const auto retention = either(bytes == 0 ? "" : bytes_text(bytes), days == 0 ? "" : std::format("{}d", days));
    return std::format("{}, {}, {}, {}", name_of(format), rotation.empty() ? "no rotation" : "a new file " + rotation,
                       retention.empty() ? "no retention limit" : "retention " + retention,
                       settings.compress == Compress::off ? "not compressed" : "compressed with zstd");
}

std::string change_format_hint(std::string_view folder, std::string_view wanted) {
    return std::format(
        "start a ring with ANEL_FORMAT={} on a new folder, and copy the messages (as text without NUL bytes, and "
        "without their senders and times): anel read {} -z | ANEL_DATA=NEW_FOLDER anel send -z -",
        wanted, folder);
}

std::vector<std::string> warnings_about(const Settings& node, const OutputSettings& stored) {
    std::vector<std::string> lines;
    if (node.given.contains("format") && node.format != node.node.format) {
        lines.push_back(std::format(
            "this node was given ANEL_FORMAT={}, but the ledger has {}, and the format cannot be changed: "
            "remove the setting, or {}",
            name_of(node.format), name_of(node.node.format), change_format_hint(node.data, name_of(node.format))));
    }
    if (auto line = difference_text(node, stored); !line.empty()) lines.push_back(std::move(line));
    if (node.node.remote_ledger && stored.rotation_in_force() != node.node.rotation) {
        lines.emplace_back("the ledger's rotation was changed, but this node still uses the old settings: restart it");
    }
    return lines;
}

}  // namespace anel
