#include "ring/ledger/journal/checkpoint_file.hpp"

#include <fcntl.h>

#include <array>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/hash/crc32c.hpp"
#include "ring/ledger/journal/spares.hpp"
#include "ring/ledger/record.hpp"

namespace anel {
namespace {

constexpr std::array<char, 8> checkpoint_magic{'A', 'N', 'E', 'L', 'C', 'H', 'K', '\n'};

struct CheckpointHeader {
    std::array<char, 8> magic = checkpoint_magic;
    std::uint32_t version = settings_and_checkpoint_version;
    std::uint32_t crc = 0;  ///< CRC32C of the fields that follow
    std::uint64_t ledger = 0;
    CheckpointEnd end;
    std::uint64_t body_bytes = 0;
    std::uint64_t sessions = 0;
    std::uint32_t body_crc = 0;
    std::uint32_t gaps_crc = 0;
    std::uint64_t gaps = 0;
};

constexpr std::size_t part_bytes = 256 * 1024;
constexpr std::size_t entry_bytes_max = 1024;  ///< an upper bound for a session with its client id, or for a key
constexpr std::uint64_t large_checkpoint_bytes = 16 * 1024 * 1024;

/// Passes the body to `take` in parts, so that a large table of keys is never in memory twice.
Result<void> encode_body(const Snapshot& snapshot, const std::function<Result<void>(BytesView)>& take) {
    Bytes part;
    ByteWriter writer{part};
    for (const auto& [client, session] : snapshot.sessions) {
        writer.short_text(client);
        writer.number(to_stored(session));
    }
    for (std::size_t index = 0; index < snapshot.keys.size(); ++index) {
        writer.number(snapshot.keys[index]);
        if (part.size() < part_bytes) continue;
        ANEL_TRY(take(part));
        part.clear();
    }
    if (snapshot.window_start_us != 0) writer.number(snapshot.window_start_us);
    return take(part);
}

/// Reads the body in parts, like encode_body(). Returns nullopt if it is damaged.
Result<std::optional<Snapshot>> read_body(const File& file, const CheckpointHeader& header, std::uint64_t offset) {
    Snapshot snapshot{
        .round = header.end.round, .sequence = header.end.sequence, .wall_us = header.end.wall_us, .sessions = {}};
    std::uint32_t crc = 0;
    Bytes buffer;
    for (const auto end = offset + header.body_bytes; offset < end;) {
        buffer.resize(std::min<std::uint64_t>(part_bytes, end - offset));
        if (ANEL_TRY(file.read(buffer, offset)) != buffer.size()) return std::nullopt;
        // An entry that the end of this part may have cut is left for the next part.
        const std::size_t rest = offset + buffer.size() < end ? entry_bytes_max : 0;
        ByteReader reader{buffer};
        while (reader.ok() && reader.left() > rest) {
            if (snapshot.sessions.size() < header.sessions) {
                std::string client{reader.short_text()};
                snapshot.sessions.emplace_back(std::move(client), from_stored(reader.number<StoredSession>()));
            } else if (reader.left() == sizeof snapshot.window_start_us) {
                snapshot.window_start_us = reader.number<WallTime>();
            } else {
                snapshot.keys.push_back(reader.number<StoredKey>());
            }
        }
        if (!reader.ok()) return std::nullopt;
        const auto used = BytesView{buffer}.first(buffer.size() - reader.left());
        crc = crc32c(used, crc);
        offset += used.size();
    }
    if (crc != header.body_crc || snapshot.sessions.size() != header.sessions) return std::nullopt;
    return snapshot;
}

/// Selects how much of a checkpoint to read. `mark` skips the sessions and leaves the snapshot empty.
enum class Want { mark, sessions };

/// Returns nullopt if the file is invalid or has just been deleted.
Result<std::optional<Checkpoint>> read_one(const File& handle, LedgerId ledger, std::uint64_t round, Want want) {
    if (!handle.valid()) return std::nullopt;
    const auto header = ANEL_TRY(read_header<CheckpointHeader>(handle, 0));
    if (header.magic == checkpoint_magic)
        ANEL_TRY(check_not_newer(header.version, settings_and_checkpoint_version, handle.path()));
    if (header.magic != checkpoint_magic || header.version != settings_and_checkpoint_version ||
        header.crc != crc_of_header(header) || header.end.round.value != round || header.ledger != ledger.value) {
        return std::nullopt;
    }
    CheckpointMark mark{header.end, {}};
    if (want == Want::mark && header.gaps == 0) return Checkpoint{.mark = mark, .snapshot = {}};
    const auto status = ANEL_TRY(handle.status());
    if (header.gaps > status.bytes / sizeof(TextSum)) return std::nullopt;
    mark.gaps.resize(header.gaps);
    const auto gaps = std::as_writable_bytes(std::span{mark.gaps});
    ANEL_TRY(handle.read(gaps, sizeof header));
    if (crc32c(gaps) != header.gaps_crc) return std::nullopt;
    if (want == Want::mark) return Checkpoint{.mark = mark, .snapshot = {}};
    const std::uint64_t body_offset = sizeof header + gaps.size();
    if (status.bytes < body_offset || status.bytes - body_offset != header.body_bytes) return std::nullopt;
    auto snapshot = ANEL_TRY(read_body(handle, header, body_offset));
    if (!snapshot) return std::nullopt;
    return Checkpoint{.mark = mark, .snapshot = std::move(*snapshot)};
}

Result<std::optional<Checkpoint>> newest(const Folders& folders, LedgerId ledger, Want want) {
    // A checkpoint is deleted only after a newer one exists, so list the folder again if one disappears.
    return retry_on_race([&]() -> Result<std::optional<Checkpoint>> {
        auto rounds = ANEL_TRY(folders.checkpoint.numbers());
        std::optional<Checkpoint> found;
        for (auto round = rounds.rbegin(); round != rounds.rend() && !found; ++round) {
            const auto file = ANEL_TRY(folders.checkpoint.open_file(std::to_string(*round)));
            found = ANEL_TRY(read_one(file, ledger, *round, want));
        }
        // A checkpoint may have been created during the listing. Two identical listings prove that none was missed.
        auto again = ANEL_TRY(folders.checkpoint.numbers());
        if (again == rounds) return found;
        return try_again("the newest checkpoint was replaced during the read");
    });
}

}  // namespace

Result<void> write_checkpoint(const Folders& folders, LedgerId ledger, const Checkpoint& checkpoint, bool replaces) {
    const auto& [mark, snapshot] = checkpoint;
    CheckpointHeader header;
    header.ledger = ledger.value;
    header.end = static_cast<const CheckpointEnd&>(mark);
    header.sessions = snapshot.sessions.size();
    ANEL_TRY(encode_body(snapshot, [&](BytesView part) {
        header.body_bytes += part.size();
        header.body_crc = crc32c(part, header.body_crc);
        return Result<void>{};
    }));
    const auto gaps = std::as_bytes(std::span{mark.gaps});
    header.gaps_crc = crc32c(gaps);
    header.gaps = mark.gaps.size();
    header.crc = crc_of_header(header);
    auto file = ANEL_TRY(NewFile::create(folders.checkpoint, {.kind = "checkpoint"}));
    ANEL_TRY(file.append({bytes_of(header), gaps}));
    ANEL_TRY(encode_body(snapshot, [&](BytesView part) { return file.append({part}); }));
    if (replaces) return file.replace(std::to_string(mark.round.value));
    ANEL_TRY(file.publish(std::to_string(mark.round.value)));
    return {};
}

Result<std::optional<Checkpoint>> newest_checkpoint(const Folders& folders, LedgerId ledger) {
    return newest(folders, ledger, Want::sessions);
}

Result<std::optional<Checkpoint>> read_checkpoint(const File& file, LedgerId ledger, Round round) {
    return read_one(file, ledger, round.value, Want::sessions);
}

Result<std::optional<UnreadCheckpoint>> newest_if_large(const Folders& folders, LedgerId ledger) {
    const auto mark = ANEL_TRY(newest_mark(folders, ledger));
    if (!mark) return std::nullopt;
    const auto file = std::make_shared<File>(ANEL_TRY(folders.checkpoint.open_file(std::to_string(mark->round.value))));
    if (!file->valid() || ANEL_TRY(file->status()).bytes < large_checkpoint_bytes) return std::nullopt;
    const auto read = [file, ledger, round = mark->round,
                       damaged = checkpoint_is_damaged(folders)]() -> Result<Snapshot> {
        auto checkpoint = ANEL_TRY(read_checkpoint(*file, ledger, round));
        if (!checkpoint) return damaged;
        return std::move(checkpoint->snapshot);
    };
    return UnreadCheckpoint{*mark, read};
}

Result<std::optional<CheckpointMark>> newest_mark(const Folders& folders, LedgerId ledger) {
    auto read = ANEL_TRY(newest(folders, ledger, Want::mark));
    if (!read) return std::optional<CheckpointMark>{};
    return std::optional{read->mark};
}

std::unexpected<Error> checkpoint_is_damaged(const Folders& folders) {
    return ledger_damaged(std::format("the newest checkpoint in {}/.anel/checkpoint is damaged", folders.path.string()),
                          hints::salvage(folders.path));
}

Result<void> trim_below(const Folders& folders, const CheckpointMark& mark) {
    const auto remove = [&](const Folder& folder, std::uint64_t limit) -> Result<void> {
        auto numbers = ANEL_TRY(folder.numbers());
        for (const auto number : numbers) {
            if (number >= limit) continue;
            if (&folder == &folders.journal) keep_as_spare(folders, {number});
            fail_points::pass("trim.unlink");
            ANEL_TRY(folder.remove(std::to_string(number)));
        }
        return {};
    };
    ANEL_TRY(remove(folders.checkpoint, mark.round.value));
    ANEL_TRY(remove(folders.journal, mark.segment.value));
    remove_aged_spares(folders, mark.round);
    limit_spares(folders, spares_max);
    return {};
}

}  // namespace anel
