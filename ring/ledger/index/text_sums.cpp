#include "ring/ledger/index/text_sums.hpp"

#include <algorithm>

#include "common/hash/crc32c.hpp"

namespace anel {
namespace {

Result<void> visit_gaps(ByteRange left, std::span<const TextSum> gaps, const IndexVisitor& visitor) {
    if (left.begin >= left.end) return {};
    auto gap = std::ranges::partition_point(gaps, [&](const TextSum& one) { return one.bytes.end <= left.begin; });
    for (; gap != gaps.end() && gap->bytes.begin < left.end; ++gap) {
        if (left.begin < gap->bytes.begin) ANEL_TRY(visitor.part({{left.begin, gap->bytes.begin}, std::nullopt}));
        const ByteRange bytes{std::max(left.begin, gap->bytes.begin), std::min(left.end, gap->bytes.end)};
        ANEL_TRY(visitor.part({.bytes = bytes, .crc = gap->crc, .is_exempt = bytes != gap->bytes}));
        left.begin = bytes.end;
    }
    return left.begin < left.end ? visitor.part({left, std::nullopt}) : Result<void>{};
}

}  // namespace

bool has_loss_before(std::span<const TextSum> gaps, std::uint64_t end, std::uint64_t bytes) {
    return std::ranges::any_of(gaps,
                               [&](const TextSum& gap) { return gap.is_lost != 0 && gap.bytes.end + bytes > end; });
}

Result<std::optional<std::uint32_t>> crc_of_text(ReadAhead& ahead, const ReadAt& read, ByteRange bytes) {
    constexpr std::uint64_t chunk_bytes = 256 * 1024;
    std::uint32_t crc = 0;
    for (std::uint64_t at = bytes.begin; at < bytes.end; at += chunk_bytes) {
        const std::uint64_t wanted = std::min(chunk_bytes, bytes.end - at);
        const auto chunk = ANEL_TRY(ahead.get(read, at, wanted));
        if (chunk.size() < wanted) return std::nullopt;
        crc = crc32c(chunk, crc);
    }
    return crc;
}

Result<void> walk_index(IndexReader& index, const OutputFile& file, const TextEnd& end, std::span<const TextSum> gaps,
                        const IndexVisitor& visitor) {
    TextEnd at = end_before(file);
    std::uint64_t visited = at.offset;
    while (at.round < end.round) {
        at.round = at.round.next();
        const auto entry = ANEL_TRY(index.first_intact(at.round, at.round));
        // Reject overlapping entries. Otherwise, readers could get different text for the same sequence, depending on
        // where they started reading.
        const bool is_in_order = entry && entry->output_offset >= at.offset && entry->output_end() <= end.offset &&
                                 (entry->count == 0 || (entry->first > at.sequence && entry->last() <= end.sequence));
        if (!is_in_order) {
            ANEL_TRY(visitor.bad_entry(at.round));
            continue;
        }
        if (entry->text_bytes > 0) {
            ANEL_TRY(visit_gaps({visited, entry->output_offset}, gaps, visitor));
            visited = entry->output_end();
        }
        ANEL_TRY(visitor.part({{entry->output_offset, entry->output_end()}, entry->text_crc, entry}));
        at.offset = entry->output_end();
        if (entry->count > 0) at.sequence = entry->last();
    }
    return visit_gaps({visited, end.offset}, gaps, visitor);
}

}  // namespace anel
