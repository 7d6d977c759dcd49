#include "ring/command/send/state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/assert.hpp"
#include "ring/core/xxh3.hpp"

namespace anel {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FileIdentity, inode, created_ns)

namespace command {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Prefix, bytes, lines, hash)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SavedBatch, file, end, messages, piece_bytes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(CountedFile, key, identity, head, counted, finished)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SendState, client_id, source, producer, runs, count, durable, batches, files, looked,
                                   passed_over, restarts, skip_lines)

namespace {

constexpr std::uint64_t state_version = 1;

std::string with_checksum(std::string_view text) {
    return fmt::format("{} {:016x}", text, XXH3_64bits(text.data(), text.size()));
}

}  // namespace

std::uint64_t SendState::noted() const {
    auto last = count;
    for (const auto& batch : batches) last += batch.messages;
    return last;
}

void SendState::settle(std::uint64_t last) {
    ANEL_ASSERT(last >= durable);
    ANEL_ASSERT(last <= noted());
    durable = last;
    for (; !batches.empty() && count + batches.front().messages <= last; batches.pop_front()) {
        count += batches.front().messages;
        const auto file = std::ranges::find(files, batches.front().file, &CountedFile::key);
        if (file == files.end()) continue;  // it was truncated since
        file->counted = batches.front().end;
        if (file->head.bytes == 0) file->head = file->counted;
    }
}

std::uint64_t SendState::begun_of(std::uint64_t key) const {
    return !batches.empty() && batches.front().file == key ? durable - count : 0;
}

bool SendState::has_batch_of(std::uint64_t key) const {
    return std::ranges::find(batches, key, &SavedBatch::file) != batches.end();
}

std::uint64_t SendState::durable_lines(const CountedFile& file) const {
    const auto begun = begun_of(file.key);
    if (begun == 0) return file.counted.lines;
    // Some messages of the portion may be pieces that do not end their line.
    const auto pieces = batches.front().messages - (batches.front().end.lines - file.counted.lines);
    return file.counted.lines + begun - std::min(begun, pieces);
}

std::string line_of_state(const SendState& state) {
    nlohmann::json json(state);
    json["version"] = state_version;
    return with_checksum(json.dump()) + "\n";
}

Result<std::optional<SendState>> parse_state(std::string_view line) {
    const auto text = line.substr(0, line.rfind(' '));
    if (with_checksum(text) != line) return std::nullopt;
    try {
        const auto json = nlohmann::json::parse(text);
        const auto version = json.at("version").get<std::uint64_t>();
        if (version <= state_version) return json.get<SendState>();
        return failure(
            ErrorCode::unsupported,
            fmt::format("a newer anel has written it (version {}, and this one reads up to {}); upgrade anel", version,
                        state_version));
    } catch (const nlohmann::json::exception&) {
        return std::nullopt;
    }
}

}  // namespace command
}  // namespace anel
