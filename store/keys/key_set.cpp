#include "store/keys/key_set.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/base/format_version.hpp"
#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr TextFormat keys_format{"keys", 1};
/// Without this terminator, truncated text could be mistaken for a ring without keys.
constexpr std::string_view last_line = "end";

/// Fields are tab-separated. The last field of a line may itself contain tabs.
bool read_keys_line(std::string_view line, SharedKeys& keys) {
    const auto field = [&] { return std::string{take_until('\t', line)}; };
    const auto kind = field();
    if (kind == "version") {
        const auto version = parse_number(line);
        keys.version = version.value_or(0);
        return version.has_value();
    }
    if (kind == "removed") return is_key(line) && keys.set.removed.emplace(line).second;
    if (kind == "node") {
        const auto index = parse_number(field());
        const auto node = parse_number(field());
        const auto version = parse_number(field());
        const auto status_key = field();
        return index && node && version && (status_key.empty() || is_key(status_key)) &&
               keys.nodes.emplace(*index, KeyHolder{*node, *version, status_key, std::string{line}}).second;
    }
    const auto key = field();
    KeyEntry entry{field(), field(), field(), field(), {}};  // braced initializers run left to right
    entry.ids = line;
    return kind == "key" && is_well_formed(key, entry) && keys.set.entries.emplace(key, std::move(entry)).second;
}

}  // namespace

KeyEntry entry_of(std::string name, std::string server, const ClientRights& rights) {
    const auto* only = !rights.read ? "push" : !rights.push ? "read" : "";
    return {std::move(name), std::move(server), only, rights.rate == 0 ? "" : std::to_string(rights.rate),
            join(rights.ids, ", ")};
}

Certificate certificate_of(const std::string& public_key, const KeyEntry& entry) {
    Certificate made{public_key, {}, {{"ids", entry.ids}, {"rights", entry.rights}, {"rate", entry.rate}}};
    std::erase_if(made.metadata, [](const auto& one) { return one.second.empty(); });
    return made;
}

bool is_well_formed(const std::string& public_key, const KeyEntry& entry) {
    return is_key(public_key) && is_key(entry.server) && (entry.name == closing_entry || is_client_name(entry.name)) &&
           (entry.ids + entry.rights + entry.rate).find_first_of("\"\r\n") == std::string::npos &&
           rights_of(certificate_of(public_key, entry), entry.name).has_value();
}

std::string KeySet::key_of(std::string_view name) const {
    const auto found = std::ranges::find_if(entries, [&](const auto& one) { return one.second.name == name; });
    return found == entries.end() ? "" : found->first;
}

void KeySet::merge(const KeySet& other) {
    removed.insert(other.removed.begin(), other.removed.end());
    std::erase_if(entries, [this](const auto& one) { return removed.contains(one.first); });
    for (const auto& [key, entry] : other.entries) {
        if (entries.contains(key) || removed.contains(key)) continue;
        if (key_of(entry.name).empty() && (!is_closed() || entry.server == server())) entries.emplace(key, entry);
    }
}

std::string to_text(const SharedKeys& keys) {
    auto text = std::format("{}version\t{}\n", keys_format.first_line(), keys.version);
    for (const auto& [key, one] : keys.set.entries) {
        text += std::format("key\t{}\t{}\t{}\t{}\t{}\t{}\n", key, one.name, one.server, one.rights, one.rate, one.ids);
    }
    for (const auto& key : keys.set.removed) text += std::format("removed\t{}\n", key);
    for (const auto& [index, holder] : keys.nodes) {
        auto warning = holder.warning;
        std::ranges::replace(warning, '\n', ' ');
        text +=
            std::format("node\t{}\t{}\t{}\t{}\t{}\n", index, holder.node, holder.version, holder.status_key, warning);
    }
    return text.append(last_line).append("\n");
}

Result<SharedKeys> parse_shared_keys(std::string_view text) {
    SharedKeys keys;
    bool is_right = ANEL_TRY(keys_format.take_first_line(text, "the list of keys"));
    int number = 1;
    for (; is_right; ++number) {
        const auto line = take_until('\n', text);
        if (line == last_line && text.empty()) return keys;
        is_right = read_keys_line(line, keys);
    }
    return failure(ErrorCode::malformed, std::format("line {} is not valid for this version of Anel", number));
}

std::string warning_of(const KeyHolder& holder) {
    return std::format("node {} rejects all clients: {}", holder.node, holder.warning);
}

}  // namespace anel
