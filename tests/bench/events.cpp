// `bench_events COUNT DAY` prints one day of audit events as JSON lines, of about 750 bytes on average.
// Three encoders have written them, so many have spaces or escapes. A few of the 200,000 users cause most of them.
// The same arguments give the same events.
#include <array>
#include <bit>
#include <cmath>
#include <format>
#include <print>
#include <random>
#include <string>

#include "common/base/print_error.hpp"

namespace {

constexpr std::array resources{"invoice", "order", "customer", "payment", "shipment", "contract", "ticket", "role"};
constexpr std::array actions{"create", "update", "update", "read", "read", "delete", "approve", "export"};
constexpr std::array people{"alba", "boris", "chen", "dalia", "emil", "fatima", "gus", "hana", "ivo", "joy", "kenji"};
constexpr std::array names{"José Conceição", "Anna Müller", "Li Wei", "Zoë O'Neil",
                           "Chris Miller",   "田中太郎",    "Ana Sá", "Sam Lee"};
constexpr std::array fields{"state",        "total",       "currency", "deadline",
                            "billing.town", "billing.zip", "assignee", "remark"};
constexpr std::array values{"new",
                            "settled",
                            "waiting",
                            "withdrawn",
                            "USD",
                            "CHF",
                            "Zürich",
                            "Oslo",
                            "urgent",
                            "minor",
                            "paused",
                            "customer asked for a copy",
                            "checked by accounting",
                            "sent twice by mistake",
                            R"(wrote: \"please call\"\nno answer)"};
constexpr std::array browsers{"Mozilla/5.0 (Macintosh; Intel Mac OS X 15_1) Safari/605.1.15", "curl/8.14.1",
                              "Mozilla/5.0 (Linux; Android 15; Pixel 9) Chrome/140.0.0.0 Mobile", "Go-http-client/2.0",
                              "Mozilla/5.0 (Windows NT 10.0; rv:143.0) Firefox/143.0"};

enum class Encoder { javascript, python, php };

/// Respells compact JSON. Python adds spaces, PHP escapes slashes, and both escape everything outside ASCII.
std::string as_written_by(Encoder encoder, std::string_view compact) {
    if (encoder == Encoder::javascript) return std::string{compact};
    std::string text;
    bool is_in_string = false;
    for (std::size_t at = 0; at < compact.size(); ++at) {
        const auto byte = static_cast<unsigned char>(compact[at]);
        if (byte >= 0x80) {
            const int length = std::countl_one(byte);
            unsigned point = byte & 0x7fU >> length;
            for (int tail = 1; tail < length; ++tail)
                point = point << 6U | (static_cast<unsigned char>(compact[++at]) & 0x3fU);
            text += std::format("\\u{:04x}", point);
            continue;
        }
        if (byte == '/' && encoder == Encoder::php) text += '\\';
        text += compact[at];
        if (byte == '\\') text += compact[++at];
        if (byte == '"') is_in_string = !is_in_string;
        if ((byte == ',' || byte == ':') && !is_in_string && encoder == Encoder::python) text += ' ';
    }
    return text;
}

class Events {
public:
    explicit Events(std::uint64_t day) : day_{day}, random_{day} {}

    /// @param ms  since midnight
    std::string next(std::uint64_t ms) {
        const auto user = static_cast<std::uint64_t>(std::pow(200'000, std::uniform_real_distribution{}(random_)));
        const auto address = user * 40'503;
        const auto* resource = any_of(resources);
        const auto id = below(5'000'000);
        auto event = std::format(R"({{"id":"{:08x}-{:04x}-4{:03x}-b{:03x}-{:012x}",)", below(1ULL << 32U),
                                 below(1 << 16), below(1 << 12), below(1 << 12), below(1ULL << 48U));
        event += std::format(R"("time":"2026-{:02}-{:02}T{:02}:{:02}:{:02}.{:03}Z",)", day_ / 28 % 12 + 1,
                             day_ % 28 + 1, ms / 3'600'000, ms / 60'000 % 60, ms / 1000 % 60, ms % 1000);
        event += std::format(R"("action":"{}.{}","outcome":"{}",)", resource, any_of(actions),
                             below(30) == 0 ? "denied" : "success");
        event += std::format(R"("actor":{{"type":"user","id":"u{0:07}","name":"{2}","email":"{1}{0}@example.org"}},)",
                             user, people[user % people.size()], names[user % names.size()]);
        event += std::format(R"("resource":{{"type":"{}","id":{}}},"source":{{"ip":"10.{}.{}.{}")", resource, id,
                             address / 65'536 % 256, address / 256 % 256, address % 256);
        if (below(100) < 85) {
            event += std::format(R"(,"user_agent":"{}"}},"request":{{"method":"POST","path":"/api/v1/{}s/{}",)",
                                 browsers[user % browsers.size()], resource, id);
            event += std::format(R"("trace_id":"{:016x}{:016x}","duration_ms":{})", random_(), random_(), below(300));
        }
        return as_written_by(static_cast<Encoder>(below(3)), event + R"(},"changes":[)" + changes() + "]}");
    }

private:
    std::uint64_t below(std::uint64_t end) { return random_() % end; }
    const char* any_of(const auto& list) { return list[below(list.size())]; }
    std::string amount() { return std::format("{}.{:02}", below(2000), below(100)); }

    std::string changes() {
        const auto kind = below(100);
        std::string list;
        for (auto left = kind < 40 ? 0 : kind < 85 ? 1 + below(8) : 9 + below(16); left > 0; --left) {
            const bool is_amount = below(3) == 0;
            const auto value = [&] { return is_amount ? amount() : any_of(values); };
            list += std::format(R"({{"field":"{}","old":"{}","new":"{}"}}{})", is_amount ? "amount" : any_of(fields),
                                value(), value(), left > 1 ? "," : "");
        }
        return list;
    }

    std::uint64_t day_;
    std::mt19937_64 random_;
};

}  // namespace

int main(int argc, char** argv) {
    if (argc != 3) {
        anel::print_error("usage: bench_events COUNT DAY\n");
        return 2;
    }
    const std::uint64_t count = std::stoull(argv[1]);
    Events events{std::stoull(argv[2])};
    for (std::uint64_t done = 0; done < count; ++done) std::print("{}\n", events.next(done * 86'400'000 / count));
}
