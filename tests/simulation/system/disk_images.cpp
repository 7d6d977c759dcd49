// Simulates power cuts, snapshots and copies, by rebuilding the real files from the simulated disk's state.
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"
#include "tests/simulation/system/disk.hpp"

namespace anel::simulation {
namespace {

/// Repairs and migrations remove what they left unfinished with the standard library, which does not pass through the Env.
void forget_removed_trees(SimFile& folder, const std::string& path) {
    std::erase_if(folder.names, [&](const auto& entry) {
        const auto below = path + "/" + entry.first;
        forget_removed_trees(*entry.second, below);
        if (::access(below.c_str(), F_OK) == 0) return false;
        folder.stored_names.erase(entry.first);
        std::erase_if(folder.changes, [&](const auto& change) { return change.name == entry.first; });
        return true;
    });
}

}  // namespace

SharedFile Disk::current(const std::string& path) {
    forget_removed_trees(*find(path), path_ / path);
    return find(path);
}

SharedFile Disk::copy_of(const SharedFile& file, Identities identities, Copies& copies) {
    auto& copy = copies[file.get()];  // a file may have two names
    if (copy) return copy;
    copy = std::make_shared<SimFile>();
    copy->identity = identities == Identities::same ? file->identity : ++identities_;
    copy->is_folder = file->is_folder;
    copy->bytes = copy->stored = file->bytes;
    copy->stored_size = copy->room = file->bytes.size();
    for (const auto& [name, inner] : file->names) copy->names[name] = copy_of(inner, identities, copies);
    copy->stored_names = copy->names;
    return copy;
}

SharedFile Disk::image_of(const std::string& path) {
    Copies copies;
    return copy_of(current(path), Identities::same, copies);
}

void Disk::make_real(const SharedFile& file, const std::string& path, std::map<const SimFile*, std::string>& made) {
    if (const auto [first, is_first] = made.try_emplace(file.get(), path); !is_first) {
        return std::filesystem::create_hard_link(path_ / first->second, path_ / path);
    }
    file->name = path;
    if (file->is_folder) {
        std::filesystem::create_directory(path_ / path);
        for (const auto& [name, inner] : file->names) make_real(inner, path + "/" + name, made);
    } else {
        const Descriptor fd{::open((path_ / path).c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)};
        const auto written = ::write(fd.get(), file->bytes.data(), file->bytes.size());
        ANEL_ASSERT(written == std::ssize(file->bytes));
    }
    struct stat status{};
    const int found = ::stat((path_ / path).c_str(), &status);
    ANEL_ASSERT(found == 0);
    by_inode_[status.st_ino] = file;
}

void Disk::put(const std::string& path, const SharedFile& image, Identities identities) {
    Copies copies;
    const auto copy = copy_of(image, identities, copies);
    std::filesystem::remove_all(path_ / path);
    std::map<const SimFile*, std::string> made;
    make_real(copy, path, made);
    set_name(path, copy);
}

void Disk::make_empty(const std::string& path) {
    const auto empty = std::make_shared<SimFile>();
    empty->is_folder = true;
    put(path, empty, Identities::fresh);
}

void Disk::remove(const std::string& path) {
    std::filesystem::remove_all(path_ / path);
    set_name(path, nullptr);
}

}  // namespace anel::simulation
