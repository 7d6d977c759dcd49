// Moves text that another program has appended to a rotated file into `.anel.discarded`.
//
// Such text arrives during a rotation, or later from a program that still has the old output.txt open. No round will
// ever need its place, so unlike in output.txt, it can be cut off at any time. Any number of processes may do so in one
// folder, and each may freeze or die at any point.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "ring/ledger/opened_ledger.hpp"
#include "store/retention/inventory.hpp"

namespace anel {

class AppendedTextRemover {
public:
    /// Checks the newest of the uncompressed files and some of the others, which take turns. Call this about once a
    /// second, and before compression. Returns the warnings to log, each of which is returned only once.
    /// @param plain  the numbers of the uncompressed rotated files
    [[nodiscard]] std::vector<std::string> run(const KnownLedger& ledger, const FileNumbers& plain);

private:
    /// A file that has had appended text.
    struct Watched {
        std::uint64_t bytes = 0;  ///< its size at the last check
        Env::Time retry_at{};
        std::string error{};  ///< of the last attempt
    };

    [[nodiscard]] FileNumbers choose(const FileNumbers& plain);
    /// Returns a warning, or an empty text.
    [[nodiscard]] std::string check(const KnownLedger& ledger, std::uint64_t number);

    std::map<std::uint64_t, Watched> watched_;
    std::uint64_t reviewed_ = 0;  ///< the older file that had the last turn
};

}  // namespace anel
