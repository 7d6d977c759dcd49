// Decides whether a request may add an idempotency key.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <string_view>

#include "ring/core/context.hpp"

namespace anel {

/// The table gives each client key a share, and keeps a reserve for the others. Without client keys, all senders have
/// one share, so we tell them apart by their connections and client ids. A sender whose connection and id have both
/// stored few keys lately may use the reserve. That is less than a sixteenth of what is left, so it never runs out.
///
/// For example, a bulk load has stored 1.78 million keys, and gets `busy`. A shop that has stored 1,000 may go on up to
/// about 13,000. The load gains nothing by reconnecting, because its client id stays.
class KeyAdmission {
public:
    explicit KeyAdmission(const Context& context) : context_{context} {}

    /// Returns false if the request must get `busy`. Otherwise, it counts the key, and may charge `digest` to the reserve.
    /// @param client_id  empty for plain text
    [[nodiscard]] bool admit(KeyDigest& digest, const Sender& sender, std::string_view client_id);
    /// Records that a round's writer had no room for a key that we had admitted.
    void note_refusal(const KeyDigest& digest) { last_refusal_ = {digest, context_.now.steady}; }
    /// Whether a key was refused just now, or its sender still has no room.
    [[nodiscard]] bool is_refusing() const;

private:
    struct LastRefusal {
        KeyDigest digest;
        Instant at;
    };
    void age_counts();

    const Context& context_;
    /// The keys of each connection and client id, by the hash of its name. They are halved twice in each window.
    std::map<std::size_t, std::size_t> counts_;
    Instant halved_at_{};
    std::optional<LastRefusal> last_refusal_;
};

}  // namespace anel
