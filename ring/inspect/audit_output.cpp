#include "ring/inspect/audit_output.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "ring/ledger/disk/crc32c.hpp"

namespace anel {

Result<std::optional<ByteRange>> OutputAudit::difference(std::string_view text, std::uint64_t offset) {
    auto actual = as_text(ANEL_TRY(ahead_.get(read_, offset, text.size())));
    if (actual != text) {
        ahead_.forget();  // it may have been written since it was read
        actual = as_text(ANEL_TRY(ahead_.get(read_, offset, text.size())));
    }
    if (actual == text || ANEL_TRY(output_.is_removed(ByteRange{offset, offset + text.size()}))) return std::nullopt;
    const auto first = std::mismatch(actual.begin(), actual.end(), text.begin(), text.end()).second;
    auto last = text.end();
    if (actual.size() == text.size()) {
        last = std::mismatch(actual.rbegin(), actual.rend(), text.rbegin()).second.base();
    }
    return std::optional{ByteRange{offset + static_cast<std::uint64_t>(first - text.begin()),
                                   offset + static_cast<std::uint64_t>(last - text.begin())}};
}

Result<bool> OutputAudit::contradicts(std::string_view text, std::uint64_t offset) const {
    Bytes there(text.size());
    there.resize(ANEL_TRY(output_.read(there, offset)));
    const auto fits = [](std::byte found, std::byte wanted) { return found == wanted || found == std::byte{0}; };
    return !std::equal(there.begin(), there.end(), as_bytes(text).begin(), fits);
}

Result<SeriesAudit> OutputAudit::check_series() const {
    SeriesAudit found;
    std::optional<std::uint64_t> gone;
    // The newest first: files that are being removed from the oldest on never look like a gap that way.
    for (auto number = output_.newest().number - 1; number > 0; --number) {
        const auto& file = output_.series()[number - 1];
        const auto size = ANEL_TRY(output_.size_of(file));
        const auto name = finished_name(file.number);
        const std::uint64_t bytes = output_.end_of(file.number) - file.base;
        if (size) {
            ++found.files;
        } else {
            gone = file.number;
            ++found.removed_files;
            found.removed_bytes += bytes;
        }
        if (size && gone) {
            found.missing = fmt::format("{} is missing between others: put it back, or remove those before it too",
                                        finished_name(*gone));
            found.removed_files = found.removed_bytes = 0;  // these count only the oldest ones
        }
        // It may be shorter after a power cut, before the ring has started again. The comparison of its text finds
        // that.
        if (const auto end = size ? ANEL_TRY(output_.archive_end(file)) : std::nullopt) {
            ++found.archives;
            found.archives_without_table += end->has_table ? 0 : 1;
            if (*size < bytes || (*size == bytes && end->is_clean)) continue;
            found.longer = fmt::format(
                "{0} has more than the ring wrote, or is damaged after its text: put a good copy back, or unpack it "
                "(zstd -dc {0} | head -c {1} > {2} && rm {0})",
                archive_name(file.number), bytes, name);
        } else if (size && *size > bytes) {
            found.longer = fmt::format("{} has {} bytes, the ring wrote {}: cut off the rest (truncate -s {} {})", name,
                                       *size, bytes, bytes, name);
        }
    }
    return found;
}

Result<std::optional<std::uint32_t>> OutputAudit::front_crc(FileSystem& files, const Folders& folders,
                                                            std::uint64_t begin) {
    if (begin % block_bytes == 0) return std::optional{std::uint32_t{0}};
    const auto first = std::find_if(output_.series().begin(), output_.series().end(),
                                    [&](const OutputFile& file) { return file.base == begin; });
    return read_series_front(files, folders.anel.get(), first->number);
}

Result<std::optional<std::uint32_t>> OutputAudit::crc_of(const ByteRange& range, const Overlay& overlay,
                                                         std::uint32_t crc) {
    for (std::uint64_t begin = range.begin; begin < range.end;) {
        const std::uint64_t end = std::min(range.end, begin + block_bytes);
        part_.resize(end - begin);
        auto got = ANEL_TRY(output_.read(part_, begin));
        const std::uint64_t from = std::max(begin, overlay.begin);
        const std::uint64_t to = std::min(end, overlay.begin + overlay.bytes.size());
        const std::uint64_t there = begin + got;
        if (there < end && (from > there || to < end)) return std::optional<std::uint32_t>{};
        if (from < to) {
            std::memcpy(part_.data() + (from - begin), overlay.bytes.data() + (from - overlay.begin), to - from);
        }
        crc = crc32c(part_, crc);
        begin = end;
    }
    return std::optional{crc};
}

Result<BlocksAudit> OutputAudit::check_blocks(FileSystem& files, const Folders& folders, const CheckpointMark& mark,
                                              const Overlay& overlay, const Progress& progress) {
    const std::uint64_t end = mark.output_end;
    BlocksAudit found;
    const std::uint64_t finished = end / block_bytes;
    auto sums = ANEL_TRY(read_block_sums(files, folders, finished));
    if (sums.size() < finished) {
        found.sums_end = sums.size() * block_bytes;
    }
    const auto kept_from = ANEL_TRY(output_.begin());
    const auto front = ANEL_TRY(front_crc(files, folders, kept_from));
    for (std::uint64_t block = kept_from / block_bytes; block * block_bytes < end; ++block) {
        const ByteRange range{std::max(block * block_bytes, kept_from), std::min((block + 1) * block_bytes, end)};
        const auto before = range.begin == block * block_bytes ? std::optional{std::uint32_t{0}} : front;
        if (range.begin >= range.end || !before) continue;
        const bool has_sum = block == finished || block < sums.size();
        if (!has_sum ||
            ANEL_TRY(crc_of(range, overlay, *before)) != (block == finished ? mark.block_crc : sums[block])) {
            if (!ANEL_TRY(output_.is_removed(range))) add_range(found.faults, range);
        }
        progress("checking", range.end - kept_from, end - kept_from);
    }
    return found;
}

}  // namespace anel
