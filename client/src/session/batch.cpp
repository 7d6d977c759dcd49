#include "client/src/session/batch.hpp"

#include <algorithm>

#include "common/base/assert.hpp"
#include "common/protocol/limits.hpp"
#include "common/protocol/msgpack/msgpack_writer.hpp"

namespace anel::client {
namespace {

/// The largest size of a push without its client id and its messages.
constexpr std::size_t head_overhead = 30;

}  // namespace

Batch::Batch(std::string_view client_id, std::size_t expected_bytes)
    : client_id_{client_id}, head_bytes_{client_id.size() + head_overhead}, bytes_{std::make_shared<Bytes>()} {
    bytes_->reserve(head_bytes_ + expected_bytes);
    bytes_->resize(head_bytes_);
}

void Batch::append(Timestamp timestamp, std::string_view payload) {
    ANEL_ASSERT(count_ < limits::batch_messages_max);
    ByteSink sink{std::move(*bytes_)};
    Packer packer{sink};
    put(packer.pack_array(2).pack_fix_int64(timestamp), Binary{payload});
    *bytes_ = std::move(sink.bytes);
    ++count_;
    largest_payload_ = std::max(largest_payload_, payload.size());
}

Blob Batch::frame(Instance instance, ClientSequence first) {
    const auto head = message(client_protocol_version, "push", client_id_, instance, first, ArrayHeader{count_});
    const auto from_head = [&] { return std::span{*bytes_}.subspan(head_bytes_ - head.size()); };
    if (!std::equal(head.begin(), head.end(), from_head().begin())) {
        // Copy on write, because libzmq may still be sending the previous frame.
        if (given_out_) bytes_ = std::make_shared<Bytes>(*bytes_);
        std::ranges::copy(head, from_head().begin());
    }
    given_out_ = true;
    return Blob{bytes_, from_head()};
}

Batch Batch::split_after(std::uint32_t count) {
    ANEL_ASSERT(count > 0);
    ANEL_ASSERT(count < count_);
    Batch head{client_id_};
    Batch tail{client_id_};
    const PushRequest push{{}, {}, {}, count_, BytesView{*bytes_}.subspan(head_bytes_)};
    for (MessageReader reader{push}; reader.more();) {
        const auto [timestamp, payload] = reader.next();
        (head.count() < count ? head : tail).append(timestamp, payload);
    }
    *this = std::move(head);
    return tail;
}

}  // namespace anel::client
