#include "store/keys/client_folder.hpp"

#include <sys/inotify.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/base/try.hpp"
#include "common/os/log.hpp"
#include "store/keys/key_files.hpp"

namespace anel {
namespace {

constexpr auto change_events = IN_CREATE | IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_ATTRIB;

/// Key files have no checksum, but the public key follows from the secret key.
Result<KeyPair> matching_pair(const Certificate& stored, const std::filesystem::path& file) {
    std::string derived(stored.public_key.size(), '\0');
    if (!stored.secret_key.empty() && zmq_curve_public(derived.data(), stored.secret_key.c_str()) == 0 &&
        derived == stored.public_key) {
        return KeyPair{stored.public_key, stored.secret_key};
    }
    return failure(ErrorCode::malformed,
                   std::format("{} is damaged: its secret-key does not match its public-key", file.string()));
}

/// The key pair that identifies all nodes to clients with keys. The first process that needs it creates it.
Result<KeyPair> own_pair(const Folders& folders) {
    return matching_pair(ANEL_TRY(server_certificate(folders)), server_secret_path(folders));
}

Result<std::string> status_key(const Folders& folders) {
    const auto stored = ANEL_TRY(status_certificate(folders));
    return ANEL_TRY(matching_pair(stored, folders.path / ledger_folder / status_key_file)).public_key;
}

/// Checks the copy of the ring's public key that `anel status` uses.
Result<void> check_public_key(const Folders& folders, const KeyPair& own) {
    const auto path = folders.path / ledger_folder / server_public;
    if (ANEL_TRY(read_stored_certificate(path)).public_key == own.public_key) return {};
    return failure(ErrorCode::malformed, std::format("{} is not the ring's public key", path.string()));
}

}  // namespace

ClientFolder::ClientFolder(std::filesystem::path data) : data_{std::move(data)} {}

ClientKeys ClientFolder::read() {
    std::vector<std::string> problems;
    auto keys = scan(problems);
    if (problems != problems_) {
        for (const auto& problem : problems) log_warning("{}", problem);
    }
    if (problems.empty() && !problems_.empty()) {
        if (keys.needed) log_info("the key problems are resolved; clients with a key: {}", keys.clients.size());
        else log_info("the ring no longer requires keys");
    }
    problems_ = std::move(problems);
    return keys;
}

ClientKeys ClientFolder::scan(std::vector<std::string>& problems) {
    const auto anel = data_ / ledger_folder;
    watch_.clear();
    ClientKeys keys;
    // The clients' folder may be created later, or replaced. Watch first and read second, so that no change is missed.
    const auto watch = [&](const std::filesystem::path& path, std::uint32_t events) {
        if (!watch_file(watch_, path, events) && find_file(path)) keys.certain = false;
    };
    watch(anel, IN_CREATE | IN_MOVE | IN_DELETE | IN_ATTRIB);
    watch(anel / server_secret, IN_CLOSE_WRITE);
    watch(std::filesystem::path{secret_ring_key}.parent_path(), change_events);
    watch(anel / status_key_file, IN_CLOSE_WRITE);
    watch(anel / clients_folder, change_events);
    watch(secret_clients_folder, change_events);
    // Watch mounted files individually, because a watch on their folder does not report changes to them.
    std::error_code problem;
    std::filesystem::directory_iterator secret{secret_clients_folder, problem};
    for (; secret != std::filesystem::directory_iterator{}; secret.increment(problem))
        watch(*secret, IN_CLOSE_WRITE | IN_ATTRIB);
    const auto folders = open_key_folders(data_);
    const auto key_files = folders ? client_files(*folders) : std::unexpected{folders.error()};
    keys.needed = !key_files || !key_files->empty() || keys_are_needed(*folders).value_or(true);
    if (!key_files) {
        keys.certain = keys.complete = false;
        problems.push_back(std::format("all clients are rejected because the client keys cannot be listed: {}",
                                       key_files.error().message()));
        return keys;
    }
    if (!keys.needed) return keys;
    if (key_files->empty()) problems.emplace_back(no_client_keys_warning);
    // `name` is the file's path in `.anel`, or empty if it is a mounted secret.
    const auto missed = [&](std::string what, Error error, const std::string& name = {}) {
        if (error.code == ErrorCode::io_failed) keys.certain = keys.complete = false;
        const bool is_damage = error.code == ErrorCode::malformed || error.error_number == ENOENT;
        if (is_damage && !name.empty() && error.hint.text.empty()) error.hint = damaged_key_hint(*folders, name);
        problems.push_back(std::format("{}: {}", what, error.message()));
    };
    const bool is_mounted = server_secret_path(*folders) == secret_ring_key;
    if (auto own = own_pair(*folders)) {
        const auto is_published = is_mounted ? Result<void>{} : check_public_key(*folders, *own);
        if (!is_published)
            missed("anel status will need a client key for this node", is_published.error(), server_public);
        keys.own = std::move(*own);
    } else {
        missed("this node cannot serve clients with keys", own.error(), is_mounted ? "" : server_secret);
    }
    if (auto key = status_key(*folders)) keys.status_keys = {*key};
    else missed("anel status will need a client key for this node", key.error(), status_key_file);
    // Create the clients folder, so that nodes without the mounted secrets also require keys.
    const bool has_secrets = std::ranges::any_of(*key_files, &ClientFile::is_secret);
    if (has_secrets && !folders->anel.has(clients_folder).value_or(true)) {
        const auto made = make_folder(*folders, folders->anel, clients_folder);
        if (!made) missed("other nodes may serve clients without a key", made.error());
    }
    for (const auto& file : *key_files) {
        const auto name = file.is_secret ? "" : std::format("{}/{}.key", clients_folder, file.name);
        if (file.rights) keys.clients[file.key] = {file.name, *file.rights};
        else missed(std::format("client {} is not authorized", file.name), file.rights.error(), name);
    }
    return keys;
}

}  // namespace anel
