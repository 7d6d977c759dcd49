// Takes each round from the folder if it is intact there, and otherwise from the source. The two may therefore both be
// damaged, and a backup may be older than the end of the file.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/reading/source.hpp"
#include "features/repair/healing/heal_steps.hpp"
#include "features/retention/disk_space.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/ledger/output/removals.hpp"
#include "ring/ledger/output/unreadable.hpp"
#include "ring/ledger/output_settings.hpp"

namespace anel {
namespace {

Result<void> for_each_part(const Healing& healing, const OutputFile& file,
                           const std::function<Result<void>(const TextPart&)>& visit) {
    auto index = ANEL_TRY(IndexReader::open(healing.view.folders, file));
    const auto ignore = [](Round) { return Result<void>{}; };  // such a round's text is visited without a checksum
    ANEL_TRY(walk_index(index, file, healing.end_of(file), healing.mark.gaps, {visit, ignore}));
    for (const auto& part : healing.recent) {
        if (part.bytes.begin >= file.base && part.bytes.end <= healing.output.end_of(file.number))
            ANEL_TRY(visit(part));
    }
    return {};
}

void report_unhealable(const Healing& healing, const std::string& name, const OutputFile& file, const TextPart& part) {
    const auto what = part.entry && part.entry->count > 0
                          ? sequences_text(part.entry->first, part.entry->last())
                          : fmt::format("bytes {} to {}", part.bytes.begin - file.base, part.bytes.end - file.base);
    healing.report.left.push_back(
        part.crc ? fmt::format("{}: {} has no intact copy of {}", name, healing.source.path().string(), what)
                 : fmt::format("{}: the index has no checksum for {}", name, what));
}

/// What one output file lacks or has wrong.
struct Damage {
    std::vector<ByteRange> ranges;       ///< what the source can supply, in ascending order
    std::optional<TextPart> unhealable;  ///< the first damaged part that it cannot supply
    std::vector<bool> is_intact;         ///< for each part, whether it will match its checksum after healing
    bool replaces_gap = false;           ///< some range is not a round's messages
};

/// Compares both copies with the checksums.
/// @param end  where the file ends, if it will be written in place
Result<Damage> find_damage(const Healing& healing, const OutputFile& file, std::uint64_t end = UINT64_MAX) {
    // Stop at the end of the file. Reading on would close it, and compression might replace it before it is reopened.
    TextCheck own{[&](std::span<std::byte> into, std::uint64_t at) {
        const auto left = healing.output.end_of(file.number) - at;
        return healing.output.read(into.first(std::min<std::uint64_t>(into.size(), left)), at);
    }};
    TextCheck theirs{healing.source.text()};
    // A dry run has not healed the index, so it may lack checksums that a real run would have.
    const bool skips_unknown = healing.options.dry_run && !healing.output.is_removed(file).value_or(false);
    Damage damage;
    ANEL_TRY(for_each_part(healing, file, [&](const TextPart& part) -> Result<void> {
        healing.options.progress("comparing", part.bytes.end, healing.mark.output_end);
        damage.is_intact.push_back(true);
        if (own.has(part) || (!part.crc && skips_unknown)) return {};
        // Never write past missing text. The hole would hide the loss from later checks.
        if (part.bytes.begin > end || !theirs.has(part)) {
            damage.is_intact.back() = false;
            if (!damage.unhealable) damage.unhealable = part;
            return {};
        }
        damage.replaces_gap = damage.replaces_gap || !part.entry;
        // Text without a checksum is only completed, because the source's copy may be the worse one.
        const auto begin = part.is_exempt && end < part.bytes.end ? end : part.bytes.begin;
        end = std::max(end, part.bytes.end);
        if (damage.ranges.empty() || damage.ranges.back().end != begin) damage.ranges.push_back({begin, begin});
        damage.ranges.back().end = part.bytes.end;
        return {};
    }));
    return damage;
}

/// Builds a copy of one rotated file with every round that either side has, and puts it in place. Any other round keeps
/// what is left of it, padded with blanks, and still fails its checksum.
class RotatedHealer {
public:
    RotatedHealer(const Healing& healing, const OutputFile& file) : healing_{healing}, file_{file} {}

    Result<void> run() {
        if (is_missing_) {
            const auto settings = read_settings(healing_.view.folders).value_or(OutputSettings{});
            if (settings.compress != Compress::off) name_ = archive_name(file_.number);
        }
        damage_ = ANEL_TRY(find_damage(healing_, file_));
        if (damage_.unhealable && !ANEL_TRY(is_gone())) report_unhealable(healing_, name_, file_, *damage_.unhealable);
        if (damage_.ranges.empty() && (damage_.unhealable || (!is_missing_ && !has_extra()))) return {};
        const auto healed = healing_.options.dry_run ? true : replace();
        if (!healed && ANEL_TRY(is_gone())) return {};
        if (ANEL_TRY(healed)) healing_.report.healed.push_back(name_);
        return {};
    }

private:
    [[nodiscard]] bool is_archive() const { return name_ == archive_name(file_.number); }
    /// Whether retention has deleted the file since we started.
    [[nodiscard]] Result<bool> is_gone() const {
        return !healing_.is_backup && ANEL_TRY(output_.first_kept()).number > file_.number;
    }
    /// Whether anything follows the text that the ring wrote.
    [[nodiscard]] bool has_extra() const {
        const auto size = output_.size_of(file_).value_or(std::nullopt).value_or(0);
        const auto end = output_.archive_end(file_).value_or(std::nullopt);
        return size > bytes_ || (size == bytes_ && end && !end->is_clean);
    }

    Result<bool> replace() {
        auto model = open_existing(data_, name_, O_RDONLY | O_NONBLOCK);
        if (!model || !model->valid()) model = open_existing(data_, output_name, O_RDONLY);
        auto permissions = ANEL_TRY(std::move(model));
        auto copy = ANEL_TRY(NewFile::create_like(permissions.get(), data_, {.kind = "archive", .what = name_}));
        ANEL_TRY(write_text(copy));
        ANEL_TRY(check_copy(copy.fd()));
        // Keep the original unless checksums prove that the copy has everything of value. A gap's checksum does not,
        // because it may describe an accepted loss. A round that the copy lacks may have moved within the original.
        if (!is_missing_ && (has_extra() || damage_.replaces_gap || damage_.unhealable))
            ANEL_TRY(set_aside(healing_.view.folders, name_));
        if (!healing_.is_backup) return is_missing_ ? fill_gap(copy) : exchange(copy);
        // A network share can neither exchange two files nor replace one that is open.
        permissions = {};
        healing_.output.forget_rotated();
        ANEL_TRY(copy.replace(name_));
        return true;
    }

    Result<void> read_intact(std::span<std::byte> into, std::uint64_t at) const {
        while (!into.empty()) {
            const auto next = std::ranges::upper_bound(damage_.ranges, at, {}, &ByteRange::end);
            const bool is_damaged = next != damage_.ranges.end() && next->begin <= at;
            const auto end = next == damage_.ranges.end() ? UINT64_MAX : is_damaged ? next->end : next->begin;
            const auto piece = into.first(std::min<std::uint64_t>(into.size(), end - at));
            std::ranges::fill(piece, std::byte{' '});
            piece.back() = std::byte{'\n'};
            ANEL_TRY(is_damaged ? healing_.source.text()(piece, at) : output_.read(piece, at));
            into = into.subspan(piece.size());
            at += piece.size();
        }
        return {};
    }

    Result<void> write_text(NewFile& copy) const {
        ArchiveEncoder encoder;
        Bytes text;
        std::uint64_t written = 0;
        for (std::uint64_t at = 0; at < bytes_; at += text.size()) {
            healing_.options.progress("healing", at, bytes_);
            text.resize(std::min<std::uint64_t>(archive_frame_bytes, bytes_ - at));
            ANEL_TRY(read_intact(text, file_.base + at));
            const BytesView stored = is_archive() ? ANEL_TRY(encoder.frame(text)) : BytesView{text};
            // Like compression, leave space for the ring, and avoid one large sync that would stall the journal's.
            if (!healing_.is_backup && written + 2 * stored.size() > disk_space_at(data_).available)
                return failure(ErrorCode::disk_full, "a copy of it would take more than half of the free space");
            ANEL_TRY(copy.append({stored}));
            sys::start_write_back(copy.fd(), static_cast<off_t>(written), static_cast<off_t>(stored.size()));
            written += stored.size();
        }
        return is_archive() ? copy.append({encoder.table()}) : Result<void>{};
    }

    /// The text was read a second time for the copy, and may have changed in between.
    Result<void> check_copy(int fd) const {
        std::optional<ArchiveReader> archive;
        if (is_archive()) archive = ANEL_TRY(ArchiveReader::open(fd, name_, bytes_));
        TextCheck copy{[&](std::span<std::byte> into, std::uint64_t at) {
            return archive ? archive->read(fd, into, at - file_.base) : read_at(fd, into, at - file_.base, name_);
        }};
        std::size_t visited = 0;
        return for_each_part(healing_, file_, [&](const TextPart& part) -> Result<void> {
            const auto at = visited++;
            if (at < damage_.is_intact.size() && (!damage_.is_intact[at] || copy.has(part))) return {};
            return modified_externally("the text changed while it was being copied", "try again");
        });
    }

    /// Unlike a rename, an exchange fails if retention has deleted the file. The hidden name is one that the next
    /// compression cleans up if we are killed.
    Result<bool> exchange(NewFile& copy) const {
        const auto hidden = fmt::format(".archive.{:016x}.new", env().random());
        ANEL_TRY(copy.publish(hidden));
        const int error = ::renameat2(data_, hidden.c_str(), data_, name_.c_str(), RENAME_EXCHANGE) == 0 ? 0 : errno;
        sys::unlink(data_, hidden.c_str());
        if (error != 0 && error != ENOENT) return io_failure("replace " + name_, error);
        ANEL_TRY(fsync_folder(data_, "the data folder"));
        return error == 0;
    }

    /// Retention deletes files in order. If an older file still exists once the copy has its name, or if no removal of
    /// this one is recorded, retention has yet to get here. Otherwise, it may have passed, so we delete the copy in its place.
    Result<bool> fill_gap(NewFile& copy) const {
        if (!ANEL_TRY(copy.publish(name_))) return false;
        if (ANEL_TRY(output_.oldest()).number < file_.number) return true;
        if (ANEL_TRY(removed_up_to(healing_.view.folders.anel.get())).value_or(UINT64_MAX) < file_.number) return true;
        for (const auto& name :
             {rotated_name(file_.number), temporary_archive_name(file_.number), archive_name(file_.number)})
            sys::unlink(data_, name.c_str());
        ANEL_TRY(fsync_folder(data_, "the data folder"));
        return false;
    }

    const Healing& healing_;
    const OutputFile& file_;
    const OutputReader& output_ = healing_.output;
    int data_ = healing_.view.folders.data.get();
    std::uint64_t bytes_ = output_.end_of(file_.number) - file_.base;
    std::string name_ = output_.name_of(file_);
    bool is_missing_ = output_.is_removed(file_).value_or(false);
    Damage damage_;
};

}  // namespace

Result<void> heal_rotated(const Healing& healing, const OutputFile& file) { return RotatedHealer{healing, file}.run(); }

Result<void> heal_in_place(const Healing& healing, const OutputFile& file) {
    const auto name = healing.output.name_of(file);
    const bool is_newest = file == healing.output.newest();
    const auto size =
        is_newest ? ANEL_TRY(healing.output.size()) - file.base : ANEL_TRY(healing.output.size_of(file)).value_or(0);
    const auto damage = ANEL_TRY(find_damage(healing, file, file.base + size));
    if (!damage.ranges.empty() && !healing.options.dry_run) {
        const auto& view = healing.view;
        auto writer = ANEL_TRY(OutputWriter::reopen(view.folders));
        const auto write = [&](BytesView chunk, std::uint64_t at) { return writer.write(as_text(chunk), at); };
        for (const auto& bytes : damage.ranges) {
            const auto copy = ANEL_TRY(if_unreadable(save_discarded_text(view.folders, writer, bytes), {}));
            if (copy) healing.report.saved_text.push_back(copy->string());
            ANEL_TRY(for_each_chunk(healing.source.text(), bytes, write));
        }
        ANEL_TRY(writer.make_durable(file.base));
    }
    if (!damage.ranges.empty()) healing.report.healed.push_back(name);
    if (damage.unhealable && !ANEL_TRY(healing.output.is_removed(file)))
        report_unhealable(healing, name, file, *damage.unhealable);
    return {};
}

}  // namespace anel
