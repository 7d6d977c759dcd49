// The heads from which proofs are built. Their signatures are not checked, because a proof only passes them on.
#pragma once

#include <filesystem>
#include <map>
#include <optional>

#include "store/signing/head.hpp"

namespace anel::signing {

/// Lists the folder once, and reads heads on demand.
class HeadList {
public:
    /// Fails with `bad_configuration` if the folder cannot be listed.
    static Result<HeadList> open(const std::filesystem::path& heads);

    /// Returns the first head that covers the message, or nullopt if there is none yet. Fails with `bad_configuration`
    /// if the head cannot be read, or with `malformed` if it is invalid or its tree starts after the message.
    Result<std::optional<Head>> covering(Sequence wanted) const;
    /// Returns the largest usable stored tree of this origin whose size is between `above` and `below`, both exclusive.
    [[nodiscard]] std::optional<Tree> tree_between(const Origin& origin, std::uint64_t above,
                                                   std::uint64_t below) const;
    /// Whether a permanent head has such a size, judging by its name.
    [[nodiscard]] bool has_size_between(const Origin& origin, std::uint64_t above, std::uint64_t below) const;

private:
    std::filesystem::path folder_;
    std::map<Sequence, std::filesystem::path> permanent_;  ///< by their last sequence
    std::optional<std::filesystem::path> newest_;
};

}  // namespace anel::signing
