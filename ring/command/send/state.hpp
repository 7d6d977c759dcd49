// What `anel send --resume` and `--follow` remember: which bytes of their source are which messages of their producer.
// Decision 0047 has the argument.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/ids.hpp"
#include "common/result.hpp"
#include "ring/ledger/disk/files.hpp"

namespace anel::command {

/// The first bytes of a file or a stream.
struct Prefix {
    std::uint64_t bytes = 0;
    std::uint64_t lines = 0;  ///< how many separators they have
    std::uint64_t hash = 0;   ///< XXH3 of all of them; 0 if there are none
    friend bool operator==(const Prefix&, const Prefix&) = default;
};

/// Lines that were read in one go. They begin where the last portion of the same file ends.
struct SavedBatch {
    std::uint64_t file = 0;  ///< the key of a CountedFile
    Prefix end{};
    std::uint64_t messages = 0;
    std::uint64_t piece_bytes = 0;  ///< longer lines were cut into messages of this size
    friend bool operator==(const SavedBatch&, const SavedBatch&) = default;
};

/// One file of a log, or the one source of `--resume`.
struct CountedFile {
    std::uint64_t key = 0;
    FileIdentity identity{};
    Prefix head{};          ///< the first portion, by which most other files are told from this one at once
    Prefix counted{};       ///< what is in the ledger, without the portions of the state
    bool finished = false;  ///< it was read to its end while a newer file had text
    friend bool operator==(const CountedFile&, const CountedFile&) = default;
};

/// Its invariants:
/// 1. The messages of the portions have the numbers after `count`, in their order.
/// 2. A portion is in the state file, and on the disk, before any of its messages is pushed.
///
/// For example, `count` is 500, and there are two portions of 100 messages. If the ledger then says 630, the first portion
/// is in it, and 30 messages of the second. If it says 499 or 701, the state does not belong to this ledger.
struct SendState {
    std::string client_id{};  ///< escaped as in output.txt, like `source`
    std::string source{};     ///< the options that say how the source is read, such as `--follow app.log`

    std::string producer{};  ///< the state of the client::Producer. It counts `durable` messages at least
    std::uint64_t runs = 0;  ///< how many have got their session, and have found their line in the source

    std::uint64_t count = 0;
    std::uint64_t durable = 0;  ///< at least this much is in the ledger; it may end inside the first portion
    std::deque<SavedBatch> batches{};
    std::vector<CountedFile> files{};  ///< the oldest first

    bool looked = false;                      ///< `--follow` has seen the folder once
    std::vector<FileIdentity> passed_over{};  ///< files beside the log that are not read

    bool restarts = false;         ///< the user has said where to go on, and no run has done so yet
    std::uint64_t skip_lines = 0;  ///< of the first file, once

    /// The highest number that may have been pushed.
    [[nodiscard]] std::uint64_t noted() const;
    /// Takes note that all messages up to `last` are in the ledger. It must lie between `durable` and noted().
    void settle(std::uint64_t last);
    /// How many messages of the first portion are in the ledger, if that portion is of this file; else 0.
    [[nodiscard]] std::uint64_t begun_of(std::uint64_t key) const;
    [[nodiscard]] bool has_batch_of(std::uint64_t key) const;
    /// How many lines of this file are in the ledger for sure.
    [[nodiscard]] std::uint64_t durable_lines(const CountedFile& file) const;

    friend bool operator==(const SendState&, const SendState&) = default;
};

/// One line: an object of JSON with a `version`, a blank, and its checksum.
[[nodiscard]] std::string line_of_state(const SendState& state);
/// @param line  without its line feed
/// @return none if it is torn or damaged, or is something else. `unsupported`: a newer version has written it.
[[nodiscard]] Result<std::optional<SendState>> parse_state(std::string_view line);

}  // namespace anel::command
