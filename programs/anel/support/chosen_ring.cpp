#include "programs/anel/support/chosen_ring.hpp"

#include <fcntl.h>

#include <algorithm>
#include <atomic>
#include <format>

#include "common/base/try.hpp"
#include "common/files/data_folder/folders.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/address.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "ring/ledger/ledger_file.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/transport/own_host.hpp"

namespace anel::command {
namespace {

constexpr auto demo_nodes = "127.0.0.1:5001..5005";

/// Opens the folder anew for each question, because it may be created or restored while a command runs. A client asks
/// from its own thread, which may have root's permissions, so no file is ever opened through a link.
class FolderDirectory final : public client::NodeDirectory {
public:
    explicit FolderDirectory(std::string folder) : folder_{std::move(folder)} {}

    std::string name() const override { return folder_; }
    std::vector<std::string> nodes() const override { return read_nodes().value_or(std::vector<std::string>{}); }

    bool is_foreign(LedgerId ledger) const override {
        if (ledger == ledger_.load()) return false;
        if (const auto present = LedgerFile::id_at(open_anel().value_or(Folder{}))) ledger_ = *present;
        return ledger_.load() != LedgerId{} && ledger_.load() != ledger;
    }

    /// Fails with `io_failed` if the register cannot be read. A folder without a register has no nodes.
    Result<std::vector<std::string>> read_nodes() const {
        std::vector<std::string> nodes;
        const auto anel = open_anel();
        if (!anel && anel.error().error_number == ENOENT) return nodes;
        if (!anel) return failure(ErrorCode::io_failed, reason_of(anel.error()));
        const auto living = ANEL_TRY(RegisterFiles::living_at(*anel));
        for (const auto& [id, node] : living) nodes.push_back(as_seen_from_here(node.clients));
        return nodes;
    }

private:
    Result<Folder> open_anel() const { return Folder::open(std::filesystem::path{folder_} / ledger_folder, O_PATH); }

    std::string folder_;
    mutable std::atomic<LedgerId> ledger_{};  ///< the last id that was read, which spares most calls the disk
};

Result<std::vector<std::string>> listed_nodes(const std::string& list) {
    auto nodes = client::parse_nodes(list);
    if (!nodes) return failure(ErrorCode::bad_configuration, "--nodes: " + nodes.error().text);
    return std::move(*nodes);
}

Result<std::vector<std::string>> nodes_of_folder(const FolderDirectory& folder) {
    // Commands such as `anel send` need the data folder only to find the nodes, so they leave it again afterwards.
    const bool is_client = !is_in_data_folder();
    ANEL_TRY(enter_data_folder(folder.name()));
    const auto registered = folder.read_nodes();
    if (is_client) leave_data_folder();
    if (registered) return registered;
    std::vector<std::string> nodes;
    for (auto& node : package_nodes_of(folder.name())) {
        if (node.contains("PORT")) nodes.push_back("127.0.0.1:" + node["PORT"]);
    }
    if (!nodes.empty()) return nodes;
    return unusable(std::format("cannot find the nodes of {}: {}", folder.name(), registered.error().cause),
                    "run this command as a user who may read that folder, or specify --nodes (with --key, unless you "
                    "may read output.txt)");
}

}  // namespace

client::Options ChosenRing::client_options() const {
    client::Options options{.nodes = nodes, .directory = folder};
    if (folder && !is_listed) options.nodes.push_back(folder->name());
    return options;
}

Result<ChosenRing> choose_ring(const std::string& list, const std::string& folder) {
    if (!list.empty() && (folder.empty() || list != variable("ANEL_NODES")))
        return ChosenRing{ANEL_TRY(listed_nodes(list)), folder.empty() ? nullptr : directory_of(folder), true};
    if (folder.empty() && !has_default_ring()) return ChosenRing{ANEL_TRY(listed_nodes(demo_nodes))};
    const auto directory = std::make_shared<FolderDirectory>(folder.empty() ? default_data_folder() : folder);
    auto nodes = ANEL_TRY(nodes_of_folder(*directory));
    // Many programs use the variable PORT, so it counts only if a node of this folder has that port.
    const auto has_own_port = [](const std::string& node) { return node.ends_with(":" + variable("PORT")); };
    if (const auto own = node_of_container(folder); own && std::ranges::any_of(nodes, has_own_port)) nodes = {*own};
    return ChosenRing{std::move(nodes), directory};
}

Result<client::Options> find_nodes(const std::string& list) { return ANEL_TRY(choose_ring(list)).client_options(); }

Result<void> check_one_ring(const char* command, const std::string& list) {
    const auto folder = list.empty() ? folder_to_change(command, {}) : "";
    if (folder) return {};
    return failure(folder.error().code, folder.error().cause, "set ANEL_DATA to the data folder, or specify --nodes");
}

std::string find_folder(const client::Options& ring) {
    if (ring.directory) return ring.directory->name();
    const FolderDirectory folder{default_data_folder()};
    const auto local_port_of = [](const std::string& node) -> std::optional<std::uint16_t> {
        const auto at = parse_endpoint(node);
        return at && (at->host == "localhost" || is_of_this_machine(at->host)) ? std::optional{at->port} : std::nullopt;
    };
    for (const auto& node : folder.nodes()) {
        const auto port = local_port_of(node);
        if (port && std::ranges::contains(ring.nodes, port, local_port_of)) return folder.name();
    }
    return {};
}

std::shared_ptr<const client::NodeDirectory> directory_of(const std::string& folder) {
    return std::make_shared<FolderDirectory>(folder);
}

std::optional<std::string> node_of_container(const std::string& folder) {
    const auto own = variable("ANEL_DATA");
    if (own.empty() || variable("PORT").empty() || (!folder.empty() && folder != own)) return std::nullopt;
    return "127.0.0.1:" + variable("PORT");
}

}  // namespace anel::command
