// Rotates the output to a new file.
//
// For example, node 1 creates the hidden file .output.000002.<random>. It then creates segment 9 and records the hidden
// file in the segment's header. From then on, any node may rename the file to output.txt. The first rename succeeds,
// and later attempts find nothing to rename.
#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/users/permissions.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

Result<void> OutputWriter::check_next() const {
    ANEL_TRY(check(0));
    return check_rotated_name();
}

Result<void> OutputReader::check_rotated_name() const {
    const auto rotated = rotated_name(newest().number);
    if (const auto other = data_.find(rotated, AT_SYMLINK_NOFOLLOW); other && other->inode != identity().inode) {
        return modified_externally(
            std::format("{} already exists, but the next rotation needs that name for output.txt",
                        (path_ / rotated).string()),
            "move it away");
    }
    if (const auto archive = archive_name(newest().number); data_.find(archive)) {
        return modified_externally(
            std::format("{} already exists, but the next rotation needs that file number", (path_ / archive).string()),
            "move it away");
    }
    return {};
}

Result<OutputFile> OutputWriter::prepare_next() const {
    OutputFile next;
    next.number = newest().number + 1;
    next.tag = env().random();
    const auto handle = ANEL_TRY(data_.open_or_create(waiting_name(next), S_IRUSR | S_IWUSR));
    ANEL_TRY(copy_permissions(open_.rbegin()->second.handle, handle, S_IRUSR | S_IWUSR));
    next.identity = ANEL_TRY(handle.identity());
    ANEL_TRY(handle.sync());
    ANEL_TRY(data_.sync());
    fail_points::pass("output.prepared");
    return next;
}

Result<void> OutputWriter::name_rotated(const OutputFile& next) {
    const File& handle = open_.rbegin()->second.handle;
    auto linked = check_next().and_then([&] { return data_.link(handle, rotated_name(newest().number)); });
    if (!linked) {
        // If this node was paused, another node may have finished the rotation, and the old file may be gone.
        return ANEL_TRY(waits(next)) ? forward_error(linked) : Result<void>{};
    }
    auto bytes = size();
    if (*linked && bytes && *bytes == next.base) {
        // Truncating the file to its current size frees the space that was reserved for more text.
        static_cast<void>(handle.truncate(next.base - newest().base));
    }
    return data_.sync();
}

Result<void> OutputWriter::rename_next(const OutputFile& next) {
    if (next.number <= newest().number) return {};
    // Make the segment durable before the rename, so that a power cut cannot leave an output.txt that no segment refers
    // to.
    ANEL_TRY(journal_.sync());
    // Update the manifest before the rename, so that any node that opens output.txt can identify the file.
    ANEL_TRY(write_manifest_entry(anel_, next));
    ANEL_TRY(open_up_to(next));
    if (newest().number + 1 == next.number) {
        ANEL_TRY(name_rotated(next));
        fail_points::pass("output.before_rename");
        auto renamed = data_.rename(waiting_name(next), output_name);
        if (!renamed && renamed.error().error_number != ENOENT) return renamed;
        fail_points::pass("output.renamed");
    }
    // Sync the folder even if another node did the rename, since that node may not have synced yet. The sync also gives
    // programs that tail the output time to open the new file while it is still empty.
    ANEL_TRY(open_up_to(next));
    static_cast<void>(show_move());  // on failure, the next write retries and reports the error
    ANEL_TRY(data_.sync());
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
    const auto rotated = is_empty ? ANEL_TRY(open_rotated(rotated_name(newest().number - 1), O_RDWR)) : File{};
    if (rotated.valid()) {
        // Checkpoints delete leftover hidden files up to the current file number. Give the temporary link the next
        // number, so that it is not deleted while in use but is eventually cleaned up after a crash.
        const auto hidden = [&] { return waiting_name({.number = newest().number + 1, .tag = env().random()}); };
        const auto first = hidden();
        const auto second = hidden();
        // Ignore ENOENT and EPERM. ENOENT means that the file was just deleted, which notifies watchers anyway. EPERM
        // means that another user restored the file, so no program has been tailing it.
        auto moved = data_.link(rotated, first).and_then([&](bool) { return data_.rename(first, second); });
        if (!moved && moved.error().error_number != ENOENT && moved.error().error_number != EPERM) return moved;
        data_.try_remove(second);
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
    auto names = ANEL_TRY(folders.data.names());
    std::erase_if(names, [](const std::string& name) { return !name.starts_with('.'); });
    if (std::ranges::any_of(names, is_hidden_name)) remove_abandoned(folders.data, "archive");
    for (const auto& one : names) {
        const auto hidden = waiting_file(one);
        if (hidden && hidden->number <= file.number && one != waiting_name(file)) {
            folders.data.try_remove(one);
        }
    }
    return {};
}

}  // namespace anel
