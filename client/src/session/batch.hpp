// Builds a push frame incrementally. Each message is encoded once, and the frame is sent without copying.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "common/protocol/client_protocol.hpp"

namespace anel::client {

/// A `push` request under construction. Room is reserved in front of the messages, so that the instance, first client
/// sequence and count can be filled in when the batch is sent.
class Batch {
public:
    explicit Batch(std::string_view client_id, std::size_t expected_bytes = 0);

    /// Appends one message. The caller must respect the limits: 65,535 messages, and the sizes that the node allows.
    void append(Timestamp timestamp, std::string_view payload);

    [[nodiscard]] std::uint32_t count() const { return count_; }
    [[nodiscard]] bool empty() const { return count_ == 0; }
    /// Returns an upper bound on the size of the frame.
    [[nodiscard]] std::size_t frame_bytes() const { return bytes_->size(); }
    /// Returns the encoded size of the messages, excluding the header.
    [[nodiscard]] std::size_t messages_bytes() const { return bytes_->size() - head_bytes_; }
    [[nodiscard]] std::size_t largest_payload() const { return largest_payload_; }
    /// Returns an upper bound on the bytes that append() adds for a payload of this size.
    [[nodiscard]] static std::size_t bytes_for(std::size_t payload_bytes) { return payload_bytes + 15; }

    /// Fills in the header and returns the frame. Frames returned by earlier calls are not modified.
    [[nodiscard]] Blob frame(Instance instance, ClientSequence first);

    /// Keeps the first `count` messages, and returns the rest as a new batch. Requires 0 < count < count().
    [[nodiscard]] Batch split_after(std::uint32_t count);

private:
    std::string client_id_;
    std::size_t head_bytes_;
    std::uint32_t count_ = 0;
    std::size_t largest_payload_ = 0;
    bool given_out_ = false;  ///< libzmq may still be sending bytes_
    std::shared_ptr<Bytes> bytes_;
};

}  // namespace anel::client
