// How `anel read` and `anel watch` notice that they must stop. A stop travels up like an error.
#pragma once

#include "common/base/try.hpp"
#include "common/reading/source.hpp"
#include "programs/shared/cli/standard_output.hpp"

namespace anel::command {

/// The longest time that we block without checking for a signal or a closed standard output.
inline constexpr std::chrono::milliseconds read_slice{200};

inline constexpr auto stopped_text = "stopped before the end of the output";

[[nodiscard]] inline bool must_stop() { return signalled() || has_lost_reader(); }
[[nodiscard]] inline std::unexpected<ReadError> stopped() {
    return read_failure(ReadFault::shutting_down, stopped_text);
}
[[nodiscard]] inline bool is_stop(const ReadError& error) { return error.fault == ReadFault::shutting_down; }

/// Returns the error for output that is incomplete. Unlike a stop, this is never a normal end of `anel watch`.
[[nodiscard]] inline std::unexpected<ReadError> output_cut_off() {
    if (has_lost_reader()) return stopped();
    return read_failure(ReadFault::unreadable, signalled() ? stopped_text : "cannot write to standard output");
}

/// Repeats `ask(read_slice)` for as long as it times out, which it shows by returning false or nullopt.
template <class Ask>
auto await(const Ask& ask) -> decltype(ask(read_slice)) {
    while (!must_stop()) {
        if (auto answer = ask(read_slice); !answer || *answer) return answer;
    }
    return stopped();
}

inline ReadResult<Bounds> await_bounds(MessageSource& source, const Search& search = {}) {
    return *ANEL_TRY(await([&](auto wait) { return source.find(search, wait); }));
}

}  // namespace anel::command
