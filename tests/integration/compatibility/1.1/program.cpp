// Uses the names that release 1.1 added to the C++ library, and must never be changed. The functions are compiled and
// linked; main() runs against a ring. Usage: program NODES FEEDS
#include <anel/client.hpp>
#include <anel/producer.hpp>
#include <array>

using namespace anel::client;
using namespace std::chrono_literals;

constexpr std::array<std::string_view, 2> payloads{"a", "b"};

bool without_timestamps(Client& client, Producer& producer) {
    const anel::Timestamp now = timestamp_now();
    const std::future<Outcome> outcome = client.push("a");
    const Ordinal pushed = client.push("a", [](const Outcome&) {}).value();
    const Ordinal posted = client.post("a").value();
    const Taken taken = client.post(payloads).value();
    return now > 0 && outcome.valid() && pushed < posted && taken.count() > 0 && producer.post(1, "a").has_value();
}

int main(int, char** argv) {
    const auto nodes = parse_nodes(argv[1]).value();
    Client sender{{.nodes = nodes, .client_id = "tea"}};
    if (!std::holds_alternative<Durable>(sender.send("sent", 2min)) || sender.max_message_bytes() == 0) return 1;

    const auto save = [](const std::string&) -> tl::expected<void, std::string> { return {}; };
    Producer rows{{.nodes = nodes, .client_id = "rows"}, {.save_state = save}};
    return rows.resume(2min).value() == 0 && rows.post(1, payloads) && rows.flush(2min) ? 0 : 2;
}
