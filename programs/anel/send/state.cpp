#include "programs/anel/send/state.hpp"

#include <algorithm>
#include <format>
#include <nlohmann/json.hpp>

#include "common/base/assert.hpp"
#include "common/base/format_version.hpp"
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

void SendState::settle(std::uint64_t last) {
    ANEL_ASSERT(last >= durable);
    ANEL_ASSERT(last <= saved_count());
    durable = last;
    for (; !batches.empty() && count + batches.front().messages <= last; batches.pop_front()) {
        count += batches.front().messages;
        auto& file = files.change(batches.front().file);
        file.counted = batches.front().end;
        if (file.first_batch.bytes == 0) file.first_batch = file.counted;
    }
}

void SendState::drop_batches() {
    if (durable > count) {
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

std::string line_of_state(const SendState& state, const std::set<std::uint64_t>& keys) {
    nlohmann::json json(state);
    json["version"] = state_version;
    auto& files = json["files"] = nlohmann::json::object();
    for (const auto key : keys)
        files[std::to_string(key)] = state.files.all().contains(key) ? without_defaults(state.files.at(key)) : nullptr;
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
