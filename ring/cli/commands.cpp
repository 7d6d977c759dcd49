#include "ring/cli/commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "anel/options.hpp"
#include "common/base/try.hpp"
#include "common/files/privilege.hpp"

namespace anel::command {

Result<std::vector<std::string>> nodes_of(const std::string& option, const std::string& folder) {
    auto list = option;
    if (list.empty()) {
        // Commands such as `anel send` need the data folder only to find the nodes, so they leave it again afterwards.
        const bool is_client = !is_in_data_folder();
        if (!is_in_nodes_container()) ANEL_TRY(enter_data_folder(folder));
        list = fmt::format("{}", fmt::join(default_nodes(folder), ","));
        if (is_client) leave_data_folder();
    }
    auto nodes = client::parse_nodes(list);
    if (!nodes) return failure(ErrorCode::bad_configuration, "--nodes: " + nodes.error().text);
    return std::move(*nodes);
}

void add_folder_argument(Command& command, std::string& folder) {
    command.add("folder", &folder, fmt::format("The data folder ({})", default_folder_help), "FOLDER");
}

}  // namespace anel::command
