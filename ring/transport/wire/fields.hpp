// Lists the wire name and the fields of each ring message. Changing a list requires a new ring_protocol_version.
#pragma once

#include <cstdint>
#include <string_view>
#include <tuple>
#include <type_traits>

#include "ring/transport/wire/codec.hpp"

namespace anel::wire {

template <class... Members>
struct Shape {
    std::string_view kind;
    std::tuple<Members...> members;
};
template <class Message, class... Fields>
constexpr Shape<Fields Message::*...> shape(std::string_view kind, Fields Message::*... members) {
    static_assert(!requires { Message{Fields{}..., {}}; }, "a field is missing from the list");
    return {kind, {members...}};
}
inline constexpr std::string_view nested;  ///< the kind of a type that occurs only inside other messages

// clang-format off
template <class Message> inline constexpr auto shape_of = Shape<>{};
template <> inline constexpr auto shape_of<Call> = shape("call", &Call::call, &Call::highest, &Call::disk_full);
template <> inline constexpr auto shape_of<Answer> = shape("answer", &Answer::call, &Answer::highest,
    &Answer::link_address, &Answer::mode);
template <> inline constexpr auto shape_of<RingWorks> = shape("ring_works", &RingWorks::epoch, &RingWorks::coordinator);
template <> inline constexpr auto shape_of<Join> = shape("join", &Join::highest);
template <> inline constexpr auto shape_of<NewView> = shape("view", &NewView::view);
template <> inline constexpr auto shape_of<Ready> = shape("ready", &Ready::epoch);
template <> inline constexpr auto shape_of<Suspect> = shape("suspect", &Suspect::epoch, &Suspect::reason,
    &Suspect::about);
template <> inline constexpr auto shape_of<Wake> = shape("wake", &Wake::epoch, &Wake::entries, &Wake::frames,
    &Wake::all);
template <> inline constexpr auto shape_of<WakeAck> = shape("wake_ack", &WakeAck::epoch, &WakeAck::ledger_away,
    &WakeAck::relayed);
template <> inline constexpr auto shape_of<DurableNotice> = shape("durable", &DurableNotice::round,
    &DurableNotice::epoch, &DurableNotice::results);
template <> inline constexpr auto shape_of<Waiting> = shape("waiting", &Waiting::epoch, &Waiting::ledger_away);
template <> inline constexpr auto shape_of<AskMetrics> = shape("ask_metrics", &AskMetrics::nonce);
template <> inline constexpr auto shape_of<Metrics> = shape("metrics", &Metrics::nonce, &Metrics::id, &Metrics::json);
template <> inline constexpr auto shape_of<LinkHello> = shape("hello", &LinkHello::epoch, &LinkHello::from,
    &LinkHello::incarnation);
template <> inline constexpr auto shape_of<LinkWelcome> = shape("welcome", &LinkWelcome::epoch, &LinkWelcome::from,
    &LinkWelcome::incarnation);
template <> inline constexpr auto shape_of<HopQuery> = shape("hop_query", &HopQuery::epoch, &HopQuery::hop);
template <> inline constexpr auto shape_of<HopAck> = shape("hop_ack", &HopAck::epoch, &HopAck::hop);
template <> inline constexpr auto shape_of<Token> = shape("token", &Token::epoch, &Token::hop, &Token::open,
    &Token::closed);
template <> inline constexpr auto shape_of<View> = shape(nested, &View::epoch, &View::coordinator, &View::segment,
    &View::members, &View::mode);
template <> inline constexpr auto shape_of<Member> = shape(nested, &Member::id, &Member::incarnation,
    &Member::link_address);
template <> inline constexpr auto shape_of<BidEntry> = shape(nested, &BidEntry::session_epoch, &BidEntry::bytes,
    &BidEntry::key);
template <> inline constexpr auto shape_of<OpenRound> = shape(nested, &OpenRound::opened, &OpenRound::candidate,
    &OpenRound::votes, &OpenRound::full, &OpenRound::bids, &OpenRound::timeout_factor);
template <> inline constexpr auto shape_of<ClosedRound> = shape(nested, &ClosedRound::opened, &ClosedRound::writer,
    &ClosedRound::segment, &ClosedRound::disk_full, &ClosedRound::result, &ClosedRound::checkpoint,
    &ClosedRound::durable);
template <> inline constexpr auto shape_of<RoundResult> = shape(nested, &RoundResult::segment, &RoundResult::round,
    &RoundResult::first, &RoundResult::count, &RoundResult::wall_us, &RoundResult::output_bytes, &RoundResult::changes,
    &RoundResult::rounds, &RoundResult::keys);
template <> inline constexpr auto shape_of<SessionChange> = shape(nested, &SessionChange::client_id,
    &SessionChange::session, &SessionChange::runs);
template <> inline constexpr auto shape_of<SessionEntry> = shape(nested, &SessionEntry::instance,
    &SessionEntry::session_epoch, &SessionEntry::last, &SessionEntry::sequence, &SessionEntry::round,
    &SessionEntry::wall_us, &SessionEntry::inherited, &SessionEntry::hash, &SessionEntry::is_ephemeral);
template <> inline constexpr auto shape_of<SequenceRun> = shape(nested, &SequenceRun::first, &SequenceRun::count);
template <> inline constexpr auto shape_of<KeyDigest> = shape(nested, &KeyDigest::id_high, &KeyDigest::id_low,
    &KeyDigest::body, &KeyDigest::client, &KeyDigest::scope);
template <> inline constexpr auto shape_of<StoredKey> = shape(nested, &StoredKey::digest, &StoredKey::first,
    &StoredKey::count, &StoredKey::round, &StoredKey::wall_us, &StoredKey::hash);
// clang-format on

template <class Message>
inline constexpr std::uint32_t field_count =
    std::tuple_size_v<decltype(shape_of<std::remove_const_t<Message>>.members)>;
template <class Message>
concept HasShape = (field_count<Message> > 0);

/// Passes each field of the message, in order, to `archive`, which is a Reader or a Writer.
template <HasShape Message>
void fields(auto& archive, Message& message) {
    std::apply([&](auto... member) { (archive(message.*member), ...); },
               shape_of<std::remove_const_t<Message>>.members);
}

}  // namespace anel::wire
