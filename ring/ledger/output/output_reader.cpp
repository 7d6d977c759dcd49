#include "ring/ledger/output/output_reader.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/retry.hpp"
#include "common/hash/xxh3.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/removals.hpp"
#include "ring/ledger/output/text_state.hpp"

namespace anel {

OutputReader::OutputReader(const Folders& folders, bool writable)
    : data_{folders.data}, anel_{folders.anel}, path_{folders.path}, writable_{writable} {}

Result<std::optional<OutputReader>> OutputReader::open(const Folders& folders, const Manifest& known) {
    OutputReader output{folders, false};
    output.manifest_ = known;
    if (!ANEL_TRY(output.open_newest())) return std::nullopt;
    return output;
}

std::uint64_t OutputReader::end_of(std::uint64_t file) const {
    return file < newest().number ? manifest_.after(file).base : std::numeric_limits<std::uint64_t>::max();
}

Result<OutputReader::OpenFile*> OutputReader::opened(std::uint64_t number) const {
    const auto known = open_.find(number);
    if (known != open_.end()) return &known->second;
    // Close other files first, because the output may have more files than the descriptor limit allows.
    std::erase_if(open_, [&](const auto& one) { return one.first != newest().number && !one.second.vouches; });
    auto file = ANEL_TRY(open_text(number));
    if (!file.handle.valid()) return nullptr;
    return &open_.emplace(number, std::move(file)).first->second;
}

Result<std::uint64_t> OutputReader::size() const {
    if (!has_newest()) return newest().base;
    auto status = ANEL_TRY(open_.rbegin()->second.handle.status());
    return newest().base + status.bytes;
}

Result<OutputFile> OutputReader::oldest() const {
    // Retention trims the manifest, so it has few entries of deleted files.
    for (const auto& file : manifest_) {
        if (!ANEL_TRY(is_removed(file))) return file;
    }
    return newest();
}

Result<std::optional<OutputFile>> OutputReader::missing_before(const OutputFile& oldest) const {
    // A removal is recorded before it happens, so the caller has looked at the files first.
    const auto removed = oldest.number > 1 ? ANEL_TRY(removed_up_to(anel_)) : std::nullopt;
    // On a full disk, retention leaves only the marker that is_expired() looks for.
    for (auto number = removed.value_or(oldest.number) + 1; number < oldest.number; ++number) {
        if (!ANEL_TRY(is_expired(number))) return manifest_.file(number);
    }
    return std::nullopt;
}

Result<OutputFile> OutputReader::first_kept() const {
    const auto first = ANEL_TRY(oldest());
    return ANEL_TRY(missing_before(first)).value_or(first);
}

Result<bool> OutputReader::is_removed(const ByteRange& range) const {
    for (auto at = range.begin; at < range.end; at = end_of(manifest_.with_offset(at).number)) {
        if (ANEL_TRY(is_removed(manifest_.with_offset(at)))) return true;
    }
    return false;
}

Result<std::size_t> OutputReader::read(std::span<std::byte> into, std::uint64_t offset) const {
    std::size_t done = 0;
    while (done < into.size()) {
        const std::uint64_t at = offset + done;
        const auto& one = manifest_.with_offset(at);
        const auto wanted = std::min<std::uint64_t>(into.size() - done, end_of(one.number) - at);
        const auto got = ANEL_TRY(read_file(one.number, into.subspan(done, wanted), at - one.base));
        done += got;
        if (got < wanted) break;
    }
    return done;
}

Result<bool> OutputReader::is_blank(const ByteRange& range) const {
    using namespace std::string_view_literals;
    bool has_text = false;
    ANEL_TRY(for_each_chunk(text(), range, [&](BytesView chunk, std::uint64_t) {
        has_text = has_text || as_text(chunk).find_first_not_of(" \n\0"sv) != std::string_view::npos;
        return Result<void>{};
    }));
    return !has_text;
}

Result<bool> OutputReader::ends_with_line_feed() const {
    const auto bytes = ANEL_TRY(size());
    if (bytes == newest().base) return true;  // rotation never splits a line
    std::array<std::byte, 1> last{};
    ANEL_TRY(read(last, bytes - 1));
    return last[0] == std::byte{'\n'};
}

Result<bool> OutputReader::has_torn_round_at(std::uint64_t offset, OutputFormat format) const {
    const std::string_view start = is_jsonl(format) ? R"({"sequence":)" : "Container ";
    Bytes found(start.size());
    found.resize(ANEL_TRY(read(found, offset)));
    return !found.empty() && classify_text(found, start) != TextState::foreign;
}

Result<std::uint64_t> OutputReader::tail_hash(std::uint64_t end) const {
    if (end > 0 && is_rotated(end - 1)) return 0;
    Bytes tail(std::min(end - std::min(end, newest().base), tail_bytes));
    auto got = ANEL_TRY(read(tail, end - tail.size()));
    if (got < tail.size()) {
        return modified_externally(
            std::format("output.txt is shorter than the {} bytes known to have been written", end),
            "stop all nodes and run anel repair on the data folder");
    }
    return XXH3_64bits(tail.data(), tail.size());
}

Result<bool> OutputReader::waits(const OutputFile& file) const {
    return file.number == 1 ? Result<bool>{false} : data_.has(waiting_name(file));
}

void OutputReader::set_manifest(Manifest manifest) {
    manifest_ = std::move(manifest);
    // Close any files that are no longer in the manifest. Without their starting offsets, we cannot read or write them.
    std::erase_if(open_, [&](const auto& one) { return manifest_.is_trimmed(one.first); });
}

Result<File> OutputReader::open_output() const { return data_.open_file(output_name, writable_ ? O_RDWR : O_RDONLY); }

Result<Manifest> OutputReader::stored_manifest() const {
    auto manifest = read_manifest(anel_, manifest_);
    if (!manifest && manifest.error().code == ErrorCode::ledger_damaged) manifest.error().hint = hints::salvage(path_);
    return manifest;
}

Result<bool> OutputReader::open_newest() {
    return retry_on_race([&]() -> Result<bool> {
        auto manifest = ANEL_TRY(stored_manifest());
        const bool waiting = ANEL_TRY(waits(manifest.back()));
        auto handle = ANEL_TRY(open_output());
        if (!handle.valid()) return false;
        const auto identity = ANEL_TRY(handle.identity());
        if (!ANEL_TRY(handle.status()).is_regular()) {
            return unusable(std::format("{} is not a regular file", (path_ / output_name).string()), "move it away");
        }
        // A rotation updates the manifest before it replaces output.txt. Check that neither step happened while we were
        // opening the file, so that we know which manifest entry describes it.
        const auto newest_now = ANEL_TRY(read_manifest_range(anel_, manifest)).newest;
        const bool waiting_now = ANEL_TRY(waits(manifest.back()));
        if (waiting != waiting_now || manifest.back().number != newest_now)
            return try_again("output.txt was rotated while it was being opened");
        if (waiting) manifest.pop_back();  // the last entry's file has not become output.txt yet
        set_manifest(std::move(manifest));
        // If the file is already open, keep the old descriptor, because a new one would not report earlier write
        // errors.
        open_.try_emplace(
            newest().number,
            OpenFile{.handle = std::move(handle), .identity = identity, .reservation = {}, .vouches = writable_});
        return true;
    });
}

Result<OutputReader> OutputReader::open_without_newest(const Folders& folders) {
    OutputReader output{folders, false};
    output.manifest_ = ANEL_TRY(output.stored_manifest());
    output.open_.try_emplace(output.newest().number, OpenFile{});
    return output;
}

Result<void> OutputReader::open_newest_as(Manifest manifest) {
    manifest_ = std::move(manifest);
    auto& file = open_[newest().number];
    file.handle = ANEL_TRY(open_output());
    if (file.handle.valid()) file.identity = ANEL_TRY(file.handle.identity());
    return {};
}

Result<OutputReader> OutputReader::open_as(Manifest manifest, const Folders& folders) {
    OutputReader output{folders, false};
    ANEL_TRY(output.open_newest_as(std::move(manifest)));
    return output;
}

Result<void> OutputReader::open_up_to(const OutputFile& file) {
    if (file.number > newest().number && has_newest() && !ANEL_TRY(open_newest())) {
        return modified_externally("output.txt was removed while the ring was running");
    }
    // Each file is added to the manifest before the next one is created. If the manifest is more than one file behind,
    // it has lost entries.
    return file.number > newest().number + 1 ? manifest_is_cut(path_) : Result<void>{};
}

void OutputReader::forget_below(std::uint64_t offset) {
    std::erase_if(open_, [&](const auto& one) { return end_of(one.first) <= offset; });
    // Discard a decoder that found damage, because the archive may be repaired before the next read.
    if (unpacker_ && unpacker_->has_met_damage()) unpacker_.reset();
}

// Locates the text of a rotated file, in either a plain file or an archive.
//
// Compression creates the archive before it deletes the plain file. By looking for the plain file first and then the
// archive, a reader is guaranteed to find one of them.

Result<File> OutputReader::open_rotated(const std::string& file, int access) const {
    const bool is_special = !data_.find(file).value_or(FileStatus{.mode = S_IFREG}).is_regular();
    if (!writable_)
        return is_special ? modified_externally(std::format("{} is not a regular file", file), "move it away")
                          : data_.open_file(file);
    // A restored file may belong to another user. An unreadable file must not stop a node, so treat it as deleted.
    const auto readable = data_.check_access(file, R_OK);
    if (is_special || (!readable && readable.error().error_number == EACCES)) return File{};
    auto found = data_.open_file(file, access);
    return found ? std::move(found) : data_.open_file(file);
}

Result<OutputReader::OpenFile> OutputReader::open_text(std::uint64_t number) const {
    OpenFile plain;
    if (ANEL_TRY(is_expired(number))) return plain;
    plain.handle = ANEL_TRY(open_rotated(rotated_name(number), O_RDWR));
    if (plain.handle.valid()) {
        // Prefer the archive if the plain file was deleted or is too short, for example because `unzstd` is still
        // writing it.
        const auto status = ANEL_TRY(plain.handle.status());
        if (status.link_count > 0 && status.bytes >= bytes_of_file(number)) return plain;
    }
    OpenFile archive;
    archive.handle = ANEL_TRY(open_rotated(archive_name(number), O_RDONLY));
    if (!archive.handle.valid()) return plain;
    archive.archive = WhichArchive{.number = number,
                                   .identity = ANEL_TRY(archive.handle.identity()),
                                   .bytes = ANEL_TRY(archive.handle.status()).bytes};
    if (!plain.handle.valid()) return archive;
    auto* reader = ANEL_TRY(unpacker_of(archive));
    const bool is_complete = ANEL_TRY(reader->is_complete(archive.handle));
    return std::move(is_complete ? archive : plain);
}

Result<ArchiveReader*> OutputReader::unpacker_of(const OpenFile& file) const {
    const auto& wanted = *file.archive;
    if (!unpacker_ || unpacked_ != wanted) {
        unpacker_ = ANEL_TRY(ArchiveReader::open(file.handle, bytes_of_file(wanted.number)));
        unpacked_ = wanted;
    }
    return &*unpacker_;
}

Result<std::size_t> OutputReader::read_file(std::uint64_t number, std::span<std::byte> into, std::uint64_t at) const {
    const auto* file = ANEL_TRY(opened(number));
    if (file == nullptr || !file->handle.valid()) return 0;
    if (file->archive) return ANEL_TRY(unpacker_of(*file))->read(file->handle, into, at);
    return file->handle.read(into, at);
}

Result<std::optional<std::uint64_t>> OutputReader::size_of(const OutputFile& file) const {
    if (const auto end = ANEL_TRY(archive_end(file))) return std::optional{end->text_bytes};
    const auto found = open_.find(file.number);
    if (found == open_.end()) return std::optional<std::uint64_t>{};
    const auto status = ANEL_TRY(found->second.handle.status());
    return std::optional{status.bytes};
}

Result<std::optional<ArchiveEnd>> OutputReader::archive_end(const OutputFile& file) const {
    const auto* found = ANEL_TRY(opened(file.number));
    if (found == nullptr || !found->archive) return std::nullopt;
    auto* reader = ANEL_TRY(unpacker_of(*found));
    return ANEL_TRY(reader->end(found->handle));
}

std::optional<File> OutputReader::archive_of(const OutputFile& file) const {
    const auto* found = opened(file.number).value_or(nullptr);
    return found != nullptr && found->archive ? std::optional{found->handle} : std::nullopt;
}

std::string OutputReader::name_of(const OutputFile& file) const {
    if (file.number >= newest().number) return output_name;
    return archive_of(file) ? archive_name(file.number) : rotated_name(file.number);
}

Result<bool> OutputReader::is_expired(std::uint64_t file) const {
    if (manifest_.is_trimmed(file)) return true;
    if (file >= newest().number || data_.find(index_name(file))) return false;
    // The index is missing either because retention deleted it or because no checkpoint has created it yet. Retention
    // deletes files in order and leaves a `<number>.last` marker, so look for a marker with this number or a higher
    // one.
    const auto folder = ANEL_TRY(anel_.open_folder(index_folder));
    if (!folder.valid()) return false;
    const auto names = ANEL_TRY(folder.names());
    return std::ranges::any_of(names, [&](std::string_view name) {
        return name.ends_with(last_ending) && parse_number(take_until('.', name)) >= file;
    });
}

Result<bool> OutputReader::is_removed(const OutputFile& file) const {
    if (file.number >= newest().number) return false;
    if (manifest_.is_trimmed(file.number)) return true;
    for (const auto& one : {rotated_name(file.number), archive_name(file.number)}) {
        if (ANEL_TRY(data_.look_up(one))) return is_expired(file.number);  // a dangling symlink counts as removed
    }
    return true;
}

}  // namespace anel
