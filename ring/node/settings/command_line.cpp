#include "ring/node/settings/command_line.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>

#include "common/try.hpp"
#include "ring/core/version.hpp"
#include "ring/node/settings/help_text.hpp"
#include "ring/os/cgroup.hpp"
#include "ring/services/replicated/engine_address.hpp"

namespace anel {
namespace {

constexpr const char* footer =
    R"(Each setting can also be given in the file, where --token-timeout-ms is called token_timeout_ms, or by the environment
variable in brackets. --print-config shows the defaults. A ledger stores its settings, and all nodes go by those;
anel settings shows and changes them.

A ring of three on one machine: make the folder, then run this in three terminals:
  aneld --data shared_data

Exit codes: 0 stopped as told, 2 configuration, 10 sync failed, 11 ledger damaged, 12 data folder unusable,
13 port in use, 14 another node with this id is running, 15 the servers of the ledger do not answer.
)";

/// A higher limit does not raise the default: other processes may share the cgroup.
Settings defaults_here() {
    Settings settings;
    if (const auto limit = cgroup_memory_limit(); limit && *limit < settings.memory_bytes) {
        settings.memory_bytes = *limit;
        settings.is_memory_from_cgroup = true;
    }
    return settings;
}

}  // namespace

Result<CommandLine> read_command_line(std::vector<std::string> arguments, const Variables& variables) {
    CLI::App app{
        "aneld, a node of the ring: accepts messages from clients and writes them to output.txt, together with the "
        "other nodes.",
        "aneld"};
    app.footer(footer);
    app.formatter_fn(help_text);
    std::string file;
    bool print_config = false;
    app.set_help_flag("-h,--help", "Print this and exit");
    app.set_version_flag("--version", "aneld " + version_text(), "Print the version and exit");
    app.add_option("--config", file, "A TOML file of settings (ANEL_CONFIG)")->type_name("FILE");
    app.add_flag("--print-config", print_config, "Print all settings as such a file and exit");
    Values flags;
    for (const auto& setting : setting_table()) {
        app.add_option_function<std::string>(
               flag_of(setting.name), [&flags, &setting](const std::string& value) { flags[setting.name] = value; },
               fmt::format("{}: {} ({})", setting.help, setting.allowed, setting.environment))
            ->type_name("")
            ->group(setting.scope == Setting::Scope::node ? "Settings" : "Settings of a new ledger");
    }
    try {
        std::reverse(arguments.begin(), arguments.end());  // CLI11 takes a vector in reverse order
        app.parse(std::move(arguments));
    } catch (const CLI::CallForHelp&) {
        return CommandLine{{}, app.help()};
    } catch (const CLI::CallForVersion&) {
        return CommandLine{{}, app.version() + "\n"};
    } catch (const CLI::ParseError& error) {
        std::string what = error.what();  // it repeats the value of a mistyped flag
        if (what.find("://") != what.npos) what = hide_passwords(what);
        return failure(ErrorCode::bad_configuration, fmt::format("{}; aneld --help lists what is allowed", what));
    }

    std::vector<Source> sources{{"flag", std::move(flags)}, {"environment", values_of(variables)}};
    if (file.empty() && variables.contains("ANEL_CONFIG")) file = variables.at("ANEL_CONFIG");
    if (!file.empty()) {
        auto values = ANEL_TRY(values_of_file(file));
        sources.push_back({"file " + file, std::move(values)});
    }
    auto settings = ANEL_TRY(resolve_settings(sources, defaults_here()));
    auto print = print_config ? as_toml(settings) : std::string{};
    return CommandLine{std::move(settings), std::move(print)};
}

}  // namespace anel
