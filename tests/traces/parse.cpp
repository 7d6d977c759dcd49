// Parses a node's inputs from the trace language.
#include <format>

#include "tests/traces/terms.hpp"

namespace anel::traces {

namespace {

SessionChange change_of(const Term& term) {
    SessionChange change{term.text("client"), std::nullopt, {}};
    if (!term.has("retired")) {
        SessionEntry session{};
        session.instance = {term.number("instance")};
        session.session_epoch = {term.number("session_epoch")};
        session.inherited = {term.number("inherited")};
        session.last = {term.number("last")};
        session.sequence = {term.number("sequence")};
        session.round = {term.number("round")};
        session.wall_us = term.integer("wall");
        change.session = session;
    }
    for (const auto& run : term.items("runs")) change.runs.push_back({{run.number("first")}, run.number("count")});
    return change;
}

RoundResult result_of(const Term& term) {
    RoundResult result;
    result.segment = {term.number("segment")};
    result.round = {term.number("round")};
    result.first = {term.number("first")};
    result.count = term.number("count");
    result.wall_us = term.integer("wall");
    if (term.has("rounds")) result.rounds = term.number("rounds");
    result.output_bytes = term.number("bytes");
    for (const auto& change : term.items("changes")) result.changes.push_back(change_of(change));
    return result;
}

RoundRecord record_of(const Term& term) {
    RoundRecord record{.round = {term.number("round")},
                       .first = {term.number("first")},
                       .count = term.number("count"),
                       .wall_us = term.integer("wall"),
                       .text = term.text("text"),
                       .changes = {}};
    for (const auto& change : term.items("changes")) record.changes.push_back(change_of(change));
    return record;
}

Bid bid_of(const Term& term) {
    Bid bid{{term.number("node")}, {}, {}};
    Bytes frames;
    for (const auto& entry : term.items("entries")) {
        if (entry.has("kept_bytes")) {
            bid.entries.push_back(
                {{entry.number("session_epoch")}, static_cast<std::uint32_t>(entry.number("kept_bytes"))});
            continue;
        }
        const auto frame = frame_of(entry.at("frame"));
        bid.entries.push_back({{entry.number("session_epoch")}, static_cast<std::uint32_t>(frame.size())});
        frames.insert(frames.end(), frame.begin(), frame.end());
    }
    if (!frames.empty()) bid.chunks.push_back(Blob::of(std::move(frames)));
    if (term.has("earliest")) bid.earliest = term.integer("earliest");
    return bid;
}

Token token_of(const Term& term) {
    Token token{{term.number("epoch")}, {term.number("hop")}, std::nullopt, {}};
    if (term.has("open")) {
        const auto& open = term.at("open");
        token.open = OpenRound{{open.number("opened")}, {open.number("candidate")}, 0, open.has("full"), {}};
        for (const auto& vote : open.items("votes")) token.open->votes |= std::uint64_t{1} << vote.as_number();
        for (const auto& bid : open.items("bids")) token.open->bids.push_back(bid_of(bid));
    }
    for (const auto& each : term.items("closed")) {
        ClosedRound closed{{each.number("opened")},
                           {each.number("writer")},
                           {each.number("segment")},
                           each.has("disk_full"),
                           std::nullopt};
        if (each.has("result")) closed.result = result_of(each.at("result"));
        closed.checkpoint = each.has("checkpoint");
        closed.durable = each.has("durable");
        token.closed.push_back(std::move(closed));
    }
    return token;
}

Mode mode_of(const Term& term) { return term.has("fast") ? Mode::fast : Mode::strict; }

View view_of(const Term& term) {
    View view{{term.number("epoch")}, {term.number("coordinator")}, {term.number("segment")}, {}, mode_of(term)};
    for (const auto& member : term.items("members")) {
        view.members.push_back({{member.number("id")}, {member.number("incarnation")}, member.text("link")});
    }
    return view;
}

Connection connection_of(std::string text) {
    constexpr std::string_view req = "req:";
    if (!text.starts_with(req)) return {std::move(text), {}};
    return {text.substr(req.size()), std::string(1, '\0')};
}

[[noreturn]] void unknown(std::string_view what, const Term& term) {
    throw BadTrace{std::format("unknown {}: {}", what, term.print())};
}

}  // namespace

SuspectReason reason_named(std::string_view name) {
    for (const auto reason :
         {SuspectReason::link_dropped, SuspectReason::token_overdue, SuspectReason::join, SuspectReason::leave,
          SuspectReason::epoch_must_end, SuspectReason::link_failed, SuspectReason::start_overdue}) {
        if (name_of(reason) == name) return reason;
    }
    throw BadTrace{std::format("unknown reason: {}", name)};
}

Control control_of(const Term& term) {
    const auto& kind = term.head();
    const Epoch epoch{term.number("epoch")};
    const Epoch highest{term.number("highest")};
    if (kind == "call") return Call{{term.number("call")}, highest, term.has("disk_full")};
    if (kind == "answer") return Answer{{term.number("call")}, highest, term.text("link"), mode_of(term)};
    if (kind == "ring_works") return RingWorks{epoch, {term.number("coordinator")}};
    if (kind == "join") return Join{highest};
    if (kind == "view") return NewView{view_of(term.at("view"))};
    if (kind == "ready") return Ready{epoch};
    if (kind == "suspect") return Suspect{epoch, reason_named(term.text("reason")), {term.number("about")}};
    if (kind == "wake") {
        auto bid = bid_of(term);
        return Wake{epoch, std::move(bid.entries), bid.chunks.empty() ? Blob{} : bid.chunks.front(), term.has("all")};
    }
    if (kind == "waiting") return Waiting{epoch, term.has("ledger_away")};
    if (kind == "wake_ack") return WakeAck{epoch, term.has("ledger_away"), term.has("relayed")};
    if (kind == "durable") {
        DurableNotice notice{{term.number("round")}, epoch, {}};
        for (const auto& result : term.items("results")) notice.results.push_back(result_of(result));
        return notice;
    }
    unknown("control message", term);
}

LinkMessage link_message_of(const Term& term) {
    const auto& kind = term.head();
    const Epoch epoch{term.number("epoch")};
    const NodeId from{term.number("from")};
    const Incarnation incarnation{term.number("incarnation")};
    if (kind == "hello") return LinkHello{epoch, from, incarnation};
    if (kind == "welcome") return LinkWelcome{epoch, from, incarnation};
    if (kind == "hop_query") return HopQuery{epoch, {term.number("hop")}};
    if (kind == "hop_ack") return HopAck{epoch, {term.number("hop")}};
    if (kind == "token") return token_of(term);
    unknown("link message", term);
}

History history_of(const Term& term) {
    History history;
    if (term.has("snapshot")) {
        const auto& from = term.at("snapshot");
        Snapshot snapshot{{from.number("round")}, {from.number("sequence")}, from.integer("wall"), {}};
        for (const auto& each : from.items("sessions")) {
            auto change = change_of(each);
            snapshot.sessions.emplace_back(std::move(change.client_id), *change.session);
        }
        history.snapshot = std::move(snapshot);
    }
    for (const auto& round : term.items("rounds")) history.rounds.push_back(result_of(round));
    if (term.has("tip")) {
        const auto& tip = term.at("tip");
        history.tip = {{tip.number("segment")},
                       {tip.number("epoch")},
                       {tip.number("round")},
                       {tip.number("sequence")},
                       tip.integer("wall")};
    }
    return history;
}

Bytes frame_of(const Term& term) {
    const auto& kind = term.head();
    const auto client = term.text("client");
    const Instance instance{term.number("instance")};
    if (kind == "hello") {
        return encode(HelloRequest{client, instance, {term.number("sent")}, {term.number("session_epoch")}});
    }
    if (kind == "bye") return encode(ByeRequest{client, instance});
    if (kind == "status") return encode(StatusRequest{});
    if (kind == "nodes") return encode(NodesRequest{});
    if (kind == "push") {
        std::vector<std::string> payloads;
        for (const auto& each : term.items("messages")) payloads.push_back(each.text("text"));
        std::vector<Message> messages;
        for (std::size_t index = 0; index < payloads.size(); ++index) {
            messages.push_back({term.items("messages")[index].integer("at"), payloads[index]});
        }
        return encode_push(client, instance, {term.number("first")}, messages);
    }
    if (kind == "text" || kind == "raw") {
        const auto bytes = term.text("bytes");
        const auto view = as_bytes(bytes);
        return {view.begin(), view.end()};
    }
    unknown("client frame", term);
}

Input input_of(const Term& term) {
    const auto& kind = term.head();
    if (kind == "tick") return Ticked{};
    if (kind == "control") {
        return ControlArrived{{term.number("from")}, {term.number("incarnation")}, control_of(term.at("message"))};
    }
    if (kind == "bound") return LinkBound{{term.number("link")}, term.text("address")};
    if (kind == "link") return LinkArrived{{term.number("link")}, link_message_of(term.at("message"))};
    if (kind == "dropped") return LinkDropped{{term.number("link")}};
    if (kind == "client") {
        return ClientArrived{connection_of(term.text("from")),
                             Blob::of(frame_of(term.at("frame"))),
                             {},
                             0,
                             Blob::copy(term.text("options"))};
    }
    if (kind == "leave") return LeaveAsked{};
    if (kind == "leave_now") return LeaveForced{};
    if (kind == "durable") return BecameDurable{{term.number("round")}};
    if (kind == "sync_ended") return SyncEnded{Duration{term.number("us")}};
    if (kind == "foreign_text_found") return ForeignTextFound{};
    if (kind == "free_space_found") return FreeSpaceFound{};
    if (kind == "living") {
        LivingNodes found{{}, term.number("beats")};
        for (const auto& node : term.items("nodes")) found.nodes.insert({node.as_number()});
        return found;
    }
    if (kind == "granted") {
        return Granted{{{term.number("epoch")}, {term.number("segment")}}, history_of(term.at("history"))};
    }
    if (kind == "grant_refused") return GrantRefused{{term.number("newest")}, term.has("disk_full")};
    if (kind == "caught_up") return CaughtUp{history_of(term.at("history"))};
    if (kind == "refused") {
        return RoundRefused{term.text("why") == "disk_full" ? DecideRefusal::disk_full : DecideRefusal::epoch_must_end};
    }
    if (kind == "output_full") return OutputFull{record_of(term.at("record"))};
    if (kind == "written") return RoundWritten{};
    if (kind == "rotated") return Rotated{{term.number("segment")}};
    if (kind == "words") {
        return SegmentStateRead{{term.number("segment")},
                                {term.has("sealed"), {term.number("decided")}, {term.number("durable")}}};
    }
    unknown("input", term);
}

}  // namespace anel::traces
