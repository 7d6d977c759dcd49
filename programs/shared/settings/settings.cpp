#include "programs/shared/settings/settings.hpp"

#include <unistd.h>

#include <algorithm>
#include <format>

#include "common/base/try.hpp"
#include "common/text/edit_distance.hpp"
#include "common/text/lines.hpp"
#include "programs/shared/cli/quantity.hpp"
#include "programs/shared/settings/memory.hpp"
#include "store/replication/engine_address.hpp"

namespace anel {
namespace {

/// Detects the variables that Kubernetes sets for each Service. For example, a Service named anel-http produces
/// ANEL_HTTP_PORT=tcp://10.96.0.8:8080, ANEL_HTTP_SERVICE_HOST, ANEL_HTTP_PORT_8080_TCP_ADDR, and more.
bool names_a_service(std::string_view name, std::string_view value) {
    const auto has = [&](std::string_view part) { return name.find(part) != name.npos; };
    const bool is_address = value.starts_with("tcp://") || value.starts_with("udp://") || value.starts_with("sctp://");
    return (name.ends_with("_PORT") && is_address) || has("_SERVICE_HOST") || has("_SERVICE_PORT") ||
           (has("_PORT_") && (has("_TCP") || has("_UDP") || has("_SCTP")));
}

}  // namespace

Variables own_variables() {
    Variables variables;
    for (char** entry = environ; *entry != nullptr; ++entry) {
        std::string_view value{*entry};
        const auto name = take_until('=', value);
        if (!value.empty() && !names_a_service(name, value)) variables.emplace(name, value);
    }
    return variables;
}

std::vector<std::string> unknown_variables(const Variables& variables, bool near_only) {
    const std::vector<std::string> of_commands{"ANEL_DATA", "ANEL_FEEDS", "ANEL_KEY", "ANEL_NODES"};
    auto known = of_commands;
    for (const auto& setting : setting_table()) known.push_back(setting.environment);
    std::vector<std::string> lines;
    for (const auto& [name, value] : variables) {
        if (!name.starts_with("ANEL_") || std::ranges::find(known, name) != known.end()) continue;
        // If the name is valid without its ANEL_ prefix, suggest that form, such as PORT for ANEL_PORT.
        const auto distance = [&, &wrong = name](const std::string& right) {
            return wrong == "ANEL_" + right ? 0 : edit_distance(wrong, right);
        };
        const auto nearest = std::ranges::min(near_only ? of_commands : known, {}, distance);
        if (near_only && distance(nearest) > 2) continue;
        lines.push_back(std::format("{} is not a known variable; did you mean {}?", name, nearest));
    }
    return lines;
}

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

namespace {

// The table of all settings.

using std::string_view;

constexpr std::uint64_t kib = 1024;
constexpr std::uint64_t mib = 1024 * kib;
constexpr std::uint64_t gib = 1024 * mib;
constexpr std::uint64_t port_max = 65'535;

struct Names {
    const char* name;
    const char* environment;
};
struct Range {
    std::uint64_t least;
    std::uint64_t most;
    [[nodiscard]] bool has(std::uint64_t value) const { return value >= least && value <= most; }
};

/// Returns an accessor for a nested member. For example, at(&Settings::node, &NodeConfig::mode) selects
/// `settings.node.mode`.
template <class... Members>
auto at(Members... members) {
    return [members...](auto& settings) -> auto& { return (settings.*....*members); };  // settings.*first.*second ...
}

using Parse = std::function<std::optional<std::uint64_t>(string_view)>;

/// Defines a numeric setting within `range`.
/// @param unit  shown in the description of the allowed values
Setting counted(Names names, Range range, const char* unit, std::string help,
                std::function<void(Settings&, std::uint64_t)> store, std::function<std::string(const Settings&)> show,
                Parse parse = parse_number<std::uint64_t>) {
    const auto set = [range, store = std::move(store), parse = std::move(parse)](Settings& settings, string_view text) {
        const auto value = parse(text);
        if (!value || !range.has(*value)) return false;
        store(settings, *value);
        return true;
    };
    return {
        names.name, names.environment, std::format("{} from {} to {}", unit, range.least, range.most), std::move(help),
        set,        std::move(show)};
}

/// If the range excludes 0, a stored 0 means "automatic" and is displayed as an empty value.
template <class Field>
Setting number(Names names, Range range, Field field, std::string help) {
    return counted(
        names, range, "an integer", std::move(help),
        [field](Settings& settings, std::uint64_t value) {
            auto& target = field(settings);
            target = static_cast<std::remove_reference_t<decltype(target)>>(value);
        },
        [field, range](const Settings& settings) {
            return range.has(field(settings)) ? std::to_string(field(settings)) : "";
        });
}

template <class Field>
Setting milliseconds(Names names, Range range, Field field, std::string help) {
    auto setting = counted(
        names, range, "a number of milliseconds", std::move(help),
        [field](Settings& settings, std::uint64_t value) { field(settings) = std::chrono::milliseconds{value}; },
        [field](const Settings& settings) { return std::to_string(field(settings).count() / 1000); },
        [](string_view text) { return parse_duration(text, std::chrono::milliseconds{1}); });
    setting.allowed += ", or a duration such as 2s";
    return setting;
}

/// A whole number of seconds or days.
template <class Field>
Setting duration(Names names, Range range, std::chrono::seconds unit, Field field, std::string help) {
    auto setting = counted(
        names, range, unit.count() == 1 ? "a number of seconds" : "a number of days", std::move(help),
        [field](Settings& settings, std::uint64_t value) { field(settings) = value; },
        [field](const Settings& settings) { return std::to_string(field(settings)); },
        [unit](string_view text) { return parse_duration(text, unit); });
    setting.allowed += unit.count() == 1 ? ", or a duration such as 1h" : ", or a duration such as 30d or 2w";
    return setting;
}

/// @param zero  if not empty, 0 is allowed even outside the range, and this text describes its meaning
template <class Field>
Setting bytes(Names names, Range range, Field field, std::string help, string_view zero = {}) {
    const auto set = [range, field, zero](Settings& settings, string_view text) {
        const auto value = parse_bytes(text);
        if (!value || !(range.has(*value) || (*value == 0 && !zero.empty()))) return false;
        field(settings) = *value;
        return true;
    };
    auto allowed =
        std::format("a size from {} to {}, in bytes or with a unit such as M or MB{}{}", bytes_text(range.least),
                    bytes_text(range.most), zero.empty() ? "" : ", or 0 for ", zero);
    const auto show = [field](const Settings& settings) { return bytes_text(field(settings)); };
    return {names.name, names.environment, std::move(allowed), std::move(help), set, show};
}

Setting stored(Setting setting, Setting::Scope scope = Setting::Scope::ledger) {
    setting.scope = scope;
    return setting;
}

/// Defines a setting that accepts one of several keywords.
template <class Value, class Field>
Setting one_of(Names names, std::vector<std::pair<string_view, Value>> choices, Field field, std::string help) {
    std::string allowed;
    for (const auto& [text, value] : choices) allowed += std::format("{}{}", allowed.empty() ? "" : " or ", text);
    const auto set = [choices, field](Settings& settings, string_view text) {
        const auto found = std::ranges::find(choices, text, &std::pair<string_view, Value>::first);
        if (found != choices.end()) field(settings) = found->second;
        return found != choices.end();
    };
    const auto show = [choices, field](const Settings& settings) {
        return std::string{std::ranges::find(choices, field(settings), &std::pair<string_view, Value>::second)->first};
    };
    return {names.name, names.environment, std::move(allowed), std::move(help), set, show};
}

/// Defines a setting that is on or off. It also takes the spellings that are usual in environment variables and YAML.
template <class Field>
Setting on_or_off(Names names, Field field, std::string help) {
    auto setting = one_of<bool>(names,
                                {{"on", true},
                                 {"off", false},
                                 {"1", true},
                                 {"0", false},
                                 {"true", true},
                                 {"false", false},
                                 {"yes", true},
                                 {"no", false}},
                                field, std::move(help));
    setting.allowed = "on or off";
    return setting;
}

/// Defines a setting that is stored as it was given.
Setting verbatim(Names names, std::string Settings::* field, bool (*is_valid)(const std::string&), const char* allowed,
                 const char* help) {
    const auto set = [field, is_valid](Settings& settings, string_view text) {
        settings.*field = text;
        return is_valid(settings.*field);
    };
    const auto show = [field](const Settings& settings) { return settings.*field; };
    return {names.name, names.environment, allowed, help, set, show};
}

bool is_folder_name(const std::string& text) { return !text.empty() && text.find('\0') == text.npos; }
bool is_bind_host(const std::string& text) { return text == "*" || text == "localhost" || is_numeric_host(text); }
bool is_single_host(const std::string& text) { return !is_any_host(text) && parse_endpoint(to_text({text, 1})); }

constexpr auto bind_form = "an IP address of this machine, localhost, or * for all interfaces";
constexpr auto ledger_form =
    "nats:// or tls://host:port,.../name[?ca=/FILE&cert=/FILE&key=/FILE&creds=/FILE&unchecked]";
constexpr auto ledger_help =
    "NATS JetStream servers that store the ledger of a ring on several machines; by default the data folder stores it";

bool set_ledger(Settings& settings, string_view text) {
    settings.ledger = text;
    const auto address = parse_engine_address(text);
    return address && has_engine(*address);
}

bool set_link_ports(Settings& settings, string_view text) {
    if (text == "0") return true;
    auto& [first, last] = settings.link_ports;
    first = parse_number<std::uint16_t>(take_until('-', text)).value_or(0);
    last = parse_number<std::uint16_t>(text).value_or(0);
    return first != 0 && first <= last;
}

std::string show_link_ports(const Settings& settings) {
    const auto& range = settings.link_ports;
    return range.first == 0 ? "0" : std::format("{}-{}", range.first, range.last);
}

}  // namespace

std::string flag_of(string_view name) {
    auto text = std::format("--{}", name);
    std::replace(text.begin(), text.end(), '_', '-');
    return text;
}

const std::vector<Setting>& setting_table() {
    using S = Settings;
    constexpr auto node = &S::node;
    constexpr auto output = &S::output;
    constexpr auto rotation = &OutputSettings::rotation;
    constexpr auto retention = &OutputSettings::retention;
    constexpr std::chrono::seconds second{1};
    static const std::vector<Setting> table{
        counted(
            {"id", "ID"}, {0, limits::nodes_max - 1}, "an integer",
            "This node's id; defaults to the lowest one not in use",
            [](Settings& settings, std::uint64_t id) { settings.id = NodeId{id}; },
            [](const Settings& settings) { return settings.id ? std::to_string(settings.id->value) : std::string{}; }),
        number({"port", "PORT"}, {1, port_max}, at(&S::port),
               "Port for clients; defaults to the first free port from 5001 up"),
        number({"cluster_port", "CLUSTER_PORT"}, {1, port_max}, at(&S::cluster_port),
               "Port for other nodes; defaults to any free port"),
        verbatim({"advertise", "ANEL_ADVERTISE"}, &S::advertise, is_single_host,
                 "a host name or an IP address, without a port",
                 "Address announced to other nodes and clients; defaults to the listen address"),
        number(
            {"nodes_expected", "ANEL_NODES_EXPECTED"}, {0, limits::nodes_max}, at(&S::nodes_expected),
            "Expected number of nodes. With fewer, the ring works but is reported as degraded; 0 disables the check"),
        verbatim({"data", "ANEL_DATA"}, &S::data, is_folder_name, "a folder",
                 "Data folder, which contains output.txt and the journal"),
        {"ledger", "ANEL_LEDGER", ledger_form, ledger_help, set_ledger,
         [](const Settings& settings) { return hide_passwords(settings.ledger); }},
        verbatim(
            {"bind", "ANEL_BIND"}, &S::bind, is_bind_host, bind_form,
            "Listen address; defaults to localhost, or to all interfaces with --ledger or a non-local --advertise"),
        on_or_off({"allow_anonymous", "ANEL_ALLOW_ANONYMOUS"}, at(&S::allow_anonymous),
                  "Lets all users and other machines write and read while the ring has no keys, and accepts NATS "
                  "servers without a login"),
        number({"http_port", "ANEL_HTTP_PORT"}, {0, port_max}, at(&S::http_port),
               "HTTP port for the status page, metrics and health checks; 0 disables it"),
        verbatim({"http_bind", "ANEL_HTTP_BIND"}, &S::http_bind, is_bind_host, bind_form,
                 "HTTP listen address; change it to allow remote access"),
        on_or_off({"http_search", "ANEL_HTTP_SEARCH"}, at(&S::http_search),
                  "Whether the status page has a search view"),
        number({"feed_port", "ANEL_FEED_PORT"}, {0, port_max}, at(&S::feed_port),
               "Port from which readers fetch messages; 0 disables it"),
        one_of<ReadAccess>({"read_access", "ANEL_READ_ACCESS"},
                           {{"open", ReadAccess::open}, {"restricted", ReadAccess::restricted}}, at(&S::read_access),
                           "If restricted, the feed always needs a key, and the status page always needs its token"),
        {"link_ports", "ANEL_LINK_PORTS", "a range such as 6100-6199, or 0 for any free port",
         "Port range for links between neighbouring nodes", set_link_ports, show_link_ports},
        one_of<std::string>(
            {"log", "ANEL_LOG"}, {{"error", "error"}, {"warn", "warn"}, {"info", "info"}, {"debug", "debug"}},
            at(&S::log_level), "Minimum level of the messages logged to standard error; debug shows each hop"),
        one_of<Mode>({"mode", "ANEL_MODE"}, {{"strict", Mode::strict}, {"fast", Mode::fast}},
                     at(node, &NodeConfig::mode),
                     "In strict mode, the nodes elect each round's writer; fast mode skips that, if all nodes have it"),
        milliseconds({"hop_delay_ms", "ANEL_HOP_DELAY_MS"}, {0, 2000}, at(&S::hop_delay),
                     "How long a token with messages waits at each hop, so that you can watch the vote"),
        milliseconds({"token_timeout_ms", "ANEL_TOKEN_TIMEOUT_MS"}, {60, 60'000},
                     at(node, &NodeConfig::timing, &Timing::token_timeout),
                     "Time after which the token is considered lost; other timeouts are derived from it"),
        milliseconds({"silence_ms", "ANEL_SILENCE_MS"}, {0, 600'000}, at(node, &NodeConfig::timing, &Timing::silence),
                     "How long to wait for an unresponsive node; never less than the token timeout"),
        bytes({"message_bytes", "ANEL_MESSAGE_BYTES"}, {limits::message_bytes_min, limits::message_bytes_max},
              at(node, &NodeConfig::client_limits, &limits::ClientLimits::message_bytes), "Maximum message size"),
        bytes({"memory_bytes", "ANEL_MEMORY_BYTES"}, {128 * mib, 64 * gib}, at(&S::memory_bytes),
              "Memory limit, which also limits the number of clients; the default is capped by the container's or "
              "service's limit"),
        number({"sessions", "ANEL_SESSIONS"}, {1, 10'000'000}, at(node, &NodeConfig::sessions),
               "Maximum number of client sessions; when it is reached, idle sessions expire, ephemeral ones first"),
        bytes({"segment_bytes", "ANEL_SEGMENT_BYTES"}, {64 * kib, 16 * gib}, at(node, &NodeConfig::segment_bytes),
              "Size of a journal segment"),
        stored(one_of<OutputFormat>({"format", "ANEL_FORMAT"},
                                    {{"classic", OutputFormat::classic}, {"jsonl", OutputFormat::jsonl}},
                                    at(&S::format), "Format of output.txt; it cannot be changed later"),
               Setting::Scope::fixed),
        stored(bytes({"output_bytes", "ANEL_OUTPUT_BYTES"}, {0, 1024 * gib},
                     at(output, rotation, &OutputRotation::bytes),
                     "Rotate output.txt at this size, or never if 0. Without it, a new jsonl ledger rotates at 1 GiB")),
        stored(duration({"output_seconds", "ANEL_OUTPUT_SECONDS"}, {0, 31'536'000}, second,
                        at(output, rotation, &OutputRotation::seconds),
                        "Rotate output.txt at this interval, or never if 0; 1d rotates at midnight UTC")),
        stored(duration({"output_seconds_min", "ANEL_OUTPUT_SECONDS_MIN"}, {0, 3600}, second,
                        at(output, rotation, &OutputRotation::seconds_min),
                        "Minimum age of a full output.txt before it is rotated, so that readers see each file; ignored "
                        "if retention_bytes is set")),
        stored(bytes({"retention_bytes", "ANEL_RETENTION_BYTES"}, {64 * kib, gib * gib},
                     at(output, retention, &RetentionLimits::bytes),
                     "Delete the oldest rotated files when the output and its index exceed this size", "no limit")),
        stored(duration({"retention_days", "ANEL_RETENTION_DAYS"}, {0, 36'500}, std::chrono::days{1},
                        at(output, retention, &RetentionLimits::days),
                        "Keep files for this many days; a long pause counts as one day. 0 means no limit")),
        stored(one_of<Compress>({"compress", "ANEL_COMPRESS"}, {{"off", Compress::off}, {"zstd", Compress::zstd}},
                                at(output, &OutputSettings::compress),
                                "Compress rotated files, for example to output.000001.txt.zst")),
    };
    return table;
}

}  // namespace anel
