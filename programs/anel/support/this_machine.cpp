#include "programs/anel/support/this_machine.hpp"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <functional>
#include <sstream>

#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/address.hpp"
#include "common/protocol/endpoint.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "programs/shared/cli/console.hpp"
#include "ring/ledger/key_announcement.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel::command {
namespace {

namespace fs = std::filesystem;

constexpr auto package_settings = "/etc/anel/aneld.env";

bool path_exists(const fs::path& path) { return callers_file_status(path).has_value(); }

bool is_same_folder(const fs::path& one, const fs::path& other) {
    const auto first = callers_file_status(one);
    const auto second = callers_file_status(other);
    return one == other || (first && second && first->is_same_as(*second));
}

/// If we may not enter the folder, two links show that it has no subfolder, as after the package's installation.
bool may_have_log(const fs::path& folder) {
    const auto ledger = callers_file_status(folder / ledger_folder);
    if (ledger || ledger.error().error_number != EACCES) return ledger.has_value();
    return folder != "." && callers_file_status(folder).value_or(FileStatus{}).link_count != 2;
}

/// Returns the variables shared by all nodes of the Debian package. Keep this in sync with aneld@.service.
Variables package_variables() { return with_file({{"ANEL_DATA", "/var/lib/anel"}}, package_settings); }

}  // namespace

Variables with_file(Variables variables, const fs::path& path) {
    std::istringstream file{read_callers_file(path).value_or("")};
    for (std::string line; std::getline(file, line);) {
        auto value = trimmed(line);
        if (value.starts_with('#') || value.starts_with(';') || value.find('=') == value.npos) continue;
        const std::string name{trimmed(take_until('=', value))};
        value = trimmed(value);
        const bool is_quoted = value.size() > 1 && value.front() == value.back() && value.find_first_of("\"'") == 0;
        if (is_quoted) value = value.substr(1, value.size() - 2);
        if (value.empty()) variables.erase(name);
        else variables[name] = value;
    }
    return variables;
}

std::string default_data_folder() {
    if (auto folder = variable("ANEL_DATA"); !folder.empty()) return folder;
    if (path_exists("shared_data/")) return "shared_data";
    if (path_exists(".anel") || path_exists("output.txt") || !path_exists(package_settings)) return ".";
    return package_variables()["ANEL_DATA"];
}

bool has_default_ring() {
    const fs::path folder = default_data_folder();
    if (!variable("ANEL_DATA").empty() || folder.is_absolute()) return true;
    const auto anel = callers_file_status(folder / ledger_folder);
    return anel || (anel.error().error_number == EACCES && folder != ".");  // a shared_data that we may not enter
}

Result<std::string> folder_to_change(const char* command, const std::string& given) {
    if (!given.empty()) return given;
    if (!variable("ANEL_DATA").empty()) return default_data_folder();
    std::vector<std::string> candidates{default_data_folder()};
    const auto consider = [&](const std::string& folder) {
        if (may_have_log(folder) && std::ranges::none_of(candidates, std::bind_front(is_same_folder, folder)))
            candidates.push_back(folder);
    };
    consider(".");
    if (path_exists(package_settings)) consider(package_variables()["ANEL_DATA"]);
    for (auto& node : package_nodes()) consider(node["ANEL_DATA"]);
    if (candidates.size() > 1) {
        return failure(
            ErrorCode::bad_configuration,
            std::format("nothing was changed, because more than one log could be meant ({})", join(candidates, ", ")),
            "specify the data folder, or set ANEL_DATA");
    }
    if (command != nullptr && has_default_ring())
        print_error("anel {}: using the data folder {}\n", command, printable(candidates.front()));
    return candidates.front();
}

void print_notice(const char* command, const fs::path& folder, Intent intent) {
    const auto opened = DataFolder::open(folder, Intent::enter);
    if (const auto notice = opened && opened->allows(intent) ? opened->notice(intent) : ""; !notice.empty())
        print_error("anel {}: {}\n", command, printable(notice));
}

Result<void> check_is_of_ring(const std::string& folder) {
    const auto opened = ANEL_TRY(DataFolder::open(folder, Intent::enter));
    auto names = ANEL_TRY(opened.data.names());
    std::erase_if(names, std::not_fn(is_name_of_ring));
    const bool had_ring = std::ranges::any_of(names, [](const auto& name) { return name.starts_with(ledger_folder); });
    if (had_ring || (names.empty() && folder != ".")) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("{} has no ledger, so nothing was changed", folder == "." ? "this folder" : folder),
                   "specify the ring's data folder after the command");
}

std::string package_file_of(std::string_view id) { return std::format("/etc/anel/aneld-{}.env", id); }

std::vector<Variables> package_nodes() {
    std::vector<Variables> nodes;
    if (!path_exists(package_settings)) return nodes;
    const auto shared = package_variables();
    for (std::size_t number = 0; number < limits::nodes_max; ++number) {
        const auto id = std::to_string(number);
        if (path_exists(package_file_of(id))) nodes.emplace_back(with_file(shared, package_file_of(id)))["ID"] = id;
    }
    return nodes;
}

std::vector<Variables> package_nodes_of(const fs::path& folder) {
    auto nodes = package_nodes();
    std::erase_if(nodes, [&](Variables& node) { return !is_same_folder(node["ANEL_DATA"], folder); });
    return nodes;
}

std::string as_seen_from_here(const std::string& address) {
    const auto endpoint = parse_endpoint(address);
    if (!endpoint || is_numeric_host(endpoint->host) || resolve_host(endpoint->host)) return address;
    return std::format("127.0.0.1:{}", endpoint->port);
}

bool is_name_of_ring(std::string_view name) {
    return name == output_name || rotated_number(name) || name == ledger_folder || name == unfinished_ledger ||
           name == discarded_folder || name == mirror_state_name || name == healed_name || is_time_of_check(name) ||
           name.starts_with(old_ledger_prefix) || name.starts_with(one_time_key_prefix);
}

void add_folder_argument(Command& command, std::string& folder) {
    command.add("folder", &folder, std::format("The data folder ({})", default_folder_help), "FOLDER");
}

}  // namespace anel::command
