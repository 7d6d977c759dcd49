#include "ring/ledger/journal/spares.hpp"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/files/env.hpp"
#include "common/files/fail_points.hpp"
#include "common/files/file_header.hpp"
#include "ring/ledger/journal/segment.hpp"

namespace anel {
namespace {

constexpr const char* spare_folder = "spare";

Descriptor open_spare_folder(const Folders& folders) {
    return Descriptor{open_at(folders.anel.get(), spare_folder, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC, 0)};
}

/// Lists the spares, oldest first.
std::vector<std::uint64_t> spares_in(const Descriptor& folder) {
    if (!folder.valid()) return {};
    return list_numbers(folder.get(), ".anel/spare").value_or(std::vector<std::uint64_t>{});
}

/// sys::is_sole_opener() briefly takes a lease on the file. If a node is paused while holding that lease,
/// opening the file without O_NONBLOCK would block for 45 seconds.
Descriptor open_without_waiting(int folder, const std::string& name) {
    return Descriptor{open_at(folder, name.c_str(), O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC, 0)};
}

/// Returns true if `name` is the file's only link, so the file is not also a segment or part of a hard-linked backup.
/// The link count must be read before the name is checked. Otherwise, `name` could be deleted in between, and we would
/// mistake another link for ours.
bool has_only_this_name(int fd, int folder, const std::string& name) {
    const auto status = status_at(fd, "");
    return status && status->link_count == 1 && status_if_same(folder, name.c_str(), status->inode);
}

/// Whether the spare still has the header of segment `number`. If so, it has not been reused, because a node replaces
/// the header before it adds the file to the journal.
bool is_still_segment(int fd, std::uint64_t number) {
    const auto header = read_header<SegmentHeader>(fd, MappedPage::bytes, "a spare");
    return header && header->number == number;
}

/// Drops the cached pages after the last valid record. Their write-back may have failed, so they are not safe to use
/// for new records.
void drop_unchecked_pages(int fd) {
    std::uint64_t stored = 0;
    const auto into = std::as_writable_bytes(std::span{&stored, 1});
    if (!read_at(fd, into, Segment::stored_bytes_counter * sizeof stored, "a spare")) stored = 0;
    // The kernel keeps a folio (a group of pages) that the range covers only in part, so start at a folio boundary.
    constexpr std::uint64_t folio_bytes_max = 2 * 1024 * 1024;
    drop_cache(fd, stored / folio_bytes_max * folio_bytes_max);
}

/// Returns the file's creation time in Unix seconds, or nullopt if the file is gone or the time is unavailable.
std::optional<std::int64_t> creation_time_of(int folder, std::uint64_t number) {
    struct statx status{};
    const int failed = env().status(folder, std::to_string(number).c_str(), AT_SYMLINK_NOFOLLOW, STATX_BTIME, status);
    if (failed != 0 || (status.stx_mask & STATX_BTIME) == 0) return std::nullopt;
    return status.stx_btime.tv_sec;
}

}  // namespace

void keep_as_spare(const Folders& folders, SegmentNumber trimmed) {
    auto folder = open_spare_folder(folders);
    if (!folder.valid()) {
        sys::make_folder(folders.anel.get(), spare_folder, 0777);
        folder = open_spare_folder(folders);
    }
    const auto name = std::to_string(trimmed.value);
    const auto fd = open_without_waiting(folders.journal.get(), name);
    if (folder.valid() && fd.valid()) sys::link(fd.get(), folder.get(), name.c_str());
}

std::optional<Spare> take_spare(const Folders& folders) {
    const auto folder = open_spare_folder(folders);
    const auto numbers = spares_in(folder);
    for (auto number = numbers.rbegin(); number != numbers.rend(); ++number) {
        const auto name = std::to_string(*number);
        auto fd = open_without_waiting(folder.get(), name);
        if (!fd.valid() || !has_only_this_name(fd.get(), folder.get(), name)) continue;
        if (!sys::is_sole_opener(fd.get())) continue;
        // No other node can take the spare while we have it open. However, a node may have reused it earlier and exited
        // before removing it from the spare folder.
        if (!is_still_segment(fd.get(), *number)) continue;
        drop_unchecked_pages(fd.get());
        fail_points::pass("spare.taken");
        return Spare{std::move(fd), {*number}};
    }
    return std::nullopt;
}

bool remove_spare(const Folders& folders, SegmentNumber name) {
    const auto folder = open_spare_folder(folders);
    return folder.valid() && (sys::unlink(folder.get(), std::to_string(name.value).c_str()) == 0 || errno == ENOENT);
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
    const auto now = creation_time_of(folders.checkpoint.get(), checkpoint.value);
    const auto folder = open_spare_folder(folders);
    for (const auto number : spares_in(folder)) {
        const auto created = creation_time_of(folder.get(), number);
        if (now && created && std::abs(*now - *created) > spare_age_max.count()) remove_spare(folders, {number});
    }
}

}  // namespace anel
