// Reports why a read failed, and how to continue.

#include <format>

#include "programs/anel/read/options.hpp"
#include "programs/anel/support/read_exit_code.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {

int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun) {
    const auto forget =
        options.cursor_file ? std::format("remove {} and ", shell_word(options.cursor_file->name())) : "";
    // A sequence would move a name back in each run, unless a cursor file overrides it.
    const auto* use = options.reader.empty() || options.cursor_file ? "use" : "run the command once with";
    auto text = error.text;
    if (error.resume.value != 0) {
        text += std::format(". To continue past this point, {}{} --sequence {}..{}", forget, use, error.resume.value,
                            options.has_other_start ? " in place of its start" : "");
    } else if (error.fault == ReadFault::other_ledger || error.fault == ReadFault::other_history) {
        text += std::format(". To continue, {}choose a position with --sequence{}", forget,
                            options.reader.empty() ? " or --since" : "");
    }
    if (error.fault == ReadFault::no_ledger && has_begun) return fail(options.command, text, exit_incomplete);
    return fail(options.command, text, error.fault == ReadFault::malformed ? exit_usage : read_exit_code(error));
}

}  // namespace anel::command
