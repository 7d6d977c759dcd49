// Lets reader_test.py drive the C++ library's reader. Each input line is a timeout in milliseconds for next(), whose
// result is printed as a line of JSON. A negative timeout calls done() instead.
// Usage: reader_driver FEEDS committed|oldest|end|sequence|time|cursor VALUE [KEY_FILE [NAME]]
#include <iostream>
#include <nlohmann/json.hpp>

#include "anel/options.hpp"
#include "anel/reader.hpp"
#include "common/text/base64.hpp"

namespace {

using namespace anel::client;

std::string in_base64(std::string_view bytes) {
    std::string text;
    anel::append_base64(text, bytes);
    return text;
}

nlohmann::json json_of(const Unreadable& error) {
    const auto resume = error.resume ? nlohmann::json(error.resume->value) : nlohmann::json{};
    return {{"unreadable", {name_of(error.code), error.text, resume}}};
}

std::string last_error_of(const Reader& reader) { return reader.last_error().value_or(ClientError{}).text; }

nlohmann::json done_of(Reader& reader, std::chrono::milliseconds timeout) {
    const auto done = reader.done(timeout);
    return done ? nlohmann::json{{"error_text", last_error_of(reader)}, {"done", *done}} : json_of(done.error());
}

nlohmann::json next_of(Reader& reader, std::chrono::milliseconds timeout) {
    const auto next = reader.next(timeout);
    if (!next) return json_of(next.error());
    const auto& one = *next;
    if (!one) return {{"error_text", last_error_of(reader)}};
    return {{"error_text", last_error_of(reader)},
            {"message",
             {one->sequence.value, one->round.value, one->wall_us, one->node.value, in_base64(one->payload),
              one->cursor, in_base64(one->client_id), one->client_sequence.value, one->timestamp}}};
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 4) return 2;
    ReaderOptions options{.feeds = parse_nodes(argv[1]).value()};
    const std::string_view start = argv[2];
    if (start == "oldest") options.start = from::Oldest{};
    if (start == "end") options.start = from::End{};
    if (start == "sequence") options.start = anel::Sequence{std::stoull(argv[3])};
    if (start == "time") options.start = from::Time{std::stoll(argv[3])};
    if (start == "cursor") options.start = from::Cursor{argv[3]};
    if (argc > 4 && *argv[4] != 0) options.key_file = argv[4];
    if (argc > 5) options.name = argv[5];
    auto reader = Reader::open(options);
    std::cout << (reader ? "" : reader.error().text) << std::endl;
    if (!reader) return 2;
    for (std::int64_t timeout = 0; std::cin >> timeout;) {
        const std::chrono::milliseconds time{timeout};
        std::cout << (timeout < 0 ? done_of(*reader, -time) : next_of(*reader, time)) << std::endl;
    }
}
