// Prints inputs and actions in the trace language.
#include "tests/traces/print.hpp"

#include "ring/transport/wire_form.hpp"
#include "tests/traces/terms.hpp"

namespace anel::traces {

Term term_of(const Input& input) {
    return std::visit(
        Overloaded{
            [](const Ticked&) { return Term{"tick"}; },
            [](const ControlArrived& arrived) {
                return Term{"control"}("from", arrived.from)("incarnation", arrived.incarnation)(
                    "message", term_of(arrived.message));
            },
            [](const LinkBound& bound) { return Term{"bound"}("link", bound.link)("address", bound.address); },
            [](const LinkArrived& arrived) {
                return Term{"link"}("link", arrived.link)("message", term_of(arrived.message));
            },
            [](const LinkDropped& dropped) { return Term{"dropped"}("link", dropped.link); },
            [](const ClientArrived& arrived) {
                Term term{"client"};
                term("from", term_of(arrived.connection))("frame", term_of_frame(arrived.frame.bytes()));
                if (!arrived.options.empty()) term("options", arrived.options.text());
                return term;
            },
            [](const LeaveAsked&) { return Term{"leave"}; },
            [](const LeaveForced&) { return Term{"leave_now"}; },
            [](const BecameDurable& durable) { return Term{"durable"}("round", durable.round); },
            [](const SyncEnded& sync) {
                return Term{"sync_ended"}("us", static_cast<std::uint64_t>(sync.took.count()));
            },
            [](const ForeignTextFound&) { return Term{"foreign_text_found"}; },
            [](const FreeSpaceFound&) { return Term{"free_space_found"}; },
            [](const LivingNodes& found) {
                std::vector<Term> nodes;
                for (const auto node : found.nodes) nodes.push_back(Term{std::to_string(node.value)});
                return Term{"living"}("nodes", Term::list(std::move(nodes)))("beats", found.beats);
            },
            [](const Granted& granted) {
                return Term{"granted"}("epoch", granted.grant.epoch)("segment", granted.grant.segment)(
                    "history", term_of(granted.history));
            },
            [](const GrantRefused& refused) {
                return Term{"grant_refused"}("newest", refused.newest).flag("disk_full", refused.disk_full);
            },
            [](const CaughtUp& caught_up) { return Term{"caught_up"}("history", term_of(caught_up.history)); },
            [](const RoundRefused& refused) {
                return Term{"refused"}("why",
                                       Term{refused.why == DecideRefusal::epoch_must_end ? "fenced" : "disk_full"});
            },
            [](const OutputFull& full) { return Term{"output_full"}("record", term_of(full.record)); },
            [](const RoundWritten&) { return Term{"written"}; },
            [](const Rotated& rotated) { return Term{"rotated"}("segment", rotated.segment); },
            [](const SegmentStateRead& read) {
                return Term{"words"}("segment", read.segment)
                    .flag("sealed", read.state.sealed)("decided", read.state.decided)("durable", read.state.durable);
            },
        },
        input);
}

Term term_of(const Action& action) {
    return std::visit(
        Overloaded{
            [](const SendControl& send) { return Term{"send"}("to", send.to)("message", term_of(send.message)); },
            [](const BindLink& bind) { return Term{"bind"}("link", bind.link); },
            [](const ConnectLink& connect) {
                return Term{"connect"}("link", connect.link)("address", connect.address);
            },
            [](const CloseLink& close) { return Term{"close"}("link", close.link); },
            [](const SendLink& send) {
                Term term{"send_link"};
                term("link", send.link)("message", term_of(send.message));
                return term;
            },
            [](const ReplyClient& reply) {
                return Term{"reply"}("to", term_of(reply.connection))("reply", term_of(wire_form(reply.reply)));
            },
            [](const ReadRegister&) { return Term{"read_register"}; },
            [](const SendHeartbeat&) { return Term{"beat"}; },
            [](const Deregister&) { return Term{"deregister"}; },
            [](const AskGrant& ask) { return Term{"ask_grant"}("highest", ask.highest_named)("applied", ask.applied); },
            [](const CatchUp& catch_up) { return Term{"catch_up"}("applied", catch_up.applied); },
            [](const DecideRound& decide) {
                return Term{"decide"}("segment", decide.segment)("record", term_of(decide.record));
            },
            [](const MakeDurable& make) { return Term{"make_durable"}("segment", make.segment)("round", make.round); },
            [](const RotateSegment& rotate) {
                auto term = Term{"rotate"}("current", rotate.current)("last", rotate.last);
                return rotate.new_output ? term("new_output", *rotate.new_output) : term;
            },
            [](const WriteCheckpoint&) { return Term{"write_checkpoint"}; },
            [](const CheckFreeSpace& refresh) { return Term{"check_free_space"}("bytes", refresh.bytes); },
            [](const ReadSegmentState& read) { return Term{"read_words"}("segment", read.segment); },
            [](const Stop&) { return Term{"stop"}; },
        },
        action);
}

}  // namespace anel::traces

namespace anel {

std::string print(const Input& input) { return traces::term_of(input).print(); }
std::string print(const Action& action) { return traces::term_of(action).print(); }

}  // namespace anel
