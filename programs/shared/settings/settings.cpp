#include "programs/shared/settings/settings.hpp"

#include <algorithm>
#include <format>

#include "common/base/try.hpp"
#include "programs/shared/cli/quantity.hpp"
#include "programs/shared/settings/memory.hpp"

namespace anel {
namespace {

std::unexpected<Error> wrong(std::string text) { return failure(ErrorCode::bad_configuration, std::move(text)); }

/// Computes the derived values. share_memory() computes those that depend on `memory_bytes`.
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
    if (settings.bind.empty()) settings.bind = "*";
}

Result<void> check_period(const OutputSettings& output) {
    if (output.retention.days == 0 || output.rotation.seconds <= seconds_of_day) return {};
    return wrong(
        std::format("invalid output_seconds {}: must be at most {}, because retention_days needs a new file each day",
                    output.rotation.seconds, seconds_of_day));
}

Result<void> check_ports(const Settings& settings) {
    std::map<std::uint16_t, const char*> taken;
    for (const auto& [name, port] :
         {std::pair{"port", settings.port}, std::pair{"cluster_port", settings.cluster_port},
          std::pair{"http_port", settings.http_port}, std::pair{"feed_port", settings.feed_port}}) {
        if (port == 0 || taken.emplace(port, name).second) continue;
        return wrong(std::format("invalid {0} {1}: must be different from {2}", name, port, taken[port]));
    }
    return {};
}

}  // namespace

Result<Settings> resolve_settings(const std::vector<Source>& sources, Settings settings) {
    for (const auto& setting : setting_table()) {
        for (const auto& source : sources) {
            const auto value = source.values.find(setting.name);
            if (value == source.values.end()) continue;
            if (!setting.set(settings, value->second)) {
                const auto shown = setting.name == "ledger" ? hide_passwords(value->second) : value->second;
                return wrong(std::format("invalid {} '{}' (from {}): must be {}{}", setting.name, shown, source.name,
                                         setting.allowed, ambiguity_note(shown)));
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

EngineAddress engine_address_of(const Settings& settings) {
    auto address = *parse_engine_address(settings.ledger);
    address.allow_anonymous = settings.allow_anonymous;
    return address;
}

Values values_of(const Variables& variables) {
    Values values;
    for (const auto& setting : setting_table()) {
        if (const auto found = variables.find(setting.environment); found != variables.end())
            values[setting.name] = found->second;
    }
    return values;
}

std::string as_variables(const Settings& settings) {
    std::string text;
    for (const auto& setting : setting_table()) {
        const auto value = setting.show(settings);
        const bool is_left_to_ledger = setting.scope != Setting::Scope::node && !settings.given.contains(setting.name);
        text += std::format("# {}; {}\n{}{}={}\n", setting.help, setting.allowed,
                            value.empty() || is_left_to_ledger ? "#" : "", setting.environment, value);
    }
    return text;
}

}  // namespace anel
