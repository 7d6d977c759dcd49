#include "store/export/export_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <format>
#include <utility>

#include "common/base/format_version.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/escape.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {
namespace {

constexpr TextFormat export_format{"export", 1};
/// More than the longest command line can need.
constexpr std::size_t export_record_bytes_max = 64 * 1024 * 1024;

std::string file_name(std::uint64_t file, RowFormat format) {
    return std::filesystem::path{rotated_name(file)}.replace_extension(format == RowFormat::csv ? ".csv" : ".jsonl");
}

std::string words_only_in(const FilterWords& words, const FilterWords& others) {
    std::string text;
    for (const auto& word : words) {
        if (!others.contains(word)) text += (text.empty() ? "" : " ") + word;
    }
    return text;
}

/// Says how to turn the options that were given into the recorded ones.
std::string change_to(const FilterWords& recorded, const FilterWords& given) {
    const auto missing = words_only_in(recorded, given);
    const auto extra = words_only_in(given, recorded);
    if (extra.empty()) return "add " + missing;
    return missing.empty() ? "leave out " + extra : std::format("use {} instead of {}", missing, extra);
}

}  // namespace

Result<ExportFolder> ExportFolder::open(const std::filesystem::path& path, RowFormat format, FilterWords filter) {
    ANEL_TRY(add_target_folder(path));
    const auto refuse = [&](const std::string& why) {
        return failure(ErrorCode::bad_configuration, std::format("{}: {}", path.string(), why));
    };
    const auto folder = Folder::create(path);
    if (!folder) return refuse(reason_of(folder.error()));
    if (const auto why = lock_state(*folder, "another anel export is using this folder", WithoutLocks::warn))
        return refuse(*why);
    ExportFolder target{*folder, format, std::move(filter)};
    ANEL_TRY(target.check_options());
    return target;
}

std::string ExportFolder::text_of(const Options& options) {
    auto text = export_format.first_line();
    if (options.json_format) text += options.json_format == RowFormat::parsed_json ? "json parsed\n" : "json plain\n";
    for (const auto& word : options.filter) {
        append_escaped(text += "filter ", word);
        text += '\n';
    }
    return std::format("{}crc {}\n", text, crc32c(as_bytes(text)));
}

Result<std::optional<ExportFolder::Options>> ExportFolder::read_record() const {
    const auto file = ANEL_TRY(folder_.open_file(export_record_name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return std::nullopt;
    auto stored = file.read_small(export_record_bytes_max);
    if (!stored && stored.error().code == ErrorCode::io_failed) return forward_error(stored);
    if (!stored) stored = "";
    std::string_view text = *stored;
    ANEL_TRY(export_format.take_first_line(text, file.path()));
    Options options;
    while (!text.empty()) {
        auto value = take_until('\n', text);
        const auto key = take_until(' ', value);
        if (key == "json") options.json_format = value == "parsed" ? RowFormat::parsed_json : RowFormat::json;
        if (std::string word; key == "filter" && append_unescaped(word, value)) options.filter.insert(std::move(word));
    }
    if (text_of(options) == *stored) return options;
    return failure(ErrorCode::bad_configuration, file.path() + " is damaged, so the options of this export are unknown",
                   "if you are sure that this run has the same options, delete that file; otherwise, specify a new "
                   "folder");
}

Result<void> ExportFolder::check_options() {
    if (format_ != RowFormat::csv) options_.json_format = format_;
    const bool has_json = ANEL_TRY(newest_in(RowFormat::json)) > 0;
    auto found = read_record();
    const bool is_newer = !found && found.error().code == ErrorCode::unsupported;
    if (!is_newer && !has_json && ANEL_TRY(newest_in(RowFormat::csv)) == 0) return {};
    const auto record = ANEL_TRY(std::move(found));
    if (!record) return {};
    if (format_ == RowFormat::csv) options_.json_format = record->json_format;
    auto recorded = record->filter;
    auto given = options_.filter;
    if (has_json && record->json_format && record->json_format != options_.json_format)
        (format_ == RowFormat::parsed_json ? given : recorded).insert("--parse-json");
    is_recorded_ = options_ == *record;
    if (recorded == given) return {};
    return failure(ErrorCode::bad_configuration, folder_.path() + " was exported with other options",
                   std::format("to continue it, {}; otherwise, specify a new folder", change_to(recorded, given)));
}

Result<bool> ExportFolder::record_options() {
    const bool has_record = ANEL_TRY(folder_.has(export_record_name));
    if (has_record && is_recorded_) return false;
    const bool has_files = ANEL_TRY(newest_in(RowFormat::json)) > 0 || ANEL_TRY(newest_in(RowFormat::csv)) > 0;
    ANEL_TRY(replace_file(folder_, export_record_name, text_of(options_), "export"));
    is_recorded_ = true;
    return has_files && !has_record;
}

std::string ExportFolder::name_of(std::uint64_t file) const { return file_name(file, format_); }

bool ExportFolder::has(std::uint64_t file) const { return folder_.find(name_of(file)).has_value(); }

Result<std::uint64_t> ExportFolder::newest_in(RowFormat format) const {
    std::uint64_t newest = 0;
    for (const auto& name : ANEL_TRY(folder_.names())) {
        const auto file = rotated_number(std::filesystem::path{name}.replace_extension(".txt").native());
        if (file && file_name(*file, format) == name) newest = std::max(newest, *file);
    }
    return newest;
}

Result<bool> ExportFolder::has_line(std::uint64_t file, std::string_view begin) const {
    constexpr std::uint64_t step = 1024 * 1024;
    const auto rows = ANEL_TRY(folder_.open_file(name_of(file)));
    const auto wanted = std::format("\n{}", begin);
    Bytes part(step + wanted.size());
    // Search backward, because callers look for the last line.
    for (std::uint64_t at = ANEL_TRY(rows.status()).bytes; at > 0;) {
        at -= std::min(at, step);
        const auto text = as_text(part).substr(0, ANEL_TRY(rows.read(part, at)));
        if (text.find(wanted) != text.npos || (at == 0 && text.starts_with(begin))) return true;
    }
    return false;
}

ReadResult<void> ExportFolder::add(std::uint64_t file, const RowMaker& rows) const {
    auto made = ANEL_TRY(
        NewFile::create(folder_, {.kind = "export", .name = name_of(file), .sweeps = !std::exchange(is_swept_, true)}));
    ANEL_TRY(rows([&](std::string_view text) { return made.append({as_bytes(text)}); }));
    ANEL_TRY(made.replace(name_of(file)));
    return {};
}

}  // namespace anel
