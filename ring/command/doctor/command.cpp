// `anel doctor`: checks everything that a node on this machine needs, before it is started or while it runs.
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "client/options.hpp"
#include "common/try.hpp"
#include "ring/command/commands.hpp"
#include "ring/command/doctor/checks.hpp"
#include "ring/command/print_json.hpp"
#include "ring/daemon/clock.hpp"
#include "ring/daemon/command_line.hpp"

namespace anel::command {
namespace {

struct DoctorOptions {
    std::string folder;
    std::map<std::string, std::string> passed_on;  ///< flags that are passed on to aneld's settings, with their values
    std::string nodes;
    std::string key_file;
    double timeout_s = 2;
    bool file_system = false;
    bool json = false;
};

/// The settings that the node would have: flags override the environment, which overrides the file.
Result<Settings> settings_of(const DoctorOptions& options) {
    std::vector<std::string> arguments;
    for (const auto& [flag, value] : options.passed_on) arguments.insert(arguments.end(), {flag, value});
    if (!options.folder.empty()) arguments.insert(arguments.end(), {"--data", options.folder});
    auto asked = ANEL_TRY(read_command_line(std::move(arguments)));
    return std::move(asked.settings);
}

std::string name_of(doctor::Level level) {
    return level == doctor::Level::ok ? "ok" : level == doctor::Level::warn ? "warn" : "fail";
}

/// Prints the findings. @return the exit code
int report(const doctor::Findings& findings, const DoctorOptions& options) {
    constexpr int exit_fails = 3;
    auto worst = doctor::Level::ok;
    auto list = nlohmann::json::array();
    for (const auto& [level, what, where, text] : findings) {
        worst = std::max(worst, level);
        list.push_back({{"level", name_of(level)}, {"what", what}, {"where", where}, {"text", text}});
        if (!options.json) fmt::print("{:<5} {:<13} {}: {}\n", name_of(level), what, where, text);
    }
    if (options.json) print_json({{"worst", name_of(worst)}, {"findings", list}});
    return worst == doctor::Level::ok ? exit_success : worst == doctor::Level::warn ? exit_incomplete : exit_fails;
}

int run(const DoctorOptions& options) {
    const auto timeout_ms = timeout_ms_of(options.timeout_s);
    if (!timeout_ms) return fail("doctor", timeout_ms.error());
    const auto settings = settings_of(options);
    if (!settings) return fail("doctor", settings.error().message(), exit_usage);
    if (options.file_system) return report({doctor::check_file_system(settings->data)}, options);
    const auto clients = options.nodes.empty() ? std::vector<std::string>{} : client::parse_nodes(options.nodes);
    if (!clients) return fail("doctor", "--nodes: " + clients.error().text, exit_usage);
    const auto access = status_access(settings->data, options.key_file);
    if (!access) return fail("doctor", access.error().message(), exit_usage);
    const auto before = moment_now();
    auto findings = doctor::check_volume(*settings);
    for (auto& one : doctor::check_secret_key(settings->data)) findings.push_back(std::move(one));
    for (auto& one : doctor::check_network(*settings, *clients, *access, *timeout_ms)) {
        findings.push_back(std::move(one));
    }
    if (!settings->ledger.empty()) findings.push_back(doctor::check_ledger(settings->ledger, settings->data));
    findings.push_back(doctor::check_clock(before, moment_now(), settings->data));
    return report(findings, options);
}

}  // namespace

Command doctor_command() {
    auto options = std::make_shared<DoctorOptions>();
    Command command{"doctor", "Check everything that a node on this machine needs",
                    [options] { return run(*options); }};
    const auto pass_on = [&](const std::string& flag, const std::string& help, const std::string& value_name) {
        command.add(
            flag, [options, flag](const std::string& value) { options->passed_on[flag] = value; }, help, value_name);
    };
    command.add("folder", &options->folder, "The data folder (default: the one that aneld would use)", "FOLDER");
    pass_on("--config", "The node's settings file (ANEL_CONFIG)", "FILE");
    pass_on("--id", "The node's number in the ring (ID)", "N");
    pass_on("--port", "Its client port (PORT)", "PORT");
    pass_on("--cluster-port", "Its port for other nodes (CLUSTER_PORT)", "PORT");
    pass_on("--http-port", "Its port for the status page (ANEL_HTTP_PORT)", "PORT");
    pass_on("--advertise", "Where others reach it (ANEL_ADVERTISE)", "HOST");
    pass_on("--nodes-expected", "How many nodes the ring should have (ANEL_NODES_EXPECTED)", "N");
    command
        .add("--nodes", &options->nodes,
             "Client ports that must answer, as a comma-separated list of host:port (default: none)", "LIST")
        .variable = "ANEL_NODES";
    add_key_option(command, options->key_file);
    add_timeout_option(command, options->timeout_s, "How long to wait for answers");
    command.add("--file-system", &options->file_system, "Check only whether the folder can hold a ledger");
    command.add("--json", &options->json, "Print the findings as JSON");
    command.footer =
        "Reads the settings that aneld would use here, from flags, environment and file. It changes nothing:\n"
        "a test file in the data folder is removed at once, and each free port is bound only for a moment.\n"
        "Each line shows ok, warn or fail, what was checked, where, and what to do.\n"
        "Exit code: 0 all ok, 1 warnings, 2 usage, 3 a check failed.\n\n"
        "Examples:\n  anel doctor --config /etc/anel/0.toml\n"
        "  PORT=5000 anel doctor shared_data";
    return command;
}

}  // namespace anel::command
