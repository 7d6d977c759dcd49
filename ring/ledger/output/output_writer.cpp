#include "ring/ledger/output/output_writer.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/stored_bytes.hpp"
#include "common/files/users/permissions.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/output/unreadable.hpp"

namespace anel {

Result<std::optional<OutputWriter>> OutputWriter::open(const Folders& folders, const Manifest& known) {
    OutputWriter output{folders};
    output.manifest_ = known;
    if (!ANEL_TRY(output.open_newest())) return std::nullopt;
    return output;
}

Result<OutputWriter> OutputWriter::reopen(const Folders& folders, const Manifest& known) {
    auto output = ANEL_TRY(open(folders, known));
    if (!output) return modified_externally("output.txt was removed while the ring was running");
    return std::move(*output);
}

Result<OutputWriter> OutputWriter::open_as(Manifest manifest, const Folders& folders) {
    ANEL_TRY(create(folders));
    OutputWriter output{folders};
    ANEL_TRY(output.open_newest_as(std::move(manifest)));
    return output;
}

Result<void> OutputWriter::create(const Folders& folders) {
    const auto handle = ANEL_TRY(folders.data.open_or_create(output_name, 0660));
    ANEL_TRY(handle.sync());
    return folders.data.sync();
}

Result<OutputWriter::OpenFile*> OutputWriter::opened_to_write(std::uint64_t number) const {
    auto* file = ANEL_TRY(opened(number));
    if (file == nullptr || file->archive) return nullptr;
    file->vouches = true;
    return file;
}

Result<void> OutputWriter::reserve(std::uint64_t from, std::uint64_t end) {
    const auto& one = manifest_.with_offset(from);
    auto* file = ANEL_TRY(opened(one.number));
    if (file == nullptr || file->archive) return {};
    return file->reservation.ensure(file->handle, from - one.base, end - one.base, "output.reserve");
}

Result<void> OutputWriter::write(std::string_view text, std::uint64_t offset) {
    const auto effect = fail_points::pass("output.write");
    if (effect.error != 0) return io_failure("write output.txt", effect.error);
    const auto& one = manifest_.with_offset(offset);
    const auto* file = ANEL_TRY(opened_to_write(one.number));
    if (file == nullptr) return {};
    const File& handle = file->handle;
    const std::uint64_t at = offset - one.base;
    const auto bytes = as_bytes(text);
    if (is_rotated(offset)) {
        // A node that was paused must not undo an erasure, which changes the text but keeps its CRC.
        Bytes there(bytes.size());
        const bool is_whole = handle.read(there, at).value_or(0) == there.size();
        if (is_whole && as_text(there) != text && crc32c(there) == crc32c(bytes)) return {};
    }
    // In tests, split the write in two so that a failure can be injected halfway through.
    const std::size_t cut = fail_points::hook != nullptr ? bytes.size() / 2 : 0;
    if (cut > 0) {
        ANEL_TRY(handle.write({bytes.first(cut)}, at, "output.first_half"));
    }
    ANEL_TRY(handle.write({bytes.subspan(cut)}, at + cut, "output.middle"));
    const auto block_of = [](std::uint64_t byte) { return byte / write_back_bytes * write_back_bytes; };
    const auto begin = block_of(at);
    if (const auto end = block_of(at + bytes.size()); begin < end) {
        handle.start_write_back({begin, end});
    }
    return {};
}

Result<void> OutputWriter::write_if_missing(std::string_view text, std::uint64_t offset) {
    Bytes there(text.size());
    auto got = ANEL_TRY(if_unreadable(read(there, offset), std::size_t{0}));
    return got == there.size() && as_text(there) == text ? Result<void>{} : write(text, offset);
}

Result<void> for_each_filler(std::uint64_t begin, std::uint64_t end,
                             const std::function<Result<void>(std::string_view, std::uint64_t)>& piece) {
    constexpr std::uint64_t part_bytes = 64 * 1024;
    std::string part;
    for (; begin < end; begin += part.size()) {
        part.assign(std::min(part_bytes, end - begin), ' ');
        if (begin + part.size() == end) {
            part.back() = '\n';
        }
        ANEL_TRY(piece(part, begin));
    }
    return {};
}

Result<void> OutputWriter::write_filler(std::uint64_t begin, std::uint64_t end) {
    if (begin == end) return {};
    ANEL_TRY(reserve(begin, std::min(end, end_of(manifest_.with_offset(begin).number))));
    return for_each_filler(begin, end, [this](std::string_view part, std::uint64_t offset) -> Result<void> {
        // During a repair, the padding can span several files, so write each file's part separately.
        while (!part.empty()) {
            const auto& one = manifest_.with_offset(offset);
            const auto here = part.substr(0, std::min<std::uint64_t>(part.size(), end_of(one.number) - offset));
            if (const auto* file = ANEL_TRY(opened_to_write(one.number))) {
                ANEL_TRY(file->handle.write({as_bytes(here)}, offset - one.base, "output.filler"));
            }
            part.remove_prefix(here.size());
            offset += here.size();
        }
        return {};
    });
}

Result<void> OutputWriter::cut_off(std::uint64_t end) {
    if (ANEL_TRY(size()) <= end) return {};
    const auto left = static_cast<off_t>(end - std::min(end, newest().base));
    ANEL_TRY(open_.rbegin()->second.handle.truncate(static_cast<std::uint64_t>(left)));
    return {};
}

Result<void> OutputWriter::make_durable(std::uint64_t from) {
    const auto effect = fail_points::pass("output.sync");
    if (effect.error != 0) return sync_failure(output_name, effect.error);
    for (auto number = manifest_.with_offset(from).number;; number = manifest_.after(number).number) {
        auto found = ANEL_TRY(opened(number));
        if (found != nullptr) ANEL_TRY(found->handle.sync_data());
        if (number == newest().number) return {};
    }
}

void OutputWriter::evict_old_text(std::uint64_t begin, std::uint64_t end) const {
    const auto old_part_at = [this](std::uint64_t durable) {
        // The kernel evicts only whole folios (groups of pages), so align the range to the largest folio size.
        constexpr std::uint64_t folio_bytes_max = 2 * 1024 * 1024;
        const auto bytes = durable - std::min(durable, newest().base + cached_bytes);
        return static_cast<off_t>(bytes / folio_bytes_max * folio_bytes_max);
    };
    const off_t from = old_part_at(begin);
    const off_t to = old_part_at(end);
    if (from < to) ::posix_fadvise(open_.rbegin()->second.handle.fd(), from, to - from, POSIX_FADV_DONTNEED);
}

void OutputWriter::opened_before(Round round) {
    for (auto& [number, file] : open_) {
        file.opened_after = std::min(file.opened_after, round);
        file.vouches = true;
        constexpr std::uint64_t page_bytes_max = 64 * 1024;
        if (const auto status = file.handle.status()) {
            const auto pages = (status->bytes + page_bytes_max - 1) / page_bytes_max;
            file.suspect_bytes = std::min(file.suspect_bytes, pages * page_bytes_max);
        }
    }
}

Result<bool> OutputWriter::reports_write_errors(Round round, std::uint64_t offset) const {
    const auto* one = ANEL_TRY(opened(manifest_.with_offset(offset).number));
    return one == nullptr || round > one->opened_after;
}

Result<OutputWriter::OpenFile*> OutputWriter::plain_file_at(std::uint64_t offset) const {
    auto* file = ANEL_TRY(opened(manifest_.with_offset(offset).number));
    return file == nullptr || file->archive ? nullptr : file;
}

Result<bool> OutputWriter::is_suspect(std::uint64_t offset) const {
    const auto* file = ANEL_TRY(plain_file_at(offset));
    return file != nullptr && offset - manifest_.with_offset(offset).base < file->suspect_bytes;
}

Result<std::size_t> OutputWriter::read_stored(std::span<std::byte> into, std::uint64_t offset) const {
    const auto* file = ANEL_TRY(plain_file_at(offset));
    if (file == nullptr) return 0;
    const auto& one = manifest_.with_offset(offset);
    into = into.first(std::min<std::uint64_t>(into.size(), end_of(one.number) - offset));
    return read_from_disk(file->handle, into, offset - one.base);
}

Result<bool> OutputWriter::is_stored_from(std::uint64_t offset) const {
    constexpr std::uint64_t part_bytes = 4 * 1024 * 1024;
    Bytes cached;
    for (const auto end = ANEL_TRY(size()); offset < end;) {
        const auto& one = manifest_.with_offset(offset);
        const auto bytes = std::min(part_bytes, std::min(end, end_of(one.number)) - offset);
        if (const auto* file = ANEL_TRY(plain_file_at(offset))) {
            cached.resize(bytes);
            const auto compare = [&](std::size_t got) {
                return is_stored(file->handle, BytesView{cached}.first(got), offset - one.base);
            };
            const auto is_same = file->handle.read(cached, offset - one.base).and_then(compare);
            if (!ANEL_TRY(if_unreadable(is_same, false))) return false;
        }
        offset += bytes;
    }
    return true;
}

Result<void> OutputWriter::drop_cache_from(std::uint64_t offset) const {
    for (;; offset = end_of(manifest_.with_offset(offset).number)) {
        if (const auto* file = ANEL_TRY(plain_file_at(offset))) drop_cache(file->handle);
        if (!is_rotated(offset)) return {};
    }
}

Result<std::uint64_t> OutputWriter::checked_size(std::uint64_t bytes) const {
    const auto status = data_.find_same(output_name, identity().inode);
    if (!status) {
        return modified_externally("output.txt was removed or replaced while the ring was running",
                                   hints::adopt(path_, "restore the original file, or "));
    }
    const std::uint64_t least = bytes - std::min(bytes, newest().base);
    const auto size = status->bytes;
    if (size < least) {
        return modified_externally(
            std::format("output.txt was shortened to {}, but {} were written", plural(size, "byte"), least),
            hints::repair(path_));
    }
    return newest().base + size;
}

Result<void> OutputWriter::check(std::uint64_t bytes) const {
    return checked_size(bytes).transform([](std::uint64_t) {});
}

void OutputWriter::take(OutputWriter other) {
    open_.merge(other.open_);
    set_manifest(std::move(other.manifest_));
}

void OutputWriter::forget_removed() {
    std::erase_if(open_, [&](const auto& one) {
        if (one.first == newest().number) return false;
        const auto status = one.second.handle.status();
        return status && status->link_count == 0;
    });
}

// Rotates the output to a new file.
//
// For example, node 1 creates the hidden file .output.000002.<random>. It then creates segment 9 and records the hidden
// file in the segment's header. From then on, any node may rename the file to output.txt. The first rename succeeds,
// and later attempts find nothing to rename.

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
