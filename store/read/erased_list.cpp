#include "store/read/erased_list.hpp"

#include <format>

#include "common/base/format_version.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/hash/crc32c.hpp"

namespace anel {
namespace {

constexpr TextFormat erasure_format{"erased", 1};

std::string text_of(const Erasure& erasure) {
    const auto text = std::format("{}{}\n{}\n", erasure_format.first_line(), erasure.sequences.list(), erasure.reason);
    return std::format("{}crc {}\n", text, crc32c(as_bytes(text)));
}

}  // namespace

Result<Erasure> read_erasure(const Folders& folders, const char* name) {
    constexpr std::uint64_t bytes_max = 64 * erased_ranges_max;
    const auto file = ANEL_TRY(folders.anel.open_file(name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return Erasure{};
    const auto stored = ANEL_TRY(file.read_start(std::min(bytes_max, file.status().value_or(FileStatus{}).bytes)));
    std::string_view text = stored;
    ANEL_TRY(erasure_format.take_first_line(text, file.path()));
    Erasure erasure{SequenceSet::parse(take_until('\n', text)).value_or(SequenceSet{})};
    erasure.reason = take_until('\n', text);
    if (text_of(erasure) == stored) return erasure;
    return ledger_damaged(file.path() + " is damaged",
                          "delete it, and run anel erase again for each erasure that the log records");
}

Result<void> write_erasure(const Folders& folders, const char* name, const Erasure& erasure) {
    if (!erasure.sequences.empty())
        return replace_file(folders.anel, name, text_of(erasure)).transform([](const File&) {});
    return ANEL_TRY(folders.anel.remove(name)) ? folders.anel.sync() : Result<void>{};
}

Result<void> copy_erased(const Folders& from, const Folders& to, Sequence end) {
    const auto file = ANEL_TRY(from.anel.open_file(erased_list_name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return {};
    const auto list = read_erased(from);
    return list ? write_erasure(to, erased_list_name, {list->within({1}, end)})
                : copy_whole(file, to.anel, erased_list_name);
}

Result<File> lock_out_rewrites(const Folders& folders) {
    auto file = ANEL_TRY(folders.anel.open_file("ledger", O_RDWR | O_NONBLOCK));
    // Anyone who may read the file can hold a read lock, so that alone is no reason to stop.
    if (!file.valid() || lock_range(file, LockKind::exclusive, rewrite_byte) == Lock::taken ||
        !is_write_locked(file, rewrite_byte)) {
        return file;
    }
    return unusable(std::format("another anel erase or anel repair --from is working on {}", folders.path.string()),
                    "try again when that has finished");
}

}  // namespace anel
