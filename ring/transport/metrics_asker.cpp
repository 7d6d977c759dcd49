#include "ring/transport/metrics_asker.hpp"

#include <algorithm>
#include <list>

#include "ring/transport/frames.hpp"
#include "ring/transport/peers.hpp"

namespace anel {
namespace {

/// Reads the metrics document from the socket. Returns an empty string if there is no valid response.
std::string read_metrics(Socket& socket) {
    const auto received = receive_frames(socket, 1, limits::control_bytes_max);
    if (!received || received->overlong) return {};
    const auto frame = decode_control(received->frames.front().bytes());
    const auto* metrics = frame ? std::get_if<Metrics>(&*frame) : nullptr;
    return metrics == nullptr ? "" : std::string{metrics->json.text()};
}

}  // namespace

std::chrono::milliseconds metrics_timeout(std::chrono::milliseconds least, Duration token_timeout) {
    constexpr std::chrono::milliseconds most{5000};
    return std::clamp(std::chrono::ceil<std::chrono::milliseconds>(token_timeout / 2), least, most);
}

std::map<NodeId, std::string> ask_metrics(zmq::context_t& context, const KeyPair& key, const Registrations& nodes,
                                          std::chrono::milliseconds timeout) {
    struct Asked {
        NodeId id;
        Socket socket;
        bool readable = false;
    };
    std::map<NodeId, std::string> documents;
    std::list<Asked> awaited;
    const auto question = Blob::of(encode_control(AskMetrics{}));  // one request per connection, so no nonce is needed
    for (const auto& [id, at] : nodes) {
        documents[id];
        auto socket = connect_to_node(context, at, key, timeout);
        if (socket && send_frames(*socket, {question})) awaited.push_back({id, std::move(*socket)});
    }
    for (const auto until = std::chrono::steady_clock::now() + timeout; !awaited.empty();) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
        if (left.count() <= 0) break;
        PollSet set;
        for (auto& one : awaited) set.add(one.socket, one.readable);
        set.wait(left);
        for (auto& one : awaited) {
            if (one.readable) documents[one.id] = read_metrics(one.socket);
        }
        awaited.remove_if([](const Asked& one) { return one.readable; });
    }
    return documents;
}

}  // namespace anel
