#include "programs/anel/send/state.hpp"

#include <fcntl.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <format>
#include <ranges>
#include <utility>

#include "common/base/assert.hpp"
#include "common/base/format_version.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/hash/xxh3.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FileIdentity, inode, created_ns)

namespace command {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Prefix, bytes, lines, hash)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Fingerprint, marks)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SavedBatch, file, begin, end, messages)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FileStamp, bytes, written_ns)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FileEntry, first_batch, counted, begun, begun_messages, name, identity, fingerprint,
                                   started_ns, seen_bytes, successor, closed, finished, is_copy, is_archive, is_skipped,
                                   is_overwritten)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SendState, client_id, source, names, producer, runs, count, durable, batches,
                                   restarts, skip_lines)

namespace {

constexpr std::uint64_t state_version = 1;

std::string with_checksum(std::string_view text) {
    return std::format("{} {:016x}", text, XXH3_64bits(text.data(), text.size()));
}

/// Fields with these default values are omitted from the state file.
const nlohmann::json& default_file() {
    static const nlohmann::json fields = FileEntry{};
    return fields;
}

nlohmann::json without_defaults(const FileEntry& file) {
    nlohmann::json fields = file;
    for (const auto& [name, value] : default_file().items()) {
        if (fields[name] == value) fields.erase(name);
    }
    return fields;
}

/// A line has only the entries that have changed since the line before.
void apply_history(const nlohmann::json& json, SendState& state) {
    auto& history = state.history;
    const auto begin = json.at("begin").get<std::uint64_t>();
    for (; state.history_begin < begin && !history.empty(); ++state.history_begin) history.pop_front();
    state.history_begin = begin;
    history.resize(std::min<std::uint64_t>(history.size(), json.at("from").get<std::uint64_t>() - begin));
    for (const auto& entry : json.at("entries")) {
        const auto [file, first, lines_before, bytes, lines, hash, messages] =
            entry.get<std::array<std::uint64_t, 7>>();
        history.push_back({file, first, lines_before, {bytes, lines, hash}, messages});
    }
}

}  // namespace

bool Fingerprint::agrees_with(const Fingerprint& other) const {
    const auto [own, others] = std::ranges::mismatch(marks, other.marks);
    return own == marks.end() || others == other.marks.end();
}

std::uint64_t SendState::saved_count() const {
    auto last = count;
    for (const auto& batch : batches) last += batch.messages;
    return last;
}

void SendState::add_to_history(const SavedBatch& batch, std::uint64_t messages) {
    constexpr std::uint64_t entry_bytes = 4UZ * 1024 * 1024;  // the lines of an entry are read again in one piece
    constexpr std::size_t entries_max = 100'000;
    const auto known = files.all().find(batch.file);
    const auto lines_before = known != files.all().end() ? known->second.counted.lines : 0;
    auto* last = history.empty() ? nullptr : &history.back();
    const bool follows = last != nullptr && last->file == batch.file && batch.begin <= last->end.bytes &&
                         lines_before == last->lines_before + last->messages && lines_before <= last->end.lines &&
                         batch.end.lines == lines_before + batch.messages;
    if (follows && (batch.begin < last->end.bytes || batch.begin - last->begin < entry_bytes)) {
        last->end = batch.end;
        last->messages += messages;
    } else {
        history.push_back({batch.file, batch.begin, lines_before, batch.end, messages});
    }
    for (; history.size() > entries_max; ++history_begin) history.pop_front();
}

void SendState::settle(std::uint64_t last) {
    ANEL_ASSERT(last >= durable);
    ANEL_ASSERT(last <= saved_count());
    durable = last;
    for (; !batches.empty() && count + batches.front().messages <= last; batches.pop_front()) {
        count += batches.front().messages;
        add_to_history(batches.front(), batches.front().messages);
        auto& file = files.change(batches.front().file);
        file.counted = batches.front().end;
        if (file.first_batch.bytes == 0) file.first_batch = file.counted;
    }
}

void SendState::drop_batches() {
    if (durable > count) {
        add_to_history(batches.front(), durable - count);
        auto& file = files.change(batches.front().file);
        file.begun = batches.front();
        file.begun_messages = durable - count;
    }
    count = durable;
    batches.clear();
}

bool SendState::is_unused() const {
    const auto is_begun = [](const auto& one) { return one.second.has_position() && !one.second.is_skipped; };
    return saved_count() == 0 && !restarts && std::ranges::none_of(files.all(), is_begun);
}

bool SendState::has_batch_of(std::uint64_t key) const {
    return std::ranges::find(batches, key, &SavedBatch::file) != batches.end();
}

std::uint64_t SendState::durable_lines(std::uint64_t key) const {
    const auto& file = files.at(key);
    const bool is_first = !batches.empty() && batches.front().file == key;
    const auto before = file.counted.lines;
    return before + (is_first ? batches.front().lines_in(durable - count, before)
                              : file.begun.lines_in(file.begun_messages, before));
}

std::string escaped_for_state(std::string_view text) {
    std::string escaped;
    append_escaped(escaped, text);
    return escaped;
}

std::string line_of_state(const SendState& state, const std::set<std::uint64_t>& keys, std::uint64_t history_from) {
    nlohmann::json json(state);
    json["version"] = state_version;
    auto& files = json["files"] = nlohmann::json::object();
    for (const auto key : keys)
        files[std::to_string(key)] = state.files.all().contains(key) ? without_defaults(state.files.at(key)) : nullptr;
    history_from = std::clamp(history_from, state.history_begin, state.history_begin + state.history.size());
    auto added = nlohmann::json::array();
    for (const auto& one : state.history | std::views::drop(history_from - state.history_begin))
        added.push_back(
            {one.file, one.begin, one.lines_before, one.end.bytes, one.end.lines, one.end.hash, one.messages});
    json["history"] = {{"begin", state.history_begin}, {"from", history_from}, {"entries", std::move(added)}};
    return with_checksum(json.dump()) + "\n";
}

Result<bool> apply_line(std::string_view line, SendState& state) {
    const auto text = line.substr(0, line.rfind(' '));
    if (with_checksum(text) != line) return false;
    try {
        const auto json = nlohmann::json::parse(text);
        if (const auto version = json.at("version").get<std::uint64_t>(); version > state_version) {
            return newer_format("it", version, state_version);
        }
        from_json(json, state);
        if (json.contains("history")) apply_history(json["history"], state);
        for (const auto& [key, given] : json.at("files").items()) {
            auto fields = default_file();
            fields.merge_patch(given);
            // In a state file of version 1.0, these fields override `finished`.
            if (given.contains("may_precede_lost_files") || given.contains("is_unreadable")) fields["finished"] = false;
            if (given.contains("is_loss_settled")) fields["finished"] = true;
            if (given.is_null()) state.files.erase(parse_number(key).value_or(0));
            else state.files.change(parse_number(key).value_or(0)) = fields.get<FileEntry>();
        }
        return true;
    } catch (const nlohmann::json::exception&) {
        return false;
    }
}

}  // namespace command
}  // namespace anel

namespace anel::command {
namespace {

constexpr std::uint64_t foreign_state_bytes = 1024 * 1024 * 1024;  ///< anything larger cannot be a state file

std::unexpected<Error> refuse_state(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("state file {}: {}", path.string(), why));
}

}  // namespace

Result<StateFile> StateFile::open(const std::filesystem::path& path) {
    const auto unwritable = [&](const std::string& why) {
        return refuse_state(path, std::format("cannot be written: {}; choose another file with --state", why));
    };
    if (!path.has_filename()) return refuse_state(path, "expected a file name");
    StateFile file;
    file.path_ = ANEL_TRY(add_target_file(path));
    const auto folder = file.path_.has_parent_path() ? Folder::create_all(file.path_.parent_path()) : Folder::open(".");
    if (!folder) return unwritable(reason_of(folder.error()));
    // NFS grants an exclusive lock only on a descriptor that is open for writing.
    const auto lock = folder->open_file(file.path_.filename().string() + ".lock", O_RDWR | O_CREAT | O_NOFOLLOW);
    if (!lock) return unwritable(reason_of(lock.error()));
    file.lock_ = *lock;
    constexpr auto in_use = "another anel send is using it; run one at a time, or give each its own --id";
    if (const auto why = lock_state(file.lock_, in_use, WithoutLocks::stop)) return refuse_state(path, *why);
    return file;
}

Result<std::optional<SendState>> read_state(const std::filesystem::path& path) {
    constexpr auto no_state = "it is damaged or is not a state file; move it away, or choose another file with --state";
    const auto file = File::open_input(path, O_RDONLY | O_NONBLOCK);
    if (!file && file.error().error_number == ENOENT) return std::nullopt;
    if (!file) return refuse_state(path, "cannot be read: " + reason_of(file.error()));
    const auto status = ANEL_TRY(file->status());
    if (!status.is_regular() || status.bytes > foreign_state_bytes) return refuse_state(path, no_state);
    const auto text = ANEL_TRY(file->read_start(foreign_state_bytes));
    if (text.empty()) return std::nullopt;
    // Stop at the first invalid line. This is safe after an interrupted write, because messages are pushed only after
    // their line is synced. If a synced line was corrupted instead, the ledger has more messages than the state
    // records, and the sender refuses to resume.
    SendState state;
    bool has_line = false;
    for (std::string_view rest = text; !rest.empty(); has_line = true) {
        const auto applied = apply_line(take_until('\n', rest), state);
        if (!applied) return refuse_state(path, applied.error().message());
        if (!*applied) break;
    }
    if (!has_line) return refuse_state(path, no_state);
    return state;
}

Result<void> StateFile::save(SendState& state) {
    const auto changed = state.files.take_changed();
    auto without_files = line_of_state(state, {}, UINT64_MAX);
    if (!last_save_ || (changed.empty() && without_files == saved_)) return last_save_;
    saved_ = std::move(without_files);
    last_save_ = bytes_ < bytes_max_ ? append(line_of_state(state, changed, history_from_)) : replace(state);
    history_from_ = state.history_begin + state.history.size() - (state.history.empty() ? 0 : 1);
    return last_save_;
}

Result<void> StateFile::append(const std::string& line) {
    ANEL_TRY(file_.write({as_bytes(line)}, bytes_, "send_state.write"));
    ANEL_TRY(file_.sync_data());
    bytes_ += line.size();
    return {};
}

Result<void> StateFile::replace(const SendState& state) {
    std::set<std::uint64_t> keys;
    for (const auto& one : state.files.all()) keys.insert(one.first);
    const auto line = line_of_state(state, keys);
    const auto folder = ANEL_TRY(Folder::open_parent_of(path_));
    file_ = ANEL_TRY(replace_file(folder, path_.filename(), line));
    bytes_ = line.size();
    // This limits full snapshots to a quarter of the bytes written, however many files the log has.
    bytes_max_ = 4 * bytes_ + 256 * 1024;
    return {};
}

Result<std::filesystem::path> default_state_path(std::string_view client_id) {
    std::string name;
    for (const char one : client_id) {
        const auto byte = static_cast<unsigned char>(one);
        const bool plain = (byte < 0x80 && std::isalnum(byte) != 0) || one == '-' || one == '_' || one == '.';
        name += plain ? std::string(1, one) : std::format("%{:02X}", byte);
    }
    for (const auto& [variable, below] : {std::pair{"XDG_STATE_HOME", "anel"}, {"HOME", ".local/state/anel"}}) {
        const char* folder = std::getenv(variable);
        if (folder != nullptr && *folder == '/') return std::filesystem::path{folder} / below / (name + ".state");
    }
    return failure(ErrorCode::bad_configuration, "HOME is not set; specify the state file with --state");
}

}  // namespace anel::command
