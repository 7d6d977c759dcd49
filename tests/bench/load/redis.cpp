// A Redis client that appends to one stream with XADD. A batch is one entry, with a field for each message.
// The server replies after it has synced its append-only file.
#include <unistd.h>

#include <array>
#include <cstdio>
#include <format>
#include <print>
#include <stdexcept>

#include "tests/bench/load/conversation.hpp"

namespace anel::bench {
namespace {

std::string bulk(std::string_view text) { return std::format("${}\r\n{}\r\n", text.size(), text); }

class RedisConversation : public Conversation {
public:
    RedisConversation(const Load& load, std::size_t client)
        : load_{load},
          producer_{load.idempotent ? bulk(std::format("{}-{}", ::getpid(), client)) : ""},
          entry_{entry()} {}

    bool request(std::string& out) override {
        out += std::format("*{}\r\n", (producer_.empty() ? 3 : 6) + 2 * load_.batch);
        out += "$4\r\nXADD\r\n$3\r\nlog\r\n";
        if (!producer_.empty()) out += "$4\r\nIDMP\r\n" + producer_ + bulk(std::to_string(++sent_));
        if (load_.rate != 0) entry_ = entry();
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
    [[nodiscard]] std::string entry() const {
        auto fields = bulk("*");
        for (std::size_t message = 0; message < load_.batch; ++message) fields += bulk("m") + bulk(load_.payload());
        return fields;
    }

    const Load& load_;
    std::string producer_;
    std::string entry_;
    std::uint64_t sent_ = 0;
};

}  // namespace

void run_redis_reader(const Load& load) {
    const auto socket = connected(load, 0);
    const std::unique_ptr<FILE, int (*)(FILE*)> in{::fdopen(::dup(socket.get()), "r"), std::fclose};
    std::array<char, 4096> buffer{};
    const auto line = [&](int skipped) {
        for (; skipped >= 0; --skipped) {
            if (!std::fgets(buffer.data(), buffer.size(), in.get())) throw std::runtime_error{"redis has ended"};
        }
        const std::string_view text{buffer.data()};
        return text.substr(0, text.find('\r'));
    };
    for (std::string last = "$";; std::fflush(stdout)) {
        const auto request = std::format("XREAD BLOCK 0 STREAMS log {}\r\n", last);
        if (::write(socket.get(), request.data(), request.size()) < 0) throw std::runtime_error{"redis has ended"};
        // [["log", [[id, ["m", message]], ...]]]: a line for each list, and two for each text.
        for (auto entries = std::stoul(std::string{line(4).substr(1)}); entries > 0; --entries) {
            last = line(2);
            std::print("{}\n", line(4));
        }
    }
}

void run_redis(const Load& load) {
    run_conversations(
        load, [](const Load& one, std::size_t client) { return std::make_unique<RedisConversation>(one, client); });
}

}  // namespace anel::bench
