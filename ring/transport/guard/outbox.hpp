// Sends the answers of a public port, and never skips one.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>

#include "ring/core/io.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

/// libzmq's send queues have no limit, because it could enforce one only by dropping answers. This class counts what
/// they hold instead. If that becomes too much, it ends a connection, which gets no further answer.
///
/// Answers to plain text carry no request id, so they leave in the order of their requests. For example, texts 1 and 2
/// arrive, and the node refuses text 2 at once. That refusal waits here until text 1 has its `OK`.
class Outbox {
public:
    /// The most answers that may be outstanding on one connection.
    static constexpr std::uint64_t answers_max = 100'000;
    /// Closes the connection with this descriptor.
    using Cut = std::function<void(int descriptor)>;

    /// @param router  must outlive this object
    /// @param bytes_max  the memory for all connections. Beyond it, the connection that takes the most is ended
    Outbox(Socket& router, std::uint64_t bytes_max, Cut cut)
        : router_{router}, bytes_max_{bytes_max}, cut_{std::move(cut)} {}

    /// Call this for each request.
    /// @param descriptor  of its connection, or -1 if that is unknown
    /// @param is_in_turn  sets `from.turn`, so that the answer waits for those to earlier such requests. Each of them
    ///     must get exactly one answer
    void arrived(Connection& from, int descriptor, bool is_in_turn);
    /// Never blocks. Returns false if the connection has ended.
    bool send(const Connection& to, Blob frame);
    /// Returns the memory that the answers for this connection take.
    [[nodiscard]] std::uint64_t bytes_for(const Connection& to) const;

private:
    /// Shared with libzmq's thread, which subtracts each answer when it has sent or discarded it.
    struct Load {
        std::atomic<std::uint64_t> answers = 0;
        std::atomic<std::uint64_t> bytes = 0;
    };
    class Answer;
    struct Peer {
        int descriptor = -1;
        bool has_ended = false;
        std::shared_ptr<Load> load = std::make_shared<Load>();
        /// The requests that are waiting for an answer or for their turn, by envelope and turn.
        std::map<std::pair<std::string, std::uint64_t>, std::shared_ptr<Answer>> turns;
    };

    bool send_in_turn(Peer& peer, const Connection& to, std::shared_ptr<Answer> answer);
    bool transmit(const Connection& to, std::shared_ptr<Answer> answer);
    void end(Peer& peer);
    /// Forgets idle peers, and enforces `bytes_max_`.
    void sweep();

    Socket& router_;
    std::uint64_t bytes_max_;
    Cut cut_;
    std::unordered_map<std::string, Peer> peers_;  ///< by routing id
    std::uint64_t last_turn_ = 0;
    std::uint64_t unswept_bytes_ = 0;  ///< queued since the last sweep
    std::size_t sweep_at_peers_ = 0;
};

}  // namespace anel
