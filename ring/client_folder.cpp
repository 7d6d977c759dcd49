#include "ring/client_folder.hpp"

#include <spdlog/spdlog.h>
#include <sys/inotify.h>

#include "ring/ledger/key_files.hpp"

namespace anel {
namespace {

constexpr auto comes_or_goes = IN_CREATE | IN_CLOSE_WRITE | IN_MOVE | IN_DELETE | IN_ATTRIB;

/// The pair by which clients with keys know all nodes. The first process that needs it makes it.
Result<KeyPair> own_pair(FileSystem& files, const Folders& folders) {
    auto fresh = new_key_pair();
    if (!fresh) return fresh;
    return server_certificate(files, folders, {fresh->shown, fresh->secret, {}}).map([](const Certificate& pair) {
        return KeyPair{pair.public_key, pair.secret_key};
    });
}

}  // namespace

ClientFolder::ClientFolder(std::filesystem::path data) : data_{std::move(data)} {}

ClientKeys ClientFolder::read() {
    std::vector<std::string> problems;
    auto keys = look(problems);
    if (problems != problems_) {
        for (const auto& problem : problems) spdlog::warn("{}", problem);
    }
    problems_ = std::move(problems);
    return keys;
}

ClientKeys ClientFolder::look(std::vector<std::string>& problems) {
    const auto anel = data_ / ledger_folder;
    watch_.clear();
    ClientKeys keys;
    // The clients' folder may be made later, or replaced. Watch first and read second, so that no change is missed.
    keys.certain =
        watch_.add(anel, IN_CREATE | IN_MOVE | IN_DELETE | IN_ATTRIB) &&
        (!std::filesystem::exists(anel / clients_folder) || watch_.add(anel / clients_folder, comes_or_goes));
    FileSystem files;
    const auto folders = open_key_folders(data_);
    const auto names = folders ? clients_let_in(*folders) : tl::unexpected{folders.error()};
    keys.needed = !names || !names->empty() || keys_are_needed(*folders).value_or(true);
    if (!names) {
        keys.certain = keys.complete = false;
        problems.push_back(
            fmt::format("no client is served, because the keys of clients cannot be listed: {}", names.error().text));
        return keys;
    }
    if (!keys.needed) return keys;
    if (names->empty()) problems.emplace_back(nobody_has_a_key);
    const auto missed = [&](std::string what, const Error& error) {
        if (error.code == ErrorCode::io_failed) keys.certain = keys.complete = false;
        problems.push_back(fmt::format("{}: {}", what, error.text));
    };
    if (auto own = own_pair(files, *folders)) keys.own = std::move(*own);
    else missed("clients with keys cannot be served", own.error());
    for (const auto& name : *names) {
        if (auto client = read_client(*folders, name)) keys.clients[client->key] = {name, std::move(client->rights)};
        else missed(fmt::format("client {} is not let in", name), client.error());
    }
    return keys;
}

}  // namespace anel
