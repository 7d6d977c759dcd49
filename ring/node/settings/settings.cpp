#include "ring/node/settings/settings.hpp"

#include <fmt/format.h>
#include <toml++/toml.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>

#include "common/lines.hpp"
#include "common/try.hpp"
#include "ring/node/settings/memory.hpp"
#include "ring/services/replicated/engine_address.hpp"

namespace anel {
namespace {

tl::unexpected<Error> wrong(std::string text) { return failure(ErrorCode::bad_configuration, std::move(text)); }

/// Computes the derived values (see also share_memory()). With default settings, they equal the defaults in NodeConfig.
void compute(Settings& settings) {
    auto& node = settings.node;
    auto& client = node.client_limits;
    // A batch must have room for the largest message plus its encoding overhead. The window holds two batches, so that
    // a client can send one while the node is writing the other.
    client.batch_bytes = 4 * client.message_bytes;
    client.window_bytes = 2 * client.batch_bytes;
    // Any push must fit on the token. For example, message_bytes = 2 MiB allows 8 MiB pushes, which need an 8 MiB
    // token.
    node.token_bytes = std::max(node.token_bytes, client.batch_bytes);

    // Write two checkpoints per segment, so that startup replays about half a segment. Many small rounds are also slow
    // to replay, so there is a round limit too: 10,000 rounds per 64 MiB of segment size.
    const NodeConfig usual{};
    node.checkpoint_bytes = node.segment_bytes / 2;
    node.checkpoint_rounds = node.segment_bytes * usual.checkpoint_rounds / usual.segment_bytes;

    node.timing = Timing::from(node.timing.token_timeout, node.timing.silence);

    if (settings.ledger.empty()) return;
    node.remote_ledger = true;
    node.spill_bids_from = 0;  // messages must travel on the token, because there is no shared folder
    if (settings.bind.empty()) settings.bind = "*";
}

Result<void> check_period(const OutputSettings& output) {
    if (output.retention.days == 0 || output.rotation.seconds <= seconds_of_day) return {};
    return wrong(
        fmt::format("invalid output_seconds {}: must be at most {}, because retention_days needs a new file each day",
                    output.rotation.seconds, seconds_of_day));
}

Result<void> check_ports(const Settings& settings) {
    std::map<std::uint16_t, const char*> taken;
    for (const auto& [name, port] :
         {std::pair{"port", settings.port}, std::pair{"cluster_port", settings.cluster_port},
          std::pair{"http_port", settings.http_port}, std::pair{"feed_port", settings.feed_port}}) {
        if (port == 0 || taken.emplace(port, name).second) continue;
        return wrong(fmt::format("invalid {0} {1}: must be different from {2}", name, port, taken[port]));
    }
    return {};
}

/// Formats a value as TOML.
std::string to_toml(const std::string& value) {
    if (const auto number = parse_number<std::int64_t>(value); number && std::to_string(*number) == value) return value;
    std::ostringstream text;
    text << toml::toml_formatter{toml::value{value}, toml::format_flags::allow_unicode_strings};
    return text.str();
}

/// Redacts an invalid value so that it is safe to print in an error message.
std::string to_show(const Setting& setting, std::string_view value) {
    return setting.name == "ledger" ? hide_passwords(value) : std::string{value};
}

constexpr auto lines_allowed = "each line must have the form key = 123 or key = \"text\"";

/// Rejects tables and arrays before parsing. No setting uses them, and toml++ 3.3 aborts on some malformed ones.
Result<toml::table> parse_flat_toml(std::string_view text, const std::string& name) try {
    auto rest = text;
    for (std::size_t number = 1; !rest.empty(); ++number) {
        auto line = take_until('\n', rest);
        line = take_until('#', line);
        const auto setting = take_until('=', line);
        if (setting.find('[') != setting.npos || trimmed(line).find_first_of("[{") == 0)
            return wrong(fmt::format("{}:{}: tables and lists are not supported; {}", name, number, lines_allowed));
    }
    return toml::parse(text);
} catch (const toml::parse_error& error) {
    return wrong(fmt::format("{}:{}: {}; {}", name, error.source().begin.line, error.description(), lines_allowed));
}

}  // namespace

Result<Settings> resolve_settings(const std::vector<Source>& sources, Settings settings) {
    for (const auto& setting : setting_table()) {
        for (const auto& source : sources) {
            const auto value = source.values.find(setting.name);
            if (value == source.values.end()) continue;
            if (!setting.set(settings, value->second)) {
                return wrong(fmt::format("invalid {} '{}' (from {}): must be {}", setting.name,
                                         to_show(setting, value->second), source.name, setting.allowed));
            }
            settings.given.insert(setting.name);
            break;
        }
    }
    compute(settings);
    ANEL_TRY(check_period(settings.output));
    ANEL_TRY(share_memory(settings));
    ANEL_TRY(check_ports(settings));
    return settings;
}

std::string bind_host_of(const Settings& settings, const std::string& own_host) {
    if (!settings.bind.empty()) return settings.bind;
    if (own_host == "127.0.0.1" || own_host == "::1") return "localhost";
    return is_loopback(own_host) ? own_host : "*";
}

Values values_of(const Variables& variables) {
    Values values;
    for (const auto& setting : setting_table()) {
        if (const auto found = variables.find(setting.environment); found != variables.end())
            values[setting.name] = found->second;
    }
    return values;
}

Result<Values> values_of_toml(std::string_view text, const std::string& name) {
    const auto table = ANEL_TRY(parse_flat_toml(text, name));
    const auto& known = setting_table();
    Values values;
    for (const auto& [written, value] : table) {
        const auto where = fmt::format("{}:{}", name, written.source().begin.line);
        const auto setting = std::ranges::find(known, written.str(), &Setting::name);
        if (setting == known.end()) {
            std::string names;
            for (const auto& one : known) names += (names.empty() ? "" : ", ") + one.name;
            return wrong(fmt::format("{}: {} is not a setting; the settings are {}", where, written.str(), names));
        }
        if (const auto* number = value.as_integer()) values[setting->name] = std::to_string(number->get());
        else if (const auto* string = value.as_string()) values[setting->name] = string->get();
        else
            return wrong(fmt::format("{}: {} is neither a whole number nor a string; it must be {}", where,
                                     setting->name, setting->allowed));
    }
    return values;
}

Result<Values> values_of_file(const std::string& path) {
    std::ifstream file{path, std::ios::binary};
    if (!file) {
        return wrong(fmt::format("cannot open the configuration file {}: {}", path, std::strerror(errno)));
    }
    constexpr std::size_t bytes_max = 64 * 1024;
    std::string text(bytes_max + 1, '\0');
    file.read(text.data(), static_cast<std::streamsize>(text.size()));
    if (file.bad()) return wrong(fmt::format("cannot read the configuration file {}", path));
    text.resize(static_cast<std::size_t>(file.gcount()));
    if (text.size() > bytes_max)
        return wrong(fmt::format("the configuration file {} is too large; the limit is {} bytes", path, bytes_max));
    return values_of_toml(text, path);
}

std::string as_toml(const Settings& settings) {
    std::string text;
    for (const auto& setting : setting_table()) {
        const auto value = setting.show(settings);
        const bool is_left_to_ledger = setting.scope != Setting::Scope::node && !settings.given.contains(setting.name);
        text += fmt::format("{}{} = {}  # {}; {}, {}\n", value.empty() || is_left_to_ledger ? "# " : "", setting.name,
                            to_toml(value), setting.help, setting.allowed, setting.environment);
    }
    return text;
}

}  // namespace anel
