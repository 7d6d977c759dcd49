// The layout of --help, for both programs. CLI11 has changed its own between releases, and the man pages are made from
// this text (docs/manual/manual.awk).
#pragma once

#include <fmt/format.h>

#include <CLI/CLI.hpp>

namespace anel {

/// For CLI::App::formatter_fn().
inline std::string help_text(const CLI::App* app, const std::string&, CLI::AppFormatMode) {
    const auto row = [](const std::string& left, const std::string& help) {
        constexpr std::size_t width = 28;
        return left.size() < width ? fmt::format("  {:<{}}{}\n", left, width, help)
                                   : fmt::format("  {}\n  {:<{}}{}\n", left, "", width, help);
    };
    const auto* parent = app->get_parent();
    auto usage =
        fmt::format("Usage: {}{} [OPTIONS]", parent != nullptr ? parent->get_name() + " " : "", app->get_name());
    std::map<std::string, std::string> rows;  // by their heading, whose order is the right one but for "Positionals"
    std::string positionals;
    for (const auto* option : app->get_options()) {
        const bool is_positional = !option->nonpositional();
        const auto name = option->get_name(is_positional, !is_positional);
        const auto line = row(name + CLI::Formatter{}.make_option_opts(option), option->get_description());
        const auto& group = option->get_group();
        (is_positional ? positionals : rows[group == "OPTIONS" ? "Options" : group]) += line;
        const auto shown = option->get_expected_max() > 1 ? name + "..." : name;
        if (is_positional) usage += option->get_required() ? " " + shown : " [" + shown + "]";
    }
    for (const auto* command : app->get_subcommands({}))
        rows["Subcommands"] += row(command->get_name(), command->get_description());
    auto text =
        fmt::format("{}\n{}{}\n", app->get_description(), usage, rows.contains("Subcommands") ? " SUBCOMMAND" : "");
    if (!positionals.empty()) text += "\nPositionals:\n" + positionals;
    for (const auto& [heading, lines] : rows) text += fmt::format("\n{}:\n{}", heading, lines);
    return fmt::format("{}\n{}\n", text, app->get_footer());
}

}  // namespace anel
