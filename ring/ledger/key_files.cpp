#include "ring/ledger/key_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <random>
#include <span>

namespace anel {
namespace {

constexpr std::string_view ending = ".key";
constexpr const char* server_secret = "server.key_secret";
constexpr const char* server_public = "server.key";
constexpr const char* page_secret = "page.token";
constexpr std::size_t token_letters = 32;

/// If root makes a key, the nodes may run as another user and still have to read it. So the file gets the owner of its
/// folder. Only root can change an owner; for anybody else this does nothing.
void give_to_owner(int fd, int folder) {
    struct stat owner {};
    if (::fstat(folder, &owner) == 0) static_cast<void>(!::fchown(fd, owner.st_uid, owner.st_gid));
}

/// False: the name is taken.
Result<bool> write_key(FileSystem& files, int folder, const std::string& name, std::string_view text) {
    auto fd = open_unnamed(files, folder, name);
    if (!fd) return forward_error(fd);
    if (!name.ends_with(ending) && ::fchmod(fd->get(), 0600) != 0) {
        return io_failure(fmt::format("keep others from reading {}", name), errno);
    }
    give_to_owner(fd->get(), folder);
    return name_file(files, fd->get(), {as_bytes(text)}, folder, name, "key", name);
}

/// Empty: there is no such file.
Result<std::string> read_key(FileSystem& files, int folder, const std::string& name) {
    auto fd = open_existing(files, folder, name, O_RDONLY);
    if (!fd || !fd->valid()) return fd ? Result<std::string>{} : forward_error(fd);
    auto status = status_of(fd->get(), name);
    if (!status) return forward_error(status);
    std::string text(status->bytes, '\0');
    auto read = read_at(fd->get(), std::as_writable_bytes(std::span{text}), 0, name);
    return read ? Result<std::string>{std::move(text)} : forward_error(read);
}

Result<void> copy_key(FileSystem& files, int from, int to, const std::string& name) {
    auto text = read_key(files, from, name);
    auto written = text && !text->empty() ? write_key(files, to, name, *text) : text.map([](auto&) { return true; });
    return written ? Result<void>{} : forward_error(written);
}

std::string new_token() {
    std::random_device random;
    return fmt::format("{:08x}{:08x}{:08x}{:08x}", random(), random(), random(), random());
}

Result<Descriptor> open_clients(const Folders& folders) {
    const int fd = ::openat(folders.anel.get(), clients_folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 && errno != ENOENT) return io_failure("open .anel/clients", errno);
    return Descriptor{fd};
}

std::string file_of(const std::string& name) { return fmt::format("{}{}", name, ending); }

}  // namespace

Result<Descriptor> make_key_folder(FileSystem& files, const Folders& folders, int parent, const char* name) {
    auto made = make_folder(files, folders, parent, name);
    if (made) give_to_owner(made->get(), parent);
    return made;
}

Result<Folders> open_key_folders(FileSystem& files, const std::filesystem::path& data) {
    auto folders = open_folder_to_read(data);
    if (!folders) return folders;
    auto there = open_inner_folders(files, *folders);
    if (there && !*there) {
        return failure(ErrorCode::folder_unusable, fmt::format("there is no ledger in {}", data.string()));
    }
    return there ? std::move(folders) : forward_error(there);
}

Result<Certificate> server_certificate(FileSystem& files, const Folders& folders, const Certificate& fresh) {
    const auto path = folders.path / ledger_folder / server_secret;
    auto there = is_named(folders.anel.get(), server_secret);
    if (!there) return forward_error(there);
    // If the name is taken meanwhile, another process was first, and its pair counts.
    auto written = *there ? Result<bool>{false} : write_key(files, folders.anel.get(), server_secret, text_of(fresh));
    auto pair = written ? read_certificate(path) : forward_error(written);
    if (!pair) return pair;
    if (pair->secret_key.empty()) {
        return failure(ErrorCode::malformed, fmt::format("{} has no secret-key", path.string()));
    }
    there = is_named(folders.anel.get(), server_public);
    if (!there) return forward_error(there);
    written = *there ? Result<bool>{false}
                     : write_key(files, folders.anel.get(), server_public, text_of({.public_key = pair->public_key}));
    return written ? std::move(pair) : forward_error(written);
}

Result<std::string> page_token(FileSystem& files, const std::filesystem::path& data) {
    const auto folders = open_key_folders(files, data);
    if (!folders) return tl::unexpected{folders.error()};
    const int anel = folders->anel.get();
    auto text = read_key(files, anel, page_secret);
    if (text && text->empty()) {
        // If another node is first, its token counts.
        auto written = write_key(files, anel, page_secret, new_token() + "\n");
        text = written ? read_key(files, anel, page_secret) : forward_error(written);
    }
    if (!text) return text;
    text->resize(std::min(text->find('\n'), text->size()));
    if (text->size() >= token_letters) return text;
    return failure(ErrorCode::malformed, fmt::format("{} is too short: remove it, and start the nodes again",
                                                     (folders->path / ledger_folder / page_secret).string()));
}

Result<std::vector<std::string>> clients_let_in(const Folders& folders) {
    auto folder = open_clients(folders);
    if (!folder || !folder->valid()) return folder ? Result<std::vector<std::string>>{} : forward_error(folder);
    auto names = list_names(folder->get(), ".anel/clients");
    if (!names) return names;
    std::erase_if(*names, [](const std::string& file) { return file.starts_with('.') || !file.ends_with(ending); });
    for (auto& name : *names) name.resize(name.size() - ending.size());
    std::sort(names->begin(), names->end());
    return names;
}

Result<LetIn> read_client(const Folders& folders, const std::string& name) {
    const auto file = folders.path / ledger_folder / clients_folder / file_of(name);
    // A pipe would stop the node that reads it.
    if (std::error_code ignored; std::filesystem::is_fifo(file, ignored)) {
        return failure(ErrorCode::malformed, fmt::format("{} is a pipe", file.string()));
    }
    const auto certificate = read_certificate(file);
    if (!certificate) return tl::unexpected{certificate.error()};
    return rights_of(*certificate, name).map([&](const ClientRights& rights) {
        return LetIn{certificate->public_key, rights};
    });
}

Result<bool> let_in(FileSystem& files, const Folders& folders, const std::string& name,
                    const Certificate& certificate) {
    auto folder = make_key_folder(files, folders, folders.anel.get(), clients_folder);
    return folder ? write_key(files, folder->get(), file_of(name), text_of(certificate)) : forward_error(folder);
}

Result<bool> shut_out(FileSystem& files, const Folders& folders, const std::string& name) {
    auto folder = open_clients(folders);
    if (!folder || !folder->valid()) return folder ? Result<bool>{false} : forward_error(folder);
    if (files.unlink(folder->get(), file_of(name).c_str()) != 0) {
        if (errno == ENOENT) return false;
        return io_failure(fmt::format("remove .anel/clients/{}", file_of(name)), errno);
    }
    auto synced = fsync_folder(files, folder->get(), ".anel/clients");
    return synced ? Result<bool>{true} : forward_error(synced);
}

Result<void> copy_keys(FileSystem& files, const Folders& from, const Folders& to) {
    for (const auto* name : {server_secret, server_public, page_secret}) {
        if (auto copied = copy_key(files, from.anel.get(), to.anel.get(), name); !copied) return copied;
    }
    auto names = clients_let_in(from);
    if (!names || names->empty()) return names ? Result<void>{} : forward_error(names);
    auto old = open_clients(from);
    auto fresh = old ? make_key_folder(files, to, to.anel.get(), clients_folder) : forward_error(old);
    if (!fresh) return forward_error(fresh);
    for (const auto& name : *names) {
        if (auto copied = copy_key(files, old->get(), fresh->get(), file_of(name)); !copied) return copied;
    }
    return {};
}

}  // namespace anel
