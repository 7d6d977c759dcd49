// A client of Anel's HTTP gateway that posts one batch of lines per request over a keep-alive connection.
#include <format>
#include <stdexcept>

#include "tests/bench/load/conversation.hpp"

namespace anel::bench {
namespace {

class GatewayConversation : public Conversation {
public:
    explicit GatewayConversation(const Load& load)
        : request_{std::format("POST /lines HTTP/1.1\r\nHost: localhost\r\nContent-Length: {}\r\n\r\n",
                               load.batch * (load.size + 1))} {
        for (std::size_t line = 0; line < load.batch; ++line) request_ += load.payload() + '\n';
    }

    bool request(std::string& out) override {
        out += request_;
        return true;
    }
    /// The body of an answer is one line.
    Taken take(std::string_view in, std::string&) override {
        const auto body = in.find("\r\n\r\n");
        const auto end = body == in.npos ? body : in.find('\n', body + 4);
        if (end == in.npos) return {};
        if (!in.starts_with("HTTP/1.1 200")) throw std::runtime_error{"the gateway says " + std::string{in}};
        return {.bytes = end + 1, .acks = 1};
    }

private:
    std::string request_;
};

}  // namespace

void run_gateway(const Load& load) {
    run_conversations(load, [](const Load& one, std::size_t) { return std::make_unique<GatewayConversation>(one); });
}

}  // namespace anel::bench
