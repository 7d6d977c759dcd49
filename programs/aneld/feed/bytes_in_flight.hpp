// Counts the bytes of responses that libzmq has yet to send.
#pragma once

#include <atomic>
#include <memory>

#include "common/base/blob.hpp"

namespace anel {

/// The number of bytes queued in libzmq for one group of readers (see sender.hpp). The counter is a shared_ptr because
/// queued responses may outlive the feed.
using BytesInFlight = std::shared_ptr<std::atomic<std::uint64_t>>;

/// Adds the bytes to the counter until the last copy of the result is destroyed.
[[nodiscard]] inline Blob counted(Bytes bytes, BytesInFlight& in_flight) {
    if (!in_flight) in_flight = std::make_shared<BytesInFlight::element_type>(0);
    *in_flight += bytes.size();
    const std::shared_ptr<const Bytes> owner{new Bytes{std::move(bytes)}, [in_flight](const Bytes* one) {
                                                 *in_flight -= one->size();
                                                 delete one;
                                             }};
    return Blob{owner, BytesView{*owner}};
}

}  // namespace anel
