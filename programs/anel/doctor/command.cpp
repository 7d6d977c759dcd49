// `anel doctor` checks the prerequisites for running a node on this machine. It also works while the node is running.
#include <unistd.h>

#include <algorithm>
#include <format>
#include <map>
#include <memory>
#include <print>
#include <set>

#include "anel/options.hpp"
#include "common/base/try.hpp"
#include "common/files/data_folder/folders.hpp"
#include "common/files/io/file.hpp"
#include "common/files/io/folder.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/doctor/checks.hpp"
#include "programs/anel/support/files_of_root.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "programs/shared/settings/command_line.hpp"
#include "store/keys/shared_key_files.hpp"

namespace anel::command {
namespace {

struct DoctorOptions {
    std::string folder;
    std::map<std::string, std::string> passed_on;  ///< aneld flags given to this command, and their values
    std::string nodes;
    std::string key_file;
    double timeout_s = 2;
    bool file_system = false;
    bool json = false;
};

/// Returns the environments of the Debian package's nodes that use this folder. If there are none, returns this
/// process's environment.
std::vector<Variables> variables_of(const DoctorOptions& options) {
    auto own = own_variables();
    const auto folder = options.folder.empty() ? default_data_folder() : options.folder;
    auto nodes = package_nodes_of(folder);
    if (const auto id = options.passed_on.find("--id"); id != options.passed_on.end())
        std::erase_if(nodes, [&](Variables& node) { return node["ID"] != id->second; });
    if (folder != "." || ::access(ledger_folder, F_OK) == 0) own["ANEL_DATA"] = folder;
    return nodes.empty() ? std::vector{own} : nodes;
}

/// Resolves each node's settings. Flags take precedence over environment variables.
Result<std::vector<Settings>> settings_of(const DoctorOptions& options, const std::vector<Variables>& nodes) {
    std::vector<std::string> arguments;
    for (const auto& [flag, value] : options.passed_on) arguments.insert(arguments.end(), {flag, value});
    if (!options.folder.empty()) arguments.insert(arguments.end(), {"--data", options.folder});
    std::vector<Settings> all;
    for (const auto& variables : nodes) {
        auto asked = read_command_line(arguments, variables);
        if (!asked && std::ranges::count(package_nodes(), variables) > 0)
            asked.error().cause =
                std::format("{} or aneld.env: {}", package_file_of(variables.at("ID")), asked.error().cause);
        all.push_back(ANEL_TRY(std::move(asked)).settings);
    }
    return all;
}

/// Checks for conflicts between the nodes that the Debian package runs, and for problems specific to the user that they
/// run as.
doctor::Findings check_package(const Settings& settings) {
    using enum doctor::Level;
    doctor::Findings findings;
    const auto here = package_nodes_of(settings.data);
    if (here.empty()) return findings;
    if (const auto [count, kept] = count_root_files(settings.data); count > 0) {
        // anel repair skips private files, which the folder's owner could have moved here.
        const auto cure = kept == 0 ? std::format("run anel repair {}", settings.data)
                                    : std::format(
                                          "list them with find {0} -user root; if you put all of them there, "
                                          "run chown -R anel:anel {0}",
                                          settings.data);
        findings.push_back({fail, "owner", settings.data,
                            std::format("root owns {} that the nodes cannot use: stop all nodes and {}",
                                        plural(count, "file"), cure)});
    }
    std::map<std::string, std::string> file_of_port;
    for (auto& node : package_nodes()) {
        const auto file = package_file_of(node["ID"]);
        if (here.size() < settings.nodes_expected && std::ranges::count(here, node) == 0)
            findings.push_back(
                {warn, "settings", file,
                 std::format("this node uses a different data folder ({}), so it is not in this ring; check ANEL_DATA",
                             node["ANEL_DATA"])});
        if (!node.contains("PORT"))
            findings.push_back(
                {warn, "settings", file, "this file sets no PORT, so this node may take another node's port"});
        else if (const auto [first, is_new] = file_of_port.emplace(node["PORT"], file); !is_new && node["PORT"] != "0")
            findings.push_back(
                {fail, "settings", file,
                 std::format("PORT={} is also set in {}; give each node its own port", first->first, first->second)});
    }
    return findings;
}

std::string name_of(doctor::Level level) {
    return level == doctor::Level::ok ? "ok" : level == doctor::Level::warn ? "warn" : "fail";
}

/// Prints the findings, and returns the exit code.
int report(const doctor::Findings& findings, const DoctorOptions& options) {
    constexpr int exit_fails = 3;
    auto worst = doctor::Level::ok;
    auto list = nlohmann::json::array();
    for (const auto& [level, what, where, text] : findings) {
        worst = std::max(worst, level);
        list.push_back({{"level", name_of(level)}, {"what", what}, {"where", where}, {"text", text}});
        if (!options.json) std::print("{:<5} {:<13} {}: {}\n", name_of(level), what, where, text);
    }
    if (options.json) print_json({{"worst", name_of(worst)}, {"findings", list}});
    return worst == doctor::Level::ok ? exit_success : worst == doctor::Level::warn ? exit_incomplete : exit_fails;
}

bool is_denied(const std::string& folder) {
    const auto writable =
        Folder::open(folder).and_then([](const Folder& data) { return data.check_access(".", W_OK); });
    return !writable && writable.error().error_number == EACCES;
}

int run_doctor(const DoctorOptions& options) {
    const auto timeout_ms = timeout_ms_of(options.timeout_s);
    const auto variables = variables_of(options);
    const auto nodes = settings_of(options, variables);
    if (!nodes) return fail("doctor", nodes.error().message(), exit_usage);
    const auto* settings = &nodes->front();
    if (!package_nodes_of(settings->data).empty() && is_denied(settings->data))
        return fail("doctor", std::format("{} belongs to the package's user: run sudo anel doctor", settings->data),
                    exit_usage);
    // These two read the caller's credentials, so they come before we act as the folder's owner.
    const auto access = status_access(settings->data, options.key_file);
    const bool has_servers = !settings->ledger.empty() && !options.file_system;
    const auto of_servers = has_servers ? std::optional{doctor::check_ledger(*settings)} : std::nullopt;
    if (const auto entered = enter_data_folder(settings->data); !entered) return fail("doctor", entered.error());
    if (options.file_system) return report({doctor::check_file_system(settings->data)}, options);
    const auto clients = options.nodes.empty() ? std::vector<std::string>{} : client::parse_nodes(options.nodes);
    if (!clients) return fail("doctor", "--nodes: " + clients.error().text, exit_usage);

    if (!access) return fail("doctor", access.error().message(), exit_usage);
    auto findings = doctor::check_volume(*settings);
    for (auto& one : check_package(*settings)) findings.push_back(std::move(one));
    std::set<std::string> unknown;
    for (const auto& node : variables) {
        // This process's environment may also contain variables intended for Docker Compose.
        for (auto& line : unknown_variables(node, !node.contains("ID"))) unknown.insert(std::move(line));
    }
    for (const auto& line : unknown) findings.push_back({doctor::Level::warn, "settings", "variables", line});
    for (auto& one : doctor::check_secret_key(settings->data)) findings.push_back(std::move(one));
    for (auto& one : doctor::check_network(*nodes, *clients, *access, timeout_ms)) {
        findings.push_back(std::move(one));
    }
    if (of_servers) findings.push_back(*of_servers);
    findings.push_back(doctor::check_clock(settings->data));
    return report(findings, options);
}

}  // namespace

Command doctor_command() {
    auto options = std::make_shared<DoctorOptions>();
    Command command{"doctor", "Diagnose problems with the nodes on this machine",
                    [options] { return run_doctor(*options); }};
    const auto pass_on = [&](const std::string& flag, const std::string& help, const std::string& value_name) {
        command.add(
            flag, [options, flag](const std::string& value) { options->passed_on[flag] = value; }, help, value_name);
    };
    add_folder_argument(command, options->folder);
    pass_on("--id", "The node's id (ID)", "N");
    pass_on("--port", "The node's client port (PORT)", "PORT");
    pass_on("--cluster-port", "The node's cluster port (CLUSTER_PORT)", "PORT");
    pass_on("--http-port", "The node's status page port (ANEL_HTTP_PORT)", "PORT");
    pass_on("--advertise", "The node's advertised address (ANEL_ADVERTISE)", "HOST");
    pass_on("--nodes-expected", "Expected number of nodes (ANEL_NODES_EXPECTED)", "N");
    command
        .add("--nodes", &options->nodes, "Comma-separated host:port list of client ports to check (default: none)",
             "LIST")
        .variable = "ANEL_NODES";
    add_key_option(command, options->key_file);
    add_timeout_option(command, options->timeout_s, "How long to wait for each node to respond");
    command.add("--file-system", &options->file_system, "Check only whether the folder can hold a ledger");
    command.add("--json", &options->json, "Print the findings as JSON");
    command.footer =
        "Uses the same settings as aneld: flags and environment variables, or /etc/anel for the package's\n"
        "nodes. It changes nothing, apart from briefly creating a test file and binding each free port.\n"
        "Each line shows ok, warn or fail, what was checked, where, and what to do.\n"
        "Exit codes: 0 all checks passed, 1 warnings, 2 usage error, 3 a check failed.\n\n"
        "Examples:\n"
        "  anel doctor --id 0\n"
        "  PORT=5001 anel doctor shared_data";
    return command;
}

}  // namespace anel::command

namespace anel::command::doctor {
namespace {

constexpr const char* this_machine = "this machine";
/// The tolerance for file timestamps, which use the kernel's coarse clock.
constexpr std::int64_t behind_us = 1'000'000;

/// Returns the modification time of output.txt in microseconds since 1970, or nullopt if the file is missing.
std::optional<std::int64_t> last_written_us(const std::string& folder) {
    const auto times = File::open(folder + "/output.txt", O_PATH).and_then(&File::times);
    return times ? std::optional{times->modified_ns / 1000} : std::nullopt;
}

}  // namespace

Finding check_clock(const std::string& folder) {
    const auto written_us = last_written_us(folder);
    const auto now_us = moment_now().wall_us;
    if (written_us && *written_us - now_us > behind_us) {
        return {Level::warn, "clock", this_machine,
                std::format("is {} s behind the last change of output.txt, so it was set back. This affects only "
                            "plain-text timestamps and session ages. Correct the clock with timedatectl",
                            (*written_us - now_us) / 1'000'000)};
    }
    return {Level::ok, "clock", this_machine, "no sign that it was set back"};
}

namespace {

/// Warns if other users can access a secret key. Group access is allowed for a mounted secret, because root owns that
/// file and the nodes read it through their group.
void check_key_permissions(const std::filesystem::path& path, Findings& findings) {
    const mode_t mode = find_file(path).value_or(FileStatus{}).mode;
    const bool is_mounted = path == secret_ring_key;
    if ((mode & (is_mounted ? 0007U : 0077U)) == 0) return;
    const auto hint = is_mounted ? "mount it with mode 0440 (defaultMode), and the node's group (fsGroup)"
                                 : std::format("chmod 600 {}", path.string());
    findings.push_back(
        {Level::warn, "secret key", path.string(),
         std::format(
             "it has mode {:04o}, so other users can access it: {}. If they may have read it, replace it (security.md)",
             mode & 07777U, hint)});
}

void check_shared_keys(const Folders& folders, const SharedKeys& keys, Findings& findings) {
    const auto data = folders.path.string();
    const auto pair = keys.set.is_closed() ? read_ring_pair(folders, keys.set.server()) : KeyPair{};
    // Check only this machine. If another node lacks the secret key, the local node reports that in its warnings.
    if (!pair) {
        findings.push_back({Level::fail, "secret key", data,
                            "a node started here would reject all clients: " + pair.error().message()});
    }
    if (const auto changes = key_changes(folders); changes && !changes->empty()) {
        findings.push_back(
            {Level::warn, "client keys", data,
             std::format("{} pending until this folder's node is running and connected to the NATS servers",
                         plural(changes->size(), "key change"))});
    }
}

}  // namespace

Findings check_secret_key(const std::string& data) {
    const auto folders = open_key_folders(data);
    if (!folders) return {};  // the volume check reports the error
    Findings findings;
    const auto own = folders->path / ledger_folder / server_secret;
    check_key_permissions(own, findings);
    check_key_permissions(secret_ring_key, findings);
    const auto shared = read_shared_keys(*folders);

    if (!shared) {
        findings.push_back({Level::fail, "client keys", data, shared.error().message()});
    } else if (*shared) {
        check_shared_keys(*folders, **shared, findings);
    } else if (keys_are_needed(*folders).value_or(false) && find_file(own.parent_path() / server_public) &&
               !find_file(server_secret_path(*folders))) {
        findings.push_back({Level::fail, "secret key", data,
                            std::format(".anel/{} is missing, so a node started now would reject all clients: {}",
                                        server_secret, damaged_key_hint(*folders, server_secret))});
    }
    return findings;
}

}  // namespace anel::command::doctor
