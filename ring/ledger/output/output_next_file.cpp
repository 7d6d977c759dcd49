// Rotates the output to a new file.
//
// For example, node 1 creates the hidden file .output.000002.<random>. It then creates segment 9 and records the hidden
// file in the segment's header. From then on, any node may rename the file to output.txt. The first rename succeeds,
// and later attempts find nothing to rename.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/fail_points.hpp"
#include "common/files/permissions.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

Result<void> OutputWriter::check_next() const {
    ANEL_TRY(check(0));
    const auto rotated = rotated_name(newest().number);
    struct statx status{};
    const bool exists = env().status(data_, rotated.c_str(), AT_SYMLINK_NOFOLLOW, STATX_INO, status) == 0;
    if (exists && status.stx_ino != identity().inode) {
        return modified_externally(
            fmt::format("{} already exists, but the next rotation needs that name for output.txt",
                        (path_ / rotated).string()),
            "move it away");
    }
    if (const auto archive = archive_name(newest().number); status_at(data_, archive.c_str())) {
        return modified_externally(
            fmt::format("{} already exists, but the next rotation needs that file number", (path_ / archive).string()),
            "move it away");
    }
    return {};
}

Result<OutputFile> OutputWriter::prepare_next() const {
    OutputFile next;
    next.number = newest().number + 1;
    next.tag = env().random();
    const auto fd = ANEL_TRY(open_or_make(data_, waiting_name(next), S_IRUSR | S_IWUSR));
    if (const int error = copy_permissions(open_.rbegin()->second.fd.get(), fd.get(), S_IRUSR | S_IWUSR))
        return io_failure("set the permissions of a new output.txt", error);
    next.identity = ANEL_TRY(identity_of(fd.get(), "a new output.txt"));
    if (sys::fsync(fd.get()) != 0) return sync_failure("a new output.txt", errno);
    ANEL_TRY(fsync_folder(data_, "the data folder"));
    fail_points::pass("output.prepared");
    return next;
}

Result<void> OutputWriter::name_rotated(const OutputFile& next) {
    const int fd = open_.rbegin()->second.fd.get();
    auto linked = check_next().and_then([&] { return link_file(fd, data_, rotated_name(newest().number)); });
    if (!linked) {
        // If this node was paused, another node may have finished the rotation, and the old file may be gone.
        return ANEL_TRY(waits(next)) ? forward_error(linked) : Result<void>{};
    }
    auto bytes = size();
    if (*linked && bytes && *bytes == next.base) {
        // Truncating the file to its current size frees the space that was reserved for more text.
        sys::truncate(fd, static_cast<off_t>(next.base - newest().base));
    }
    return fsync_folder(data_, "the data folder");
}

Result<void> OutputWriter::rename_next(const OutputFile& next) {
    if (next.number <= newest().number) return {};
    // Make the segment durable before the rename, so that a power cut cannot leave an output.txt that no segment refers
    // to.
    ANEL_TRY(fsync_folder(journal_, ".anel/journal"));
    // Update the manifest before the rename, so that any node that opens output.txt can identify the file.
    ANEL_TRY(write_manifest_entry(anel_, next));
    ANEL_TRY(open_up_to(next));
    if (newest().number + 1 == next.number) {
        ANEL_TRY(name_rotated(next));
        fail_points::pass("output.before_rename");
        if (sys::rename(data_, waiting_name(next).c_str(), output_name) != 0 && errno != ENOENT) {
            return io_failure("rename a new file to output.txt", errno);
        }
        fail_points::pass("output.renamed");
    }
    // Sync the folder even if another node did the rename, since that node may not have synced yet. The sync also gives
    // programs that tail the output time to open the new file while it is still empty.
    ANEL_TRY(open_up_to(next));
    static_cast<void>(show_move());  // on failure, the next write retries and reports the error
    ANEL_TRY(fsync_folder(data_, "the data folder"));
    if (newest().number < next.number) {
        return modified_externally("the new output.txt was removed before it could be renamed", hints::adopt(path_));
    }
    return {};
}

// Some programs tail a file by watching its inode with inotify, and reopen the path when the file is moved or deleted.
// Renaming a new file over output.txt triggers neither event. To trigger them, we add a temporary link to the old file,
// rename the link and delete it. Every node does this before writing the first byte of the new file, in case the node
// that rotated the file has died. Those programs therefore open the new file while it is empty, and miss nothing.
Result<void> OutputWriter::show_move() {
    if (shown_ == newest().number) return {};
    const bool is_empty = ANEL_TRY(size()) == newest().base;
    const auto rotated = is_empty ? ANEL_TRY(open_rotated(rotated_name(newest().number - 1), O_RDWR)) : Descriptor{};
    if (rotated.valid()) {
        // Checkpoints delete leftover hidden files up to the current file number. Give the temporary link the next
        // number, so that it is not deleted while in use but is eventually cleaned up after a crash.
        const auto hidden = [&] { return waiting_name({.number = newest().number + 1, .tag = env().random()}); };
        const auto first = hidden();
        const auto second = hidden();
        // Ignore ENOENT and EPERM. ENOENT means that the file was just deleted, which notifies watchers anyway. EPERM
        // means that another user restored the file, so no program has been tailing it.
        if ((sys::link(rotated.get(), data_, first.c_str()) != 0 ||
             sys::rename(data_, first.c_str(), second.c_str()) != 0) &&
            errno != ENOENT && errno != EPERM) {
            return io_failure("move a rotated output file", errno);
        }
        sys::unlink(data_, second.c_str());
    }
    shown_ = newest().number;
    return {};
}

std::optional<std::uint64_t> rotated_number(std::string_view name) {
    constexpr std::string_view before = "output.";
    const std::string_view after = name.ends_with(".zst") ? ".txt.zst" : ".txt";
    if (!name.starts_with(before) || !name.ends_with(after) || name.size() <= before.size() + after.size()) {
        return std::nullopt;
    }
    return parse_number(name.substr(before.size(), name.size() - before.size() - after.size()));
}

std::optional<OutputFile> waiting_file(const std::string& name) {
    unsigned long long number = 0;
    unsigned long long tag = 0;
    if (std::sscanf(name.c_str(), ".output.%llu.%llx", &number, &tag) != 2) return std::nullopt;
    const OutputFile file{.number = number, .tag = tag};
    return name == waiting_name(file) ? std::optional{file} : std::nullopt;
}

Result<void> trim_waiting_outputs(const Folders& folders, const OutputFile& file) {
    auto names = ANEL_TRY(list_names(folders.data.get(), "the data folder"));
    std::erase_if(names, [](const std::string& name) { return !name.starts_with('.'); });
    if (std::ranges::any_of(names, is_hidden_name)) remove_abandoned(folders.data.get(), "archive");
    for (const auto& one : names) {
        const auto hidden = waiting_file(one);
        if (hidden && hidden->number <= file.number && one != waiting_name(file)) {
            sys::unlink(folders.data.get(), one.c_str());
        }
    }
    return {};
}

}  // namespace anel
