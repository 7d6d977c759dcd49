#include "ring/ledger/output/output.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <limits>

#include "ring/core/xxh3.hpp"
#include "ring/ledger/disk/errors.hpp"
#include "ring/ledger/disk/fail_points.hpp"

namespace anel {

Result<void> Output::create(FileSystem& files, const Folders& folders) {
    const auto fd = ANEL_TRY(open_or_make(files, folders.data.get(), name));
    if (files.fsync(fd.get()) != 0) return sync_failure(name, errno);
    return fsync_folder(files, folders.data.get(), "the data folder");
}

std::uint64_t Output::end_of(std::uint64_t file) const {
    return file < newest().number ? series_.after(file).base : std::numeric_limits<std::uint64_t>::max();
}

Result<Output::OpenFile*> Output::opened(std::uint64_t number) const {
    const auto known = open_.find(number);
    if (known != open_.end()) return &known->second;
    // An output may have more files than a process can have open.
    std::erase_if(open_, [&](const auto& one) { return one.first != newest().number && !one.second.vouches; });
    auto file = ANEL_TRY(open_text(number));
    if (!file.fd.valid()) return nullptr;
    return &open_.emplace(number, std::move(file)).first->second;
}

Result<Output::OpenFile*> Output::kept_open(std::uint64_t number) const {
    auto* file = ANEL_TRY(opened(number));
    if (file == nullptr || file->archive) return nullptr;
    file->vouches = true;
    return file;
}

Result<std::uint64_t> Output::size() const {
    if (!has_newest()) return newest().base;
    auto status = ANEL_TRY(status_of(open_.rbegin()->second.fd.get(), name));
    return newest().base + status.bytes;
}

Result<OutputFile> Output::oldest() const {
    if (!ANEL_TRY(is_removed(series_.file(1)))) return series_.file(1);
    // Files that were removed by hand keep their entries, so the listing may be far shorter than the series.
    std::uint64_t lowest = newest().number;
    const auto names = ANEL_TRY(list_names(data_, "the data folder"));
    for (const auto& one : names) {
        const auto number = finished_number(one).value_or(0);
        if (number > 0 && number < lowest && !ANEL_TRY(is_removed(series_.file(number)))) lowest = number;
    }
    // A listing may miss both names of a file that becomes an archive meanwhile.
    while (lowest > 1 && !ANEL_TRY(is_removed(series_.file(lowest - 1)))) --lowest;
    return series_.file(lowest);
}

Result<bool> Output::is_removed(const ByteRange& range) const {
    for (auto at = range.begin; at < range.end; at = end_of(series_.with_offset(at).number)) {
        if (ANEL_TRY(is_removed(series_.with_offset(at)))) return true;
    }
    return false;
}

Result<void> Output::reserve(std::uint64_t from, std::uint64_t end) {
    const auto& one = series_.with_offset(from);
    auto* file = ANEL_TRY(opened(one.number));
    if (file == nullptr || file->archive) return {};
    return file->reservation.ensure(*files_, file->fd.get(), from - one.base, end - one.base, "output.reserve", name);
}

Result<void> Output::write(std::string_view text, std::uint64_t offset) {
    const auto effect = fail_points::pass("output.write");
    if (effect.error != 0) return io_failure("write output.txt", effect.error);
    const auto& one = series_.with_offset(offset);
    const auto* file = ANEL_TRY(kept_open(one.number));
    if (file == nullptr) return {};
    const int fd = file->fd.get();
    const std::uint64_t at = offset - one.base;
    const auto bytes = as_bytes(text);
    // Two pieces only while a test may want to stop between them.
    const std::size_t cut = fail_points::hook != nullptr ? bytes.size() / 2 : 0;
    if (cut > 0) {
        ANEL_TRY(write_all(*files_, fd, {bytes.first(cut)}, at, "output.first_half", name));
    }
    ANEL_TRY(write_all(*files_, fd, {bytes.subspan(cut)}, at + cut, "output.middle", name));
    const auto block_of = [](std::uint64_t byte) { return byte / write_back_bytes * write_back_bytes; };
    const auto begin = block_of(at);
    if (const auto end = block_of(at + bytes.size()); begin < end) {
        files_->start_write_back(fd, static_cast<off_t>(begin), static_cast<off_t>(end - begin));
    }
    return {};
}

Result<void> Output::write_if_missing(std::string_view text, std::uint64_t offset) {
    Bytes there(text.size());
    auto got = ANEL_TRY(read(there, offset));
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

Result<void> Output::write_filler(std::uint64_t begin, std::uint64_t end) {
    if (begin == end) return {};
    ANEL_TRY(reserve(begin, std::min(end, end_of(series_.with_offset(begin).number))));
    return for_each_filler(begin, end, [this](std::string_view part, std::uint64_t offset) -> Result<void> {
        // Only a repair fills a gap that continues in the next file.
        while (!part.empty()) {
            const auto& one = series_.with_offset(offset);
            const auto here = part.substr(0, std::min<std::uint64_t>(part.size(), end_of(one.number) - offset));
            if (const auto* file = ANEL_TRY(kept_open(one.number))) {
                ANEL_TRY(
                    write_all(*files_, file->fd.get(), {as_bytes(here)}, offset - one.base, "output.filler", name));
            }
            part.remove_prefix(here.size());
            offset += here.size();
        }
        return {};
    });
}

Result<void> Output::cut_off(std::uint64_t end) {
    if (ANEL_TRY(size()) <= end) return {};
    const auto left = static_cast<off_t>(end - std::min(end, newest().base));
    if (files_->shorten(open_.rbegin()->second.fd.get(), left) != 0) return io_failure("shorten output.txt", errno);
    return {};
}

Result<std::size_t> Output::read(std::span<std::byte> into, std::uint64_t offset) const {
    std::size_t done = 0;
    while (done < into.size()) {
        const std::uint64_t at = offset + done;
        const auto& one = series_.with_offset(at);
        const auto wanted = std::min<std::uint64_t>(into.size() - done, end_of(one.number) - at);
        const auto got = ANEL_TRY(read_file(one.number, into.subspan(done, wanted), at - one.base));
        done += got;
        if (got < wanted) break;
    }
    return done;
}

Result<bool> Output::ends_with_line_feed() const {
    const auto bytes = ANEL_TRY(size());
    if (bytes == newest().base) return true;  // each file begins a line, and the one before may be gone
    std::array<std::byte, 1> last{};
    ANEL_TRY(read(last, bytes - 1));
    return last[0] == std::byte{'\n'};
}

Result<void> Output::make_durable(std::uint64_t from) {
    const auto effect = fail_points::pass("output.sync");
    if (effect.error != 0) return sync_failure(name, effect.error);
    for (auto number = series_.with_offset(from).number;; number = series_.after(number).number) {
        auto found = ANEL_TRY(opened(number));
        if (found != nullptr && files_->fdatasync(found->fd.get()) != 0) return sync_failure(name, errno);
        if (number == newest().number) return {};
    }
}

void Output::evict_old_text(std::uint64_t begin, std::uint64_t end) const {
    const auto old_part_at = [this](std::uint64_t durable) {
        constexpr std::uint64_t folio_bytes_max = 2 * 1024 * 1024;  // the kernel evicts whole ones only
        const auto bytes = durable - std::min(durable, newest().base + cached_bytes);
        return static_cast<off_t>(bytes / folio_bytes_max * folio_bytes_max);
    };
    const off_t from = old_part_at(begin);
    const off_t to = old_part_at(end);
    if (from < to) ::posix_fadvise(open_.rbegin()->second.fd.get(), from, to - from, POSIX_FADV_DONTNEED);
}

void Output::opened_before(Round round) {
    for (auto& [number, file] : open_) {
        file.opened_after = std::min(file.opened_after, round);
        file.vouches = true;
    }
}

Result<bool> Output::reports_write_errors(Round round, std::uint64_t offset) const {
    const auto* one = ANEL_TRY(opened(series_.with_offset(offset).number));
    return one == nullptr || round > one->opened_after;
}

Result<std::uint64_t> Output::tail_hash(std::uint64_t end) const {
    if (end > 0 && is_finished(end - 1)) return 0;
    Bytes tail(std::min(end - std::min(end, newest().base), tail_bytes));
    auto got = ANEL_TRY(read(tail, end - tail.size()));
    if (got < tail.size()) {
        return modified_externally("output.txt is shorter than the {} bytes that are certain", end);
    }
    return XXH3_64bits(tail.data(), tail.size());
}

Result<std::uint64_t> Output::checked_size(std::uint64_t bytes) const {
    const auto status = status_if_same(data_, name, identity().inode);
    if (!status) {
        return modified_externally(
            "output.txt was removed or replaced while the ring ran: put the old file back, or {}",
            remedy::adopt(path_));
    }
    const std::uint64_t least = bytes - std::min(bytes, newest().base);
    const auto size = status->bytes;
    if (size < least) {
        return modified_externally("output.txt was shortened to {} bytes, {} were written: {}", size, least,
                                   remedy::repair(path_));
    }
    return size;
}

Result<void> Output::check(std::uint64_t bytes) const {
    return checked_size(bytes).map([](std::uint64_t) {});
}

Result<void> Output::check_end(std::uint64_t bytes) const {
    const auto size = ANEL_TRY(checked_size(bytes));
    const std::uint64_t written = bytes - std::min(bytes, newest().base);
    if (size <= written) return {};
    return modified_externally("output.txt has {} bytes, {} were written; somebody else wrote after them: {}", size,
                               written, remedy::cut_off(path_, written));
}

}  // namespace anel
