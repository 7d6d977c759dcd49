#include "ring/ledger/last_block.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "common/files/durable_file.hpp"
#include "common/hash/xxh3.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "ring/ledger/output/unreadable.hpp"

namespace anel {
namespace {

constexpr const char* tail_folder = "tail";

}  // namespace

LastBlock::LastBlock(const Folders& folders, OutputWriter& output, const std::optional<CheckpointMark>& mark)
    : folders_{folders}, output_{output} {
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

Result<Bytes> LastBlock::read(std::uint64_t begin, std::uint64_t end) const {
    Bytes bytes(end - begin);
    bytes.resize(ANEL_TRY(if_unreadable(output_.read(bytes, begin), std::size_t{0})));
    return bytes;
}

Result<bool> LastBlock::is_intact(BytesView block) const {
    auto tail = ANEL_TRY(read(hashed_from_, begin_));
    tail.insert(tail.end(), block.begin(), block.end());
    return XXH3_64bits(tail.data(), tail.size()) == hash_;
}

Result<std::optional<Bytes>> LastBlock::load() const {
    const auto name = fmt::format("{}/{}", tail_folder, end_);
    const auto file = ANEL_TRY(open_existing(folders_.anel.get(), name, O_RDONLY));
    if (!file.valid()) return std::nullopt;
    Bytes block(end_ - begin_);
    block.resize(read_at(file.get(), block, 0, name).value_or(0));
    if (!ANEL_TRY(is_intact(block))) return std::nullopt;
    return block;
}

Result<void> LastBlock::save() {
    if (begin_ == end_ || ANEL_TRY(load())) return {};
    const auto block = ANEL_TRY(read(begin_, end_));
    if (!ANEL_TRY(is_intact(block))) return {};
    auto folder = ANEL_TRY(open_existing(folders_.anel.get(), tail_folder, O_RDONLY | O_DIRECTORY));
    if (!folder.valid()) folder = ANEL_TRY(make_folder(folders_, folders_.anel.get(), tail_folder));
    auto copy = ANEL_TRY(NewFile::create(folder.get(), {.kind = "tail", .what = ".anel/tail"}));
    ANEL_TRY(copy.append({block}));
    // The bytes before an offset never change, so whichever node comes last writes the same file.
    return copy.replace(std::to_string(end_));
}

Result<void> LastBlock::trim_older() {
    const auto folder = ANEL_TRY(open_existing(folders_.anel.get(), tail_folder, O_RDONLY | O_DIRECTORY));
    if (!folder.valid()) return {};
    const auto ends = ANEL_TRY(list_numbers(folder.get(), ".anel/tail"));
    for (const auto end : ends) {
        if (end < end_) ANEL_TRY(remove_file(folder.get(), std::to_string(end), ".anel/tail"));
    }
    return {};
}

Result<bool> LastBlock::restore_if_lost(OutputFormat format) {
    if (begin_ == end_) return false;
    const auto found = ANEL_TRY(read(begin_, end_));
    if (ANEL_TRY(is_intact(found))) return true;
    const auto block = ANEL_TRY(load());
    if (!block || ANEL_TRY(output_.size()) < end_ || ANEL_TRY(output_.is_removed(ByteRange{begin_, end_})))
        return false;
    // A failed write leaves zeros, or whatever the disk had in that place. Unlike an edit, it also destroys the start of
    // the round after the checkpoint.
    if (classify_text(found, as_text(*block)) == TextState::foreign) {
        const auto next = ANEL_TRY(read(end_, end_ + 1));
        if (next.empty() || (next[0] != std::byte{0} && ANEL_TRY(output_.has_torn_round_at(end_, format))))
            return false;
    }
    ANEL_TRY(output_.write(as_text(*block), begin_));
    return true;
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
