// Replaces common/hash/crc32c.cpp and the two libxxhash functions that records use. Every checksum and hash is 0, so
// mutated inputs reach the code after those checks.
#include "common/hash/crc32c.hpp"
#include "common/hash/xxh3.hpp"

extern "C" XXH64_hash_t XXH3_64bits(const void*, std::size_t) { return 0; }
extern "C" XXH64_hash_t XXH3_64bits_withSeed(const void*, std::size_t, XXH64_hash_t) { return 0; }

namespace anel {

std::uint32_t crc32c(BytesView, std::uint32_t) { return 0; }

}  // namespace anel
