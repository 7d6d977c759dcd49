// Uses every name of the C++ library as release 1.0 had it, and must never be changed. The functions are compiled and
// linked; main() runs against a ring. Usage: program NODES FEEDS
#include <anel/client.hpp>
#include <anel/producer.hpp>
#include <anel/reader.hpp>
#include <array>

using namespace anel::client;
using namespace std::chrono_literals;
using std::optional, std::string, std::uint64_t;

/// Compiles if the value can be used as a T.
template <class T>
void is(const T&) {}

void errors(const ClientError& error) {
    is<Code>(error.code);
    is<string>(error.text);
    is<string>(to_text(error));
    is<std::string_view>(name_of(error.code));
    using enum Code;
    is<std::vector<Code>>(
        {too_large,     malformed,    conflict,      session_retired, wrong_name,        other_ledger,
         other_history, gap,          hello_first,   no_ring,         too_many_sessions, shutting_down,
         disk_full,     ledger_away,  busy,          unsupported,     unreachable,       handshake,
         would_block,   timeout,      closed,        cannot_start,    removed,           damaged,
         name_refused,  out_of_order, state_damaged, state_newer,     state_stale,       state_not_saved});
}

void outcomes(const Outcome& outcome) {
    struct {
        void operator()(const Durable& durable) const {
            is<optional<anel::Sequence>>(durable.sequence);
            is<uint64_t>(durable.acked_round.value);
        }
        void operator()(const Refused& refused) const { errors(refused); }
        void operator()(const Unknown& unknown) const { errors(unknown); }
    } each;
    std::visit(each, outcome);
}

Options options() {
    const Timing timing{.answer_timeout = 2s};
    is<std::chrono::microseconds>(timing.connect_timeout() + timing.retry_pause() + timing.progress_timeout() +
                                  timing.loss_timeout() + timing.probe_after() + timing.probe_timeout());
    return {.nodes = parse_nodes("host:5000..5002").value(),
            .client_id = "tea",
            .key_file = "tea.key",
            .first_node = 1,
            .batch_messages = 10,
            .batch_bytes = 1000,
            .message_bytes = 100,
            .window_messages = 100,
            .window_bytes = 10000,
            .when_full = timing.answer_timeout > 1s ? WhenFull::block : WhenFull::refuse,
            .timing = timing,
            .on_settled =
                [](const Settled& run) {
                    outcomes(run.first == run.last ? run.outcome : run.outcome_of(run.last));
                    is<std::vector<anel::Sequence>>(run.sequences);
                },
            .on_lost = [](const Lost& lost) { is<bool>(lost.first < lost.last && lost.text.empty()); },
            .on_warning = [](const string&) {},
            .stay = true};
}

constexpr std::array<std::string_view, 2> payloads{"a", "b"};

void client() {
    is<Expected<std::unique_ptr<Client>>>(Client::start(options()));
    Client client{options()};
    outcomes(client.send("a", anel::Timestamp{1}, 1s));
    outcomes(client.push("a", 1).get());
    is<Ordinal>(client.push("a", 1, Callback{outcomes}).value());
    errors(client.post("a", 1).error());
    const Taken taken = client.post(payloads, 1).value();
    is<bool>(taken.first < taken.last && taken.count() == client.unsettled());
    is<bool>(client.wait_for_capacity(1s) && client.flush(1s) && client.ended());
    is<bool>(client.close(1s) && client.close(1s, OnClose::keep_session) && client.close(1s, OnClose::end_session));
    is<string>(client.client_id());
    is<anel::Instance>(client.instance());
    errors(client.last_error().value());
}

void producer() {
    const auto save = [](const string&) -> tl::expected<void, string> { return {}; };
    Producer producer{options(), {.state = Producer::state_at(0), .save_state = save, .max_count = 7}};
    is<uint64_t>(producer.resume(1s).value());
    errors(producer.post(1, "a", 1).error());
    is<std::size_t>(producer.post(2, payloads, 1).value() + producer.max_message_bytes());
    is<bool>(producer.wait_for_capacity(1s) && producer.flush(1s).has_value());
    const Progress progress = producer.progress();
    is<uint64_t>(progress.count + progress.last_sequence.value + progress.state.size());
    errors(producer.ended().value_or(producer.last_error().value()));
}

void reader() {
    ReaderOptions options{.feeds = {"host:7000"},
                          .start = from::Oldest{},
                          .key_file = "tea.key",
                          .name = "tea",
                          .on_warning = [](const string&) {}};
    options.start = from::End{};
    options.start = anel::Sequence{1};
    options.start = from::Time{.wall_us = 1};
    options.start = from::Cursor{.text = ":1:"};
    Reader reader = std::move(Reader::open(options).value());
    const ReadMessage message = reader.next(1s).value().value();
    is<uint64_t>(message.sequence.value + message.round.value + message.node.value + message.client_sequence.value);
    is<std::int64_t>(message.wall_us + message.timestamp);
    is<string>(message.payload + message.cursor + message.client_id);
    const Unreadable unreadable = reader.done(1s).error();
    errors(unreadable);
    is<optional<anel::Sequence>>(unreadable.resume);
    errors(reader.last_error().value());
}

int main(int, char** argv) {
    const auto nodes = parse_nodes(argv[1]).value();
    Client sender{{.nodes = nodes, .client_id = "tea"}};
    if (!std::holds_alternative<Durable>(sender.send("sent", 1, 2min))) return 1;

    const auto save = [](const string&) -> tl::expected<void, string> { return {}; };
    Producer rows{{.nodes = nodes, .client_id = "rows"}, {.save_state = save}};
    if (rows.resume(2min).value() != 0 || !rows.post(1, payloads, 2) || !rows.flush(2min)) return 2;

    auto feed = Reader::open({.feeds = parse_nodes(argv[2]).value()}).value();
    for (const auto* expected : {"sent", "a", "b"}) {
        if (feed.next(2min).value().value().payload != expected) return 3;
    }
    return 0;
}
