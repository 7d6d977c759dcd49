#include "programs/shared/cli/console.hpp"

#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cctype>
#include <csignal>
#include <cstdlib>
#include <print>
#include <thread>

#include "common/base/print_error.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel::command {
namespace {

std::atomic<bool> signal_seen = false;  // the handler may run on any thread

void remember(int) { signal_seen = true; }

void set_handler(int flags) {
    struct sigaction action{};
    action.sa_handler = remember;
    action.sa_flags = flags;
    sigemptyset(&action.sa_mask);
    sigaction(SIGINT, &action, nullptr);
    sigaction(SIGTERM, &action, nullptr);
}

}  // namespace

std::string variable(const char* name) {
    const char* value = std::getenv(name);
    return value == nullptr ? "" : value;
}

bool output_is_terminal() { return ::isatty(STDOUT_FILENO) == 1 && variable("TERM") != "dumb"; }

bool output_has_colors() { return output_is_terminal() && variable("NO_COLOR").empty(); }

std::string printable(std::string_view text) {
    std::string line;
    append_printable(line, text);
    return line;
}

void escape_for_terminal(std::string& lines, std::size_t begin) {
    static const bool is_terminal = ::isatty(STDOUT_FILENO) == 1;
    if (!is_terminal) return;
    const auto exact = lines.substr(begin);
    lines.resize(begin);
    for (std::string_view rest = exact; !rest.empty();) lines += printable(take_until('\n', rest)) + '\n';
}

void print_lines(std::string lines) {
    escape_for_terminal(lines);
    std::print("{}", lines);
}

int fail(const char* command, const std::string& text, int exit_code) {
    print_error("anel {}: {}\n", command, printable(text));
    return exit_code;
}

int fail(const char* command, const Error& error, int exit_code) {
    if (!error.hint.has_own_line) return fail(command, error.message(), exit_code);
    fail(command, error.cause, exit_code);
    print_error("what to do: {}\n", printable(error.hint.text));
    return exit_code;
}

int fail(const char* command, const Error& error) {
    const bool usage = error.code == ErrorCode::bad_configuration || error.code == ErrorCode::folder_unusable;
    return fail(command, error, usage ? exit_usage : exit_incomplete);
}

bool signalled() { return signal_seen; }

void catch_signals() { set_handler(0); }

void catch_hangup() {
    if (std::signal(SIGHUP, remember) == SIG_IGN) std::signal(SIGHUP, SIG_IGN);
}

void catch_signals_while_printing() { set_handler(::isatty(STDOUT_FILENO) == 1 ? SA_RESTART : 0); }

void sleep_for(std::chrono::duration<double> time) {
    using std::chrono::steady_clock;
    // Sleep in short intervals, because signals do not interrupt std::this_thread::sleep_for().
    constexpr std::chrono::duration<double> slice = std::chrono::milliseconds{50};
    const auto until = steady_clock::now() + time;
    for (auto left = time; left.count() > 0 && !signalled(); left = until - steady_clock::now()) {
        std::this_thread::sleep_for(std::min(left, slice));
    }
}

}  // namespace anel::command
