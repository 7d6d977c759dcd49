#include "programs/anel/status/ask_nodes.hpp"

#include <algorithm>
#include <array>
#include <future>
#include <zmq.hpp>

#include "client/src/checks.hpp"
#include "client/src/dealer.hpp"
#include "common/base/thread_name.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/protocol/client_protocol.hpp"
#include "common/reading/cursor.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/keys/key_files.hpp"

namespace anel::command {
namespace {

using Cause = NodeAnswer::Cause;

/// How often to check the diagnosis of a failed handshake, which may also end by timing out.
constexpr std::chrono::milliseconds diagnosis_interval{10};

struct Asked {
    NodeAnswer answer;
    bool has_key_mismatch = false;  ///< only one side of the connection uses keys
};

NodeAnswer answer_of(const std::string& address, const ClientReply& reply) {
    if (const auto* reject = std::get_if<Reject>(&reply))
        return {address, std::nullopt, printable(reject->text), Cause::key};
    const auto* status = std::get_if<StatusReply>(&reply);
    if (status == nullptr) return {address, std::nullopt, "the response is not a status report"};
    auto json = nlohmann::ordered_json::parse(std::string_view{status->json}, nullptr, false);
    if (!json.is_object()) return {address, std::nullopt, "its status is not a JSON object"};
    return {address, parse_status(std::move(json)), {}};
}

/// Requests one node's status. libzmq keeps reconnecting until the timeout expires, and we resend the request on each
/// connection.
Asked ask(zmq::context_t& context, const std::string& address, int timeout_ms, const std::optional<client::Key>& key) {
    Asked asked{{address, std::nullopt, "no answer", Cause::silence}};
    const auto at = client::parse_address(address);
    if (!at) return {{address, std::nullopt, at.error().message()}};
    const auto host = resolve_host(at->host);
    if (!host) return {{address, std::nullopt, host.error().message()}};
    try {
        client::Dealer dealer{context, key};
        dealer.open({*host, at->port}, [](zmq::socket_t& socket) { socket.set(zmq::sockopt::reconnect_ivl, 100); });
        const auto request = encode(StatusRequest{});
        const auto asked_at = steady_now();
        const std::chrono::milliseconds timeout{timeout_ms};
        for (auto left = timeout; left.count() > 0;
             left = std::chrono::ceil<std::chrono::milliseconds>(dealer.deadline(asked_at, timeout) - steady_now())) {
            std::array<zmq::pollitem_t, 2> items{
                {{dealer.socket().handle(), 0, ZMQ_POLLIN, 0}, {dealer.monitor().handle(), 0, ZMQ_POLLIN, 0}}};
            zmq::poll(items, dealer.diagnosis() < 0 ? left : std::min(left, diagnosis_interval));
            if (zmq::message_t frame; dealer.socket().recv(frame, zmq::recv_flags::dontwait)) {
                const auto reply = decode_reply({frame.data<std::byte>(), frame.size()});
                if (!reply) return {{address, std::nullopt, reply.error().message()}};
                if (!*reply) continue;  // ignore reply types added by newer releases
                return {answer_of(address, **reply)};
            }
            while (const auto event = dealer.next_event()) {
                if (std::holds_alternative<client::Accepted>(*event)) continue;
                const auto* gone = std::get_if<client::Disconnected>(&*event);
                if (gone == nullptr) (void)dealer.socket().send(zmq::buffer(request), zmq::send_flags::dontwait);
                else if (gone->code == client::Code::handshake)
                    return {{address, std::nullopt, gone->why, Cause::key}, true};
                else if (gone->is_in_handshake)
                    asked.answer = {address, std::nullopt, gone->why, key ? Cause::key : Cause::other};
            }
        }
    } catch (const zmq::error_t& error) {
        asked.answer = {address, std::nullopt, error.what()};
    }
    return asked;
}

std::optional<client::Key> key_in(const std::filesystem::path& data) {
    auto found = data.empty() ? std::nullopt : read_status_certificate(data);
    if (!found) return std::nullopt;
    return client::Key{found->public_key, found->secret_key, found->metadata["server"], {}};
}

}  // namespace

Result<StatusAccess> status_access(const std::filesystem::path& data, const std::string& key_file) {
    if (key_file.empty()) return StatusAccess{data};
    return client::read_key(key_file).transform([&](client::Key key) { return StatusAccess{data, std::move(key)}; });
}

std::vector<NodeAnswer> ask_all(const std::vector<std::string>& addresses, int timeout_ms, const StatusAccess& access,
                                const client::NodeDirectory* folder) {
    zmq::context_t context{1};
    // The first socket starts the thread that connects. Another ring may serve root, but not the owner of our folder.
    if (folder == nullptr) as_caller([&] { const zmq::socket_t first{context, zmq::socket_type::pair}; });
    const auto key = access.key ? access.key : key_in(access.data);
    const auto ask_one = [&](const std::string& address) {
        name_this_thread("anel-status");
        auto asked = ask(context, address, timeout_ms, key);
        // The folder's key may belong to a different ring, so retry without it.
        if (asked.has_key_mismatch && key && !access.key) asked = ask(context, address, timeout_ms, std::nullopt);
        if (const auto& status = asked.answer.status) {
            const auto ledger = parse_hash(status->ledger);
            if (folder != nullptr && ledger && folder->is_foreign(LedgerId{*ledger}))
                return NodeAnswer{address, std::nullopt, "belongs to another ring than " + folder->name()};
            const auto now_ms = moment_now().wall_us / 1000;
            asked.answer.clock_ahead_s = status->time_ms.value_or(now_ms) / 1000 - now_ms / 1000;
        }
        return asked.answer;
    };
    std::vector<std::future<NodeAnswer>> asked;
    for (const auto& address : addresses) asked.push_back(std::async(std::launch::async, ask_one, address));
    std::vector<NodeAnswer> answers;
    for (auto& one : asked) answers.push_back(one.get());
    return answers;
}

}  // namespace anel::command
