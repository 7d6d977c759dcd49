// The readers that wait for output, and which of them get an answer now. Pure: requests and the time go in, answers
// come out.
//
// It keeps requests and no output: the bytes of an answer are read when it is sent. A reader has one request at a time.
// A new request replaces its last one.
//
// Readers with the same key, or else from the same address, are one group. No group can shut out another: it gets
// output only while as much room stays free as it has in flight, and if all places are taken, the largest group gives
// one up.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "common/feed_protocol.hpp"
#include "common/instant.hpp"
#include "ring/core/clients/group.hpp"
#include "ring/core/io.hpp"
#include "ring/ledger/disk/byte_range.hpp"

namespace anel {

/// Bytes of output that are to be read and sent.
struct Portion {
    Connection to;
    std::uint64_t offset = 0;
    std::uint64_t bytes = 0;  ///< 0: the answer only says where the end is
    Group group = 0;
};
struct Refusal {
    Connection to;
    FeedReject reject;
};
using ReaderAnswer = std::variant<Portion, Refusal>;

class WaitingReaders {
public:
    /// @param ledger  the name of the ledger whose output this is
    explicit WaitingReaders(std::string ledger, std::size_t readers_max = limits::feed_readers_max)
        : ledger_{std::move(ledger)}, readers_max_{readers_max} {}

    /// Adds the request of a reader. @return a refusal of this reader, or of one that makes room for it.
    [[nodiscard]] std::optional<Refusal> add_request(const Connection& from, Group group, BytesView frame, Instant now);

    /// The answers that are due, in the order of their requests. Those readers do not wait any more.
    /// @param there  the durable bytes that were not removed   @param room  how many bytes of output may be sent now
    /// @param in_flight  bytes of output that were sent before and are still in memory
    [[nodiscard]] std::vector<ReaderAnswer> due(const ByteRange& there, std::uint64_t room,
                                                PerGroup<std::uint64_t> in_flight, Instant now);
    /// Refuses all readers that wait, for this reason.
    [[nodiscard]] std::vector<ReaderAnswer> refuse_all(FeedRefusal code, const std::string& text);

    [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }
    /// Whether a reader waits although there is output for it, because the last due() had no room.
    [[nodiscard]] bool lack_room() const { return lack_room_; }
    /// When the next reader has to be answered, even if no output has come.
    [[nodiscard]] std::optional<Instant> next_wakeup() const;

private:
    struct Waiting {
        Connection from;
        Group group;
        FeedRead request;
        Instant until;
    };
    [[nodiscard]] std::optional<ReaderAnswer> answer_to(const Waiting& one, const ByteRange& there, std::uint64_t room,
                                                        Instant now) const;

    std::string ledger_;
    std::size_t readers_max_;
    bool lack_room_ = false;
    std::deque<Waiting> waiting_;  ///< in the order in which they came, which is the order of `until`
};

}  // namespace anel
