// Forks with a client, a producer and a reader, for fork_test.py. Aborts if one of them misbehaves.
// Usage: fork_driver NODE FEED
#include <sys/wait.h>
#include <unistd.h>

#include "anel/client.hpp"
#include "anel/producer.hpp"
#include "anel/reader.hpp"
#include "common/base/assert.hpp"

namespace {

using namespace anel::client;
constexpr std::chrono::hours forever{1};

bool is_refused(const auto& result) { return !result && result.error().code == Code::forked; }

void check_inherited(auto& sender) {
    ANEL_ASSERT(is_refused(sender.flush(forever)));
    ANEL_ASSERT(sender.wait_for_capacity(forever));
    ANEL_ASSERT(sender.ended().value().code == Code::forked);
    ANEL_ASSERT(sender.last_error() == sender.ended());
    ANEL_ASSERT(sender.max_message_bytes() == 0);
}

void check_inherited(Client& client, Producer& producer, Reader& reader) {
    check_inherited(client);
    ANEL_ASSERT(is_refused(client.post("inherited")));
    ANEL_ASSERT(std::get<Refused>(client.send("inherited", forever)).code == Code::forked);
    ANEL_ASSERT(std::get<Refused>(client.send("inherited", forever, "key")).code == Code::forked);
    ANEL_ASSERT(std::get<Refused>(client.push("inherited").get()).code == Code::forked);
    ANEL_ASSERT(!client.close(forever, OnClose::end_session));
    check_inherited(producer);
    ANEL_ASSERT(is_refused(producer.resume(forever)));
    ANEL_ASSERT(is_refused(producer.post(1, "inherited")));
    ANEL_ASSERT(is_refused(reader.next(forever)));
    ANEL_ASSERT(is_refused(reader.done(forever)));
}

void store(Client& client, std::string_view text) {
    ANEL_ASSERT(std::holds_alternative<Durable>(client.send(text, forever)));
}

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) return 2;
    const auto forget = [](const std::string&) { return std::expected<void, std::string>{}; };
    const Options shop{.nodes = {argv[1]}, .client_id = "shop"};
    auto client = Client::open(shop).value();
    auto producer = Producer::open({.nodes = shop.nodes, .client_id = "rows"}, {.save_state = forget}).value();
    auto reader = Reader::open({.feeds = {argv[2]}}).value();
    store(client, "first");
    store(client, "second");
    ANEL_ASSERT(producer.resume(forever).has_value());
    ANEL_ASSERT(reader.next(forever).value().value().payload == "first");

    if (::fork() == 0) {
        ::alarm(300);  // so that a child that hangs does not outlive the test
        check_inherited(client, producer, reader);
        ANEL_ASSERT(Client::open(shop).value().close(forever, OnClose::end_session));  // must not stop the parent
        client = Client::open({.nodes = shop.nodes}).value();
        store(client, "child");
        return 0;
    }
    int status = -1;
    ::wait(&status);
    ANEL_ASSERT(status == 0);
    store(client, "parent");
    ANEL_ASSERT(producer.post(1, "row") && producer.flush(forever));
    for (const auto* text : {"second", "child", "parent", "row"})
        ANEL_ASSERT(reader.next(forever).value().value().payload == text);
}
