#include "store/read/copy_list.hpp"

#include <algorithm>
#include <format>
#include <functional>
#include <ranges>

#include "common/base/format_version.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/reading/cursor.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/ledger_file.hpp"

namespace anel {
namespace {

constexpr TextFormat copy_list_format{"copies", 1};

const char* word_for(CopyKind kind) { return kind == CopyKind::backup ? "backup" : "mirror"; }

std::string line_with_place(std::string line, std::string_view place) {
    append_escaped(line, place);
    return line + '\n';
}

/// Returns an empty string unless the text is an absolute path.
std::string place_in(std::string_view text) {
    std::string place;
    const bool is_valid = append_unescaped(place, text) && place.starts_with('/') && !place.contains('\0');
    return is_valid ? place : "";
}

Result<void> change_copies(const Folders& folders, const std::function<void(std::vector<ListedCopy>&)>& change) {
    const auto lock = ANEL_TRY(lock_out_other_writers(folders.anel));
    auto copies = ANEL_TRY(read_copies(folders));
    change(copies);
    auto text = copy_list_format.first_line();
    for (const auto& [kind, place] : copies) text += line_with_place(std::format("{} ", word_for(kind)), place);
    const auto ledger = ANEL_TRY(folders.anel.open_file("ledger"));
    auto file = ANEL_TRY(NewFile::create_like(ledger, folders.anel, {.kind = copy_list_name}));
    ANEL_TRY(file.append({as_bytes(text)}));
    return file.replace(copy_list_name);
}

/// Returns the paths of the entries beside a folder.
std::vector<std::string> places_beside(const std::filesystem::path& place) {
    auto names =
        Folder::open_as_caller(place.parent_path()).and_then(&Folder::names).value_or(std::vector<std::string>{});
    std::ranges::sort(names);
    for (auto& name : names) name = (place.parent_path() / name).string();
    return names;
}

/// Opens a ledger only to read its small files, and follows no link.
Result<Folders> peek_at(const std::filesystem::path& place) {
    const auto parent = ANEL_TRY(Folder::open_as_caller(place.parent_path()));
    Folders folders{place, ANEL_TRY(parent.open_folder(place.filename(), O_NOFOLLOW))};
    folders.anel = ANEL_TRY(folders.data.open_folder(ledger_folder, O_NOFOLLOW));
    return folders;
}

}  // namespace

std::string ListedCopy::text() const {
    auto text = std::format("the {} in ", word_for(kind));
    append_printable(text, place);
    return text;
}

std::string place_of_folder(const std::filesystem::path& folder) {
    std::filesystem::path path;
    as_caller([&] {
        std::error_code error;
        const auto absolute = std::filesystem::absolute(folder, error);
        path = std::filesystem::weakly_canonical(absolute, error);
        if (error) path = absolute.lexically_normal();
    });
    return (path / "").parent_path().string();
}

Result<std::vector<ListedCopy>> read_copies(const Folders& folders) {
    constexpr std::uint64_t bytes_max = 16 << 20;
    std::vector<ListedCopy> copies;
    const auto file = ANEL_TRY(folders.anel.open_file(copy_list_name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return copies;
    const auto bytes = ANEL_TRY(file.status()).bytes;
    const auto stored = ANEL_TRY(file.read_start(std::min(bytes_max, bytes)));
    std::string_view text = stored;
    ANEL_TRY(copy_list_format.take_first_line(text, file.path()));
    while (!text.empty()) {
        auto line = take_until('\n', text);
        const auto kind = take_until(' ', line) == word_for(CopyKind::mirror) ? CopyKind::mirror : CopyKind::backup;
        if (auto place = place_in(line); !place.empty()) copies.push_back({kind, std::move(place)});
    }
    return copies;
}

ListedCopy copy_with_hold(const ReaderName& hold) {
    ListedCopy copy;
    if (!append_unescaped(copy.place, hold.backup)) copy.place = hold.backup;
    return copy;
}

Result<std::vector<ListedCopy>> known_copies(const Folders& folders) {
    auto copies = ANEL_TRY(read_copies(folders));
    for (const auto& reader : ANEL_TRY(list_readers(folders))) {
        if (reader.is_hold() && !std::ranges::contains(copies, copy_with_hold(reader)))
            copies.push_back(copy_with_hold(reader));
    }
    // A backup that was adopted in its place lists itself.
    std::erase_if(copies, [own = place_of_folder(folders.path)](const ListedCopy& copy) { return copy.place == own; });
    return copies;
}

Result<void> list_copy(const DataFolder& folders, const ListedCopy& copy) {
    if (!folders.allows(Intent::erase) || std::ranges::contains(ANEL_TRY(read_copies(folders)), copy)) return {};
    return change_copies(folders, [&](std::vector<ListedCopy>& copies) {
        std::erase_if(copies, [&](const ListedCopy& other) { return other.place == copy.place; });
        copies.push_back(copy);
    });
}

Result<void> unlist_copies(const Folders& folders, const std::vector<ListedCopy>& copies) {
    const auto is_given = [&](const ListedCopy& copy) { return std::ranges::contains(copies, copy); };
    if (std::ranges::none_of(ANEL_TRY(read_copies(folders)), is_given)) return {};
    return change_copies(folders, [&](std::vector<ListedCopy>& listed) { std::erase_if(listed, is_given); });
}

std::vector<ListedCopy> find_copies(const Folders& backup, LedgerId ledger, const std::string& own,
                                    std::vector<ListedCopy> copies) {
    auto places = places_beside(place_of_folder(backup.path));
    places.append_range(places_beside(own));
    places.append_range(copies | std::views::transform(&ListedCopy::place));
    const auto add = [&](const ListedCopy& copy) {
        if (std::ranges::contains(copies, copy.place, &ListedCopy::place)) return;
        copies.push_back(copy);
        places.push_back(copy.place);
    };
    while (!places.empty()) {
        const auto other = peek_at(places.back());
        places.pop_back();
        const auto id = other && other->anel.valid() ? LedgerFile::id_at(other->anel) : std::nullopt;
        if (!id || !are_related(*id, ledger)) continue;
        if (read_source(*other) == own) add({CopyKind::backup, other->path.string()});
        std::ranges::for_each(read_copies(*other).value_or(std::vector<ListedCopy>{}), add);
    }
    return copies;
}

Result<void> replace_copies(const Folders& folders, const std::vector<ListedCopy>& copies) {
    return change_copies(folders, [&](std::vector<ListedCopy>& listed) { listed = copies; });
}

Result<void> write_source(const Folders& backup, const std::filesystem::path& source) {
    const auto text = line_with_place("", place_of_folder(source));
    ANEL_TRY(
        create_file(backup.anel, source_file_name, {.kind = "backup", .name = source_file_name}, {as_bytes(text)}));
    return {};
}

std::string read_source(const Folders& backup) {
    constexpr std::size_t bytes_max = 16 << 10;
    const auto file = backup.anel.open_file(source_file_name, O_RDONLY | O_NONBLOCK).value_or(File{});
    const auto stored = file.valid() ? file.read_start(bytes_max).value_or("") : "";
    std::string_view text = stored;
    return place_in(take_until('\n', text));
}

Sequence shared_by_ancestry(const LedgerIdentity& one, const LedgerIdentity& other) {
    const auto left = [](const LedgerIdentity& ledger, LedgerId id) {
        return ledger.id == id ? Sequence{INT64_MAX} : ledger.left(id).value_or(Sequence{});
    };
    Sequence shared = left(one, other.id);
    for (const auto& ancestor : other.ancestors)
        shared = std::max(shared, std::min(left(one, ancestor.id), left(other, ancestor.id)));
    return shared;
}

/// A folder that was rolled back keeps its id, so the hashes of the rounds have the last word, where both still have them.
ReadResult<Sequence> last_shared(FolderReader& one, FolderReader& other) {
    const auto differs = [&](Sequence sequence) -> Result<bool> {
        const auto ours = ANEL_TRY(one.round_of(sequence));
        const auto theirs = ANEL_TRY(other.round_of(sequence));
        return ours && theirs && ours->hash != theirs->hash;
    };
    const Sequence oldest = std::max(ANEL_TRY(one.find({})).oldest, ANEL_TRY(other.find({})).oldest);
    Sequence last = std::min({shared_by_ancestry(one.identity(), other.identity()), one.end(), other.end()});
    if (last < oldest || !ANEL_TRY(differs(last))) return last;
    for (Sequence first = oldest; first < last;) {
        const Sequence middle{first.value + (last.value - first.value) / 2};
        if (ANEL_TRY(differs(middle))) last = middle;
        else first = middle.next();
    }
    return Sequence{last.value - 1};
}

}  // namespace anel
