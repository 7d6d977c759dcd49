#include "common/hash/sha256.hpp"

#include <openssl/evp.h>

#include <memory>

#include "common/base/assert.hpp"

namespace anel {

Sha256 sha256(std::initializer_list<std::string_view> parts) {
    // Fetching the algorithm and creating a context take longer than hashing a message, so both are cached.
    static const EVP_MD* const algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
    thread_local const std::unique_ptr<EVP_MD_CTX, void (*)(EVP_MD_CTX*)> context{EVP_MD_CTX_new(), EVP_MD_CTX_free};
    ANEL_ASSERT(algorithm != nullptr && context != nullptr);
    Sha256 hash{};
    bool is_done = EVP_DigestInit_ex2(context.get(), algorithm, nullptr) == 1;
    for (const auto part : parts) is_done = is_done && EVP_DigestUpdate(context.get(), part.data(), part.size()) == 1;
    is_done = is_done && EVP_DigestFinal_ex(context.get(), hash.data(), nullptr) == 1;
    ANEL_ASSERT(is_done);
    return hash;
}

}  // namespace anel
