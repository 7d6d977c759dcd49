// Fuzzes the files that other processes write: the ledger, the register, a producer's state, keys and settings.
//
// no_checksums.cpp makes all checksums and hashes 0. Otherwise, every mutated input would fail the first checksum.
#include <unistd.h>

#include <cstring>
#include <filesystem>
#include <fstream>

#include "client/src/producer_state.hpp"
#include "common/files/io/bytes.hpp"
#include "common/protocol/certificate.hpp"
#include "common/text/lines.hpp"
#include "programs/shared/settings/settings.hpp"
#include "ring/core/output_format.hpp"
#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/ledger_file.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/record.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/export/rows.hpp"
#include "store/keys/shared_key_files.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

constexpr LedgerId ledger{1};

/// A data folder in memory, with empty folders of a ledger, for as long as this process lives.
class DataFolder {
public:
    DataFolder() {
        auto opened = DataFolder::open(path_, Intent::enter);
        require(opened && opened->make_ledger_folders().has_value(), "a folder for the files can be made");
        folders = std::move(*opened);
    }
    ~DataFolder() { std::filesystem::remove_all(path_); }
    DataFolder(const DataFolder&) = delete;
    DataFolder& operator=(const DataFolder&) = delete;

    void write(const char* name, BytesView bytes) const {
        std::ofstream{path_ / name, std::ios::binary} << as_text(bytes);
    }
    [[nodiscard]] Bytes read(const char* name) const {
        Bytes bytes(std::filesystem::file_size(path_ / name));
        std::ifstream{path_ / name, std::ios::binary}.read(reinterpret_cast<char*>(bytes.data()),
                                                           static_cast<std::streamsize>(bytes.size()));
        return bytes;
    }
    [[nodiscard]] const std::filesystem::path& path() const { return path_; }

    Folders folders;

private:
    static std::filesystem::path make() {
        std::string name{"/dev/shm/anel-fuzz-XXXXXX"};
        require(::mkdtemp(name.data()) != nullptr, "a folder in /dev/shm can be made");
        return name;
    }
    std::filesystem::path path_ = make();
};

DataFolder& data() {
    static DataFolder folder;
    return folder;
}

/// The input is the session changes of a record.
void read_record(BytesView input) {
    RecordHeader header;
    header.changes_bytes = static_cast<std::uint32_t>(input.size());
    Bytes bytes(record_header_bytes);
    bytes.insert(bytes.end(), input.begin(), input.end());
    const auto record = decode_record(header, bytes);
    if (!record) return;
    Bytes packed;
    encode_record({.round = {}, .first = {}, .text = {}, .changes = record->changes, .keys = record->keys}, {}, packed);
    packed.resize(record_header_bytes + input.size());
    require(std::equal(input.begin(), input.end(), packed.begin() + record_header_bytes),
            "session changes are the same bytes after packing them again");
}
std::vector<Bytes> records() {
    Bytes packed;
    const auto header = encode_record({.round = {},
                                       .first = {},
                                       .text = {},
                                       .changes = {{"alice", SessionEntry{}, {{{3}, 4}}}, {"bob", std::nullopt, {}}},
                                       .keys = {StoredKey{}}},
                                      {}, packed);
    const auto begin = packed.begin() + record_header_bytes;
    return {Bytes{begin, begin + header.changes_bytes}};
}

/// The input is what follows the header of a segment from an earlier start of the machine: which records count?
void read_segment(BytesView input) {
    auto bytes = Segment::first_pages({.ledger = ledger.value, .number = 1, .boot = {'a'}, .output = {}});
    bytes.insert(bytes.end(), input.begin(), input.end());
    data().write(".anel/journal/1", bytes);
    auto segment = Segment::open(data().folders, {1}, ledger, {'b'}, Access::read);
    require(segment && *segment, "a segment with a right header can be opened");
    const auto slots = (*segment)->slots().value_or(0);
    ReadAhead ahead;
    std::uint64_t in_a_row = 0;
    for (auto at = (*segment)->position_at(0).value(); const auto record = (*segment)->read_after(at, ahead);
         ++in_a_row) {
        at = position_after(record->header, at);
    }
    require(in_a_row >= slots, "the records that count can be read one after the other");
    Bytes buffer;
    for (std::uint64_t slot = 1; slot <= slots + 1; ++slot) {
        require((*segment)->read(slot, buffer) || slot > slots, "and each of them by itself");
    }
}
std::vector<Bytes> segments() {
    Bytes all;
    Position before;
    for (std::uint64_t round = 1; round < 4; ++round) {
        const auto start = all.size();
        const RoundRecord record{
            .round = {round}, .first = {round}, .count = 1, .text = {}, .changes = {{"alice", SessionEntry{}, {}}}};
        const auto header = encode_record(record, before, all);
        all.resize(start + header.length);
        before = position_after(header, before);
    }
    Bytes torn;
    auto header = encode_record({.round = {1}, .first = {1}, .text = {}, .changes = {}}, {}, torn);
    header.length += 1U << 30U;  // a gigabyte that the file does not have, and that no reader may allocate
    header.text_bytes += 1U << 30U;
    std::memcpy(torn.data(), &header, sizeof header);
    return {all, torn};
}

void read_checkpoint(BytesView input) {
    data().write(".anel/checkpoint/7", input);
    static_cast<void>(newest_checkpoint(data().folders, ledger));
}
std::vector<Bytes> checkpoints() {
    Checkpoint checkpoint{
        {}, {.round = {7}, .sequence = {}, .sessions = {{"alice", SessionEntry{}}, {"bob", SessionEntry{}}}}};
    checkpoint.mark.round = {7};
    checkpoint.mark.gaps = {{{10, 20}}};
    require(write_checkpoint(data().folders, ledger, checkpoint).has_value(), "a checkpoint can be written");
    return {data().read(".anel/checkpoint/7")};
}

/// The input is the header of `.anel/ledger`, which follows the first page.
void read_ledger_file(BytesView input) {
    Bytes bytes(MappedPage::bytes);
    bytes.insert(bytes.end(), input.begin(), input.end());
    data().write(".anel/ledger", bytes);
    const auto file = LedgerFile::open(data().folders, false);
    if (file) require(file->value().identity().format <= OutputFormat::jsonl, "a ledger has a known format");
}
std::vector<Bytes> ledger_files() {
    require(LedgerFile::create(data().folders, {}).has_value(), "a ledger can be made");
    const auto bytes = data().read(".anel/ledger");
    const auto header = bytes.begin() + MappedPage::bytes;
    return {Bytes{header, header + 128}};
}

/// The input is the text of a round with three messages, as a feed may send it.
void read_output(BytesView input) {
    const RoundText round{{1}, 0, 0, {1}, 3, as_text(input)};
    for (const auto format : {RowFormat::raw, RowFormat::json, RowFormat::csv}) {
        RowWriter writer{format, ledger};
        std::string whole;
        std::string parts;
        if (!writer.append(whole, round)) continue;
        require(writer.append(parts, round.front(1)) && writer.append(parts, round.without(1)) && parts == whole,
                "the rows do not depend on where a batch ends");
    }
}
std::vector<Bytes> outputs() {
    std::vector<Bytes> all;
    for (const auto format : {OutputFormat::classic, OutputFormat::jsonl}) {
        std::string text;
        for (std::uint64_t number = 1; const auto* payload : {"{}", "{\"a\":1}\n", "\xff"}) {
            append_message(text, format, {{1}, "alice", {number}, {number}, {1}, {0, payload}, "noon"});
            ++number;
        }
        append_round_end(text, format);
        all.push_back(inputs({text}).front());
    }
    return all;
}

void read_list_of_files(BytesView input) {
    data().write(".anel/manifest.2", input);
    static_cast<void>(read_manifest(data().folders.anel));
}
std::vector<Bytes> lists_of_files() {
    for (std::uint64_t number = 2; number < 5; ++number) {
        require(write_manifest_entry(data().folders.anel, {.number = number}).has_value(), "an entry can be written");
    }
    return {data().read(".anel/manifest.2")};
}

/// The input is what node 0, which lives, says of itself.
void read_register(BytesView input) {
    static RegisterFiles node = [] {
        auto opened = RegisterFiles::open(data().path());
        require(opened && opened->take_id(NodeId{0}).has_value(), "a node can take an id");
        return std::move(*opened);
    }();
    static RegisterFiles other = std::move(*RegisterFiles::open(data().path()));
    data().write(".anel/nodes/0", input);
    static_cast<void>(other.refresh());
}
std::vector<Bytes> registrations() {
    return inputs(
        {"incarnation 5d1c07a9e5b7f3a2\nnodes 172.18.0.5:41873\nclients 172.18.0.5:5000\n"
         "key rq:rM>}U?@Lns47E1%kR.o@n%FcmmsL/@{H8]yf7\nend\n"});
}

/// The input gets its checksum here, or it would end at that.
void read_producer_state(BytesView input) {
    static_cast<void>(client::parse_producer_state(as_text(input)));
    const auto state = client::parse_producer_state(client::with_crc(as_text(input)));
    if (state) require(client::parse_producer_state(to_text(*state)).has_value(), "a state is read as it was written");
}
std::vector<Bytes> producer_states() { return inputs({"1 40 42 7 3 0 5 142 99 2 8 9 4"}); }

void read_keys(BytesView input) {
    if (const auto keys = parse_shared_keys(as_text(input)))
        require(parse_shared_keys(to_text(*keys)) == keys, "the keys of a ring are written as they were read");
    const auto certificate = parse_certificate(as_text(input));
    if (!certificate) return;
    if (const auto rights = rights_of(*certificate, "alice")) static_cast<void>(rights->may_use("alice/tea"));
}
std::vector<Bytes> key_files() {
    const std::string key(40, 'a');
    const auto text = text_of({key, key, {{"ids", "alice, alice/*"}, {"rights", "push, read"}, {"rate", "100000"}}});
    const SharedKeys keys{2, {{{key, {"alice", key}}}, {std::string(40, 'b')}}, {{9, {0, 2, key, "a trouble"}}}};
    return inputs({text, to_text(keys)});
}

void read_settings(BytesView input) {
    Variables variables;
    for (auto rest = as_text(input); !rest.empty();) {
        auto line = take_until('\n', rest);
        const auto name = take_until('=', line);
        variables.emplace(name, line);
    }
    static_cast<void>(resolve_settings({{"input", values_of(variables)}}));
}
std::vector<Bytes> settings() {
    const auto usual = resolve_settings({});
    require(usual.has_value(), "the defaults fit together");
    return inputs({as_variables(*usual), "ID=1\nANEL_ADVERTISE=::1\nPORT=6000\nANEL_LEDGER=nats://a:4222/orders\n"});
}

}  // namespace

std::vector<Target> file_targets() {
    return {{"record", read_record, records},
            {"segment", read_segment, segments},
            {"checkpoint", read_checkpoint, checkpoints},
            {"ledger_file", read_ledger_file, ledger_files},
            {"output", read_output, outputs},
            {"series", read_list_of_files, lists_of_files},
            {"register", read_register, registrations},
            {"producer_state", read_producer_state, producer_states},
            {"key", read_keys, key_files},
            {"settings", read_settings, settings}};
}

}  // namespace anel::fuzz
