#include "ring/ledger/folder_notes.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>

#include "ring/ledger/disk/durable_file.hpp"

namespace anel {
namespace {

const Descriptor& folder_with(const Folders& folders, FolderNote note) {
    return note == FolderNote::unfinished ? folders.data : folders.anel;
}

}  // namespace

const char* name_of(FolderNote note) {
    switch (note) {
        case FolderNote::follower: return "follower";
        case FolderNote::newcomer: return "newcomer";
        case FolderNote::founder: return "founder";
        case FolderNote::moved: return "moved";
        case FolderNote::unfinished: break;
    }
    return ".unfinished";
}

Result<bool> has_note(const Folders& folders, FolderNote note) {
    const auto& folder = folder_with(folders, note);
    if (!folder.valid()) return false;
    return is_named(folder.get(), name_of(note));
}

Result<void> put_note(FileSystem& files, const Folders& folders, FolderNote note, std::string_view text) {
    if (ANEL_TRY(has_note(folders, note))) return {};
    const int folder = folder_with(folders, note).get();
    ANEL_TRY(create_file(files, folder, name_of(note), {.kind = "note", .what = name_of(note)}, {as_bytes(text)}));
    return {};
}

Result<void> remove_note(FileSystem& files, const Folders& folders, FolderNote note) {
    if (!ANEL_TRY(has_note(folders, note))) return {};
    const int folder = folder_with(folders, note).get();
    if (files.unlink(folder, name_of(note)) != 0) {
        const int error = errno;
        return io_failure(fmt::format("remove the file {} in {}", name_of(note), folders.path.string()), error);
    }
    return fsync_folder(files, folder, name_of(note));
}

Result<bool> note_says(FileSystem& files, const Folders& folders, FolderNote note, std::string_view text) {
    if (!ANEL_TRY(has_note(folders, note))) return false;
    const auto file = ANEL_TRY(open_existing(files, folder_with(folders, note).get(), name_of(note), O_RDONLY));
    Bytes there(text.size() + 1);
    there.resize(ANEL_TRY(read_at(file.get(), there, 0, name_of(note))));
    return as_text(there) == text;
}

Result<void> copy_notes(FileSystem& files, const Folders& from, const Folders& to) {
    for (const auto note : {FolderNote::follower, FolderNote::newcomer, FolderNote::founder}) {
        if (ANEL_TRY(has_note(from, note))) ANEL_TRY(put_note(files, to, note));
    }
    return {};
}

Result<bool> is_bound_to_log(const Folders& folders) {
    if (ANEL_TRY(has_note(folders, FolderNote::moved))) return false;
    return has_note(folders, FolderNote::follower);
}

Hint hint_for(const Folders& folders, Hint hint) {
    return is_bound_to_log(folders).value_or(false) ? Hint{std::move(hint.for_replica)} : hint;
}

Result<void> check_not_closed(const Folders& folders) {
    if (ANEL_TRY(has_note(folders, FolderNote::unfinished))) {
        return unusable(fmt::format("{} is a copy that anel migrate has not finished", folders.path.string()),
                        "run it again");
    }
    if (ANEL_TRY(has_note(folders, FolderNote::moved))) {
        return unusable(fmt::format("the ledger in {} was moved by anel migrate, and continues in its copies",
                                    folders.path.string()),
                        fmt::format("start the nodes there. To take the move back, without what was acked since, stop "
                                    "those and run anel repair --adopt {}",
                                    folders.path.string()));
    }
    return {};
}

}  // namespace anel
