#include "ring/services/inspect/backup.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>

#include "common/descriptor_limit.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/markers.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/os/durable_file.hpp"
#include "ring/os/errors.hpp"
#include "ring/os/privilege.hpp"
#include "ring/services/inspect/ledger_files.hpp"
#include "ring/services/reading/opened_ledger.hpp"

namespace anel {
namespace {

/// A ledger at one moment. All its files are open, so they stay readable here when the ring removes them.
struct Moment {
    UntrimmedJournal untrimmed;
    Descriptor checkpoint;
    std::vector<std::unique_ptr<Segment>> segments;
    std::vector<Position> ends;  ///< of these segments
    Descriptor index;            ///< of the file that is output.txt
    Position end;                ///< of the last decided round
};

/// Opens the text and the index of output.txt. That is the moment's newest file, or the one before while the newest
/// waits for its name. @return false: the ring may have rotated that file since, so retention may have removed it.
Result<bool> hold_newest_file(const LedgerView& view, OutputReader& output, Moment& moment) {
    const auto& file = moment.segments.back()->header().output;
    ANEL_TRY(output.open_up_to(file));
    const OutputFile held = output.newest();
    moment.index = ANEL_TRY(hold_index(view.files, view.folders, held));
    ANEL_TRY(output.open_up_to(file));
    return output.newest() == held && ANEL_TRY(find_untrimmed_journal(view)).newest == moment.segments.back()->number();
}

Result<Moment> hold_moment(const LedgerView& view, OutputReader& output) {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
        Moment moment{.untrimmed = untrimmed, .checkpoint = {}, .segments = {}, .ends = {}, .index = {}, .end = {}};
        if (untrimmed.mark) {
            moment.checkpoint = ANEL_TRY(open_existing(view.files, view.folders.checkpoint.get(),
                                                       std::to_string(untrimmed.mark->round.value), O_RDONLY));
            if (!moment.checkpoint.valid()) continue;
        }
        moment.end.output_end = view.file.identity().adopted_bytes;
        if (untrimmed.newest.value == 0) return moment;
        JournalWalk walk{view, untrimmed.lowest};
        auto segment = walk.next();
        for (; segment && *segment != nullptr; segment = walk.next()) moment.segments.push_back(walk.take());
        if (!segment && segment.error().code != ErrorCode::try_again) return forward_error(segment);
        if (!segment || !ANEL_TRY(hold_newest_file(view, output, moment))) continue;
        for (const auto& one : moment.segments) moment.end = moment.ends.emplace_back(ANEL_TRY(one->tip()));
        // A file that still waited for its name may have got it since, and rounds, too.
        const bool is_held = output.newest().number == moment.segments.back()->header().output.number;
        if (is_held || moment.end.slots == 0) return moment;
    }
    return failure(ErrorCode::io_failed, "the journal is trimmed faster than it can be opened", "try again");
}

/// The owner's alone if the file is gone.
mode_t rights_of(int folder, const std::string& name) {
    return status_at(folder, name.c_str()).value_or(FileStatus{}).rights;
}

/// A page with these words, for the copy.
Bytes page_of(std::initializer_list<std::pair<std::size_t, std::uint64_t>> words) {
    Bytes page(MappedPage::bytes);
    for (const auto& [word, value] : words) {
        std::memcpy(page.data() + word * sizeof value, &value, sizeof value);
    }
    return page;
}

Result<void> copy_journal(FileSystem& files, const Moment& moment, const Folders& to) {
    const RightsFor writing{to.path};
    if (moment.untrimmed.mark) {
        const auto name = std::to_string(moment.untrimmed.mark->round.value);
        ANEL_TRY(copy_whole(files, moment.checkpoint.get(), to.checkpoint.get(), name));
    }
    for (std::size_t at = 0; const auto& segment : moment.segments) {
        const auto& end = moment.ends[at++];
        const std::uint64_t sealed = segment->final_slots() ? Segment::sealed_bit : 0;
        const Bytes words = page_of({{0, end.slots | sealed}, {1, end.slots}});
        const auto name = std::to_string(segment->number().value);
        ANEL_TRY(copy_bytes(files, reader_of(segment->fd(), name), end.file_offset, words, to.journal.get(), name,
                            rights_of(segment->fd(), "")));
    }
    return {};
}

/// Copies all files of the output, up to the last round. If the newest one does not have output.txt's name yet, it gets
/// that name in the copy.
Result<void> copy_output(FileSystem& files, const Moment& moment, const LedgerView& from, OutputReader& output,
                         const Folders& to, const Progress& progress) {
    const OutputFile newest = moment.segments.empty() ? OutputFile{} : moment.segments.back()->header().output;
    auto manifest = output.manifest();
    while (manifest.back().number > newest.number) manifest.pop_back();
    const std::uint64_t total = moment.end.output_end - std::min(ANEL_TRY(output.begin()), moment.end.output_end);
    std::uint64_t done = 0;
    progress("copying", done, total);
    ANEL_TRY(copy_text_metadata(from, to, manifest, moment.index));
    if (manifest.back().number < newest.number) {
        manifest.push_back(newest);
        const RightsFor writing{to.path};
        ANEL_TRY(write_manifest_entry(files, to.anel.get(), newest));
    }
    // The newest first: if the oldest files are removed meanwhile, the copy begins later, and has no gap.
    for (auto next = manifest.end(); next != manifest.begin(); --next) {
        const auto& one = *std::prev(next);
        const bool last = one.number == newest.number;
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            progress("copying", done += into.size(), total);
            const RightsFor reading{from.folders.path};
            return output.read(into, one.base + at);
        };
        const std::uint64_t bytes = (last ? moment.end.output_end : output.end_of(one.number)) - one.base;
        const bool exists = last || (!ANEL_TRY(output.is_removed(one)) && ANEL_TRY(output.size_of(one)));
        if (const auto archive = exists && !last ? output.archive_of(one) : std::nullopt) {
            const RightsFor writing{to.path};
            ANEL_TRY(copy_whole(files, *archive, to.data.get(), archive_name(one.number)));
            progress("copying", done += bytes, total);
        } else if (exists) {
            const auto name = last ? output_name : rotated_name(one.number);
            const auto rights = rights_of(from.folders.data.get(), last ? output_name : output.name_of(one));
            const RightsFor writing{to.path};
            ANEL_TRY(copy_bytes(files, read, bytes, {}, to.data.get(), name, rights));
        }
    }
    return {};
}

/// Gives the copy the text that a reader of the original would take from the journal: that of the last round, whose
/// holder may not have written it yet, and whatever the page cache has lost.
Result<void> complete_output(FileSystem& files, const Moment& moment, const Folders& to) {
    const RightsFor writing{to.path};
    Bytes buffer;
    Bytes found;
    // After a power cut a file may have any bytes where it was not synced.
    const bool is_after_restart = !moment.segments.empty() && moment.segments.back()->from_earlier_boot();
    for (std::size_t at = 0; const auto& segment : moment.segments) {
        const auto& end = moment.ends[at++];
        const auto& header = segment->header();
        const auto& file = header.output;
        const bool is_newest = file.number == moment.segments.back()->header().output.number;
        const auto name = is_newest ? output_name : rotated_name(file.number);
        const auto text = ANEL_TRY(open_existing(files, to.data.get(), name, O_RDWR));
        if (!text.valid()) continue;  // it is removed, or an archive
        const auto put = [&](std::string_view part, std::uint64_t offset) {
            return write_all(files, text.get(), {as_bytes(part)}, offset - file.base, "backup.write", name);
        };
        ANEL_TRY(for_each_filler(header.gap_begin, header.base_offset, put));
        const Round synced = moment.untrimmed.mark.value_or(CheckpointMark{}).round;
        for (auto slot = std::max(synced.value, header.base_round) - header.base_round + 1; slot <= end.slots; ++slot) {
            const auto record = ANEL_TRY(segment->read(slot, buffer));
            const std::uint64_t offset = record.header.output_offset;
            found.resize(record.text.size());
            found.resize(ANEL_TRY(read_at(text.get(), found, offset - file.base, name)));
            if (as_text(found) == record.text) continue;
            if (is_after_restart || record.header.round == moment.end.round.value || is_torn_copy(found, record.text)) {
                ANEL_TRY(put(record.text, offset));
            }
        }
        if (files.fdatasync(text.get()) != 0) return sync_failure(name, errno);
    }
    return {};
}

Result<void> copy_rest(FileSystem& files, const Moment& moment, const LedgerView& view, OutputReader& output,
                       const Folders& to, const Progress& progress) {
    ANEL_TRY(copy_output(files, moment, view, output, to, progress));
    ANEL_TRY(complete_output(files, moment, to));
    ANEL_TRY(copy_side_files(view, to, CopyPurpose::backup, moment.end.sequence));
    const Bytes words = page_of({{LedgerFile::named_segment_word, moment.untrimmed.newest.value}});
    const auto read = reader_of(view.file.fd(), "ledger");
    const RightsFor writing{to.path};
    return copy_bytes(files, read, 2 * MappedPage::bytes, words, to.anel.get(), "ledger",
                      rights_of(view.file.fd(), ""));
}

}  // namespace

Result<void> make_empty_folder(FileSystem& files, const std::filesystem::path& target,
                               const std::filesystem::path& original) {
    const AsCaller caller;
    std::error_code problem;
    const bool made = mkdir_guarded(target, rights_of(AT_FDCWD, original) | S_IRWXU) == 0;
    const int error = errno;
    // A new ext4 file system has this folder.
    const bool empty = std::all_of(std::filesystem::directory_iterator{reachable(target), problem}, {},
                                   [](const auto& there) { return there.path().filename() == "lost+found"; });
    if (!made && error != EEXIST) problem.assign(error, std::generic_category());
    if (problem || !empty) {
        return failure(ErrorCode::bad_configuration,
                       fmt::format("{} cannot hold a backup: it must be an empty folder, or the name of a new one{}",
                                   target.string(), problem ? " (" + problem.message() + ")" : ""));
    }
    if (!made) {
        // An existing folder must not be more open than the original. Some file systems, such as FAT, have no modes.
        const Descriptor folder{open_at(AT_FDCWD, target.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
        const mode_t allowed = rights_of(AT_FDCWD, original) | S_IRWXU | S_ISGID | S_ISVTX;
        struct stat status{};
        const bool is_too_open = ::fstat(folder.get(), &status) == 0 && (status.st_mode & ACCESSPERMS & ~allowed) != 0;
        if (is_too_open && ::fchmod(folder.get(), status.st_mode & allowed) != 0) restrict_umask_to(original);
    } else {
        const auto parent = ANEL_TRY(open_folder_to_read(target / ".."));
        ANEL_TRY(fsync_folder(files, parent.data.get(), "the name of the copy"));
    }
    return {};
}

Result<BackupReport> backup(const std::filesystem::path& folder, const std::filesystem::path& target,
                            const Progress& progress) {
    FileSystem files;
    ANEL_TRY(open_to_read(files, folder));  // no target is made for a folder without a ledger
    ANEL_TRY(add_target_folder(target));
    ANEL_TRY(make_empty_folder(files, target, folder));
    auto report = ANEL_TRY(copy_ledger(folder, target, progress));
    const RightsFor writing{target};
    auto copy = ANEL_TRY(open_folder_to_read(target));
    ANEL_TRY(open_inner_folders(copy));
    ANEL_TRY(put_marker(files, copy, Marker::backup));
    return report;
}

Result<BackupReport> copy_ledger(const std::filesystem::path& folder, const std::filesystem::path& target,
                                 const Progress& progress) {
    allow_all_descriptors();  // a moment needs one for each segment
    FileSystem files;
    const RightsFor reading{folder};
    auto from = ANEL_TRY(open_to_read(files, folder));
    const LedgerView view = from.view(files);
    auto moment = ANEL_TRY(hold_moment(view, from.output));
    auto to = ANEL_TRY(with_rights_for(target, [&] { return open_folder_to_read(target); }));
    ANEL_TRY(with_rights_for(target, [&] { return make_inner_folders(files, to); }));
    ANEL_TRY(copy_journal(files, moment, to));
    ANEL_TRY(copy_rest(files, moment, view, from.output, to, progress));
    auto check =
        ANEL_TRY(with_rights_for(target, [&] { return audit(target, AuditScope::all_of_any_copy, progress); }));
    if (check.failure) return tl::unexpected{*check.failure};
    const bool is_of_replica = ANEL_TRY(is_replica(from.folders));
    return BackupReport{
        .checkpoint = moment.untrimmed.mark ? std::optional{moment.untrimmed.mark->round} : std::nullopt,
        .segments = moment.segments.size(),
        .last_round = moment.end.round,
        .last_sequence = moment.end.sequence,
        .output_bytes = moment.end.output_end,
        .is_of_replica = is_of_replica,
        .check = std::move(check)};
}

tl::unexpected<Error> unsound_copy_of(const std::filesystem::path& folder) {
    return modified_externally("the output differs from the ledger, so the copy does too",
                               fmt::format("anel verify {} says where", folder.string()));
}

}  // namespace anel
