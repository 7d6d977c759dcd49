#include "store/verify/backup_contents.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <set>
#include <sstream>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "common/protocol/certificate.hpp"
#include "common/reading/source.hpp"
#include "common/text/concat.hpp"
#include "ring/ledger/marker.hpp"
#include "ring/transport/key_pair.hpp"
#include "store/keys/shared_key_files.hpp"

namespace anel {
namespace {

constexpr std::string_view non_replica_line = "one folder\n";

std::string path_of(const ReaderName& reader) { return std::format("{}{}", readers_prefix, reader.name); }

/// Returns nullopt if the file does not exist.
Result<std::optional<std::string>> text_of_file(const Folder& folder, const std::string& name) {
    constexpr std::uint64_t bytes_max = 256 * 1024 * 1024;
    const auto file = ANEL_TRY(folder.open_file(name, O_RDONLY | O_NONBLOCK));
    if (!file.valid()) return std::nullopt;
    return ANEL_TRY(file.read_start(bytes_max));
}

std::string with_checksum(std::string_view text) { return std::format("{}crc {}\n", text, crc32c(as_bytes(text))); }

std::string line_of(const ReaderName& reader, const BackupContents::File& file) {
    return std::format("reader {} {} {} {}{}\n", file.bytes, file.crc, reader.name, reader.committed_to.value,
                       is_client_name(reader.key) ? " " + reader.key : "");
}

/// Parses a list whose checksum has been verified. Ignores unknown lines, for forward compatibility.
void parse_list(const std::string& text, BackupContents& into) {
    std::istringstream lines{text};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream fields{line};
        std::string kind;
        fields >> kind;
        if (kind == "sequences") fields >> into.first.value >> into.end.sequence.value;
        if (kind == "series") fields >> std::hex >> into.series;
        if (kind == "end") fields >> into.end.round.value >> into.end.offset;
        BackupContents::File file;
        if (kind == "reader") {
            auto& reader = into.readers.emplace_back();
            fields >> file.bytes >> file.crc >> reader.name >> reader.committed_to.value >> reader.key;
            into.side_files[path_of(reader)] = file;
        }
        if (kind != "text" && kind != "side") continue;
        std::string name;
        std::getline(fields >> file.bytes >> file.crc >> std::ws, name);
        (kind == "text" ? into.text : into.side_files)[name] = file;
    }
}

/// Returns the names that are only listed, only present, or different.
std::set<std::string> mismatches(const BackupContents& contents, const BackupContents::Files& present) {
    std::set<std::string> names;
    for (const auto& [name, file] : contents.side_files) {
        if (const auto found = present.find(name); found == present.end() || found->second != file) names.insert(name);
    }
    for (const auto& [name, file] : present) {
        if (!contents.side_files.contains(name)) names.insert(name);
    }
    return names;
}

Result<void> leave_out_keys_and_settings(const BackupContents& contents, std::set<std::string> names,
                                         const Folders& copy) {
    const auto& anel = copy.anel;
    if (names.erase(clients_folder) > 0) ANEL_TRY(make_folder(copy, anel, clients_folder));
    // Keep a key pair that is merely unlisted. It lets no client in, and the ring may be open without it.
    for (const auto* name : {server_secret, server_public}) {
        if (!contents.side_files.contains(name)) names.erase(name);
    }
    for (const auto& name : names) {
        if (name.starts_with(readers_prefix)) continue;
        ANEL_TRY(anel.remove(name));
    }
    // Either half of the ring's key pair keeps the ring closed. If the secret half is missing, nodes ask for a copy.
    if (names.contains(server_secret) && !ANEL_TRY(anel.has(server_public))) {
        const auto fresh = ANEL_TRY(new_key_pair());
        ANEL_TRY(write_key_file(anel, server_secret, text_of(Certificate{fresh.public_key, fresh.secret, {}})));
    }
    return {};
}

/// Moves each reader back to the given cursor, unless it is already before it. Creates the readers that are missing.
Result<void> rewind_readers(const Folders& copy, std::vector<ReaderName> readers) {
    for (auto& reader : readers) {
        if (const auto found = ANEL_TRY(find_reader(copy, reader.name)); found && found->committed_to.value > 0)
            reader.committed_to = std::min(reader.committed_to, found->committed_to);
        ANEL_TRY(remove_reader(copy, reader.name));
        ANEL_TRY(make_reader(copy, reader));
    }
    return {};
}

/// Returns the position before the oldest message, or 0 if that is unknown.
Sequence start_of(const Folders& backup) {
    const auto output = OutputReader::open(backup);
    return output && *output ? (*output)->oldest().value_or(OutputFile{}).base_sequence : Sequence{};
}

}  // namespace

Result<BackupContents::Files> list_side_files(const Folders& backup) {
    std::vector<std::string> names{"settings", "page.token", server_secret, server_public, shared_keys_file};
    const auto clients = ANEL_TRY(clients_with_keys(backup));
    for (const auto& client : clients) names.push_back(std::format("{}/{}.key", clients_folder, client));
    const auto readers = ANEL_TRY(list_readers(backup));
    for (const auto& reader : readers) {
        if (!reader.is_hold()) names.push_back(path_of(reader));
    }
    BackupContents::Files listed;
    if (ANEL_TRY(backup.anel.has(clients_folder)))
        listed[clients_folder] = {};  // even an empty clients folder makes the ring require keys
    for (const auto& name : names) {
        if (const auto text = ANEL_TRY(text_of_file(backup.anel, name)))
            listed[name] = {text->size(), crc32c(as_bytes(*text))};
    }
    return listed;
}

Result<std::optional<BackupContents>> read_contents(const Folders& backup) {
    const auto text = ANEL_TRY(text_of_file(backup.anel, backup_contents_name));
    if (!text) return std::nullopt;
    BackupContents contents;
    contents.is_of_replica = !text->starts_with(non_replica_line);
    if (text->empty()) return contents;
    if (with_checksum(text->substr(0, text->rfind("crc "))) != *text)
        return failure(ErrorCode::ledger_damaged, ".anel/backup, which lists what the backup contains, is damaged");
    parse_list(*text, contents);
    return contents;
}

Result<void> write_contents(const Folders& backup, const Folder& text, BackupContents contents) {
    const auto names = ANEL_TRY(text.names());
    for (const auto& name : names) {
        if (!rotated_number(name)) continue;
        contents.text[name] = {ANEL_TRY(text.look_up(name)).value_or(FileStatus{}).bytes};
    }
    contents.side_files = ANEL_TRY(list_side_files(backup));
    const auto manifest = ANEL_TRY(read_manifest(backup.anel));
    const auto oldest = std::find_if(manifest.begin(), manifest.end() - 1,
                                     [&](const OutputFile& file) { return contents.has_file(file.number); });
    auto list = std::format("{}sequences {} {}\nend {} {}\n", contents.is_of_replica ? "replica\n" : non_replica_line,
                            oldest->base_sequence.next().value, contents.end.sequence.value, contents.end.round.value,
                            contents.end.offset);
    list += std::format("series {:016x}\n", contents.series != 0 ? contents.series : env().random());
    for (const auto& [name, file] : contents.text) list += std::format("text {} {} {}\n", file.bytes, file.crc, name);
    const auto readers = ANEL_TRY(list_readers(backup));
    for (const auto& reader : readers) {
        list += line_of(reader, contents.side_files[path_of(reader)]);
        contents.side_files.erase(path_of(reader));
    }
    for (const auto& [name, file] : contents.side_files)
        list += std::format("side {} {} {}\n", file.bytes, file.crc, name);
    return Marker{backup.anel, backup_contents_name}.put(with_checksum(list));
}

Result<void> mark_as_backup(const Folders& folders) {
    return Marker{folders.anel, backup_contents_name}.put(with_checksum(non_replica_line));
}

Result<std::set<std::string>> unverified_side_files(const Folders& folders) {
    const auto contents = ANEL_TRY(read_contents(folders));
    if (!contents || !contents->is_listed()) return std::set<std::string>{};
    return mismatches(*contents, ANEL_TRY(list_side_files(folders)));
}

Result<void> migrate_contents(const Folders& backup) {
    const auto text = ANEL_TRY(text_of_file(backup.anel, backup_contents_name)).value_or("");
    auto list = text.substr(0, text.rfind("crc "));
    if (text != non_replica_line && (with_checksum(list) != text || list.find("\nreader") != list.npos)) return {};
    auto files = ANEL_TRY(list_side_files(backup));
    const auto readers = ANEL_TRY(list_readers(backup));
    for (const auto& reader : readers) list += line_of(reader, files[path_of(reader)]);
    ANEL_TRY(replace_file(backup.anel, backup_contents_name, with_checksum(list), "marker"));
    return {};
}

Result<void> distrust_unverified(const Folders& backup, const Folders& copy, Sequence end) {
    const auto read = read_contents(backup);
    if (!read && read.error().code != ErrorCode::ledger_damaged) return std::unexpected{read.error()};
    if (read && (!*read || !(*read)->is_listed())) return {};
    const auto contents = read ? **read : BackupContents{};
    const auto names = mismatches(contents, ANEL_TRY(list_side_files(backup)));
    // A list that ends before the journal is itself the stale file, and cannot speak against newer keys.
    if (read && contents.end.sequence >= end) ANEL_TRY(leave_out_keys_and_settings(contents, names, copy));

    auto readers = contents.readers;
    const auto copied = ANEL_TRY(list_readers(copy));
    for (const auto& reader : copied) {
        if (!contents.side_files.contains(path_of(reader)))
            readers.push_back({reader.name, start_of(backup), reader.key});
    }
    std::erase_if(readers, [&](const ReaderName& reader) { return read && !names.contains(path_of(reader)); });
    for (auto& reader : readers) reader.committed_to = std::min(reader.committed_to, end);
    return rewind_readers(copy, std::move(readers));
}

std::string describe_rotated(const Manifest& manifest, std::uint64_t number) {
    if (number >= manifest.back().number) return rotated_name(number);
    const auto first = manifest.file(number).base_sequence.next();
    const auto last = manifest.after(number).base_sequence;
    return std::format("{} ({})", rotated_name(number), first <= last ? sequences_text(first, last) : "no messages");
}

Result<void> verify_contents(const LedgerView& view, const OutputReader& output, VerifyReport& report) {
    const auto add = [&](std::string text) { report.add({.kind = FindingKind::incomplete, .text = std::move(text)}); };
    const auto read = read_contents(view.folders);
    if (!read && read.error().code != ErrorCode::ledger_damaged) return std::unexpected{read.error()};
    if (!read) report.add({.kind = FindingKind::incomplete, .text = read.error().cause, .is_side_file = true});
    if (!read || !*read || !(*read)->is_listed()) return {};
    const auto& contents = **read;
    report.has_contents = true;
    for (const auto& [name, file] : contents.text) {
        const auto number = rotated_number(name).value_or(0);
        if (ANEL_TRY(output.is_expired(number))) continue;
        if (number >= output.newest().number || ANEL_TRY(output.is_removed(output.manifest().file(number))))
            add(describe_rotated(output.manifest(), number) + " is missing from the backup");
    }
    const auto& end = contents.end;
    if (report.last_round < end.round) {
        add(std::format("the backup's journal is stale: it lacks {}",
                        report.last_sequence < end.sequence ? sequences_text(report.last_sequence.next(), end.sequence)
                                                            : "its last rounds"));
    } else if (ANEL_TRY(output.size()) < end.offset) {
        add(std::format("output.txt is short or stale: the backup should reach sequence {}", end.sequence.value));
    }
    const auto present = ANEL_TRY(list_side_files(view.folders));
    for (const auto& name : mismatches(contents, present)) {
        if (!present.contains(name)) add(std::format(".anel/{} is missing from the backup", name));
        else if (!contents.side_files.contains(name)) add(std::format(".anel/{} is not part of this backup", name));
        else add(std::format(".anel/{} is damaged, or belongs to a different version of the backup", name));
        report.findings.back().is_side_file = true;
        report.findings.back().is_missing_secret =
            !present.contains(name) && (name == server_secret || name == page_token_file.name);
    }
    return {};
}

Result<void> check_restorable(const VerifyReport& report) {
    constexpr std::size_t shown_max = 5;
    if (!report.is_backup) return {};
    std::vector<std::string> faults;
    for (const auto& finding : report.findings) {
        using enum FindingKind;
        // Allow faults that the restore can repair without losing data. Output that differs from the journal is allowed
        // only without a list of contents. A listed backup has its complete output, so a difference means damage.
        const bool is_repairable = finding.kind == index_differs || finding.kind == word_index ||
                                   finding.kind == output_missing || (finding.kind == differs && !report.has_contents);
        if (finding.is_fault && !is_repairable) faults.push_back(finding.text);
    }
    if (faults.empty()) return {};
    if (faults.size() > shown_max) {
        faults.resize(shown_max);
        faults.emplace_back("and more (run anel verify to list all)");
    }
    return modified_externally(std::format("the backup is incomplete: {}", join(faults, "; ")), accept_loss_hint);
}

}  // namespace anel
