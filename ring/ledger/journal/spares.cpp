#include "ring/ledger/journal/spares.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/stored_bytes.hpp"
#include "ring/ledger/journal/segment.hpp"

namespace anel {
namespace {

constexpr const char* spare_folder = "spare";

Folder open_spare_folder(const Folders& folders) {
    return folders.anel.open_folder(spare_folder, O_NOFOLLOW).value_or(Folder{});
}

/// Lists the spares, oldest first.
std::vector<std::uint64_t> spares_in(const Folder& folder) {
    if (!folder.valid()) return {};
    return folder.numbers().value_or(std::vector<std::uint64_t>{});
}

/// File::is_sole_opener() briefly takes a lease on the file. If a node is paused while holding that lease,
/// opening the file without O_NONBLOCK would block for 45 seconds.
File open_without_waiting(const Folder& folder, const std::string& name) {
    return folder.open_file(name, O_RDWR | O_NONBLOCK | O_NOFOLLOW).value_or(File{});
}

/// Returns true if `name` is the file's only link, so the file is not also a segment or part of a hard-linked backup.
/// The link count must be read before the name is checked. Otherwise, `name` could be deleted in between, and we would
/// mistake another link for ours.
bool has_only_this_name(const File& handle, const Folder& folder, const std::string& name) {
    const auto status = handle.status();
    return status && status->link_count == 1 && folder.find_same(name, status->inode);
}

/// Whether the spare still has the header of segment `number`. If so, it has not been reused, because a node replaces
/// the header before it adds the file to the journal.
bool is_still_segment(const File& handle, std::uint64_t number) {
    const auto header = read_header<SegmentHeader>(handle, MappedPage::bytes);
    return header && header->number == number;
}

/// Drops the cached pages after the last valid record. Their write-back may have failed, so they are not safe to use
/// for new records.
void drop_unchecked_pages(const File& handle) {
    std::uint64_t stored = 0;
    const auto into = std::as_writable_bytes(std::span{&stored, 1});
    if (!handle.read(into, Segment::stored_bytes_counter * sizeof stored)) stored = 0;
    // The kernel keeps a folio (a group of pages) that the range covers only in part, so start at a folio boundary.
    constexpr std::uint64_t folio_bytes_max = 2 * 1024 * 1024;
    drop_cache(handle, stored / folio_bytes_max * folio_bytes_max);
}

/// Returns the file's creation time in Unix seconds, or nullopt if the file is gone or the time is unavailable.
std::optional<std::int64_t> creation_time_of(const Folder& folder, std::uint64_t number) {
    struct statx status{};
    const int failed =
        env().status(folder.fd(), std::to_string(number).c_str(), AT_SYMLINK_NOFOLLOW, STATX_BTIME, status);
    if (failed != 0 || (status.stx_mask & STATX_BTIME) == 0) return std::nullopt;
    return status.stx_btime.tv_sec;
}

}  // namespace

void keep_as_spare(const Folders& folders, SegmentNumber trimmed) {
    auto folder = open_spare_folder(folders);
    if (!folder.valid()) {
        static_cast<void>(folders.anel.add_folder(spare_folder));
        folder = open_spare_folder(folders);
    }
    const auto name = std::to_string(trimmed.value);
    const auto handle = open_without_waiting(folders.journal, name);
    if (folder.valid() && handle.valid()) static_cast<void>(folder.link(handle, name));
}

std::optional<Spare> take_spare(const Folders& folders) {
    const auto folder = open_spare_folder(folders);
    const auto numbers = spares_in(folder);
    for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
        const auto name = std::to_string(*number);
        auto handle = open_without_waiting(folder, name);
        if (!handle.valid() || !has_only_this_name(handle, folder, name)) continue;
        if (!handle.is_sole_opener().value_or(false)) continue;
        // No other node can take the spare while we have it open. However, a node may have reused it earlier and exited
        // before removing it from the spare folder.
        if (!is_still_segment(handle, *number)) continue;
        drop_unchecked_pages(handle);
        fail_points::pass("spare.taken");
        return Spare{std::move(handle), {*number}};
    }
    return std::nullopt;
}

bool remove_spare(const Folders& folders, SegmentNumber name) {
    const auto folder = open_spare_folder(folders);
    return folder.valid() && folder.remove(std::to_string(name.value)).has_value();
}

bool remove_oldest_spare(const Folders& folders, std::size_t keep) {
    const auto numbers = spares_in(open_spare_folder(folders));
    for (std::size_t at = 0; at + keep < numbers.size(); ++at) {
        if (remove_spare(folders, {numbers[at]})) return true;
    }
    return false;
}

void limit_spares(const Folders& folders, std::size_t keep) {
    while (remove_oldest_spare(folders, keep)) {
    }
}

void remove_aged_spares(const Folders& folders, Round checkpoint) {
    const auto now = creation_time_of(folders.checkpoint, checkpoint.value);
    const auto folder = open_spare_folder(folders);
    for (const auto number : spares_in(folder)) {
        const auto created = creation_time_of(folder, number);
        if (now && created && std::abs(*now - *created) > spare_age_max.count()) remove_spare(folders, {number});
    }
}

}  // namespace anel
