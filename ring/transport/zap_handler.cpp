#include "ring/transport/zap_handler.hpp"

#include <zmq.h>

#include <array>

namespace anel {
namespace {

constexpr auto zap_endpoint = "inproc://zeromq.zap.01";
constexpr std::size_t key_bytes = 32;
constexpr std::size_t question_frames = 7;  ///< version, id, domain, address, routing id, mechanism, key
constexpr std::size_t question_bytes_max = 2048;
/// Limits how often unknown peers can trigger a read of the registry.
constexpr std::chrono::milliseconds poll_interval{20};

}  // namespace

ZapHandler::ZapHandler(zmq::context_t& context, RefusalLog& refusals)
    : socket_{open_socket(context, SocketKind::zap_handler, question_bytes_max)}, refusals_{refusals} {
    socket_.raw().bind(zap_endpoint);
}

/// libzmq closes sockets asynchronously, but Transport::open() may need the endpoint again at once.
ZapHandler::~ZapHandler() { zmq_unbind(socket_.raw().handle(), zap_endpoint); }

ZapHandler::Question ZapHandler::read(const Received& received) {
    const auto& frames = received.frames;
    if (received.overlong || frames.size() != question_frames) return {};
    Question question{frames[1], std::string{frames[2].text()}, std::string{frames[3].text()}, {}};
    if (frames[5].text() != "CURVE" || frames[6].size() != key_bytes) return question;
    std::array<char, key_bytes / 4 * 5 + 1> text{};
    zmq_z85_encode(text.data(), reinterpret_cast<const std::uint8_t*>(frames[6].bytes().data()), key_bytes);
    question.key = text.data();
    return question;
}

void ZapHandler::send(const Question& question, std::string_view status, std::string_view text, std::string_view user) {
    std::ignore = send_frames(
        socket_, {Blob::copy("1.0"), question.id, Blob::copy(status), Blob::copy(text), Blob::copy(user), Blob{}});
}

/// Accepts or rejects a client or reader. If it is accepted, libzmq attaches its key to each of its messages as the
/// "User-Id" property.
void ZapHandler::answer_about_client(const Question& question) {
    const bool known = clients_.clients.contains(question.key);
    const bool may = (question.domain == zap_clients ? clients_.at_client_port(question.key)
                                                     : clients_.at_feed(question.key)) != nullptr;
    if (may) return send(question, "200", "OK", question.key);
    // If some key files could not be read, an unknown key may still be valid, so tell the client to retry.
    const bool may_be_good = !known && !clients_.complete;
    const auto* why = may_be_good ? "the keys cannot be read now"
                      : known     ? "the key lacks this permission"
                                  : "the key is unknown";
    refusals_.add(&RefusalCounters::unknown_key, question.address, why);
    send(question, may_be_good ? "300" : "400", why);
}

void ZapHandler::answer(const Question& question) {
    // Reject unknown keys with status 300 ("temporary error"), because the peer may be a node whose registration
    // expired during a long pause. After status 400, it would never retry.
    const bool known = !question.key.empty() && keys_.contains(question.key);
    if (known) return send(question, "200", "OK");
    refusals_.add(&RefusalCounters::no_node, question.address, "only nodes of this ring may connect to a cluster port");
    send(question, "300", "no running node has this key");
}

void ZapHandler::receive() {
    while (readable_ && !unknown_) {
        const auto received = receive_frames(socket_, question_frames, question_bytes_max);
        if (!received) return;
        auto question = read(*received);
        if (question.domain == zap_clients || question.domain == zap_readers) {
            answer_about_client(question);
            continue;
        }
        const auto now = std::chrono::steady_clock::now();
        if (question.key.empty() || keys_.contains(question.key) || now < next_poll_) {
            answer(question);
        } else {
            next_poll_ = now + poll_interval;
            unknown_ = std::move(question);
        }
    }
}

void ZapHandler::nodes_are(const Registrations& nodes) {
    keys_.clear();
    for (const auto& [id, node] : nodes) keys_.insert(node.key);
    if (unknown_) answer(*std::exchange(unknown_, std::nullopt));
}

}  // namespace anel
