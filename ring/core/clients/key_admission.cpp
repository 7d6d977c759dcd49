#include "ring/core/clients/key_admission.hpp"

#include <algorithm>
#include <functional>
#include <string_view>

namespace anel {
namespace {

/// The client to which the table charges the keys in the reserve. The hashes of real clients are odd.
constexpr std::uint32_t reserve_client = 2;
constexpr std::size_t counts_max = 16'384;
/// Clients retry more often than this.
constexpr std::chrono::seconds refusal_is_recent{10};

}  // namespace

bool KeyAdmission::admit(KeyDigest& digest, const Sender& sender, std::string_view client_id) {
    const auto& keys = context_.keys;
    bool has_room = keys.has_room_for(digest);
    if (digest.is_repeatable() && !sender.is_key) {
        age_counts();
        const std::hash<std::string_view> hash;
        auto& of_connection = counts_[hash(sender.name)];
        auto& of_id = client_id.empty() ? of_connection : counts_[hash(client_id)];
        const auto count = std::max(of_connection, of_id);
        if (!has_room && count < keys.room() / 16) {
            digest.client = reserve_client;
            has_room = keys.has_room_for(digest);
        }
        if (has_room) ++of_connection;
        if (has_room && &of_id != &of_connection) ++of_id;
    }
    if (!has_room) note_refusal(digest);
    return has_room;
}

void KeyAdmission::age_counts() {
    const auto half_life = context_.config.idempotency.window / 2;
    auto halvings = (context_.now.steady - halved_at_) / half_life;
    halved_at_ += halvings * half_life;
    for (; !counts_.empty() && (halvings > 0 || counts_.size() > counts_max); --halvings) {
        for (auto& [name, count] : counts_) count /= 2;
        std::erase_if(counts_, [](const auto& one) { return one.second == 0; });
    }
}

bool KeyAdmission::is_refusing() const {
    return last_refusal_ && (context_.now.steady < last_refusal_->at + refusal_is_recent ||
                             !context_.keys.has_room_for(last_refusal_->digest));
}

}  // namespace anel
