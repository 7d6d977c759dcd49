#include "store/keys/shared_key_files.hpp"

#include <algorithm>
#include <array>
#include <chrono>
#include <format>
#include <utility>

#include "common/base/format_version.hpp"
#include "common/base/random_number.hpp"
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

namespace {

/// Replaces the file atomically, and returns whether its contents changed.
Result<bool> replace_key_file(const Folder& folder, const std::string& name, const std::string& text) {
    if (read_key_file(folder, name).value_or("") == text) return false;
    auto file = ANEL_TRY(new_key_file(folder, name, text));
    ANEL_TRY(file.replace(name));
    return true;
}

std::string path_of_change(const std::string& name) { return std::format("{}/{}.key", key_changes_folder, name); }

}  // namespace

Result<std::optional<SharedKeys>> read_shared_keys(const Folders& folders) {
    if (!ANEL_TRY(folders.anel.has(shared_keys_file))) return std::nullopt;
    auto keys = parse_shared_keys(ANEL_TRY(read_key_file(folders.anel, shared_keys_file)));
    if (keys) return std::move(*keys);
    return unusable(
        std::format("{}: {}", (folders.path / ledger_folder / shared_keys_file).string(), keys.error().message()),
        keys.error().code == ErrorCode::unsupported
            ? ""
            : "move the file away so that the node fetches the keys from the servers");
}

Result<void> write_shared_keys(const Folders& folders, const SharedKeys& keys) {
    ANEL_TRY(replace_key_file(folders.anel, shared_keys_file, to_text(keys)));
    return {};
}

Result<std::vector<std::string>> show_keys(const Folders& folders, const KeySet& set) {
    const auto& anel = folders.anel;
    std::vector<std::string> changed;
    // The order of these steps ensures that a concurrent backup never sees authentication temporarily disabled.
    if (set.is_closed()) {
        ANEL_TRY(replace_key_file(anel, server_public, text_of({.public_key = set.server()})));
        if (!ANEL_TRY(anel.has(clients_folder))) ANEL_TRY(make_folder(folders, anel, clients_folder));
    }
    const auto existing = ANEL_TRY(clients_with_keys(folders));
    for (const auto& name : existing) {
        if (set.key_of(name).empty() && ANEL_TRY(revoke_key(folders, name))) changed.push_back(name);
    }
    const auto clients = ANEL_TRY(anel.open_folder(clients_folder));
    for (const auto& [key, entry] : set.entries) {
        if (entry.name == closing_entry) continue;
        const auto text = text_of(certificate_of(key, entry));
        if (ANEL_TRY(replace_key_file(clients, entry.name + ".key", text))) changed.push_back(entry.name);
    }
    if (!set.is_closed() && clients.valid()) ANEL_TRY(disable_auth(folders));
    return changed;
}

Result<void> copy_shared_keys(const Folders& from, const Folders& to) {
    const auto text = ANEL_TRY(read_key_file(from.anel, shared_keys_file));
    if (!text.empty()) ANEL_TRY(replace_key_file(to.anel, shared_keys_file, text));
    return {};
}

Result<std::string> add_key_change(const Folders& folders, const KeySet& change) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel, key_changes_folder));
    const auto now = std::chrono::system_clock::now().time_since_epoch().count();
    auto name = std::format("{:016x}-{:016x}", now, random_number());
    ANEL_TRY(write_key_file(folder, name + ".key", to_text(SharedKeys{.set = change})));
    return name;
}

Result<std::map<std::string, KeySet>> key_changes(const Folders& folders) {
    std::map<std::string, KeySet> changes;
    const auto names = ANEL_TRY(folders.anel.open_folder(key_changes_folder).and_then(key_names_in));
    for (const auto& name : names) {
        auto change = parse_shared_keys(ANEL_TRY(read_key_file(folders.anel, path_of_change(name))));
        if (change) changes.emplace(name, std::move(change->set));
    }
    return changes;
}

Result<void> remove_key_change(const Folders& folders, const std::string& name) {
    // No sync is needed. If the change reappears after a power loss, merging it again has no effect.
    ANEL_TRY(folders.anel.remove(path_of_change(name)));
    return {};
}

Result<KeyPair> read_ring_pair(const Folders& folders, const std::string& server) {
    const auto path = server_secret_path(folders);
    constexpr auto hint =
        "copy the key file from a working machine and make it readable only by the node's user; no "
        "restart is needed";
    const auto pair = read_stored_certificate(path);
    if (!pair) {
        return failure(pair.error().code, std::format("it lacks the ring's secret key ({})", pair.error().message()),
                       hint);
    }
    std::array<char, 41> derived{};
    if (!pair->secret_key.empty() && zmq_curve_public(derived.data(), pair->secret_key.c_str()) == 0 &&
        derived.data() == server) {
        return KeyPair{server, pair->secret_key};
    }
    return failure(ErrorCode::bad_configuration, std::format("{} is not the ring's secret key", path.string()), hint);
}

std::vector<std::string> key_warnings_in(const std::filesystem::path& data) {
    const auto keys = open_key_folders(data).and_then(read_shared_keys);
    std::vector<std::string> warnings;
    if (!keys || !*keys) return warnings;
    for (const auto& [index, holder] : (*keys)->nodes) {
        if (!holder.warning.empty()) warnings.push_back(warning_of(holder));
    }
    return warnings;
}

}  // namespace anel
