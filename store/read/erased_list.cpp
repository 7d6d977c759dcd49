#include "store/read/erased_list.hpp"

#include <charconv>
#include <format>
#include <map>

#include "common/base/format_version.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/hash/crc32c.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/reading/cursor.hpp"
#include "common/text/base64.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr TextFormat erasure_format{"erased", 1};

std::string text_of(const Erasure& erasure) {
    const auto text = std::format("{}{}\n{}\n", erasure_format.first_line(), erasure.sequences.list(), erasure.reason);
    return std::format("{}crc {}\n", text, crc32c(as_bytes(text)));
}

constexpr TextFormat records_format{"erasure-records", 1};
constexpr std::string_view own_record_begin = R"({"anel_erased":[)";
constexpr std::string_view copy_record_begin = R"({"anel_erased_in_copy":[)";
static_assert(own_record_begin.starts_with(erasure_record_prefix) &&
              copy_record_begin.starts_with(erasure_record_prefix));

bool skip_text(std::string_view& text, std::string_view expected) {
    if (!text.starts_with(expected)) return false;
    text.remove_prefix(expected.size());
    return true;
}

LedgerId ledger_named(std::string_view digits) {
    LedgerId id;
    std::from_chars(digits.data(), digits.data() + digits.size(), id.value, 16);
    return id;
}

std::optional<Erasure> parse_record(std::string_view rest) {
    const bool is_of_copy = skip_text(rest, copy_record_begin);
    if (!is_of_copy && !skip_text(rest, own_record_begin)) return std::nullopt;
    Erasure erasure;
    for (std::string_view opening = "["; skip_text(rest, opening); opening = ",[") {
        const auto first = parse_number<std::int64_t>(take_until(',', rest)).value_or(0);
        const auto last = parse_number<std::int64_t>(take_until(']', rest)).value_or(0);
        if (first < 1 || last < first) return std::nullopt;
        erasure.sequences.add({static_cast<std::uint64_t>(first)}, {static_cast<std::uint64_t>(last)});
    }
    if (!skip_text(rest, "],")) return std::nullopt;
    if (is_of_copy && skip_text(rest, R"("ledger":")")) erasure.copy = ledger_named(take_until(',', rest));
    if (is_of_copy == (erasure.copy == LedgerId{})) return std::nullopt;
    if (!skip_text(rest, R"("reason":")") || !rest.ends_with("\"}")) return std::nullopt;
    rest.remove_suffix(2);
    return append_unescaped(erasure.reason, rest) ? std::optional{std::move(erasure)} : std::nullopt;
}

}  // namespace

std::string record_of(const Erasure& erasure) {
    const bool is_of_copy = erasure.copy != LedgerId{};
    std::string record{is_of_copy ? copy_record_begin : own_record_begin};
    for (const auto& [first, last] : erasure.sequences.ranges())
        record += std::format("{}[{},{}]", record.back() == '[' ? "" : ",", first.value, last.value);
    record += is_of_copy ? std::format(R"(],"ledger":"{}",)", hash_text(erasure.copy.value)) : "],";
    append_json_member(record, "reason", erasure.reason);
    return record + '}';
}

std::optional<Erasure> erasure_in(const ParsedMessage& message) {
    if (message.is_erased || !message.text.ends_with("\"}}\n")) return std::nullopt;
    return parse_record(message.payload().value_or(""));
}

Result<std::vector<StoredRecord>> read_stored_records(const Folders& folders) {
    constexpr std::uint64_t bytes_max = 1024 * erased_ranges_max;
    std::vector<StoredRecord> records;
    const auto file = ANEL_TRY(folders.anel.open_file(erasure_records_name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return records;
    const auto bytes = ANEL_TRY(file.status()).bytes;
    const auto stored = ANEL_TRY(file.read_start(std::min(bytes_max, bytes)));
    std::string_view text = stored;
    ANEL_TRY(records_format.take_first_line(text, file.path()));
    while (!text.empty()) {
        auto line = take_until('\n', text);
        const LedgerId ledger = ledger_named(take_until(' ', line));
        const Sequence sequence{parse_number(take_until(' ', line)).value_or(0)};
        std::string proof;
        if (!append_from_base64(proof, take_until(' ', line))) proof.clear();
        if (auto erasure = parse_record(line); erasure && sequence.value != 0)
            records.push_back({ledger, sequence, std::move(*erasure), std::move(proof)});
    }
    return records;
}

Result<void> add_stored_records(const Folders& folders, std::span<const StoredRecord> records) {
    if (records.empty()) return {};
    const auto known = ANEL_TRY(read_stored_records(folders));
    std::map<std::pair<Sequence, LedgerId>, const StoredRecord*> all;
    for (const auto& record : known) all[{record.sequence, record.ledger}] = &record;
    bool is_changed = false;
    for (const auto& record : records) {
        auto& kept = all[{record.sequence, record.ledger}];
        if (kept != nullptr && (record.proof.empty() || !kept->proof.empty())) continue;
        kept = &record;
        is_changed = true;
    }
    if (!is_changed) return {};
    auto text = records_format.first_line();
    for (const auto& [key, record] : all) {
        text += std::format("{} {} {} {}\n", hash_text(record->ledger.value), record->sequence.value,
                            to_base64(record->proof), record_of(record->erasure));
    }
    return replace_file(folders.anel, erasure_records_name, text).transform([](const File&) {});
}

Result<bool> ErasedList::refresh(const Folders& folders) {
    const std::pair version{folders.anel.find(erased_list_name).value_or(FileStatus{}).inode,
                            folders.anel.times_of(erased_list_name).value_or(FileTimes{}).changed_ns};
    if (version == version_) return false;
    sequences_ = ANEL_TRY(read_erased(folders));
    version_ = version;
    return true;
}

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
