// Power cuts, snapshots and copies. Each of them makes the real files anew from what is kept beside them.
#include <fcntl.h>
#include <unistd.h>

#include <filesystem>

#include "common/assert.hpp"
#include "common/descriptor.hpp"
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

void Disk::lose_unsynced_bytes(SimFile& file) {
    if (file.stored_size == file.bytes.size() && file.is_stored(0, file.stored_size)) return;
    auto& random = world_.random;
    // Of one file nothing may have reached the disk, and of another one everything.
    const double kept = random.chance(0.3) ? 0.0 : random.chance(0.4) ? 1.0 : 0.5;
    for (std::size_t sector = 0; sector < file.dirty.size(); ++sector) {
        if (file.dirty[sector] && random.chance(kept)) file.store(sector);
    }
    const auto low = std::min(file.stored_size, file.bytes.size());
    const auto high = std::max(file.stored_size, file.bytes.size());
    file.stored_size = random.chance(0.5) ? random.between(low, high) : random.chance(0.5) ? low : high;
    file.stored.resize(file.stored_size);
    if (file.stored != file.bytes) world_.strike(Fault::bytes_lost);
    file.bytes = file.stored;
    file.dirty.clear();
}

void Disk::lose_unsynced(SimFile& file) {
    if (!file.is_folder) return lose_unsynced_bytes(file);
    for (const auto& change : std::exchange(file.changes, {})) {
        if (world_.random.chance(0.5)) change.apply(file.stored_names);
        else world_.strike(Fault::name_lost);
    }
    file.names = file.stored_names;
    for (const auto& [name, inner] : file.names) lose_unsynced(*inner);
}

void Disk::cut_power(const std::string& path) {
    const auto folder = find(path);
    forget_removed_trees(*folder, path);
    lose_unsynced(*folder);
    put(path, folder, Identities::same);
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
    forget_removed_trees(*find(path), path);
    Copies copies;
    return copy_of(find(path), Identities::same, copies);
}

void Disk::make_real(const SharedFile& file, const std::string& path, std::map<const SimFile*, std::string>& made) {
    if (const auto [first, is_first] = made.try_emplace(file.get(), path); !is_first) {
        return std::filesystem::create_hard_link(first->second, path);
    }
    file->name = path;
    if (file->is_folder) {
        std::filesystem::create_directory(path);
        for (const auto& [name, inner] : file->names) make_real(inner, path + "/" + name, made);
    } else {
        const Descriptor fd{::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666)};
        const auto written = ::write(fd.get(), file->bytes.data(), file->bytes.size());
        ANEL_ASSERT(written == std::ssize(file->bytes));
    }
    struct stat status {};
    const int found = ::stat(path.c_str(), &status);
    ANEL_ASSERT(found == 0);
    by_inode_[status.st_ino] = file;
}

void Disk::put(const std::string& path, const SharedFile& image, Identities identities) {
    Copies copies;
    const auto copy = copy_of(image, identities, copies);
    std::filesystem::remove_all(path);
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
    std::filesystem::remove_all(path);
    set_name(path, nullptr);
}

}  // namespace anel::simulation
