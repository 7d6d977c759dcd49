#include "tests/simulation/judge/folder_watch.hpp"

#include <cstdlib>
#include <format>
#include <utility>

namespace anel::simulation {
namespace {

/// A power cut may have turned foreign text into zeros.
std::size_t size_without_foreign_text(std::string_view text) {
    return text.find_last_not_of(std::string{FolderWatch::foreign_byte, '\0'}) + 1;
}

/// Returns the number in a rotated file's name, or 0 for any other name.
std::uint64_t number_of_rotated(const std::string& name) {
    return name.starts_with("output.") ? std::strtoull(name.c_str() + 7, nullptr, 10) : 0;
}

}  // namespace

FolderWatch::FolderWatch(World& world, Disk& disk, Judge& judge, Machine& machine, bool is_replica)
    : world_{world}, disk_{disk}, judge_{judge}, machine_{machine}, data_{machine.data()}, is_replica_{is_replica} {
    machine.watch = [this](const Program& program, const FileCall& call, const SharedFile& file) {
        on_file_call(program, call, file);
    };
}

SharedFile FolderWatch::newest_segment() const {
    const auto journal = find(".anel/journal");
    if (!journal) return nullptr;
    std::uint64_t highest = 0;
    for (const auto& [name, file] : journal->names) {
        highest = std::max<std::uint64_t>(highest, std::strtoull(name.c_str(), nullptr, 10));
    }
    return journal->find(std::to_string(highest));
}

std::uint64_t FolderWatch::newest_file() const { return read_segment_head(newest_segment()->bytes).value().file; }

std::set<std::uint64_t> FolderWatch::rotated_files() const {
    std::set<std::uint64_t> numbers;
    for (const auto& [name, file] : disk_.find(data_)->names) numbers.insert(number_of_rotated(name));
    numbers.erase(0);
    return numbers;
}

void FolderWatch::on_file_call(const Program& program, const FileCall& call, const SharedFile& file) {
    if (call.kind == FileCall::exchange) {
        // Sealing a segment sets the counter's highest bit.
        const bool decides =
            offset_of_counter(call) == 0 && *call.counter >> 63U == 0 && read_segment_head(file->bytes);
        if (decides) decided(program, file, *call.counter);
    } else if (call.kind == FileCall::write) {
        // Some file systems cannot sync or recover a file that has no name.
        if (file->name == SimFile::no_name)
            throw Violation{"S2: " + program.name + " writes a file that never had a name"};
        if (is_replica_ && file != segment_ && file == newest_segment())
            segment_linked(program, file);  // an adopted ledger
        const bool is_open_segment = file == segment_ && number_at(file->bytes, 0) >> 63U == 0;
        // A sync may also rewrite the first record, but then the segment is not empty, and the node appends as before.
        if (is_open_segment && file == may_be_written_again_ && number_at(file->bytes, 0) == 0 &&
            std::cmp_equal(call.offset, SegmentHead::first_record)) {
            may_be_written_again_ = nullptr;
            segment_linked(program, file);
        }
        // A complete record is treated as part of the ledger even before it is decided. Once the segment is sealed, the
        // next grant determines which of its records remain.
        if (is_open_segment) {
            take_records(program.name, UINT64_MAX);
            take_part(program.name, static_cast<std::size_t>(call.offset));
        }
        const auto base = bases_.find(file->identity);
        if (base == bases_.end() || !judge_.has(tip_hash_)) return;
        const auto offset = static_cast<std::size_t>(call.offset);
        const std::string_view first{static_cast<const char*>(call.pieces[0].iov_base), call.pieces[0].iov_len};
        judge_.check_text(base->second + offset, first);
    } else if (call.kind == FileCall::truncate && !is_replica_ && program.role == Program::Role::node) {
        // A node could freeze before the call, and cut off newer rounds. The next epoch would rewrite them, and hide
        // that. Only a rotated file may be truncated, because its size is final.
        const auto base = bases_.find(file->identity);
        if (base != bases_.end() && call.offset > 0 &&
            base->second == read_segment_head(newest_segment()->bytes)->file_base)
            throw Violation{"S5: " + program.name + " truncates the file that other nodes write to"};
    } else if (call.kind == FileCall::sync) {
        find_durable();
    } else if (call.kind == FileCall::unlink && program.name == "prune" && number_of_rotated(call.name) != 0) {
        pruned(number_of_rotated(call.name));
    } else {
        if (call.kind == FileCall::link && file == find(".anel/journal") && file->find(call.name) == newest_segment()) {
            segment_linked(program, newest_segment());
        }
        count_events(call, file);
    }
}

void FolderWatch::pruned(std::uint64_t number) {
    world_.strike(Fault::pruned);
    std::map<std::uint64_t, Judge::FileSizes> sizes;
    for (const auto& [name, file] : disk_.find(data_)->names) {
        const auto of = name == "output.txt" ? newest_file() : number_of_rotated(name);
        sizes[of].text = std::max<std::uint64_t>(sizes[of].text, file->bytes.size());
        if (const auto index = find(std::format(".anel/index/{}", of))) sizes[of].index = index->bytes.size();
    }
    const auto settings = find(".anel/settings");
    if (!settings) throw Violation{std::format("S2: {} has lost its settings", data_)};
    judge_.check_pruned(number, {number_at(settings->bytes, 40), number_at(settings->bytes, 48)}, sizes);
    judge_.removed(number);
}

/// Counts notable events, to show that the simulation actually exercises them.
void FolderWatch::count_events(const FileCall& call, const SharedFile& folder) {
    if (call.kind == FileCall::rename && std::string_view{call.name} == "output.txt") {
        world_.strike(Fault::output_continues);
    }
    if (call.kind == FileCall::unlink && std::string_view{call.name}.starts_with("manifest.")) {
        world_.strike(Fault::manifest_trimmed);
    }
    if (folder != find(".anel/journal")) return;
    if (call.kind == FileCall::unlink) world_.strike(Fault::trimmed);
    if (call.kind == FileCall::link && folder->find(call.name) != newest_segment()) {
        world_.strike(Fault::number_relinked);
    }
}

void FolderWatch::decided(const Program& program, const SharedFile& segment, std::uint64_t slot) {
    const auto head = *read_segment_head(segment->bytes);
    if (segment != newest_segment()) {
        throw Violation{
            std::format("S1: {} decides in segment {}, which is not the newest", program.name, head.number)};
    }
    // A replica may rewrite a record that its disk lost. If the following record survived, it becomes valid again too.
    if (is_replica_ ? slot > slots_ : slot != slots_) {
        throw Violation{std::format("S1: {} decides slot {} of segment {}, which is not the next one or has no record",
                                    program.name, slot, head.number)};
    }
    is_in_use_ = is_recovered_ = true;
    world_.tell([&] { return std::format("{} -> write_output round={}", program.name, last_round_.value); });
}

void FolderWatch::take_records(const std::string& process, std::uint64_t last) {
    while (slots_ < last && take_record(process, std::string_view{segment_->bytes}.substr(records_end_))) {
    }
}

void FolderWatch::take_part(const std::string& process, std::size_t offset) {
    if (offset < records_end_) return;
    parts_.resize(offset - records_end_);
    parts_.append(segment_->bytes, offset);
    if (take_record(process, parts_)) parts_.clear();
}

bool FolderWatch::take_record(const std::string& process, std::string_view bytes) {
    const auto head = *read_segment_head(segment_->bytes);
    auto round = read_stored_round(bytes, head.life);
    if (!round) return false;
    if (slots_ == 0 && head.life != 0) world_.strike(Fault::segment_used_again);
    round->file = head.file;
    round->may_leave_gap = slots_ == 0;
    const auto output = find("output.txt");
    if (bases_.try_emplace(output->identity, head.file_base).first->second != head.file_base) {
        throw Violation{
            std::format("S5: a round for file {} was decided while output.txt is a different file", head.file)};
    }
    ++slots_;
    records_end_ += round->length;
    tip_hash_ = round->hash;
    last_round_ = round->record.round;
    if (is_replica_) {
        judge_.copied(process, *round);
        return true;
    }
    if (round->offset < std::exchange(seen_end_, 0)) {
        throw Violation{
            std::format("S5: round {} overwrites text that a lost round left in the output", last_round_.value)};
    }
    unsynced_.push_back({last_round_, segment_, find(".anel/journal"), std::to_string(head.number),
                         records_end_ - round->length, head.life});
    judge_.decided(std::move(*round));
    return true;
}

void FolderWatch::segment_linked(const Program& program, const SharedFile& segment) {
    const auto head = *read_segment_head(segment->bytes);
    if (segment_ && !is_replica_) take_records(program.name, head.previous_slots);
    if (head.base_hash != tip_hash_ && !is_replica_) {
        judge_.rounds_discarded(head.base_hash);
        std::erase_if(unsynced_, [&](const Unsynced& one) { return one.round > judge_.newest(); });
        note_text_end();
    }
    find_durable();
    tip_hash_ = head.base_hash;
    segment_ = segment;
    slots_ = 0;
    records_end_ = SegmentHead::first_record;
}

void FolderWatch::note_text_end() {
    const auto output = find("output.txt");
    const auto base = output ? bases_.find(output->identity) : bases_.end();
    seen_end_ = base != bases_.end() ? base->second + size_without_foreign_text(output->bytes) : 0;
}

void FolderWatch::find_durable() {
    for (; !unsynced_.empty(); unsynced_.pop_front()) {
        const auto& next = unsynced_.front();
        if (!read_stored_round(next.segment->stored_from(next.begin), next.life)) return;
        if (!next.segment->is_stored(4096, SegmentHead::first_record)) return;
        if (!next.journal->stored_names.contains(next.name)) return;
        judge_.became_durable(next.round);
    }
}

void FolderWatch::reread(Judge::Cause cause) {
    is_recovered_ = false;
    unsynced_.clear();
    segment_ = newest_segment();
    slots_ = 0;
    records_end_ = SegmentHead::first_record;
    const auto head = segment_ ? read_segment_head(segment_->bytes) : SegmentHead{};
    if (!head) throw Violation{"S2: the newest segment is in the journal but has no header"};
    std::vector<StoredRound> rounds;
    for (tip_hash_ = head->base_hash; segment_; ++slots_) {
        auto round = read_stored_round(std::string_view{segment_->bytes}.substr(records_end_), head->life);
        if (!round || round->previous_hash != tip_hash_) break;
        round->file = head->file;
        round->may_leave_gap = slots_ == 0;
        records_end_ += round->length;
        tip_hash_ = round->hash;
        rounds.push_back(std::move(*round));
    }
    if (cause == Judge::Cause::operator_) is_in_use_ = false;
    seen_end_ = 0;
    if (cause == Judge::Cause::power_cut) note_text_end();
    if (!is_replica_) judge_.recovered(head->base_hash, std::move(rounds), cause);
}

void FolderWatch::check_end() const {
    const auto base_of = [&](std::uint64_t file) -> std::uint64_t {
        if (file == 1) return 0;
        const auto chunk = find(std::format(".anel/manifest.{}", file - (file - 2) % 32));
        if (!chunk) throw Violation{std::format("S2: {} has file {}, but no manifest entry for it", data_, file)};
        return number_at(chunk->bytes, (file - 2) % 32 * 128 + 16);
    };
    const auto newest = newest_file();
    for (std::uint64_t number = 1; number <= newest; ++number) {
        const auto name = number == newest ? "output.txt" : std::format("output.{:06}.txt", number);
        const auto file = find(name);
        const auto archive = find(name + ".zst");
        if (!file && !archive && number < newest && judge_.was_removed(number)) continue;
        if (!file && !archive)
            throw Violation{std::format("S2: {}/{} is missing, although it was never deleted", data_, name)};
        auto text = file ? file->bytes : decompressed(archive->bytes, base_of(number + 1) - base_of(number));
        // Foreign text that has come during a rotation stays behind the file's last round.
        if (number < newest) text.erase(size_without_foreign_text(text));
        judge_.check_text(base_of(number), text);
        const auto end = base_of(number) + text.size();
        if (number == newest ? end < judge_.output_bytes() : end != base_of(number + 1)) {
            throw Violation{std::format("S2: {}/{} has the wrong size ({} bytes)", data_, name, text.size())};
        }
    }
}

}  // namespace anel::simulation
