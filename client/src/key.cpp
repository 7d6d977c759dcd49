#include "client/src/key.hpp"

#include <zmq.h>

#include <format>

#include "common/base/random_number.hpp"
#include "common/protocol/certificate.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/lines.hpp"

namespace anel::client {

Result<Key> read_key(const std::filesystem::path& file) {
    if (zmq_has("curve") == 0) return bad_option("keys require a libzmq with CURVE support (built with libsodium)");
    auto certificate = read_certificate(file);
    if (!certificate) return bad_option(certificate.error().message());
    const auto server = certificate->metadata["server"];
    if (certificate->secret_key.empty() || !is_key(server)) {
        return bad_option(std::format("{} is incomplete", file.string()),
                          "use the file that anel key new created for this client");
    }
    // The nodes check the rights, by their own copy.
    std::string_view ids = certificate->metadata.try_emplace("ids", file.stem().string() + "/*").first->second;
    auto id = trimmed(take_until(',', ids));
    while (!id.ends_with('*') && !ids.empty()) {
        if (const auto next = trimmed(take_until(',', ids)); next.ends_with('*')) id = next;
    }
    return Key{certificate->public_key, certificate->secret_key, server, std::string{id}};
}

std::string fresh_client_id(const Key& key) {
    auto id = key.id_template;
    if (!id.ends_with('*')) return id;
    id.pop_back();
    return (id + std::format("{:016x}", random_number())).substr(0, limits::client_id_bytes_max);
}

}  // namespace anel::client
