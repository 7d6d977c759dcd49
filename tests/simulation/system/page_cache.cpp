// Simulates write-back and eviction in the page cache. If Linux fails to write a page, it marks the page as clean and
// may evict it at any time, even if it is mapped. A simulated page is only one sector, which allows more outcomes.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"
#include "tests/simulation/system/disk.hpp"

namespace anel::simulation {

void Disk::for_each_file(const std::string& path, const std::function<void(SimFile&, const std::string&)>& visit) {
    const auto file = find(path);
    if (!file->is_folder) return visit(*file, path);
    for (const auto& [name, inner] : file->names) for_each_file(path + "/" + name, visit);
}

void Disk::write_back(const std::string& path, const Choice& is_chosen) {
    for_each_file(path, [&](SimFile& file, const std::string&) {
        std::erase_if(file.dirty, [&](const auto& entry) {
            if (!is_chosen(file, entry.first)) return false;
            file.store_sector(entry.first);
            return true;
        });
    });
}

bool Disk::fail_write_back(const std::string& path, const Choice& is_chosen) {
    bool has_failed = false;
    for_each_file(path, [&](SimFile& file, const std::string&) {
        const auto refuse = [&](const auto& entry) {
            if (!is_chosen(file, entry.first)) return false;
            file.refuse_sector(entry.first);
            return true;
        };
        if (std::erase_if(file.dirty, refuse) == 0) return;
        ++file.errors;
        has_failed = true;
    });
    return has_failed;
}

bool Disk::evict(const std::string& path, const Choice& is_chosen) {
    bool has_changed = false;
    static_cast<void>(current(path));
    for_each_file(path, [&](SimFile& file, const std::string& name) {
        has_changed = evict_from(file, path_ / name, is_chosen) || has_changed;
    });
    return has_changed;
}

bool Disk::evict_from(SimFile& file, const std::string& real, const Choice& is_chosen) {
    bool has_changed = false;
    for (std::size_t sector = 0; file.errors > 0 && sector * SimFile::sector_bytes < file.bytes.size(); ++sector) {
        const auto begin = sector * SimFile::sector_bytes;
        const auto old = file.stored_sector(sector).substr(0, file.bytes.size() - begin);
        const bool differs = file.stuck.contains(sector) || file.bytes.compare(begin, old.size(), old) != 0;
        if (file.dirty.contains(sector) || !differs || !is_chosen(file, sector)) continue;
        file.stuck.erase(sector);
        file.bytes.replace(begin, old.size(), old);
        const Descriptor fd{::open(real.c_str(), O_WRONLY | O_CLOEXEC)};
        const auto written = ::pwrite(fd.get(), old.data(), old.size(), static_cast<off_t>(begin));
        ANEL_ASSERT(written == std::ssize(old));
        has_changed = true;
    }
    return has_changed;
}

std::int64_t Disk::read_from_disk(SimFile& file, const FileCall& call) {
    const auto offset = static_cast<std::size_t>(call.offset);
    const auto bytes = std::min(call.into.size(), std::max(file.bytes.size(), offset) - offset);
    for (std::size_t done = 0; done < bytes; done += SimFile::sector_bytes) {
        // The kernel writes dirty pages before it reads past them.
        const auto sector = (offset + done) / SimFile::sector_bytes;
        if (file.stuck.contains(sector)) file.dirty.erase(sector);
        const auto text = file.dirty.contains(sector) ? file.sector(sector) : file.stored_sector(sector);
        std::ranges::copy(std::as_bytes(std::span{text}), call.into.subspan(done).begin());
    }
    return static_cast<std::int64_t>(bytes);
}

}  // namespace anel::simulation
