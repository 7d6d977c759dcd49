#include "store/keys/key_files.hpp"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <format>
#include <span>

#include "common/base/random_number.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/env.hpp"
#include "common/text/small_file.hpp"
#include "ring/ledger/marker.hpp"
#include "ring/transport/key_pair.hpp"

namespace anel {
namespace {

constexpr std::string_view ending = ".key";
constexpr std::size_t token_letters = 32;

/// Creates the key file unless it exists. If another process creates the file first, that file is kept.
Result<void> write_missing_key(const Folder& folder, const std::string& name, std::string_view text) {
    if (!ANEL_TRY(folder.has(name))) ANEL_TRY(write_key_file(folder, name, text));
    return {};
}

Result<void> write_missing_pair(const Folder& folder, const std::string& name) {
    const auto fresh = ANEL_TRY(new_key_pair());
    return write_missing_key(folder, name, text_of(Certificate{fresh.public_key, fresh.secret, {}}));
}

Result<void> copy_key(const Folder& from, const Folder& folder, const std::string& name) {
    const auto text = ANEL_TRY(read_key_file(from, name));
    if (!text.empty()) ANEL_TRY(write_missing_key(folder, name, text));
    return {};
}

std::string new_token() { return std::format("{:016x}{:016x}", random_number(), random_number()); }

Result<Folder> open_clients(const Folders& folders) { return folders.anel.open_folder(clients_folder); }

std::string file_of(const std::string& name) { return std::format("{}{}", name, ending); }

/// Rejects unknown metadata fields, because a misspelled `rights` would leave the key unrestricted.
Result<void> check_metadata(const Certificate& certificate) {
    // Anel uses the first four fields. The others are accepted because CZMQ's zmakecert writes them.
    constexpr std::array known{"ids",   "rights",       "rate",       "server",      "name",
                               "email", "organization", "created-by", "date-created"};
    for (const auto& [name, value] : certificate.metadata) {
        if (std::ranges::find(known, name) != known.end()) continue;
        return failure(ErrorCode::malformed, std::format("'{}' is not a known metadata field; use ids, rights or rate, "
                                                         "or begin the line with # to make it a comment",
                                                         name));
    }
    return {};
}

Result<Certificate> read_client(const std::filesystem::path& file, bool is_secret) {
    // Kubernetes secrets are symlinks, but are safe because every update also modifies their folder. For any other link,
    // we would not notice if its target were deleted.
    const auto status = find_file(file, is_secret ? 0 : AT_SYMLINK_NOFOLLOW);
    // Compose mounts each secret separately, so the container still sees a file that was deleted on the host.
    if (status && status->link_count == 0)
        return failure(ErrorCode::malformed, std::format("{} was deleted or replaced on the host", file.string()));
    if (status && !status->is_regular()) {
        return failure(ErrorCode::malformed, std::format("{} is not a regular file", file.string()));
    }
    return read_stored_certificate(file);
}

/// Reads these clients' key files in `own_folder`, followed by the mounted secrets.
Result<std::vector<ClientFile>> with_secret_clients(const std::filesystem::path& own_folder,
                                                    const std::vector<std::string>& own) {
    std::vector<ClientFile> files;
    std::map<std::string, std::string> first_with;  // maps each key to the first file that contains it
    const auto add = [&](const std::string& name, const std::filesystem::path& folder, bool is_secret) {
        auto& file = files.emplace_back(ClientFile{name, folder / file_of(name), is_secret});
        file.rights = read_client(file.path, is_secret).and_then([&](const Certificate& certificate) {
            file.key = certificate.public_key;
            return check_metadata(certificate).and_then([&] { return rights_of(certificate, name); });
        });
        if (!file.rights || first_with.emplace(file.key, file.path.string()).second) return;
        file.rights = failure(ErrorCode::malformed,
                              std::format("{} has the same key as {}", file.path.string(), first_with[file.key]),
                              "remove one of them");
    };
    for (const auto& name : own) add(name, own_folder, false);
    // `/run/secrets` may belong to another program and be unreadable. That must not lock clients out.
    if (std::error_code ignored; !std::filesystem::exists(secret_clients_folder, ignored)) return files;
    const auto secrets = ANEL_TRY(Folder::open(secret_clients_folder).and_then(key_names_in));
    for (const auto& name : secrets) add(name, secret_clients_folder, true);
    return files;
}

}  // namespace

Result<NewFile> new_key_file(const Folder& folder, const std::string& name, std::string_view text) {
    const mode_t mode = name.ends_with(ending) ? 0666 : 0600;
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = "key", .name = name, .mode = mode}));
    ANEL_TRY(file.append({as_bytes(text)}));
    return file;
}

Result<bool> write_key_file(const Folder& folder, const std::string& name, std::string_view text) {
    return ANEL_TRY(new_key_file(folder, name, text)).publish(name);
}

Result<std::string> read_key_file(const Folder& folder, const std::string& name) {
    constexpr std::size_t shared_keys_bytes_max = 64 * small_file_bytes_max;  // that file has the keys of all clients
    const auto file = ANEL_TRY(folder.open_file(name));
    return file.valid() ? file.read_small(shared_keys_bytes_max) : "";
}

Result<std::vector<std::string>> key_names_in(const Folder& folder) {
    auto names = ANEL_TRY(folder.names());
    std::erase_if(names, [](const std::string& file) { return file.starts_with('.') || !file.ends_with(ending); });
    for (auto& name : names) name.resize(name.size() - ending.size());
    std::sort(names.begin(), names.end());
    return names;
}

Result<Certificate> read_stored_certificate(const std::filesystem::path& file) {
    const auto opened = ANEL_TRY(File::open(file, O_RDONLY | O_NONBLOCK));
    return parse_key_file(ANEL_TRY(opened.read_small()), file);
}

Result<DataFolder> open_key_folders(const std::filesystem::path& data, Intent intent) {
    auto folders = ANEL_TRY(DataFolder::open(data, intent));
    if (folders.anel.valid()) return folders;
    return unusable(std::format("there is no ledger in {}", data.string()));
}

std::string damaged_key_hint(const Folders& folders, const std::string& name) {
    const auto path = folders.path / ledger_folder / name;
    if (name == server_secret)
        return std::format("run cp -p BACKUP/.anel/{} {}, where BACKUP is the newest backup that has it", name,
                           path.string());
    if (!name.starts_with(clients_folder)) return std::format("run rm {}, and restart the nodes", path.string());
    return std::format("correct the file, or run rm {} && anel key new {} {}, and give the client its new key",
                       path.string(), path.stem().string(), folders.path.string());
}

std::filesystem::path server_secret_path(const Folders& folders) {
    std::error_code ignored;
    return std::filesystem::exists(secret_ring_key, ignored) ? std::filesystem::path{secret_ring_key}
                                                             : folders.path / ledger_folder / server_secret;
}

Result<Certificate> server_certificate(const Folders& folders) {
    const auto path = server_secret_path(folders);
    // Generate a key pair only if there is no public key yet. Clients rely on the existing public key, so replacing it
    // would lock them all out.
    if (path != secret_ring_key && !ANEL_TRY(folders.anel.has(server_public)))
        ANEL_TRY(write_missing_pair(folders.anel, server_secret));
    auto pair = ANEL_TRY(read_stored_certificate(path));
    if (pair.secret_key.empty()) {
        return failure(ErrorCode::malformed, std::format("{} has no secret-key", path.string()));
    }
    ANEL_TRY(write_missing_key(folders.anel, server_public, text_of({.public_key = pair.public_key})));
    return pair;
}

Result<Certificate> status_certificate(const Folders& folders) {
    ANEL_TRY(write_missing_pair(folders.anel, status_key_file));
    return read_client(folders.path / ledger_folder / status_key_file, false);
}

std::optional<Certificate> read_status_certificate(const std::filesystem::path& data) {
    const auto anel = data / ledger_folder;
    if (!find_file(anel / clients_folder)) return std::nullopt;
    auto own = read_client(anel / status_key_file, false);
    const auto server = read_client(anel / server_public, false);
    if (!own || own->secret_key.empty() || !server) return std::nullopt;
    own->metadata["server"] = server->public_key;
    return std::move(*own);
}

Result<std::string> http_token(const std::filesystem::path& data, const HttpTokenFile& file) {
    if (std::error_code ignored; std::filesystem::exists(file.secret, ignored)) {
        const auto text = ANEL_TRY(read_small_file(file.secret));
        const auto token = text.substr(0, text.find('\n'));
        // The token must be valid in both a URL and a cookie.
        const auto fits = [](char letter) {
            return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '-' || letter == '_';
        };
        if (token.size() >= token_letters && std::ranges::all_of(token, fits)) return token;
        return failure(
            ErrorCode::bad_configuration,
            std::format("{} must have at least {} characters (letters, digits, - and _)", file.secret, token_letters),
            "openssl rand -hex 16 generates a suitable token");
    }
    const auto folders = ANEL_TRY(open_key_folders(data));
    ANEL_TRY(write_missing_key(folders.anel, file.name, new_token() + "\n"));
    auto text = ANEL_TRY(read_key_file(folders.anel, file.name));
    text.resize(std::min(text.find('\n'), text.size()));
    if (text.size() >= token_letters) return text;
    return failure(ErrorCode::malformed,
                   std::format("{} is too short", (folders.path / ledger_folder / file.name).string()),
                   damaged_key_hint(folders, file.name));
}

Result<bool> keys_are_needed(const Folders& folders) {
    if (!ANEL_TRY(open_clients(folders)).valid()) return false;
    // The ring's key pair is created with the first client key, so its presence shows that a client key once existed.
    return !ANEL_TRY(clients_with_keys(folders)).empty() || ANEL_TRY(folders.anel.has(server_secret)) ||
           ANEL_TRY(folders.anel.has(server_public));
}

Result<void> disable_auth(const Folders& folders) {
    remove_abandoned(ANEL_TRY(open_clients(folders)), "key");
    static_cast<void>(Marker{folders.anel, opened_marker}.put());  // a full disk must not keep the ring closed
    if (const auto removed = folders.anel.remove_empty_folder(clients_folder); !removed)
        return io_failure("remove .anel/clients to open the ring to everybody", removed.error().error_number);
    return folders.anel.sync();
}

Result<std::vector<std::string>> clients_with_keys(const Folders& folders) {
    return open_clients(folders).and_then(key_names_in);
}

Result<std::vector<ClientFile>> client_files(const Folders& folders) {
    return with_secret_clients(folders.path / ledger_folder / clients_folder, ANEL_TRY(clients_with_keys(folders)));
}

Result<std::vector<ClientFile>> secret_client_files() { return with_secret_clients({}, {}); }

Result<bool> add_key(const Folders& folders, const std::string& name, const Certificate& certificate) {
    const auto& anel = folders.anel;
    const auto write_into = [&](const std::string& folder_name) -> Result<bool> {
        const auto folder = ANEL_TRY(make_folder(folders, anel, folder_name));
        return write_key_file(folder, file_of(name), text_of(certificate));
    };
    if (ANEL_TRY(anel.has(clients_folder))) return write_into(clients_folder);
    // Authentication is enabled as soon as the clients folder exists. Write the first key into a temporary folder and
    // rename that folder, so that a crash cannot leave an empty folder that locks out all clients.
    const auto hidden = std::format(".{}.{:016x}", clients_folder, env().random());
    const auto written = write_into(hidden);
    if (written && anel.rename(hidden, clients_folder)) {
        ANEL_TRY(anel.sync());
        return true;
    }
    static_cast<void>(remove_tree(anel, hidden));
    return written ? write_into(clients_folder) : written;  // another process may have created the folder
}

Result<bool> revoke_key(const Folders& folders, const std::string& name) {
    const auto folder = ANEL_TRY(open_clients(folders));
    if (!ANEL_TRY(folder.remove(file_of(name)))) return false;
    ANEL_TRY(folder.sync());
    return true;
}

Result<void> copy_keys(const Folders& from, const Folders& to) {
    for (const auto* name : {server_secret, server_public, page_token_file.name}) {
        ANEL_TRY(copy_key(from.anel, to.anel, name));
    }
    const auto names = ANEL_TRY(clients_with_keys(from));
    const auto old = ANEL_TRY(open_clients(from));
    if (!old.valid())
        return ANEL_TRY(Marker(from.anel, opened_marker).exists()) ? Marker(to.anel, opened_marker).put()
                                                                   : Result<void>{};
    const auto fresh = ANEL_TRY(make_folder(to, to.anel, clients_folder));
    for (const auto& name : names) ANEL_TRY(copy_key(old, fresh, file_of(name)));
    return {};
}

}  // namespace anel
