// `anel export`: turns finished pieces of the output into files for other programs.
#include <fmt/format.h>
#include <sys/inotify.h>

#include <algorithm>
#include <chrono>
#include <cstdio>

#include "client/command/commands.hpp"
#include "client/command/export/pieces.hpp"
#include "client/command/print_json.hpp"
#include "common/file_watch.hpp"
#include "common/try.hpp"

namespace anel::command {
namespace {

/// Some file systems do not report changes, so the folder is checked again after this time.
constexpr std::chrono::milliseconds check_interval{2000};

struct ExportFlags {
    std::string folder;
    std::string target;
    std::string format = "jsonl";
    bool follow = false;
    bool json = false;
};

/// Exports all pieces that are finished and were not exported yet.
/// @param matched  the newest piece whose rows are known to be in the target; it is not compared again
Result<void> export_finished(const ExportFlags& flags, const ExportFolder& target, std::uint64_t& matched) {
    const auto pieces = ANEL_TRY(finished_pieces(flags.folder));
    const auto last = std::find_if(pieces.finished.rbegin(), pieces.finished.rend(),
                                   [&](const Piece& piece) { return target.has(piece); });
    if (last != pieces.finished.rend() && std::exchange(matched, last->number) != last->number) {
        ANEL_TRY(target.compare(*last));
    }
    for (const auto& piece : pieces.finished) {
        if (target.has(piece) || (signalled() && flags.follow)) continue;
        if (signalled()) return failure(ErrorCode::io_failed, "stopped before " + piece.path.string());
        const auto rows = ANEL_TRY(target.add(piece));
        matched = std::max(matched, piece.number);
        const auto name = target.name_of(piece);
        if (flags.json) print_json_line({{"file", name}, {"rows", rows}});
        else fmt::print("{}: {} rows\n", name, rows);
        std::fflush(stdout);
    }
    if (pieces.uncertain && !flags.follow) {
        return failure(
            ErrorCode::io_failed,
            fmt::format("{}: perhaps torn by a restart of the machine: start the ring, which writes it again",
                        pieces.uncertain->path.string()));
    }
    return {};
}

int run(const ExportFlags& flags) {
    catch_signals();
    FileWatch arrivals;
    arrivals.add(flags.folder, IN_CREATE | IN_MOVED_TO);
    const auto target = ExportFolder::open(flags.target, flags.format == "csv" ? RowFormat::csv : RowFormat::jsonl);
    if (!target) return fail("export", target.error());
    for (std::uint64_t matched = 0;;) {
        const auto done = export_finished(flags, *target, matched);
        if (!done) return fail("export", done.error());
        if (!flags.follow || signalled()) return exit_success;
        arrivals.wait(check_interval);
    }
}

}  // namespace

Command export_command() {
    auto flags = std::make_shared<ExportFlags>();
    Command command{"export", "Turn finished pieces of the output into JSON lines or CSV",
                    [flags] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder, or a folder with pieces of the output", "FOLDER").required =
        true;
    command.add("target", &flags->target, "Folder for the new files; it is made if it is missing", "TARGET").required =
        true;
    auto& format = command.add("--format", &flags->format, "Format of the new files");
    format.show_default = true;
    format.one_of = {"jsonl", "csv"};
    command.add("--follow", &flags->follow, "Keep exporting pieces as they are finished, until stopped");
    command.add("--json", &flags->json, "Print one JSON object for each exported file");
    command.footer =
        "The finished pieces are the files output.NNNNNN.txt, which a ring makes if it is set to rotate its output.\n"
        "Each becomes one file in TARGET, which gets its name only when it is complete and durable.\n"
        "Existing files are left alone. A file that was removed is exported again as long as its piece exists.\n"
        "Exit code: 0 exported, 1 a piece could not be exported, or stopped early without --follow, 2 usage,\n"
        "or TARGET has rows of another output.\n\n"
        "Example:\n  anel export shared_data /srv/rows --format csv --follow";
    return command;
}

}  // namespace anel::command
