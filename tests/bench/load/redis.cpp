// Redis: one stream, XADD with an id that the server gives. The server says when the command is in its synced file.
#include <fmt/format.h>
#include <unistd.h>

#include <stdexcept>

#include "tests/bench/load/conversation.hpp"

namespace anel::bench {
namespace {

class RedisConversation : public Conversation {
public:
    RedisConversation(const Load& load, std::size_t client)
        : producer_{load.idempotent ? bulk(fmt::format("{}-{}", ::getpid(), client)) : ""},
          entry_{bulk("*") + bulk("m") + bulk(std::string(load.size, 'x'))} {}

    bool request(std::string& out) override {
        out += producer_.empty() ? "*5\r\n" : "*8\r\n";
        out += "$4\r\nXADD\r\n$3\r\nlog\r\n";
        if (!producer_.empty()) out += "$4\r\nIDMP\r\n" + producer_ + bulk(std::to_string(++sent_));
        out += entry_;
        return true;
    }
    /// Each answer is a bulk string with the new id: "$15\r\n1700000000000-0\r\n".
    Taken take(std::string_view in, std::string&) override {
        Taken taken;
        for (;;) {
            const auto rest = in.substr(taken.bytes);
            const auto head_end = rest.find("\r\n");
            if (head_end == std::string_view::npos) return taken;
            if (rest.front() != '$') throw std::runtime_error{"redis says " + std::string{rest.substr(0, head_end)}};
            const auto whole = head_end + 2 + std::stoul(std::string{rest.substr(1, head_end - 1)}) + 2;
            if (rest.size() < whole) return taken;
            taken.bytes += whole;
            ++taken.acks;
        }
    }

private:
    static std::string bulk(std::string_view text) { return fmt::format("${}\r\n{}\r\n", text.size(), text); }

    std::string producer_;
    std::string entry_;
    std::uint64_t sent_ = 0;
};

}  // namespace

void run_redis(const Load& load) {
    run_conversations(
        load, [](const Load& one, std::size_t client) { return std::make_unique<RedisConversation>(one, client); });
}

}  // namespace anel::bench
