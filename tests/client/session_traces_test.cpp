// Runs the traces in tests/traces/sessions on the C++ library. The README in that folder explains their syntax.
#include <format>

#include "common/text/concat.hpp"
#include "tests/client/session_fixture.hpp"
#include "tests/client/traces.hpp"

using namespace anel;
using namespace anel::client;

namespace session_traces {

using namespace anel::client::traces;

class Player {
public:
    explicit Player(const Step& head) : world_{options_of(head), claim_of(head)} { world_.tick(); }

    std::string play(std::string_view inputs) {
        const auto times = inputs.find(':') == inputs.npos ? 1 : std::stoi(std::string{take_until(':', inputs)});
        log_.clear();
        for (int turn = 0; turn < times; ++turn) {
            std::erase_if(log_, [](const auto& one) { return is_routine(one); });
            for (const auto& input : split(inputs, ',')) perform(Step{input});
        }
        return join(log_, "; ");
    }

private:
    static bool is_routine(std::string_view action) {
        const auto kind = take_until(' ', action);
        return kind == "open" || kind == "hello" || kind == "push" || kind == "durable";
    }
    static Options options_of(const Step& head) {
        std::size_t nodes = 3;
        head.set("nodes", nodes);
        auto options = SessionFixture::options(nodes);
        head.set("batch", options.batch_messages);
        head.set("window", options.window_messages);
        head.set("message_bytes", options.message_bytes);
        head.set("stay", options.stay);
        head.set("ephemeral", options.ephemeral);
        head.set("claim_at_start", options.claim_at_start);
        return options;
    }
    static std::optional<Claim> claim_of(const Step& head) {
        if (!head.named.contains("claim")) return std::nullopt;
        if (head.named.at("claim") == "probe") return Claim{Claim::Purpose::probe, {42}, {3}, {{5}, {90}, 190}};
        if (head.named.at("claim") == "compare") {
            const auto request = encode_compare({"tea", {3}, {90}, {120}, {8}, {10}}, {{0, "a"}});
            return Claim{.instance = {42}, .cursor = {{5}, {90}, 190}, .comparison = Blob::of(request)};
        }
        return Claim{Claim::Purpose::take_over, {42}, {}, {{5}, {90}, 190}};
    }
    static std::string shown(const std::string& payload) {
        return payload.size() > 9 ? std::format("{}*{}", payload[0], payload.size()) : payload;
    }
    static std::string shown(const Cursor& at) {
        return at.sequence.value == 0 ? ""
                                      : std::format(" after={}:{}:{}", at.ledger.value, at.sequence.value, at.hash);
    }

    void perform(const Step& step) {
        const auto& verb = step.words.at(0);
        step.set("ledger", ledger_.value);
        step.set("session_epoch", session_epoch_.value);
        if (step.named.contains("living")) living_ = split(step.named.at("living"), '/');
        const bool connects = verb == "connect" || verb == "meet";
        link_ = connects || verb == "accept" ? world_.newest_link() : 0;
        step.set("link", link_);
        if (connects) world_.step(Connected{}, link_);
        if (connects || verb == "nodes" || verb == "welcome") announce();
        if (verb == "welcome" || verb == "meet") welcome(step);
        else if (verb == "push" || verb == "send" || verb == "keyed" || verb == "send_keyed") add(step);
        else if (verb == "wait") note(world_.tick(milliseconds{step.number(1)}));
        else if (verb == "drop") note(world_.step(Disconnected{"gone"}, link_));
        else if (verb == "accept") note(world_.step(Accepted{}, link_));
        else if (verb == "silence") pass_in_silence(milliseconds{step.number(1)});
        else if (verb == "ack") ack(step);
        else if (verb == "keyed_ack") keyed_ack(step);
        else if (verb == "keyed_reject") reject("keyed_reject", requests_.at(step.words.at(1)), step.words.at(2));
        else if (verb == "busy") note(world_.reply(Busy{"tea", {step.number(1)}, step.number(2)}));
        else if (verb == "reject") reject("reject", step.number(1), step.words.at(2));
        else if (verb == "compared") compared(step);
        else if (verb == "leave") note(world_.step(LeaveRequested{}));
        else if (verb == "byed") note(world_.reply(ByeReply{"tea"}));
        else if (verb == "give_up") give_up();
        else if (verb != "connect" && verb != "nodes") log_.push_back(answer(step));
    }
    [[nodiscard]] std::string answer(const Step& step) const {
        const auto& session = world_.session;
        const auto& error = session.last_error();
        const auto& verb = step.words.at(0);
        if (verb == "links?") return std::format("links {}", join(world_.links, " "));
        if (verb == "capacity?") return session.has_capacity() ? "yes" : "no";
        if (verb == "error?") return error ? std::string{name_of(error->code)} : "none";
        if (verb == "says?") return error && to_text(*error).find(step.words.at(1)) != std::string::npos ? "yes" : "no";
        if (verb == "count?")
            return std::to_string(session.snapshot().durable.value) + shown(session.snapshot().cursor);
        const auto state = session.snapshot();
        if (verb == "ledger?") return std::to_string(state.ledger.value);
        if (verb == "sequence?") return state.welcome_sequence ? std::to_string(state.welcome_sequence->value) : "none";
        if (const auto& one = state.compared; verb == "compared?")
            return one ? std::format("{} {} {} {:d}", one->passed, one->checked, one->after.value, one->differs)
                       : "none";
        BOOST_REQUIRE_EQUAL(verb, "wakeup?");
        const auto due = session.next_wakeup();
        return due ? std::format("in {}", std::chrono::round<milliseconds>(*due - world_.now).count()) : "never";
    }
    void pass_in_silence(Duration time) {
        const auto end = world_.now + time;
        while (world_.now < end) world_.tick(std::min(world_.session.next_wakeup().value_or(end), end) - world_.now);
    }
    void announce() {
        Texts addresses;
        for (const auto& node : living_) addresses.push_back(node + ":1");
        note(world_.reply(NodesReply{ledger_, addresses}, link_));
    }
    void welcome(const Step& step) {
        limits::ClientLimits limits;
        step.set("message_bytes", limits.message_bytes);
        step.set("batch_bytes", limits.batch_bytes);
        step.set("window_bytes", limits.window_bytes);
        step.set("keyed_batch", limits.keyed_batch_pushes);
        Welcome reply{"tea", {step.words.at(1) == "all" ? acked_ : step.number(1)}, {0}, limits, session_epoch_};
        if (step.named.contains("sequence")) step.set("sequence", reply.sequence.emplace().value);
        note(world_.reply(reply, link_));
    }
    void compared(const Step& step) {
        const Compared reply{"tea", step.number(1), step.number(2), {step.number(3)}, step.number(4) != 0};
        note(world_.step(decode_input(encode(reply)).value()));
    }
    void add(const Step& step) {
        for (const auto& word : std::span{step.words}.subspan(1)) {
            const auto payload =
                word.size() > 2 && word[1] == '*' ? std::string(std::stoul(word.substr(2)), word[0]) : word;
            const bool is_prompt = step.words[0].starts_with("send");
            const auto taken = step.words[0].ends_with("keyed")
                                   ? world_.session.add_keyed({"", "key", 0, ""}, {{1, payload}}, is_prompt)
                                   : push(world_.session, 1, payload, is_prompt);
            if (taken) names_.push_back(shown(payload));
            else log_.push_back(std::format("not taken {}", name_of(taken.error().code)));
        }
        if (world_.session.wants_step()) note(world_.tick());
    }
    void ack(const Step& step) {
        std::uint64_t after_ms = 0;
        step.set("after", after_ms);
        world_.now += milliseconds{after_ms};
        acked_ = step.words.at(1) == "next" ? acked_ + 1 : step.number(1);
        Ack reply{"tea", {acked_}, {100 + acked_}, {9}, {{{101}, acked_}}, 200 + acked_};
        if (step.named.contains("runs")) {
            const auto numbers = split(step.named.at("runs"), '/');
            reply.runs.clear();
            for (std::size_t at = 0; at + 1 < numbers.size(); at += 2)
                reply.runs.push_back({{std::stoull(numbers[at])}, std::stoull(numbers[at + 1])});
        }
        if (step.named.contains("holder")) reply.holder = step.named.at("holder") + ":1";
        if (step.named.contains("client")) reply.client_id = step.named.at("client");
        note(world_.reply(reply));
    }
    void keyed_ack(const Step& step) {
        KeyedAck reply{"tea", requests_.at(step.words.at(1)), {step.number(2)}, 1, {9}, 100 + step.number(2)};
        for (std::size_t at = 3; at < step.words.size(); at += 2)
            reply.others.push_back({requests_.at(step.words[at]), {step.number(at + 1)}, 1});
        note(world_.reply(reply));
    }
    /// It goes over the wire, which can carry a code that this version does not know.
    void reject(std::string_view kind, std::uint64_t number, std::string_view code) {
        const auto frame = std::format("\x96\x01\xd9{:c}{}\xa3tea{:c}\xd9{:c}{}\xa3why", static_cast<char>(kind.size()),
                                       kind, static_cast<char>(number), static_cast<char>(code.size()), code);
        note(world_.step(decode_input(as_bytes(frame)).value()));
    }
    void give_up() {
        Actions actions;
        world_.session.give_up(actions);
        note(actions);
    }

    void note(const Actions& actions) {
        for (const auto& action : actions) std::visit([this](const auto& one) { note_one(one); }, action);
    }
    void note_one(const CloseLink&) {}
    void note_one(const Welcomed&) { log_.emplace_back("welcomed"); }
    void note_one(const Ended&) { log_.emplace_back("end"); }
    void note_one(const Lost& lost) {
        log_.push_back(std::format("lost {}..{}", lost.first.value_or(Sequence{}).value, lost.last.value));
    }
    void note_one(const OpenLink& open) { log_.push_back("open " + split(open.node, ':')[0]); }
    void note_one(const SendFrame& send) {
        const auto request = SessionFixture::request_of(send);
        if (std::holds_alternative<ByeRequest>(request)) log_.emplace_back("bye");
        if (std::holds_alternative<NodesRequest>(request)) log_.emplace_back("probe");
        if (const auto* hello = std::get_if<HelloRequest>(&request)) {
            log_.push_back(std::format("hello {} sent={} session_epoch={}{}", hello->instance.value, hello->sent.value,
                                       hello->session_epoch.value, shown(hello->cursor)));
            if (hello->ephemeral) log_.back() += " ephemeral";
        }
        if (const auto* one = std::get_if<CompareRequest>(&request)) {
            log_.push_back(std::format("compare {} {} {} {} {} {}", one->round.value, one->after.value, one->last.value,
                                       one->first.value, one->stored.value, MessageReader{*one}.next().payload));
        }
        if (is_one_of<KeyedPush, KeyedBatch>(request)) {
            const auto* batch = std::get_if<KeyedBatch>(&request);
            log_.emplace_back("keyed");
            for (const auto frame : batch != nullptr ? batch->frames() : std::vector{send.frame.bytes()}) {
                const auto keyed = std::get<KeyedPush>(decode_taken(frame).value());
                const auto name = shown(std::string{MessageReader{keyed}.next().payload});
                requests_[name] = keyed.request;
                log_.back() += " " + name;
            }
        }
        if (const auto* batch = std::get_if<PushRequest>(&request)) {
            log_.push_back(std::format("push {}", batch->first.value));
            for (MessageReader messages{*batch}; messages.more();)
                log_.back() += " " + shown(std::string{messages.next().payload});
        }
    }
    void note_one(const Settled& run) {
        for (auto ordinal = run.first; ordinal <= run.last; ordinal = ordinal.next()) {
            auto name = names_.at(ordinal.value - 1);
            const auto kind =
                std::visit(Overloaded{[&](const Durable& one) {
                                          name += one.sequence ? std::format("={}", one.sequence->value) : "=?";
                                          return std::string{"durable "};
                                      },
                                      [](const Refused& one) { return std::format("refused {} ", name_of(one.code)); },
                                      [](const Unknown& one) { return std::format("unknown {} ", name_of(one.code)); }},
                           run.outcome_of(ordinal));
            if (!log_.empty() && log_.back().starts_with(kind)) log_.back() += " " + name;
            else log_.push_back(kind + name);
        }
    }

    SessionFixture world_;
    LinkNumber link_ = 0;  ///< of the present input
    LedgerId ledger_{5};
    Round session_epoch_{3};
    Texts living_;
    std::uint64_t acked_ = 0;
    Texts names_;  ///< of the messages, by ordinal
    std::map<std::string, std::uint64_t>
        requests_;  ///< the numbers of the keyed pushes, by the names of their messages
    Texts log_;
};

BOOST_AUTO_TEST_CASE(the_session_behaves_as_the_shared_trace_files_specify) {
    BOOST_TEST(check_traces<Player>("sessions") > 50U);
}

}  // namespace session_traces
