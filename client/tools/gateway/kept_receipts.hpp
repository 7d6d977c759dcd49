// Remembers the responses that never reached their senders, so that a late retry is not stored again.
//
// For example, a shipper gives up after 60 s of an outage, and pauses. The ring returns, and the gateway stores the request
// that it was holding. The shipper's retry then gets the receipt of that request.
#pragma once

#include <chrono>
#include <list>

#include "anel/ids.hpp"
#include "client/tools/gateway/receipt.hpp"
#include "common/hash/sha256.hpp"

namespace anel::command {

class KeptReceipts {
public:
    /// Fluent Bit pauses for up to 2,000 s between attempts.
    static constexpr std::chrono::hours age_max{1};
    static constexpr std::size_t bytes_max = std::size_t{16} << 20U;

    struct Kept {
        /// The session and the ledger in which the messages were stored. If either has changed, they may be lost.
        std::pair<Instance, LedgerId> origin;
        std::size_t request_bytes = 0;
        Sha256 digest{};  ///< of everything that a retry must repeat
        Receipt receipt;
        Body::Irregular irregular;
        std::chrono::steady_clock::time_point since = std::chrono::steady_clock::now();

        [[nodiscard]] std::size_t bytes() const { return sizeof(Kept) + receipt.bytes(); }
    };
    using List = std::list<Kept>;

    /// Adds a receipt, and drops the oldest ones if there is no room.
    void add(Kept kept) {
        auto place = all_.end();  // a receipt that has missed its retry too keeps its age
        while (place != all_.begin() && std::prev(place)->since > kept.since) --place;
        bytes_ += all_.insert(place, std::move(kept))->bytes();
        while (bytes_ > bytes_max) erase(all_.begin());
    }
    void erase(List::const_iterator kept) {
        bytes_ -= kept->bytes();
        all_.erase(kept);
    }
    /// Drops the expired receipts, and returns the others, oldest first.
    [[nodiscard]] const List& all() {
        while (!all_.empty() && all_.front().since + age_max < std::chrono::steady_clock::now()) erase(all_.begin());
        return all_;
    }

private:
    List all_;
    std::size_t bytes_ = 0;
};

}  // namespace anel::command
