// Encodes and decodes the fields of ring messages as msgpack. The reader treats all input as untrusted.
#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <vector>

#include "common/protocol/msgpack/field_reader.hpp"
#include "common/protocol/msgpack/msgpack_writer.hpp"
#include "ring/transport/wire/codec.hpp"

namespace anel::wire {

// Lists the wire name and the fields of each ring message. Changing a list requires a new ring_protocol_version.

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

inline constexpr auto suspect_reason_last = SuspectReason::start_overdue;

class Writer {
public:
    void operator()(const auto& field) { put(field); }

    void array(std::size_t elements) { packer_.pack_array(static_cast<std::uint32_t>(elements)); }
    void put(std::unsigned_integral auto number) { packer_.pack_uint64(number); }
    void put(std::int64_t number) { packer_.pack_int64(number); }
    void put(std::string_view text) { anel::put(packer_, text); }
    void put(const Blob& blob) { anel::put(packer_, Binary{blob.text()}); }
    void put(Mode mode) { put(mode == Mode::fast); }
    void put(SuspectReason reason) { put(static_cast<std::uint64_t>(reason)); }
    template <class Tag>
    void put(Strong<Tag> number) {
        put(number.value);
    }
    template <class Item>
    void put(const std::vector<Item>& items) {
        array(items.size());
        for (const auto& item : items) put(item);
    }
    template <class Item>
    void put(const std::optional<Item>& item) {
        array(item ? 1 : 0);
        if (item) put(*item);
    }
    template <HasShape Message>
    void put(const Message& message) {
        array(field_count<Message>);
        fields(*this, message);
    }
    void put(const Bid& bid);
    /// Encodes the runs as varints to save space. If messages from different clients alternate, each message needs its
    /// own run.
    void put(const SequenceRuns& runs);

    [[nodiscard]] Bytes take() { return std::move(sink_.bytes); }

private:
    ByteSink sink_;
    Packer packer_{sink_};
};

class Reader {
public:
    explicit Reader(BytesView bytes) : reader_{bytes} {}
    /// Bids refer to the bytes of `frame` and are not copied.
    explicit Reader(const Blob& frame) : frame_{frame}, reader_{frame.bytes()} {}

    void operator()(auto& field) { get(field); }

    [[nodiscard]] bool ok() const { return ok_ && reader_.ok(); }
    [[nodiscard]] bool done() const { return ok() && reader_.done(); }

    std::uint32_t array() { return reader_.array().value_or(0); }
    std::string_view text() { return reader_.text().value_or(""); }

    /// Also reads a bool, which is sent as 0 or 1.
    template <std::unsigned_integral Number>
    void get(Number& number) {
        const auto read = reader_.number().value_or(0);
        require(read <= std::numeric_limits<Number>::max());
        number = static_cast<Number>(read);
    }
    void get(std::int64_t& number) { number = reader_.timestamp().value_or(0); }
    void get(std::string& name) { name = reader_.text(0, limits::address_bytes_max).value_or(""); }
    void get(Blob& blob) { blob = Blob::copy(text()); }
    void get(Mode& mode) {
        bool is_fast = false;
        get(is_fast);
        mode = is_fast ? Mode::fast : Mode::strict;
    }
    void get(SuspectReason& reason) {
        const auto number = reader_.number().value_or(0);
        require(number <= static_cast<std::uint64_t>(suspect_reason_last));
        if (ok()) reason = static_cast<SuspectReason>(number);
    }
    template <class Tag>
    void get(Strong<Tag>& number) {
        get(number.value);
    }
    void get(NodeId& id) {
        get(id.value);
        require(id.value < limits::nodes_max);
    }
    void get(Incarnation& incarnation) {
        get(incarnation.value);
        require(incarnation.value != 0);
    }
    template <class Item>
    void get(std::vector<Item>& items) {
        const auto count = array();
        for (std::uint32_t index = 0; index < count && ok(); ++index) get(items.emplace_back());
    }
    template <class Item>
    void get(std::optional<Item>& item) {
        const auto count = array();
        require(count <= 1);
        if (ok() && count == 1) get(item.emplace());
    }
    void get(HasShape auto& message) { get_fields(message, array()); }
    /// @param count  the number of fields that the sender has announced
    template <HasShape Message>
    void get_fields(Message& message, std::uint32_t count) {
        require(count == field_count<Message>);
        if (ok()) fields(*this, message);
        require(sound(message));
    }
    void get(Bid& bid);
    void get(SequenceRuns& runs);

    void require(bool truth) { ok_ = ok_ && truth; }

private:
    bool sound(const auto&) { return true; }
    bool sound(const View& view);
    bool sound(const OpenRound& round);
    bool sound(const Wake& wake);
    bool sound(const SessionChange& change);

    Blob frame_;
    FieldReader reader_;
    bool ok_ = true;
};

}  // namespace anel::wire
