// The proof that one message is in a signed tree, as c2sp.org/tlog-proof specifies it. Its `extra` is the message.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ring/services/signing/head.hpp"

namespace anel::signing {

struct Proof {
    std::string leaf;         ///< the message, as the output has it
    std::uint64_t index = 0;  ///< of that leaf, from 0
    std::vector<Hash> path;
    Head head;

    [[nodiscard]] Sequence sequence() const { return {head.origin.first.value + index}; }
    /// Whether the path leads from the message to the head's root.
    [[nodiscard]] bool holds() const;
    [[nodiscard]] std::string text() const;
};

/// Reads and checks a proof. `malformed`: it is none, the key has not signed its head, or it does not hold.
[[nodiscard]] Result<Proof> open_proof(std::string_view text, const PublicKey& key);

/// Makes the proof for one message, from the messages between the permanent head before it and the first one that
/// covers it.
class Prover {
public:
    /// `bad_configuration`: the folder cannot be listed. `malformed`: a head cannot be read, or the tree begins later.
    /// @return none: no head covers the message yet
    [[nodiscard]] static Result<std::optional<Prover>> open(const std::filesystem::path& heads, Sequence wanted);
    /// The same for a given head, which covers the message. It needs all messages up to that head's last one.
    [[nodiscard]] static Result<Prover> open(const std::filesystem::path& heads, Sequence wanted, const Head& head);

    /// It needs all messages from first() to last(), in their order.
    [[nodiscard]] Sequence first() const { return first_; }
    [[nodiscard]] Sequence last() const { return proof_.head.last(); }
    [[nodiscard]] ReadResult<void> take(const RoundText& round);
    /// `damaged`: the messages that it has taken are not those that were signed.
    [[nodiscard]] ReadResult<Proof> finish();

private:
    Prover(const Head& head, const Tree& start, Sequence wanted);

    Proof proof_;
    Sequence first_;
    Sequence taken_;
    PathFinder finder_;
};

}  // namespace anel::signing
