#include "programs/shared/settings/command_line.hpp"

#include <format>

#include "common/base/try.hpp"
#include "common/os/cgroup.hpp"
#include "programs/shared/cli/arguments.hpp"
#include "ring/core/version.hpp"
#include "store/replication/engine_address.hpp"

namespace anel {
namespace {

constexpr const char* description =
    "aneld runs one node of the ring: it accepts messages from clients and takes turns appending them to output.txt.";
constexpr const char* footer =
    R"(Each setting can also be given by the environment variable in parentheses. --print-config shows the defaults.
An existing ledger keeps its own settings; use anel settings to show or change them.

To run three nodes on one machine, create the folder and run this in three terminals:
  aneld --data shared_data

Exit codes: 0 clean shutdown, 2 invalid settings, 10 sync failed, 11 ledger damaged, 12 data folder unusable,
13 port in use, 14 another node with this id is running, 15 ledger servers unreachable.
)";

/// Returns the defaults, with the memory limit lowered to the cgroup's limit if necessary. A higher cgroup limit does
/// not raise the default, because other processes may share the cgroup.
Settings defaults_here() {
    Settings settings;
    if (const auto limit = cgroup_memory_limit(); limit && *limit < settings.memory_bytes) {
        settings.memory_bytes = *limit;
        settings.is_memory_from_cgroup = true;
    }
    return settings;
}

}  // namespace

Result<CommandLine> read_command_line(const std::vector<std::string>& arguments, const Variables& variables) {
    bool version = false;
    bool print_config = false;
    std::vector<Option> options{
        {"--version", &version, "Print the version and exit"},
        {"--print-config", &print_config, "Print all settings as environment variables and exit"}};
    Values flags;
    for (const auto& setting : setting_table()) {
        const auto store = [&flags, &setting](const std::string& value) { flags[setting.name] = value; };
        options.push_back({.name = flag_of(setting.name),
                           .destination = store,
                           .help = std::format("{} ({})", setting.help, setting.environment),
                           .heading = setting.scope == Setting::Scope::node ? "Settings" : "Settings of a new ledger",
                           .values = setting.allowed});
    }
    const auto request = parse_arguments(options, arguments);
    if (!request) {
        // The error may quote a mistyped flag whose value is a URL with a password.
        auto what = request.error().message();
        if (what.find("://") != what.npos) what = hide_passwords(what);
        return failure(ErrorCode::bad_configuration, std::format("{}; see aneld --help", what));
    }
    if (*request == Request::help)
        return CommandLine{{}, std::format("{}\n{}\n{}\n", description, options_help("aneld", options), footer)};
    if (version) return CommandLine{{}, "aneld " + version_text() + "\n"};

    const std::vector<Source> sources{{"flag", std::move(flags)}, {"environment", values_of(variables)}};
    auto settings = ANEL_TRY(resolve_settings(sources, defaults_here()));
    auto print = print_config ? as_variables(settings) : std::string{};
    return CommandLine{std::move(settings), std::move(print)};
}

}  // namespace anel
