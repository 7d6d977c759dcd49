// `anel key`: creates, lists and revokes client keys.
#include "programs/anel/key/key.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstdio>
#include <format>
#include <memory>
#include <optional>
#include <print>
#include <set>
#include <thread>
#include <utility>

#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/concat.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/reader_names.hpp"

namespace anel::command {
namespace {

struct KeyOptions {
    std::string action;
    std::string name;
    std::string data;  ///< empty if not specified
    std::string ids;
    std::string rights;
    std::optional<std::uint64_t> rate;
    std::string out;
    bool open = false;
    bool json = false;
};

auto refusal(std::string cause, Hint hint = {}) {
    return failure(ErrorCode::bad_configuration, std::move(cause), std::move(hint));
}

/// Client names are restricted because they are also used as file names.
Result<void> check_client_name(const std::string& name) {
    if (is_client_name(name)) return {};
    return refusal(std::format("'{}' is not a valid client name", name),
                   "use 1 to 40 letters, digits, '.', '_' and '-'");
}

/// Generates a new client's certificate, including its secret key.
Result<Certificate> make_certificate(const KeyOptions& options) {
    ANEL_TRY(check_client_name(options.name));
    if ((options.ids + options.rights).find_first_of("\"\r\n") != std::string::npos)
        return refusal("--ids and --rights must not contain quotes or line breaks");
    auto pair = ANEL_TRY(new_key_pair());
    Certificate made{pair.public_key, pair.secret, {}};
    made.metadata["ids"] = options.ids.empty() ? std::format("{0}, {0}/*", options.name) : options.ids;
    if (!options.rights.empty()) made.metadata["rights"] = options.rights;
    if (options.rate) made.metadata["rate"] = std::to_string(*options.rate);
    const auto rights = rights_of(made, options.name);
    if (!rights) return refusal("--" + rights.error().message());
    return made;
}

/// Writes the client's key file durably. Once authentication is enabled, the client cannot connect without it.
/// Returns the file's folder.
Result<Folder> write_for_client(const std::string& path, const Certificate& certificate) {
    const std::filesystem::path file{path};
    if (file.has_parent_path()) ANEL_TRY(add_target_folder(file.parent_path()));
    const auto name = file.filename().string();
    const auto folder = Folder::open_parent_of(file);
    const auto made = folder.and_then([&](const Folder& parent) {
        return create_file(parent, name, {.kind = name, .mode = 0600}, {as_bytes(text_of(certificate))});
    });
    if (made.value_or(false)) return folder;
    const auto why = made ? io_failure("create " + path, EEXIST).error().message() : made.error().message();
    return refusal(why + "; specify another file with --out, or print the key with --out -");
}

/// Returns the shared keys if the folder belongs to a replicated ring.
Result<std::optional<KeySet>> ring_keys_of(const DataFolder& folders) {
    if (auto shared = ANEL_TRY(read_shared_keys(folders))) return std::move(shared->set);
    if (!folders.is_replicated()) return std::nullopt;
    return refusal(std::format("{} belongs to a ring on several machines, but has not received its keys yet",
                               folders.path.string()),
                   "start its node");
}

/// Prints which nodes have applied the key change.
void print_holders(std::FILE* to, const SharedKeys& keys) {
    std::set<std::uint64_t> nodes;
    for (const auto& [index, holder] : keys.nodes) {
        nodes.insert(holder.node);
        if (!holder.warning.empty()) print_error("warning: {}\n", warning_of(holder));
    }
    std::print(
        to,
        "Done on all machines: nodes {} have the change, and any other node will apply it before serving clients.\n",
        join(nodes, ", "));
}

auto name_is_taken(const std::string& name) {
    return refusal(std::format("{} already has a key", name),
                   std::format("choose another name, or revoke that key with anel key remove {}", name));
}

/// Adds a key to the current set `ring`, and returns the updated keys.
Result<SharedKeys> add_key_to_ring(const Folders& folders, const KeySet& ring, const std::string& name,
                                   const Certificate& certificate) {
    if (!ring.key_of(name).empty()) return name_is_taken(name);
    const auto& server = certificate.metadata.at("server");
    KeySet change;
    change.entries[certificate.public_key] = entry_of(name, server, ANEL_TRY(rights_of(certificate, name)));
    const auto closing = ANEL_TRY(new_key_pair());
    change.entries[closing.public_key] = {std::string{closing_entry}, server};
    auto keys = ANEL_TRY(change_ring_keys(folders, change));
    if (keys.set.entries.contains(certificate.public_key)) return keys;
    if (!keys.set.key_of(name).empty()) return name_is_taken(name);
    return refusal(keys.set.is_closed() && keys.set.server() != server
                       ? "another machine created the ring's first key in the meantime; run the command again"
                       : "the ring did not accept the key; see the local node's log for details");
}

Result<std::string> server_key_of(const Folders& folders, const std::optional<KeySet>& ring) {
    if (ring && ring->is_closed()) return ring->server();
    auto server = server_certificate(folders);
    if (server) return server->public_key;
    if (ring) server.error().hint = "run the command on a machine that has the ring's secret key";
    return forward_error(server);
}

/// Tells the operator if the new key shares its idempotency keys with others, which may be a mistake.
void print_same_sender(std::FILE* to, const std::vector<ClientFile>& others, const ClientRights& rights) {
    std::vector<std::string> names;
    for (const auto& other : others) {
        if (other.rights && other.rights->push && other.rights->ids.front() == rights.ids.front())
            names.push_back(other.name);
    }
    if (names.empty() || !rights.push) return;
    std::print(to,
               "This key joins the sender of {}: they have the same first id, {}, and share their idempotency keys.\n",
               join(names, ", "), rights.ids.front());
}

Result<int> make_key(const KeyOptions& options) {
    auto certificate = ANEL_TRY(make_certificate(options));
    const Certificate public_part{certificate.public_key, {}, certificate.metadata};
    auto folders = ANEL_TRY(DataFolder::open(options.data, Intent::add_key));
    folders.anel = ANEL_TRY(make_folder(folders, folders.data, ledger_folder));
    auto ring = ANEL_TRY(ring_keys_of(folders));
    if (ring) ring = ANEL_TRY(with_waiting_changes(folders, *ring));
    certificate.metadata["server"] = ANEL_TRY(server_key_of(folders, ring));
    const auto others = ANEL_TRY(client_files(folders));
    const bool is_first = ring ? !ring->is_closed() : others.empty();

    const auto path = options.out.empty() ? options.name + ".key_secret" : options.out;
    const bool prints = path == "-";
    const auto out = prints ? Folder{} : ANEL_TRY(write_for_client(path, certificate));
    const auto into_folder = [&](bool is_new) -> Result<SharedKeys> {
        if (!is_new) return name_is_taken(options.name);
        return SharedKeys{};
    };
    const auto added = ring ? add_key_to_ring(folders, *ring, options.name, certificate)
                            : add_key(folders, options.name, public_part).and_then(into_folder);
    if (!added && added.error().code != ErrorCode::unreachable) {
        if (!prints) out.try_remove(std::filesystem::path{path}.filename());
        return std::unexpected{added.error()};
    }
    if (prints) std::print("{}", text_of(certificate));
    else std::print("{}: give this file to the client, which passes it with --key or ANEL_KEY\n", path);
    if (!added) return std::unexpected{added.error()};
    std::FILE* to = prints ? stderr : stdout;
    if (is_first) std::print(to, "This is the first key: the ring now accepts only clients with a key.\n");
    print_same_sender(to, others, ANEL_TRY(rights_of(certificate, options.name)));
    if (ring) print_holders(to, *added);
    if (!folders.has_ledger()) {
        std::print(to,
                   "There is no ledger in {} yet. The key will apply to the ring that starts there, unless it is a "
                   "replicated ring that has used keys before.\n",
                   options.data);
    }
    return exit_success;
}

Result<int> list_keys(const Folders& folders, const KeyOptions& options) {
    const auto files = ANEL_TRY(client_files(folders));
    int exit_code = exit_success;
    auto list = nlohmann::json::array();
    constexpr std::string_view row = "{:<{}}  {:<9}  {:>10}  {}\n";
    std::size_t width = 4;
    for (const auto& file : files) width = std::max(width, file.name.size());
    for (const auto& file : files) {
        const auto& name = file.name;
        if (!file.rights) {
            exit_code = fail("key", std::format("{} is not authorized: {}", name, file.rights.error().message()),
                             exit_incomplete);
            continue;
        }
        const auto& [ids, push, read, rate] = *file.rights;
        if (!options.json) {
            if (list.empty()) std::print(row, "NAME", width, "RIGHTS", "BYTES/S", "IDS");
            std::print(row, name, width,
                       !push  ? "read"
                       : read ? "push,read"
                              : "push",
                       rate == 0 ? "no limit" : std::to_string(rate), join(ids, ", "));
        }
        list.push_back({{"name", name}, {"ids", ids}, {"push", push}, {"read", read}, {"rate", rate}});
    }
    if (const auto waiting = key_changes(folders); waiting && !waiting->empty()) {
        exit_code = fail("key", std::format("{} not yet applied to the ring", plural(waiting->size(), "change")),
                         exit_incomplete);
    }
    if (options.json) print_json({{"keys", list}});
    else if (files.empty())
        std::print("{}\n",
                   keys_are_needed(folders).value_or(true)
                       ? no_client_keys_warning
                       : "no client has a key: the ring is open to every user of this machine who may read its output");
    return exit_code;
}

auto last_key_error(const std::string& name) {
    return refusal(
        std::format(
            "{} has the last key, and removing it opens the ring to every user of this machine who may read its output",
            name),
        "create another key first, or pass --open");
}

auto has_no_key(const std::string& name) { return refusal(std::format("{} has no key; see anel key list", name)); }

/// @param ring  the keys without pending changes, so that the user can retry a removal that is still queued
Result<int> remove_from_ring(const Folders& folders, const KeySet& ring, const KeyOptions& options) {
    auto left = ANEL_TRY(with_waiting_changes(folders, ring));
    KeySet change{.removed = {ring.key_of(options.name), left.key_of(options.name)}};
    change.removed.erase("");
    if (change.removed.empty() || options.name == closing_entry) return has_no_key(options.name);
    left.merge(change);
    const auto closing = left.key_of(closing_entry);
    if (left.entries.size() == left.entries.count(closing) && ANEL_TRY(secret_client_files()).empty()) {
        if (!options.open) return last_key_error(options.name);
        if (!closing.empty()) change.removed.insert(closing);
    }
    const auto keys = ANEL_TRY(change_ring_keys(folders, change));
    print_holders(stdout, keys);
    return exit_success;
}

/// Warns about the named readers that only the removed key could use. `before` still includes that key.
void warn_of_orphaned_readers(const Folders& folders, const std::vector<ClientFile>& before,
                              const std::string& removed) {
    if (!keys_are_needed(folders).value_or(true)) return;  // in an open ring, anyone can use any reader
    const auto readers = list_readers(folders);
    if (!readers) return print_error("warning: cannot check the named readers: {}\n", readers.error().message());
    for (const auto& reader : *readers) {
        std::set<std::string> users;
        if (reader.key == removed) users.insert(removed);
        for (const auto& file : before) {
            if (!file.rights || !file.rights->read) continue;
            if (NameUser{.key = file.name, .ids = file.rights->ids}.may_use_readers_of(reader.key))
                users.insert(file.name);
        }
        if (users != std::set{removed}) continue;
        print_error(
            "warning: the reader {0} no longer has a key, but still blocks retention after sequence {1}: delete "
            "it (anel reader remove {0}), or give it a new key (anel key new NAME --ids {2})\n",
            reader.name, reader.committed_to.value, reader.key);
    }
}

Result<int> remove_key(const DataFolder& folders, const KeyOptions& options) {
    const auto all = ANEL_TRY(client_files(folders));
    // Skip name validation for an existing key, so that a manually added file with an invalid name can still be
    // revoked.
    if (std::ranges::count(all, options.name, &ClientFile::name) == 0) ANEL_TRY(check_client_name(options.name));
    for (const auto& file : all) {
        if (!file.is_secret || file.name != options.name || !file.rights) continue;
        return refusal(std::format("{} is a secret mounted from outside the data folder; empty its source file instead",
                                   file.path.string()));
    }
    if (const auto ring = ANEL_TRY(ring_keys_of(folders))) {
        const int exit_code = ANEL_TRY(remove_from_ring(folders, *ring, options));
        warn_of_orphaned_readers(folders, all, options.name);
        return exit_code;
    }
    const bool is_last = all.size() == 1 && all.front().name == options.name && !all.front().is_secret;
    if (is_last && !options.open) return last_key_error(options.name);
    const bool removed = ANEL_TRY(revoke_key(folders, options.name));
    if (!removed) return has_no_key(options.name);
    if (is_last) ANEL_TRY(disable_auth(folders));
    warn_of_orphaned_readers(folders, all, options.name);
    const auto gone = std::ranges::find(all, options.name, &ClientFile::name);
    const auto left = ANEL_TRY(client_files(folders));
    for (const auto& file : left) {
        if (!file.rights || gone == all.end() || file.key != gone->key) continue;
        return fail("key",
                    std::format("{} is still authorized, because {} has the same key; remove that file too",
                                options.name, file.path.string()),
                    exit_incomplete);
    }
    return exit_success;
}

/// @return the exit code
Result<int> do_action(KeyOptions options) {
    // `list` has no NAME argument, so its first argument is the data folder.
    if (options.action == "list" && options.data.empty()) std::swap(options.name, options.data);
    if ((options.action == "list") != options.name.empty()) {
        return refusal("new and remove require a client NAME; list does not accept one");
    }
    if (options.json && options.action != "list") return refusal("--json applies only to anel key list");
    if (options.data.empty()) {
        options.data = options.action == "list" ? default_data_folder() : ANEL_TRY(folder_to_change("key", {}));
        // A key created in the wrong folder would leave the ring open while the user believes that it is protected.
        if (options.data == ".") ANEL_TRY(check_is_of_ring(options.data));
    }
    if (options.action == "new") return make_key(options);
    if (options.action == "remove")
        return remove_key(ANEL_TRY(open_key_folders(options.data, Intent::configure)), options);
    print_notice("key", options.data);
    return list_keys(ANEL_TRY(open_key_folders(options.data)), options);
}

int run(const KeyOptions& options) {
    const auto exit_code = do_action(options);
    return exit_code ? *exit_code : fail("key", exit_code.error());
}

}  // namespace

std::vector<std::string> clients_in(const std::filesystem::path& data) {
    return open_key_folders(data).and_then(clients_with_keys).value_or(std::vector<std::string>{});
}

void print_restored_keys(const std::filesystem::path& data) {
    const auto folders = open_key_folders(data);
    if (!folders || !keys_are_needed(*folders).value_or(true)) return;
    std::print(
        "Keys were restored from the backup. Repeat any anel key new or anel key remove that you ran after it was "
        "taken:\n");
    if (const auto listed = list_keys(*folders, {}); !listed) fail("key", listed.error());
}

Command key_command() {
    auto options = std::make_shared<KeyOptions>();
    Command command{"key", "Create, list and revoke client keys", [options] { return run(*options); }};
    auto& action = command.add("action", &options->action, "The action to perform");
    action.required = true;
    action.one_of = {"new", "list", "remove"};
    command.add("name", &options->name, "For new and remove: the client's name (letters, digits, '.', '_' and '-')",
                "NAME");
    add_folder_argument(command, options->data);
    command.add("--ids", &options->ids,
                "For new: comma-separated client ids to allow; an id may end in /* (default: NAME, NAME/*)", "LIST");
    command.add("--rights", &options->rights,
                "For new: push to send messages, read to read them, or push,read (the default)", "LIST");
    command.add("--rate", in_bytes(&options->rate, rate_min, std::uint64_t{1} << 40U),
                "For new: rate limit in bytes per second per node (default: no limit)", "BYTES");
    command.add("--out", &options->out,
                "For new: key file to write, or - for standard output (default: NAME.key_secret)", "FILE");
    command.add("--open", &options->open,
                "For remove: allow removing the last key, which opens the ring to every user of this machine who may "
                "read its output");
    command.add("--json", &options->json, "For list: print JSON");
    command.footer =
        "Once a key exists, the nodes accept only clients with a key. No restart is needed.\n"
        "`new` writes NAME.key_secret to the current folder; that file is all the client needs.\n"
        "On several machines, run it on any machine with a running node. It waits until all nodes have the change.\n"
        "Exit codes: 0 success, 1 the change has not reached all nodes yet, a file cannot be read or written, or\n"
        "another file still contains the removed key, 2 usage error (nothing was changed).\n\n"
        "Example:\n"
        "  anel key new alice shared_data\n"
        "  anel send --key alice.key_secret \"hello, ring\"";
    return command;
}

namespace {

// Changes the keys of a replicated ring. `anel key` does this through the local node, which is connected to the NATS
// servers.

/// The timeout allows for a NATS leader election, which can take 19 s.
constexpr std::chrono::seconds servers_timeout{25};
constexpr std::chrono::seconds key_wait_warning_delay{3};
constexpr std::chrono::milliseconds key_poll_interval{20};

/// Polls `awaited`, which describes what we are still waiting for, until it returns an empty string or the timeout
/// expires. Returns the last description, and prints it once if the wait is long.
template <class Awaited>
Result<std::string> wait_for_keys(std::chrono::seconds timeout, Awaited awaited) {
    const auto begun = std::chrono::steady_clock::now();
    for (bool has_warned = false;; std::this_thread::sleep_for(key_poll_interval)) {
        auto what = ANEL_TRY(awaited());
        const auto waited = std::chrono::steady_clock::now() - begun;
        if (what.empty() || waited > timeout) return what;
        if (waited > key_wait_warning_delay && !std::exchange(has_warned, true))
            print_error("anel key: waiting for {}\n", what);
    }
}

Result<void> wait_until_propagated(const Folders& folders, const std::string& name) {
    const auto folder = folders.path.string();
    if (!RegisterFiles::has_node(folders.path)) {
        return failure(ErrorCode::unreachable,
                       std::format("no node is running on {}. The change will be published when the node starts. To "
                                   "apply it sooner, run the command on a machine with a running node",
                                   folder));
    }
    const auto left = ANEL_TRY(wait_for_keys(servers_timeout, [&] {
        return key_changes(folders).transform(
            [&](const auto& changes) { return std::string{changes.contains(name) ? "the servers" : ""}; });
    }));
    if (left.empty()) return {};
    return failure(ErrorCode::unreachable,
                   std::format("the node on {} has not reached the servers, and will publish the change once it "
                               "connects. If only this machine is disconnected, run the command on another machine",
                               folder));
}

Result<SharedKeys> wait_for_all_nodes(const Folders& folders) {
    const auto read = [&] {
        return read_shared_keys(folders).transform([](auto got) { return got.value_or(SharedKeys{}); });
    };
    auto keys = ANEL_TRY(read());
    const auto version = keys.version;
    std::set<std::uint64_t> behind;
    const auto refresh = [&]() -> Result<std::string> {
        keys = ANEL_TRY(read());
        behind.clear();
        for (const auto& [index, holder] : keys.nodes) {
            if (holder.version < version) behind.insert(holder.node);
        }
        if (behind.empty()) return "";
        return std::format("node {}; a node that is down or disconnected stops serving clients after {} s",
                           join(behind, ", "), key_lease.count());
    };
    if (ANEL_TRY(wait_for_keys(key_lease + servers_timeout, refresh)).empty()) return keys;
    return failure(ErrorCode::unreachable,
                   std::format("the servers have the change, but node {} has not confirmed it", join(behind, ", ")),
                   "see anel status");
}

}  // namespace

Result<KeySet> with_waiting_changes(const Folders& folders, KeySet set) {
    const auto changes = ANEL_TRY(key_changes(folders));
    for (const auto& [name, change] : changes) set.merge(change);
    return set;
}

Result<SharedKeys> change_ring_keys(const Folders& folders, const KeySet& change) {
    const auto name = add_key_change(folders, change);
    if (!name) {
        return failure(name.error().code,
                       std::format("{} cannot store the change ({})", folders.path.string(), name.error().message()),
                       "run the command on another machine");
    }
    return wait_until_propagated(folders, *name)
        .and_then([&] { return wait_for_all_nodes(folders); })
        .transform_error(
            [](const Error& error) { return Error{ErrorCode::unreachable, "not done yet: " + error.message()}; });
}

}  // namespace anel::command
