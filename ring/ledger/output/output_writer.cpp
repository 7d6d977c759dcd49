#include "ring/ledger/output/output_writer.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/stored_bytes.hpp"
#include "common/hash/crc32c.hpp"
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

}  // namespace anel
