#include "ring/command/send/state.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "common/assert.hpp"
#include "ring/core/xxh3.hpp"

namespace anel {

template <class Tag>
void to_json(nlohmann::json& json, const Strong<Tag>& number) {
    json = number.value;
}
template <class Tag>
void from_json(const nlohmann::json& json, Strong<Tag>& number) {
    json.get_to(number.value);
}
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Cursor, ledger, sequence, hash)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(FileIdentity, inode, born_ns)

namespace command {

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(Prefix, bytes, lines, hash)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(NotedPortion, file, end, messages, piece_bytes)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(CountedFile, key, identity, head, counted, finished)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(SendState, client_id, source, instance, birth, tried, place, former_ledgers, count,
                                   durable, portions, files, looked, passed_over, restarts, skip_lines)

namespace {

std::string with_checksum(std::string_view text) {
    return fmt::format("{} {:016x}", text, XXH3_64bits(text.data(), text.size()));
}

}  // namespace

ClientSequence SendState::noted() const {
    auto last = count;
    for (const auto& portion : portions) last.value += portion.messages;
    return last;
}

void SendState::settle(ClientSequence last) {
    ANEL_ASSERT(last >= durable);
    ANEL_ASSERT(last <= noted());
    durable = last;
    for (; !portions.empty() && count.value + portions.front().messages <= last.value; portions.pop_front()) {
        count.value += portions.front().messages;
        const auto file = std::ranges::find(files, portions.front().file, &CountedFile::key);
        if (file == files.end()) continue;  // it was truncated since
        file->counted = portions.front().end;
        if (file->head.bytes == 0) file->head = file->counted;
    }
}

std::uint64_t SendState::begun_of(std::uint64_t key) const {
    return !portions.empty() && portions.front().file == key ? durable.value - count.value : 0;
}

bool SendState::has_portion_of(std::uint64_t key) const {
    return std::ranges::find(portions, key, &NotedPortion::file) != portions.end();
}

std::uint64_t SendState::durable_lines(const CountedFile& file) const {
    const auto begun = begun_of(file.key);
    if (begun == 0) return file.counted.lines;
    // Some messages of the portion may be pieces that do not end their line.
    const auto pieces = portions.front().messages - (portions.front().end.lines - file.counted.lines);
    return file.counted.lines + begun - std::min(begun, pieces);
}

std::string line_of_state(const SendState& state) { return with_checksum(nlohmann::json(state).dump()) + "\n"; }

std::optional<SendState> parse_state(std::string_view line) {
    const auto text = line.substr(0, line.rfind(' '));
    if (with_checksum(text) != line) return std::nullopt;
    try {
        return nlohmann::json::parse(text).get<SendState>();
    } catch (const nlohmann::json::exception&) {  // another version of the program has written it
        return std::nullopt;
    }
}

}  // namespace command
}  // namespace anel
