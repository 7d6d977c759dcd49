// `anel mirror`: keeps a copy of the output in another folder.
#include <memory>

#include "common/base/print_error.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/mirror/mirror.hpp"

namespace anel::command {
namespace {

constexpr std::chrono::milliseconds mirror_interval{100};
/// Suppress warnings for this many initial updates, because the ring may start shortly after the mirror.
constexpr int quiet_updates_max = 100;

struct MirrorFlags {
    std::string folder;
    std::string target;
};

int run_mirror(const MirrorFlags& flags) {
    catch_signals();
    const auto warn = [](const std::string& text) { print_error("anel mirror: {}\n", text); };
    if (const auto usable = DataFolder::open(flags.folder, Intent::read); !usable)
        return fail("mirror", usable.error());
    print_notice("mirror", flags.folder);
    const auto mirror = Mirror::open(flags.folder, flags.target, warn);
    if (!mirror) return fail("mirror", mirror.error());
    std::string last_error;
    for (int updates = 1;; ++updates) {
        const bool is_last = signalled();  // a final update after the signal copies the last acked messages
        const auto done = (*mirror)->update();
        if (is_last && done.value_or(false)) return exit_success;
        if (is_last)
            return fail("mirror", done ? "stopped before the mirror was up to date" : done.error().text,
                        exit_incomplete);
        if (!done) {
            if (const auto usable = (*mirror)->check_target(); !usable) return fail("mirror", usable.error());
        }
        const bool is_early = !done && done.error().fault == ReadFault::no_ledger && updates <= quiet_updates_max;
        const auto error = done || is_early ? "" : done.error().text;
        if (error != std::exchange(last_error, error) && !error.empty()) warn(error + "; still trying");
        sleep_for(done.value_or(true) ? mirror_interval : mirror_interval / 20);
    }
}

}  // namespace

Command mirror_command() {
    auto flags = std::make_shared<MirrorFlags>();
    Command command{"mirror", "Keep a live copy of the output files in another folder, such as a network share",
                    [flags] { return run_mirror(*flags); }};
    command.add("folder", &flags->folder, "The data folder, which only notes the mirror's place", "FOLDER").required =
        true;
    command.add("target", &flags->target, "Destination folder, created if missing", "TARGET").required = true;
    command.footer =
        "Runs until stopped, and is safe to kill. TARGET gets exact, uncompressed copies of the output files, under\n"
        "the same names; files that retention deletes are deleted there too. A mirror holds only text, so it is not\n"
        "a backup. Text in TARGET from another ledger is moved to TARGET/earlier.N. Messages are checked against\n"
        "their checksums, so the copy of a damaged file ends before the damage until you repair the file.\n"
        "Exit codes: 0 the mirror was up to date when stopped, 1 the mirror was still behind or a file is damaged,\n"
        "2 usage error or unusable TARGET.\n\n"
        "Example:\n"
        "  anel mirror /var/lib/anel /mnt/share/anel";
    return command;
}

}  // namespace anel::command
