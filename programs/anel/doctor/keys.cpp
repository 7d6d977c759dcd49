
#include <format>

#include "common/text/plural.hpp"
#include "programs/anel/doctor/checks.hpp"
#include "store/keys/shared_key_files.hpp"

namespace anel::command::doctor {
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
