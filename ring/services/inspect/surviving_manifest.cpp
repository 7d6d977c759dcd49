#include "ring/services/inspect/surviving_manifest.hpp"

#include <fcntl.h>

#include <set>

#include "ring/ledger/output/archive.hpp"

namespace anel {
namespace {

/// Returns the length of a rotated file's text, or 0 if the file was deleted.
Result<std::uint64_t> rotated_bytes(FileSystem& files, const Folders& folders, std::uint64_t number) {
    if (const auto plain = status_at(folders.data.get(), rotated_name(number).c_str())) return plain->bytes;
    const auto archive = ANEL_TRY(open_existing(files, folders.data.get(), archive_name(number), O_RDONLY));
    if (!archive.valid()) return 0;
    auto reader = ANEL_TRY(ArchiveReader::open(archive.get(), archive_name(number), INT64_MAX));
    return ANEL_TRY(reader.end(archive.get())).text_bytes;
}

Result<std::optional<IndexEntry>> index_entry_in(FileSystem& files, const Folders& folders, const OutputFile& file,
                                                 Round round) {
    return ANEL_TRY(IndexReader::open(files, folders, file)).first_intact(round, round);
}

Result<OutputFile> file_before(FileSystem& files, const Folders& folders, const OutputFile& next) {
    OutputFile file = next;
    --file.number;
    file.base -= std::min(file.base, ANEL_TRY(rotated_bytes(files, folders, file.number)));
    file.base_round -= std::min(file.base_round, count_index_entries(folders, file.number));
    if (const auto first = ANEL_TRY(index_entry_in(files, folders, file, {file.base_round + 1}))) {
        file.base_sequence = {first->first.value - 1};
        file.begun_us = first->wall_us;
    }
    return file;
}

Result<OutputFile> file_after(FileSystem& files, const Folders& folders, const OutputFile& previous) {
    OutputFile file = previous;
    ++file.number;
    file.tag = env().random();
    file.base += ANEL_TRY(rotated_bytes(files, folders, previous.number));
    file.base_round += count_index_entries(folders, previous.number);
    if (const auto last = ANEL_TRY(index_entry_in(files, folders, previous, {file.base_round}))) {
        file.base_sequence = last->last();
        file.begun_us = last->wall_us;
    }
    return file;
}

}  // namespace

std::uint64_t count_index_entries(const Folders& folders, std::uint64_t file) {
    return status_at(folders.data.get(), index_name(file).c_str()).value_or(FileStatus{}).bytes /
           offsetof(IndexEntry, round);
}

Result<Manifest> reconstruct_manifest(FileSystem& files, const Folders& folders, const SurvivingJournal& journal) {
    std::map<std::uint64_t, OutputFile> known{{1, OutputFile{}}};
    const auto entries = ANEL_TRY(intact_manifest_entries(files, folders.anel.get()));
    for (const auto& file : entries) known[file.number] = file;
    for (const auto& header : journal.headers) known[header.output.number] = header.output;
    std::set<std::uint64_t> rotated;
    const auto names = ANEL_TRY(list_names(folders.data.get(), "the data folder"));
    for (const auto& name : names) {
        if (const auto number = rotated_number(name).value_or(0); number > 0) rotated.insert(number);
    }

    const OutputFile last_known = known.rbegin()->second;
    std::uint64_t newest = std::max(last_known.number, rotated.empty() ? 1 : *rotated.rbegin() + 1);
    // If a rotation was interrupted, output.txt is still the previous file.
    if (newest > 1 && newest == last_known.number && ANEL_TRY(is_named(folders.data.get(), waiting_name(last_known))))
        --newest;
    for (auto number = last_known.number + 1; number <= newest; ++number) {
        known[number] = ANEL_TRY(file_after(files, folders, known[number - 1]));
    }
    const auto first = first_manifest_entry(rotated.empty() ? newest : std::min(*rotated.begin(), newest));
    for (auto number = last_known.number; number > first; --number) {
        if (!known.contains(number - 1)) known[number - 1] = ANEL_TRY(file_before(files, folders, known[number]));
    }
    Manifest manifest;
    for (auto number = first; number <= newest; ++number) manifest.push_back(known[number]);
    return manifest;
}

}  // namespace anel
