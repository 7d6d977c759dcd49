// Defines the wire name and field count of each ring message.
//
// All fields are sent in declaration order. Adding a field without updating its count here is a compile error. Changing
// the count or the order requires a new ring_protocol_version.
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>

#include "ring/transport/wire/codec.hpp"

namespace anel::wire {

struct Shape {
    std::uint32_t fields = 0;
    std::string_view kind;  ///< empty for types that are only nested in other messages
};
// clang-format off
template <class Message> inline constexpr Shape shape_of{};
template <> inline constexpr Shape shape_of<Call>{3, "call"};
template <> inline constexpr Shape shape_of<Answer>{3, "answer"};
template <> inline constexpr Shape shape_of<RingWorks>{2, "ring_works"};
template <> inline constexpr Shape shape_of<Join>{1, "join"};
template <> inline constexpr Shape shape_of<NewView>{1, "view"};
template <> inline constexpr Shape shape_of<Ready>{1, "ready"};
template <> inline constexpr Shape shape_of<Suspect>{3, "suspect"};
template <> inline constexpr Shape shape_of<Wake>{4, "wake"};
template <> inline constexpr Shape shape_of<WakeAck>{1, "wake_ack"};
template <> inline constexpr Shape shape_of<DurableNotice>{3, "durable"};
template <> inline constexpr Shape shape_of<Waiting>{2, "waiting"};
template <> inline constexpr Shape shape_of<AskMetrics>{1, "ask_metrics"};
template <> inline constexpr Shape shape_of<Metrics>{3, "metrics"};
template <> inline constexpr Shape shape_of<LinkHello>{3, "hello"};
template <> inline constexpr Shape shape_of<LinkWelcome>{3, "welcome"};
template <> inline constexpr Shape shape_of<HopAck>{2, "hop_ack"};
template <> inline constexpr Shape shape_of<Token>{4, "token"};
template <> inline constexpr Shape shape_of<View>{4, {}};
template <> inline constexpr Shape shape_of<Member>{3, {}};
template <> inline constexpr Shape shape_of<BidEntry>{2, {}};
template <> inline constexpr Shape shape_of<SpilledBytes>{2, {}};
template <> inline constexpr Shape shape_of<OpenRound>{5, {}};
template <> inline constexpr Shape shape_of<ClosedRound>{6, {}};
template <> inline constexpr Shape shape_of<RoundResult>{8, {}};
template <> inline constexpr Shape shape_of<SessionChange>{3, {}};
template <> inline constexpr Shape shape_of<SessionEntry>{8, {}};
template <> inline constexpr Shape shape_of<SequenceRun>{2, {}};
// clang-format on

template <class M>
inline constexpr std::uint32_t field_count = shape_of<std::remove_const_t<M>>.fields;
template <class M>
concept HasShape = (field_count<M> > 0);

/// Passes each field of the message, in order, to `archive`, which is a Reader or a Writer.
template <class Archive, HasShape M>
void fields(Archive& archive, M& message) {
    const auto each = [&archive](auto&... field) { (archive(field), ...); };
    constexpr auto count = field_count<M>;
    static_assert(count <= 8);
    if constexpr (count == 1) {
        auto& [f1] = message;
        each(f1);
    } else if constexpr (count == 2) {
        auto& [f1, f2] = message;
        each(f1, f2);
    } else if constexpr (count == 3) {
        auto& [f1, f2, f3] = message;
        each(f1, f2, f3);
    } else if constexpr (count == 4) {
        auto& [f1, f2, f3, f4] = message;
        each(f1, f2, f3, f4);
    } else if constexpr (count == 5) {
        auto& [f1, f2, f3, f4, f5] = message;
        each(f1, f2, f3, f4, f5);
    } else if constexpr (count == 6) {
        auto& [f1, f2, f3, f4, f5, f6] = message;
        each(f1, f2, f3, f4, f5, f6);
    } else if constexpr (count == 7) {
        auto& [f1, f2, f3, f4, f5, f6, f7] = message;
        each(f1, f2, f3, f4, f5, f6, f7);
    } else {
        auto& [f1, f2, f3, f4, f5, f6, f7, f8] = message;
        each(f1, f2, f3, f4, f5, f6, f7, f8);
    }
}

}  // namespace anel::wire
