// Shows the problems of `anel up` and its children in the terminal, each of them once.
#pragma once

#include <format>
#include <map>
#include <set>
#include <string>

#include "common/base/print_error.hpp"
#include "programs/anel/up/children.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {

class Notices {
public:
    /// Prints a problem, unless its text up to the first semicolon has been printed before. Counts follow a semicolon.
    /// Once a refused repair has said what to do, other hints to repair are left out, because they know less.
    void show(std::string text) {
        if (const auto hint = text.find("anel repair"); has_advised_ && hint != text.npos)
            text = text.substr(0, text.rfind(": ", hint));
        if (shown_.insert(text.substr(0, text.find(';'))).second) print_error("anel up: {}\n", printable(text));
    }
    /// Prints why the data folder cannot be repaired automatically.
    void show(const Error& error) {
        has_advised_ = has_advised_ || !error.hint.text.empty();
        if (shown_.insert(error.cause).second) fail("up", error);
    }

    /// Shows a line of a child's log if it is from the PULL port, or is a node's warning about a client or about text
    /// that it has set aside.
    void show_logged(const Children::Child& child, const std::string& line) {
        if (child.name == "pull") return print_error("anel up: PULL port: {}\n", line);
        const auto mark = std::format(" W {}: ", child.name);
        const auto at = line.find(mark);
        auto text = at == line.npos ? "" : line.substr(at + mark.size());
        const bool is_refusal = text.starts_with("refused ") && text.find("cluster port") == text.npos;
        // Leave out a leading address. A node may know it or not, and the warning is the same.
        const std::size_t word = is_refusal ? text.find(' ') + 1 : 0;
        if (const auto colon = text.find(": "); colon != text.npos && text.find(' ', word) == colon + 1)
            text.replace(0, colon + 2, is_refusal ? "refused a peer: " : "");
        if (is_refusal || text.find("client") != text.npos || text.find(".anel.discarded") != text.npos)
            show("warning: " + text);
        if (line.starts_with("aneld: ")) fatal_[child.pid] = line.substr(line.find(' ') + 1);
    }

    /// Shows why a child has exited. Its log must have been passed to show_logged().
    void show_end(const Children::Child& child) {
        if (fatal_.contains(child.pid)) return show("a node has stopped: " + fatal_[child.pid]);
        print_error("anel up: {} ended with {}; continuing without it (log: {})\n", child.name, child.ending,
                    child.log.string());
    }

    /// Whether this is a node that has stopped because of output.txt.
    [[nodiscard]] bool failed_on_output(const Children::Child& child) const {
        return fatal_.contains(child.pid) && fatal_.at(child.pid).starts_with("output.txt ");
    }

private:
    std::set<std::string> shown_;
    bool has_advised_ = false;
    std::map<pid_t, std::string> fatal_;  ///< the last words of each node that has failed
};

}  // namespace anel::command
