// Encodes decoded messages for readers that do not parse the output themselves, as rows or as columns.
#include <algorithm>
#include <array>

#include "common/protocol/feed_protocol.hpp"
#include "common/protocol/feed_sink.hpp"
#include "common/text/escape.hpp"

namespace anel {
namespace {

/// Writes the 96-bit form of msgpack's timestamp extension, which can represent any WallTime.
void put_timestamp(Packer& packer, WallTime wall_us) {
    const std::chrono::microseconds time{wall_us};
    const auto seconds = std::chrono::floor<std::chrono::seconds>(time);
    const std::chrono::nanoseconds fraction = time - seconds;
    std::array<char, 12> body{};
    for (std::size_t at = 0; at < 4; ++at) body[3 - at] = static_cast<char>(fraction.count() >> (8 * at));
    for (std::size_t at = 0; at < 8; ++at) body[11 - at] = static_cast<char>(seconds.count() >> (8 * at));
    packer.pack_ext(body.size(), -1).pack_ext_body(body.data(), body.size());
}

/// Where each field of a message goes. For a row, these are all the same packer.
struct FieldPackers {
    Packer &node, &payload, &cursor, &client_id, &client_sequence, &timestamp;
};

void put_fields(const FieldPackers& to, const ParsedMessage& message, RoundCursors& cursors) {
    if (message.is_erased) to.node.pack_nil();
    else put(to.node, message.node);
    put(to.payload, Binary{message.payload().value_or("")});
    put(to.cursor, cursors.text_of(message.sequence));
    const auto& client = message.client;
    if (!client) {
        for (auto* packer : {&to.client_id, &to.client_sequence, &to.timestamp}) packer->pack_nil();
        return;
    }
    if (is_utf8(client->client_id)) put(to.client_id, client->client_id);
    else put(to.client_id, Binary{client->client_id});
    put(to.client_sequence, client->client_sequence);
    put(to.timestamp, Signed{client->timestamp});
}

ArrayHeader array_of_messages(const ReadBatch& batch) {
    ArrayHeader array{0};
    for (const auto& round : batch.rounds) array.elements += static_cast<std::uint32_t>(round.count);
    return array;
}

/// Calls `each(round, message, cursors)` for all messages, even erased ones, because readers refuse a gap.
/// @return the number of rounds that precede the first one that cannot be parsed
std::size_t parse_rounds(const ReadBatch& batch, const auto& each) {
    const auto is_parsed = [&](const RoundText& round) {
        RoundCursors cursors{batch.next.ledger, round.hash};
        const auto pass = [&](const ParsedMessage& message) { each(round, message, cursors); };
        return for_each_message(round, pass, Erased::keep).has_value();
    };
    return static_cast<std::size_t>(std::ranges::find_if_not(batch.rounds, is_parsed) - batch.rounds.begin());
}

/// Returns like parse_rounds().
std::size_t put_rows(ByteSink& sink, const ReadBatch& batch) {
    Packer row{sink};
    put_message(row, feed_protocol_version, "messages", to_text(batch.next), batch.end, array_of_messages(batch));
    return parse_rounds(batch, [&](const RoundText& round, const ParsedMessage& message, RoundCursors& cursors) {
        row.pack_array(9);
        put(row, message.sequence);
        put(row, round.round);
        put_timestamp(row, round.wall_us);
        put_fields({row, row, row, row, row, row}, message, cursors);
    });
}

/// Returns like parse_rounds(). The payloads come first, so that they go straight into the response.
std::size_t put_columns(ByteSink& sink, const ReadBatch& batch) {
    struct Column {
        explicit Column(std::size_t elements) { packer.pack_array(static_cast<std::uint32_t>(elements)); }
        ByteSink sink;
        Packer packer{sink};
    };
    const auto messages = array_of_messages(batch);
    Column nodes{messages.elements}, cursors{messages.elements}, client_ids{messages.elements};
    Column client_sequences{messages.elements}, timestamps{messages.elements};
    Column counts{batch.rounds.size()}, rounds{batch.rounds.size()}, times{batch.rounds.size()};
    const auto later = {&nodes, &cursors, &client_ids, &client_sequences, &timestamps, &counts, &rounds, &times};

    Packer packer{sink};
    put_message(packer, feed_protocol_version, "columns", to_text(batch.next), batch.end,
                ArrayHeader{static_cast<std::uint32_t>(1 + later.size())});
    put(packer, messages);
    const FieldPackers to{nodes.packer,     packer, cursors.packer, client_ids.packer, client_sequences.packer,
                          timestamps.packer};
    const auto parsed = parse_rounds(batch, [&](const RoundText&, const ParsedMessage& message, RoundCursors& texts) {
        put_fields(to, message, texts);
    });
    for (const auto& round : batch.rounds) {
        put(counts.packer, round.count);
        put(rounds.packer, round.round);
        put_timestamp(times.packer, round.wall_us);
    }
    for (const auto* column : later) sink.bytes.append_range(column->sink.bytes);
    return parsed;
}

}  // namespace

ReadResult<Bytes> encode_batch(ReadBatch batch, BatchForm form) {
    if (form == BatchForm::text) return encode(FeedAnswer{std::move(batch)});
    auto sink = sink_for(batch);
    const auto parsed = form == BatchForm::rows ? put_rows(sink, batch) : put_columns(sink, batch);
    if (parsed == batch.rounds.size()) return std::move(sink.bytes);
    if (parsed == 0) return std::unexpected{not_messages(batch.rounds.front())};
    batch.rounds.resize(parsed);
    batch.next = {batch.next.ledger, batch.rounds.back().last(), batch.rounds.back().hash};
    return encode_batch(std::move(batch), form);
}

}  // namespace anel
