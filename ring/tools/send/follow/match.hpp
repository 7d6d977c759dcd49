// Compares a file with what was sent, before it is read from its start. So a copy is not sent again.
#pragma once

#include <optional>

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

struct Match {
    enum Kind {
        partial_archive,  ///< its end is not there yet
        fresh,            ///< it is sent whole
        copy,             ///< all its text is the beginning of the twin's
        continues,        ///< it has all of the twin's text, and takes its place
    };
    Kind kind = fresh;
    /// The key of the entry that it begins like; 0: none. If a fresh file has one, lines may be sent a second time.
    std::uint64_t twin = 0;
    bool twin_is_header = false;  ///< of a fresh file: it begins with all of the twin's text, which is short
    Prefix sent{};                ///< its first bytes that the ledger has
    bool has_unsent = false;      ///< it has more
    /// It is shorter than a file that it begins like, and that file cannot be read. It may be a copy that is still being
    /// made. `kind` says what to do if it stays so, and this is that file's key.
    std::uint64_t unclear_twin = 0;
    /// Of a short copy: it may as well be a new file that has only its header yet, or the same single line as the last.
    bool may_be_new = false;
    std::vector<std::uint64_t> contained{};  ///< the keys of all entries, other than copies, with whose lines it begins
    bool is_binary = false;                  ///< it begins with more control characters than any text has
    Fingerprint fingerprint{};
    std::optional<LineReader> reader{};  ///< stands after `sent`, if that is the file's end
};

/// All batches must be acked, so that the entries of the state say what was sent.
[[nodiscard]] Result<Match> match_file(const OpenFile& file, const LogFiles& files, const SendState& state);

}  // namespace anel::command
