// Reports why a read failed, and how to continue.
#include <fmt/format.h>

#include "common/cli/console.hpp"
#include "features/reading/commands/read/options.hpp"
#include "features/reading/commands/read_exit_code.hpp"

namespace anel::command {

int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun) {
    auto forget = options.cursor_file ? fmt::format("remove {} and ", options.cursor_file->name()) : "";
    if (!options.reader.empty()) forget += fmt::format("run anel reader remove {} and ", options.reader);
    const bool can_skip = error.resume.value != 0;
    auto text = error.text;
    if (can_skip && !options.reader.empty() && !options.cursor_file) {
        text += fmt::format(". To continue past this point, run the command once with --cursor :{}:",
                            error.resume.value - 1);
    } else if (can_skip) {
        text += fmt::format(". To continue past this point, {}use --sequence {}..", forget, error.resume.value);
    } else if (error.fault == ReadFault::other_ledger || error.fault == ReadFault::other_history) {
        text += fmt::format(". To continue, {}choose a position with --sequence or --since", forget);
    }
    if (error.fault == ReadFault::no_ledger && has_begun) return fail(options.command, text, exit_incomplete);
    return fail(options.command, text, error.fault == ReadFault::malformed ? exit_usage : read_exit_code(error));
}

}  // namespace anel::command
