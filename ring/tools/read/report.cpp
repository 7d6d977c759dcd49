// Reports why a read failed, and how to continue.
#include <fmt/format.h>

#include "ring/tools/cli/commands.hpp"
#include "ring/tools/read/options.hpp"

namespace anel::command {

int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun) {
    constexpr int exit_no_answer = 4;
    auto forget = options.cursor_file ? fmt::format("remove {} and ", options.cursor_file->name()) : "";
    if (!options.reader.empty()) forget += fmt::format("run anel reader remove {} and ", options.reader);
    switch (error.fault) {
        case ReadFault::removed:
        case ReadFault::damaged:
            if (!options.reader.empty() && !options.cursor_file) {
                return fail(options.command,
                            fmt::format("{}. To continue past this point, run the command once with --cursor :{}:",
                                        error.text, error.resume.value - 1),
                            exit_incomplete);
            }
            return fail(options.command,
                        fmt::format("{}. To continue past this point, {}use --sequence {}..", error.text, forget,
                                    error.resume.value),
                        exit_incomplete);
        case ReadFault::other_ledger:
        case ReadFault::other_history:
            return fail(
                options.command,
                fmt::format("{}. To continue, {}choose a position with --sequence or --since", error.text, forget),
                exit_incomplete);
        case ReadFault::malformed: return fail(options.command, error.text, exit_usage);
        case ReadFault::no_ledger: return fail(options.command, error.text, has_begun ? exit_incomplete : exit_usage);
        case ReadFault::unreachable: return fail(options.command, error.text, exit_no_answer);
        case ReadFault::name_refused:
        case ReadFault::unreadable:
        case ReadFault::too_many_readers:
        case ReadFault::shutting_down: break;
    }
    return fail(options.command, error.text, exit_incomplete);
}

}  // namespace anel::command
