// The credentials stored with the ledger: the ring's key pair, the public keys of authorized clients, the status key,
// and the status page tokens. docs/internals/disk-format.md lists the files.
//
// All functions can fail with `io_failed`. Those that may create or remove a file can also fail with `disk_full` or
// `sync_failed`.
#pragma once

#include <filesystem>

#include "common/files/io/durable_file.hpp"
#include "common/protocol/certificate.hpp"
#include "ring/ledger/data_folder.hpp"

namespace anel {

/// The ring's key pair, in `.anel`.
inline constexpr const char* server_secret = "server.key_secret";
/// A Compose or Kubernetes secret that overrides the ring's key pair.
inline constexpr const char* secret_ring_key = "/run/secrets/anel_ring/server.key_secret";
/// Where a token for a node's HTTP port is stored.
struct HttpTokenFile {
    const char* name;    ///< in `.anel`
    const char* secret;  ///< a mounted secret that overrides it
};
/// The token for the status page and metrics.
inline constexpr HttpTokenFile page_token_file{"page.token", "/run/secrets/anel_http/token"};
/// The token that also opens the search view, and thus all messages. Backups do not contain it.
inline constexpr HttpTokenFile search_token_file{"search.token", "/run/secrets/anel_http/search_token"};
/// The ring's public key, in `.anel`.
inline constexpr const char* server_public = "server.key";
/// A key pair in `.anel` that permits only status requests. Anyone who can read the folder can use it.
inline constexpr const char* status_key_file = "status.key";
/// The folder in `.anel` that contains a NAME.key file for each authorized client.
inline constexpr const char* clients_folder = "clients";
/// A marker in `.anel` that tells a `clients` folder that was removed on purpose from a lost one.
inline constexpr const char* opened_marker = "opened";
/// Additional client keys, mounted as Compose or Kubernetes secrets.
inline constexpr const char* secret_clients_folder = "/run/secrets/anel_clients";
inline constexpr const char* no_client_keys_warning =
    "no client has a key, so all clients are rejected: create a key with anel key new, or remove the folder "
    ".anel/clients to allow all local clients";

/// Opens a data folder and its `.anel`. Fails with `folder_unusable` if `.anel` is missing.
/// Also fails like DataFolder::open().
Result<DataFolder> open_key_folders(const std::filesystem::path& data, Intent intent = Intent::read);

/// Like read_certificate(), for a file in the data folder or a mounted secret. Never blocks on a pipe.
/// Also fails with `malformed`.
Result<Certificate> read_stored_certificate(const std::filesystem::path& file);

/// Creates a file durably. Other users can read it only if its name ends in ".key". Returns false if it already exists.
Result<bool> write_key_file(const Folder& folder, const std::string& name, std::string_view text);
/// Like write_key_file(), but leaves it to the caller to give the file its final name.
Result<NewFile> new_key_file(const Folder& folder, const std::string& name, std::string_view text);
/// Returns an empty string if the file does not exist.
Result<std::string> read_key_file(const Folder& folder, const std::string& name);

/// Returns the sorted names of a folder's `.key` files, without the extension.
Result<std::vector<std::string>> key_names_in(const Folder& folder);

/// Returns the hint for a damaged key file. A backup is suggested only for the ring's own key, which admits nobody. A
/// backup's copy of a client's key may have been revoked, or may grant rights that were taken away.
/// @param name  the path relative to `.anel`
[[nodiscard]] std::string damaged_key_hint(const Folders& folders, const std::string& name);

/// Returns the local path of the ring's key pair, whether or not the file exists.
[[nodiscard]] std::filesystem::path server_secret_path(const Folders& folders);
/// Returns the key pair that all nodes of a ring present to clients. If there is none yet, it is created. If
/// several processes create one concurrently, all get the same pair.
/// Also fails with `malformed` if the file is invalid or has no secret key, or like new_key_pair().
Result<Certificate> server_certificate(const Folders& folders);

/// Returns the status key pair, and creates it on first use.
/// Also fails with `malformed` if the file is invalid, or like new_key_pair().
Result<Certificate> status_certificate(const Folders& folders);
/// Reads the status key for use by a client, with the ring's public key as `server`. Returns nullopt if there is no
/// ledger, the ring has no keys, or no node has run since the first key was created.
[[nodiscard]] std::optional<Certificate> read_status_certificate(const std::filesystem::path& data);

/// Reads a token, and creates it on first use.
/// Also fails like open_key_folders(). If the token is unusable, it fails with `bad_configuration` for a mounted
/// secret, and with `malformed` for a file in the data folder.
Result<std::string> http_token(const std::filesystem::path& data, const HttpTokenFile& file);

/// Whether clients need a key. This is true as long as `.anel/clients` exists, even if it is empty, because deleting
/// the last key file must not open the ring to everyone.
Result<bool> keys_are_needed(const Folders& folders);
/// Disables authentication by removing `.anel/clients`, which must be empty.
Result<void> disable_auth(const Folders& folders);
/// Returns the sorted names of the clients in `.anel/clients`.
Result<std::vector<std::string>> clients_with_keys(const Folders& folders);
struct ClientFile {
    std::string name;  ///< the client's name
    std::filesystem::path path;
    bool is_secret;                 ///< the file is in `secret_clients_folder`, which Anel cannot modify
    std::string key{};              ///< the public key; empty if the file is unreadable
    Result<ClientRights> rights{};  ///< an error (`malformed` or `io_failed`) means that the file grants no access
};
/// Reads the client key files, followed by the mounted secrets. If several contain the same key, only the first is
/// used.
Result<std::vector<ClientFile>> client_files(const Folders& folders);
/// Reads only the mounted secrets.
Result<std::vector<ClientFile>> secret_client_files();
/// Returns false if a client with this name already exists.
/// Also fails like make_folder().
Result<bool> add_key(const Folders& folders, const std::string& name, const Certificate& certificate);
/// Returns false if there is no client with this name.
Result<bool> revoke_key(const Folders& folders, const std::string& name);

/// Copies all keys into another `.anel` that has no keys yet.
/// Also fails like make_folder().
Result<void> copy_keys(const Folders& from, const Folders& to);

}  // namespace anel
