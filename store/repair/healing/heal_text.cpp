// Applies a TextPlan.
#include <algorithm>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/ledger/output/removals.hpp"
#include "ring/ledger/output/unreadable.hpp"
#include "store/repair/healing/heal_steps.hpp"
#include "store/repair/healing/rotated_copy.hpp"

namespace anel {
namespace {

/// Builds a copy of one rotated file with every round that either side has, and puts it in place. Any other round keeps
/// what is left of it, padded with blanks, and still fails its checksum.
class RotatedHealer {
public:
    RotatedHealer(const Healing& healing, const TextPlan& plan) : healing_{healing}, plan_{plan} {}

    Result<bool> replace() {
        auto model = data_.open_file(name_, O_RDONLY | O_NONBLOCK);
        if (!model || !model->valid()) model = data_.open_file(output_name);
        auto permissions = ANEL_TRY(std::move(model));
        auto copy = ANEL_TRY(NewFile::create_like(permissions, data_, {.kind = "archive", .name = name_}));
        const RotatedCopy target{data_, name_, bytes_, healing_.is_backup};
        const auto fill = [&](Bytes& text, std::uint64_t at) {
            healing_.progress("healing", at, bytes_);
            return read_intact(text, file_.base + at);
        };
        ANEL_TRY(target.write(copy, fill));
        ANEL_TRY(check_copy(copy));
        // Keep the original unless checksums prove that the copy has everything of value. A gap's checksum does not,
        // because it may describe an accepted loss. A round that the copy lacks may have moved within the original.
        if (!plan_.is_missing && (plan_.has_extra || plan_.replaces_gap || plan_.unhealable))
            ANEL_TRY(set_aside(healing_.ledger.folders(), name_));
        if (plan_.is_missing && !healing_.is_backup) return fill_gap(copy);
        permissions = {};
        healing_.ledger.close_rotated_files();
        return target.put_in_place(copy);
    }

private:
    [[nodiscard]] bool is_archive() const { return name_ == archive_name(file_.number); }

    Result<void> read_intact(std::span<std::byte> into, std::uint64_t at) const {
        while (!into.empty()) {
            const auto next = std::ranges::upper_bound(plan_.ranges, at, {}, &ByteRange::end);
            const bool is_damaged = next != plan_.ranges.end() && next->begin <= at;
            const auto end = next == plan_.ranges.end() ? UINT64_MAX : is_damaged ? next->end : next->begin;
            const auto piece = into.first(std::min<std::uint64_t>(into.size(), end - at));
            std::ranges::fill(piece, std::byte{' '});
            piece.back() = std::byte{'\n'};
            ANEL_TRY(is_damaged ? healing_.source.text()(piece, at) : output_.read(piece, at));
            into = into.subspan(piece.size());
            at += piece.size();
        }
        return {};
    }

    /// The text was read a second time for the copy, and may have changed in between.
    Result<void> check_copy(const File& file) const {
        std::optional<ArchiveReader> archive;
        if (is_archive()) archive = ANEL_TRY(ArchiveReader::open(file, bytes_));
        TextCheck copy{[&](std::span<std::byte> into, std::uint64_t at) {
            return archive ? archive->read(file, into, at - file_.base) : file.read(into, at - file_.base);
        }};
        std::size_t visited = 0;
        return healing_.for_each_part(file_, [&](const TextPart& part) -> Result<void> {
            const auto at = visited++;
            if (at < plan_.is_intact.size() && (!plan_.is_intact[at] || copy.has(part))) return {};
            return modified_externally("the text changed while it was being copied", "try again");
        });
    }

    /// Retention deletes files in order. If an older file still exists once the copy has its name, or if no removal of
    /// this one is recorded, retention has yet to get here. Otherwise, it may have passed, so we delete the copy in its place.
    Result<bool> fill_gap(NewFile& copy) const {
        if (!ANEL_TRY(copy.publish(name_))) return false;
        if (ANEL_TRY(output_.oldest()).number < file_.number) return true;
        if (ANEL_TRY(removed_up_to(healing_.ledger.folders().anel)).value_or(UINT64_MAX) < file_.number) return true;
        for (const auto& name :
             {rotated_name(file_.number), temporary_archive_name(file_.number), archive_name(file_.number)})
            data_.try_remove(name);
        ANEL_TRY(data_.sync());
        return false;
    }

    const Healing& healing_;
    const TextPlan& plan_;
    const OutputFile& file_ = plan_.file;
    const OutputReader& output_ = healing_.ledger.output();
    const Folder& data_ = healing_.ledger.folders().data;
    std::uint64_t bytes_ = output_.end_of(file_.number) - file_.base;
    const std::string& name_ = plan_.name;
};

Result<void> heal_in_place(const Healing& healing, const TextPlan& plan, HealReport& report) {
    const auto& folders = healing.ledger.folders();
    if (!healing.ledger.output().has_newest()) ANEL_TRY(OutputWriter::create(folders));
    auto writer = ANEL_TRY(OutputWriter::reopen(folders));
    const auto write = [&](BytesView chunk, std::uint64_t at) { return writer.write(as_text(chunk), at); };
    for (const auto& bytes : plan.ranges) {
        const auto copy = ANEL_TRY(if_unreadable(save_discarded_text(folders, writer, bytes), {}));
        if (copy) report.saved_text.push_back(copy->string());
        ANEL_TRY(for_each_chunk(healing.source.text(), bytes, write));
    }
    return writer.make_durable(plan.file.base);
}

}  // namespace

Result<bool> heal_text(const Healing& healing, const TextPlan& plan, HealReport& report) {
    if (plan.method == TextPlan::Method::in_place)
        return heal_in_place(healing, plan, report).transform([] { return true; });
    auto replaced = RotatedHealer{healing, plan}.replace();
    if (!replaced && ANEL_TRY(healing.is_gone(plan.file))) return false;
    return replaced;
}

}  // namespace anel
