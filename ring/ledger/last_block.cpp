#include "ring/ledger/last_block.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <format>

#include "common/files/io/durable_file.hpp"
#include "common/hash/xxh3.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "ring/ledger/output/unreadable.hpp"

namespace anel {
namespace {

constexpr const char* tail_folder = "tail";

}  // namespace

LastBlockReader::LastBlockReader(const Folders& folders, const OutputReader& output,
                                 const std::optional<CheckpointMark>& mark)
    : folders_{folders}, reader_{output} {
    if (!mark) return;
    hashed_from_ = begin_ = end_ = mark->output_end;
    if (mark->tail_hash == 0 || end_ == 0) return;  // the checkpoint has synced a file that was already complete
    const std::uint64_t bytes = end_ - output.manifest().with_offset(end_ - 1).base;
    // On f2fs, a block has the size of a page.
    const auto block_bytes = std::min(static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)), OutputReader::tail_bytes);
    hashed_from_ = end_ - std::min(bytes, OutputReader::tail_bytes);
    begin_ = end_ - bytes % block_bytes;
    hash_ = mark->tail_hash;
}

Result<Bytes> LastBlockReader::read(std::uint64_t begin, std::uint64_t end) const {
    Bytes bytes(end - begin);
    bytes.resize(ANEL_TRY(if_unreadable(reader_.read(bytes, begin), std::size_t{0})));
    return bytes;
}

Result<bool> LastBlockReader::is_intact(BytesView block) const {
    auto tail = ANEL_TRY(read(hashed_from_, begin_));
    tail.append_range(block);
    return XXH3_64bits(tail.data(), tail.size()) == hash_;
}

Result<std::optional<Bytes>> LastBlockReader::load() const {
    const auto name = std::format("{}/{}", tail_folder, end_);
    const auto file = ANEL_TRY(folders_.anel.open_file(name));
    if (!file.valid()) return std::nullopt;
    Bytes block(end_ - begin_);
    block.resize(file.read(block, 0).value_or(0));
    if (!ANEL_TRY(is_intact(block))) return std::nullopt;
    return block;
}

Result<std::optional<Bytes>> LastBlockReader::replacement_for(BytesView found, OutputFormat format) const {
    auto block = ANEL_TRY(load());
    if (!block || ANEL_TRY(reader_.size()) < end_ || ANEL_TRY(reader_.is_removed(ByteRange{begin_, end_})))
        return std::nullopt;
    // A failed write leaves zeros, or whatever the disk had in that place. Unlike an edit, it also destroys the start of
    // the round after the checkpoint.
    if (classify_text(found, as_text(*block)) == TextState::foreign) {
        const auto next = ANEL_TRY(read(end_, end_ + 1));
        if (next.empty() || (next[0] != std::byte{0} && ANEL_TRY(reader_.has_torn_round_at(end_, format))))
            return std::nullopt;
    }
    return block;
}

Result<bool> LastBlockReader::is_lost(OutputFormat format) const {
    if (begin_ == end_) return false;
    const auto found = ANEL_TRY(read(begin_, end_));
    return !ANEL_TRY(is_intact(found)) && ANEL_TRY(replacement_for(found, format));
}

Result<void> LastBlock::save() {
    if (begin_ == end_ || ANEL_TRY(load())) return {};
    const auto block = ANEL_TRY(read(begin_, end_));
    if (!ANEL_TRY(is_intact(block))) return {};
    auto folder = ANEL_TRY(folders_.anel.open_folder(tail_folder));
    if (!folder.valid()) folder = ANEL_TRY(make_folder(folders_, folders_.anel, tail_folder));
    auto copy = ANEL_TRY(NewFile::create(folder, {.kind = "tail"}));
    ANEL_TRY(copy.append({block}));
    // The bytes before an offset never change, so whichever node comes last writes the same file.
    return copy.replace(std::to_string(end_));
}

Result<void> LastBlock::trim_older() {
    const auto folder = ANEL_TRY(folders_.anel.open_folder(tail_folder));
    if (!folder.valid()) return {};
    const auto ends = ANEL_TRY(folder.numbers());
    for (const auto end : ends) {
        if (end < end_) ANEL_TRY(folder.remove(std::to_string(end)));
    }
    return {};
}

Result<bool> LastBlock::restore_if_lost(OutputFormat format) {
    if (begin_ == end_) return false;
    const auto found = ANEL_TRY(read(begin_, end_));
    if (ANEL_TRY(is_intact(found))) return true;
    const auto block = ANEL_TRY(replacement_for(found, format));
    if (block) ANEL_TRY(output_.write(as_text(*block), begin_));
    return block.has_value();
}

Result<bool> LastBlock::is_stored() const {
    if (begin_ == end_) return true;
    Bytes stored(end_ - begin_);
    const auto got = ANEL_TRY(if_unreadable(output_.read_stored(stored, begin_), std::size_t{SIZE_MAX}));
    if (got == 0) return true;  // the file was deleted or compressed
    return got == stored.size() && stored == ANEL_TRY(read(begin_, end_));
}

Result<void> LastBlock::drop_output_cache() {
    // The cached page may be the only good copy, if an adoption wrote the checkpoint.
    ANEL_TRY(save());
    const auto block = begin_ < end_ ? ANEL_TRY(load()) : std::nullopt;
    ANEL_TRY(output_.drop_cache_from(begin_));
    return block ? output_.write_if_missing(as_text(*block), begin_) : Result<void>{};
}

}  // namespace anel
