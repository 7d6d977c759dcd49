// The keys that are stored with the ledger: the nodes' key pair, the public key of each client that they let in, the
// key for the status, and the token of the status page. docs/reference/DISK.md lists the files.
#pragma once

#include <filesystem>

#include "common/certificate.hpp"
#include "ring/os/durable_file.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// In `.anel`. The key pair of the nodes.
inline constexpr const char* server_secret = "server.key_secret";
/// A secret of Compose or Kubernetes with that pair. If it is there, it is used instead.
inline constexpr const char* secret_ring_key = "/run/secrets/anel_ring/server.key_secret";
/// A secret with the token of the status page and the metrics. If it is there, it is used instead of the folder's own.
inline constexpr const char* secret_page_token = "/run/secrets/anel_http/token";
/// In `.anel`. The public half of that pair.
inline constexpr const char* server_public = "server.key";
/// In `.anel`. A key pair that may ask for the status and nothing else. Whoever reads the folder may use it.
inline constexpr const char* status_key_file = "status.key";
/// In `.anel`. Each client that may connect has a file NAME.key there.
inline constexpr const char* clients_folder = "clients";
/// More such files may be here, as secrets of Compose or Kubernetes.
inline constexpr const char* secret_clients_folder = "/run/secrets/anel_clients";
inline constexpr const char* nobody_has_a_key =
    "no client has a key, and none is served: make one with anel key new, or remove the folder .anel/clients to serve "
    "everybody";

/// Opens a data folder and its `.anel`. `folder_unusable`: it has none.
[[nodiscard]] Result<Folders> open_key_folders(const std::filesystem::path& data);

/// As read_certificate(), for a file in the data folder or among the secrets. It waits for no pipe.
[[nodiscard]] Result<Certificate> read_stored_certificate(const std::filesystem::path& file);

/// Makes a durable file. Others may read it only if its name ends in ".key".
/// False: the name is taken.
[[nodiscard]] Result<bool> write_key_file(FileSystem& files, int folder, const std::string& name,
                                          std::string_view text);
/// The same, up to the step that gives it its name.
[[nodiscard]] Result<NewFile> new_key_file(FileSystem& files, int folder, const std::string& name,
                                           std::string_view text);
/// Empty: there is no such file.
[[nodiscard]] Result<std::string> read_key_file(FileSystem& files, int folder, const std::string& name);
/// An invalid descriptor: there is no such folder. @param what  names it in an error
[[nodiscard]] Result<Descriptor> open_if_there(int parent, const char* folder, const std::string& what);
/// The NAME of each file NAME.key in a folder, in order.
[[nodiscard]] Result<std::vector<std::string>> key_names_in(int parent, const char* path, const std::string& what);

/// Where this machine has the key pair of the nodes, or would have it.
[[nodiscard]] std::filesystem::path server_secret_path(const Folders& folders);
/// The key pair that all nodes of a ring show to clients. If there is none yet, `fresh` is stored. If several
/// processes make one at once, all get the same pair.
[[nodiscard]] Result<Certificate> server_certificate(FileSystem& files, const Folders& folders,
                                                     const Certificate& fresh);

/// The key pair for the status. If there is none yet, `fresh` is stored.
[[nodiscard]] Result<Certificate> status_certificate(FileSystem& files, const Folders& folders,
                                                     const Certificate& fresh);
/// The same for a program that asks, with the public key of the nodes as `server`. None: the folder has no ledger, its
/// ring has no keys, or no node has run since the first one.
[[nodiscard]] std::optional<Certificate> read_status_certificate(const std::filesystem::path& data);

/// The token that the status pages require from browsers on other machines. It is made if the folder has none yet.
[[nodiscard]] Result<std::string> page_token(FileSystem& files, const std::filesystem::path& data);

/// Whether clients need a key. They do from the first key on, for as long as `.anel/clients` exists, even if it is
/// empty again: deleting the file of the last client must not let everybody in.
[[nodiscard]] Result<bool> keys_are_needed(const Folders& folders);
/// Removes `.anel/clients`, which must be empty, so that the ring serves everybody.
[[nodiscard]] Result<void> disable_auth(FileSystem& files, const Folders& folders);
/// The names of the clients in `.anel/clients`, in order.
[[nodiscard]] Result<std::vector<std::string>> clients_with_keys(const Folders& folders);
struct ClientFile {
    std::string name;  ///< of its client
    std::filesystem::path path;
    bool is_secret;                 ///< it is in `secret_clients_folder`, where Anel can neither make nor remove it
    std::string key{};              ///< its public half; empty: the file cannot be read
    Result<ClientRights> rights{};  ///< `malformed`, `io_failed`: the file lets nobody in
};
/// Reads the files of these clients, and then those among the secrets. Of several with one key, only the first is used.
[[nodiscard]] Result<std::vector<ClientFile>> client_files(const Folders& folders);
/// Only those among the secrets.
[[nodiscard]] Result<std::vector<ClientFile>> secret_client_files();
/// False: a client with this name is already let in.
[[nodiscard]] Result<bool> add_key(FileSystem& files, const Folders& folders, const std::string& name,
                                   const Certificate& certificate);
/// False: there is no client with this name.
[[nodiscard]] Result<bool> revoke_key(FileSystem& files, const Folders& folders, const std::string& name);

/// Copies all keys into another `.anel`, which has none.
[[nodiscard]] Result<void> copy_keys(FileSystem& files, const Folders& from, const Folders& to);

}  // namespace anel
