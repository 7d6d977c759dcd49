#include "ring/transport/wire/wire.hpp"

#include <memory>

namespace anel::wire {
namespace {

/// Whether all entries are non-empty and their sizes add up to `bytes`.
bool entries_fill(const std::vector<BidEntry>& entries, std::uint64_t bytes) {
    for (const auto& entry : entries) {
        if (entry.bytes == 0 || entry.bytes > bytes) return false;
        bytes -= entry.bytes;
    }
    return bytes == 0;
}

// Variable-length integers (LEB128) store seven bits per byte, least significant first. The high bit marks
// continuation.

constexpr std::size_t varint_bytes_max = 10;

char* put_varint(char* at, std::uint64_t number) {
    for (; number >= 0x80; number >>= 7U) *at++ = static_cast<char>(number | 0x80U);
    *at++ = static_cast<char>(number);
    return at;
}

/// Consumes a varint from the start of `bytes`. Returns false if there is no valid varint.
bool take_varint(std::string_view& bytes, std::uint64_t& number) {
    number = 0;
    for (unsigned shift = 0; shift < 64 && !bytes.empty(); shift += 7) {
        const auto byte = static_cast<std::uint8_t>(bytes.front());
        bytes.remove_prefix(1);
        number |= std::uint64_t{byte & 0x7fU} << shift;
        if (byte < 0x80) return true;
    }
    return false;
}

}  // namespace

void Writer::put(const SequenceRuns& runs) {
    const auto packed = std::make_unique_for_overwrite<char[]>(2 * varint_bytes_max * runs.size());
    char* at = packed.get();
    for (Sequence end; const auto& run : runs) {
        at = put_varint(put_varint(at, run.first.value - end.value), run.count);
        end = run.end();
    }
    anel::put(packer_, Binary{{packed.get(), at}});
}

void Reader::get(SequenceRuns& runs) {
    auto packed = text();
    runs.reserve(packed.size() / 2);
    for (Sequence end; !packed.empty() && ok(); end = runs.back().end()) {
        auto& run = runs.emplace_back();
        require(take_varint(packed, run.first.value) && take_varint(packed, run.count));
        run.first.value += end.value;
    }
}

void Writer::put(const Bid& bid) {
    array(4);
    put(bid.node);
    put(bid.earliest);
    std::size_t bytes = 0;
    for (const auto& chunk : bid.chunks) bytes += chunk.size();
    packer_.pack_bin(static_cast<std::uint32_t>(bytes));
    for (const auto& chunk : bid.chunks) {
        packer_.pack_bin_body(chunk.text().data(), static_cast<std::uint32_t>(chunk.size()));
    }
    put(bid.entries);
}

void Reader::get(Bid& bid) {
    require(array() == 4);
    get(bid.node);
    get(bid.earliest);
    const auto frames = text();
    get(bid.entries);
    if (!ok()) return;
    if (!frames.empty()) {
        const auto offset = as_bytes(frames).data() - frame_.bytes().data();
        bid.chunks.push_back(frame_.slice(static_cast<std::size_t>(offset), frames.size()));
    }
    require(entries_fill(bid.entries, bid.is_kept() ? bid.bytes() : frames.size()));
}

bool Reader::sound(const View& view) {
    if (view.members.empty() || view.members.size() > limits::nodes_max) return false;
    bool coordinated = false;
    for (std::size_t index = 0; index < view.members.size(); ++index) {
        if (index > 0 && view.members[index - 1].id >= view.members[index].id) return false;
        coordinated = coordinated || view.members[index].id == view.coordinator;
    }
    return coordinated;
}

bool Reader::sound(const OpenRound& round) {
    std::uint64_t bidders = 0;
    for (const auto& bid : round.bids) {
        if (bid.node.value >= limits::nodes_max) return false;
        if ((bidders & bit_of(bid.node)) != 0) return false;
        bidders |= bit_of(bid.node);
    }
    return true;
}

bool Reader::sound(const Wake& wake) { return entries_fill(wake.entries, wake.frames.size()); }

bool Reader::sound(const SessionChange& change) {
    return !change.client_id.empty() && change.client_id.size() <= limits::client_id_bytes_max;
}

}  // namespace anel::wire
