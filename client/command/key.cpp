// `anel key`: creates, lists and revokes the keys of clients.
#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "client/command/commands.hpp"
#include "client/command/print_json.hpp"
#include "common/try.hpp"
#include "ring/core/sessions.hpp"
#include "ring/keys/key_files.hpp"
#include "ring/keys/key_pair.hpp"

namespace anel::command {
namespace {

struct KeyOptions {
    std::string action;
    std::string name;
    std::string data;  ///< empty: none was named
    std::string ids;
    std::string rights;
    std::string rate;
    bool open = false;
    bool json = false;
};

auto refusal(std::string text) { return failure(ErrorCode::bad_configuration, std::move(text)); }

/// The certificate of a new client, with both halves.
Result<Certificate> make_certificate(const KeyOptions& options) {
    if (!is_client_name(options.name)) {
        return refusal(fmt::format("'{}' is not a valid client name: use 1 to 40 letters, digits, '.', '_' and '-'",
                                   options.name));
    }
    if ((options.ids + options.rights).find_first_of("\"\r\n") != std::string::npos)
        return refusal("--ids and --rights must not contain quotes or line ends");
    auto pair = ANEL_TRY(new_key_pair());
    Certificate made{pair.shown, pair.secret, {}};
    made.metadata["ids"] = options.ids.empty() ? fmt::format("{0}, {0}/*", options.name) : options.ids;
    if (!options.rights.empty()) made.metadata["rights"] = options.rights;
    if (!options.rate.empty()) made.metadata["rate"] = options.rate;
    const auto rights = rights_of(made, options.name);
    if (!rights) return refusal("--" + rights.error().text);
    return made;
}

/// Makes the file that the client needs: its key pair, and the public key of the nodes.
Result<void> write_for_client(FileSystem& files, const std::string& path, Certificate certificate,
                              const Certificate& server) {
    certificate.metadata["server"] = server.public_key;
    const Descriptor file{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600)};
    if (!file.valid()) {
        return refusal(fmt::format("cannot make {} in the current folder: {}", path, std::strerror(errno)));
    }
    return write_all(files, file.get(), {as_bytes(text_of(certificate))}, 0, "key.client", path);
}

Result<int> make_key(FileSystem& files, const KeyOptions& options) {
    const auto certificate = ANEL_TRY(make_certificate(options));
    auto folders = ANEL_TRY(open_data_folder(options.data, std::nullopt));
    folders.anel = ANEL_TRY(make_key_folder(files, folders, folders.data.get(), ledger_folder));
    const auto fresh = ANEL_TRY(new_key_pair());
    const auto server = ANEL_TRY(server_certificate(files, folders, {fresh.shown, fresh.secret, {}}));
    const auto others = ANEL_TRY(client_files(folders));

    const auto path = options.name + ".key_secret";
    ANEL_TRY(write_for_client(files, path, certificate, server));
    const auto added = let_in(files, folders, options.name, {certificate.public_key, {}, certificate.metadata});
    if (!added.value_or(false)) ::unlink(path.c_str());
    if (!ANEL_TRY(added)) {
        return refusal(fmt::format(
            "{0} has a key already: choose another name, or revoke that key with anel key remove {0}", options.name));
    }
    fmt::print("{}: give this file to the client, which passes it with --key or ANEL_KEY\n", path);
    const auto rights = ANEL_TRY(rights_of(certificate, options.name));
    for (const auto& id : rights.ids) {
        if (!rights.push || !id.ends_with('*') || !family_of(id).empty()) continue;
        fmt::print(stderr, "warning: the ids '{}' can take all sessions of the ring; ids such as '{}/*' cannot\n", id,
                   options.name);
    }
    if (others.empty()) fmt::print("This is the first key: from now on the ring serves only clients with a key.\n");
    if (!is_named(folders.anel.get(), "ledger").value_or(true)) {
        fmt::print("There is no ledger in {} yet. The key will apply to the ring that starts there.\n", options.data);
    }
    return exit_success;
}

Result<int> list_keys(const Folders& folders, const KeyOptions& options) {
    const auto files = ANEL_TRY(client_files(folders));
    int exit_code = exit_success;
    auto list = nlohmann::json::array();
    for (const auto& file : files) {
        const auto& name = file.name;
        if (!file.rights) {
            exit_code =
                fail("key", fmt::format("{} is not let in: {}", name, file.rights.error().text), exit_incomplete);
            continue;
        }
        const auto& [ids, push, read, rate] = *file.rights;
        const auto* may = !push ? "read" : read ? "push, read" : "push";
        const auto limit = rate == 0 ? "" : fmt::format("; {} bytes per second at each node", rate);
        if (!options.json) fmt::print("{}: may {} as {}{}\n", name, may, fmt::join(ids, ", "), limit);
        list.push_back({{"name", name}, {"ids", ids}, {"push", push}, {"read", read}});
        if (rate != 0) list.back()["rate"] = rate;
    }
    if (options.json) print_json(list);
    else if (files.empty())
        fmt::print("{}\n", keys_are_needed(folders).value_or(true) ? nobody_has_a_key
                                                                   : "no client has a key: the ring serves everybody");
    return exit_code;
}

Result<int> remove_key(FileSystem& files, const Folders& folders, const KeyOptions& options) {
    const auto all = ANEL_TRY(client_files(folders));
    for (const auto& file : all) {
        if (!file.is_secret || file.name != options.name || !file.rights) continue;
        return refusal(fmt::format("{} is a secret: empty the file that it is made from", file.path.string()));
    }
    const bool is_last = all.size() == 1 && all.front().name == options.name && !all.front().is_secret;
    if (is_last && !options.open) {
        return refusal(
            fmt::format("{} has the last key, and without any the ring serves everybody: make another one "
                        "first, or pass --open",
                        options.name));
    }
    const bool removed = ANEL_TRY(shut_out(files, folders, options.name));
    if (!removed)
        return refusal(fmt::format("{} has no key; anel key list lists the clients that have one", options.name));
    if (is_last) ANEL_TRY(let_everybody_in(files, folders));
    const auto gone = std::ranges::find(all, options.name, &ClientFile::name);
    const auto left = ANEL_TRY(client_files(folders));
    for (const auto& file : left) {
        if (!file.rights || gone == all.end() || file.key != gone->key) continue;
        return fail("key",
                    fmt::format("{} is still let in, because {} has the same key: remove that, too", options.name,
                                file.path.string()),
                    exit_incomplete);
    }
    return exit_success;
}

/// @return the exit code
Result<int> do_action(KeyOptions options) {
    FileSystem files;
    if (options.data.empty()) {
        options.data = default_data_folder();
        // A key that was made in the wrong folder would seem to close a ring that stays open.
        if (std::error_code ignored; options.data == "." && !std::filesystem::exists(ledger_folder, ignored))
            return refusal("this folder has no ledger: name the ring's data folder with --data or ANEL_DATA");
    }
    if ((options.action == "list") != options.name.empty()) {
        return refusal("new and remove take the NAME of a client, and list takes none");
    }
    if (options.action == "new") return make_key(files, options);
    const auto folders = ANEL_TRY(open_key_folders(options.data));
    return options.action == "list" ? list_keys(folders, options) : remove_key(files, folders, options);
}

int run(const KeyOptions& options) {
    const auto exit_code = do_action(options);
    return exit_code ? *exit_code : fail("key", exit_code.error());
}

}  // namespace

Command key_command() {
    auto options = std::make_shared<KeyOptions>();
    Command command{"key", "Create, list and revoke the keys of clients", [options] { return run(*options); }};
    auto& action = command.add("action", &options->action, "What to do");
    action.required = true;
    action.one_of = {"new", "list", "remove"};
    command.add("name", &options->name, "The client: letters, digits, '.', '_' and '-'", "NAME");
    command.add("--data", &options->data, "The data folder (default: ANEL_DATA, shared_data or .)", "FOLDER");
    command.add("--ids", &options->ids,
                "new: comma-separated client ids that it may use; each may end in * (default: NAME, NAME/*)", "LIST");
    command.add("--rights", &options->rights, "new: push (messages), read (the output), or both (the default)", "LIST");
    command.add("--rate", &options->rate, "new: bytes per second that it may push at each node (default: no limit)",
                "BYTES");
    command.add("--open", &options->open, "remove: allow removing the last key, after which the ring serves everybody");
    command.add("--json", &options->json, "list: print JSON");
    command.footer =
        "Once any client has a key, nodes serve only clients with a key. Nodes need no restart.\n"
        "`new` writes NAME.key_secret into the current folder; that file is all the client needs.\n"
        "Exit code: 0 done, 1 a file cannot be used or a removed key has a copy, 2 usage (nothing was done).\n\n"
        "Example:\n  anel key new alice --data shared_data\n"
        "  anel send --key alice.key_secret \"hello, ring\"";
    return command;
}

}  // namespace anel::command
