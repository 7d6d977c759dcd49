// Generates random messages for property tests.
#pragma once

#include <random>

#include "ring/transport/wire/codec.hpp"

namespace anel::test {

/// Returns ANEL_SEED if it is set, and `fallback` otherwise. Print the seed with every failure.
[[nodiscard]] std::uint64_t seed_or(std::uint64_t fallback);

class RandomMessages {
public:
    explicit RandomMessages(std::uint64_t seed) : random_{seed} {}
    [[nodiscard]] ControlFrame control();
    [[nodiscard]] LinkMessage link();
    [[nodiscard]] Token token();
    /// Returns a number from 0 to `most`, with a bias toward small numbers.
    [[nodiscard]] std::uint64_t number(std::uint64_t most = UINT64_MAX);
    [[nodiscard]] std::size_t below(std::size_t end) { return random_() % end; }

private:
    // Filler visits the same fields as the codec in ring/transport/wire/wire.hpp, so no field is missed.
    friend struct Filler;
    std::string text(std::size_t least, std::size_t most);
    void add_bytes(Bytes& bytes, std::size_t count);
    std::mt19937_64 random_;
};

/// Returns a token whose open round contains these bids.
[[nodiscard]] Token token_with(std::vector<Bid> bids);

/// Joins the bid's chunks into one. Compare bids in this form, because encoding may merge chunks.
[[nodiscard]] Bid merged(const Bid& bid);
[[nodiscard]] LinkMessage merged(LinkMessage message);

}  // namespace anel::test
