#include "ring/command/command_line.hpp"

#include <fmt/core.h>

#include <CLI/CLI.hpp>

#include "common/lines.hpp"
#include "ring/command/commands.hpp"

namespace anel::command {
namespace {

/// Checks that a whole number is decimal, and removes its leading zeros. CLI11 would read 0027 as 23, and -1 as a huge
/// number.
template <class Number>
std::string make_decimal(std::string& text) {
    const auto number = parse_number<Number>(text);
    if (!number)
        return fmt::format("'{}' is not a decimal number{}", text, std::is_signed_v<Number> ? "" : ", 0 or more");
    text = std::to_string(*number);
    return {};
}

// Where an option takes many values, CLI11 reads the argument "[1,2]" as the two values 1 and 2. But it may be a
// message in JSON. So it is hidden from CLI11 by a NUL in front, which no real argument has.
std::string hide_brackets(const std::string& argument) {
    return argument.starts_with('[') && argument.ends_with(']') ? '\0' + argument : argument;
}
std::string show_brackets(const std::string& value) { return value.starts_with('\0') ? value.substr(1) : value; }

void add_option(CLI::App& app, const Option& option) {
    const auto add_number = [&](auto& value, auto check) {
        return app.add_option(option.name, value, option.help)->transform(CLI::Validator{check, ""});
    };
    const Overloaded add{
        [&](bool* flag) { return app.add_flag(option.name, *flag, option.help); },
        [&]<std::integral Number>(Number* value) { return add_number(*value, make_decimal<Number>); },
        [&]<class Number>(std::optional<Number>* value) { return add_number(*value, make_decimal<Number>); },
        [&]<class Other>(Other* value) { return app.add_option(option.name, *value, option.help); },
        [&](const std::function<void(const std::string&)>& take) {
            return app.add_option_function<std::string>(option.name, take, option.help);
        }};
    CLI::Option* added = std::visit(add, option.destination);
    added->required(option.required)->envname(option.variable)->transform(show_brackets);
    if (option.name.starts_with('-')) added->allow_extra_args(false);  // one value each time, also for a list
    if (!option.value_name.empty()) added->type_name(option.value_name);
    if (option.show_default) added->capture_default_str();
    if (!option.one_of.empty()) added->check(CLI::IsMember(option.one_of));
    for (const auto& other : option.excludes) added->excludes(other);
    if (!option.needs.empty()) added->needs(option.needs);
}

}  // namespace

int run_command_line(const std::vector<Command>& commands, int argc, char** argv) {
    CLI::App app{"Anel: a durable token ring. Messages pushed to any node are written to one file, exactly once.",
                 "anel"};
    app.set_version_flag("--version", std::string{"anel "} + ANEL_VERSION);
    app.require_subcommand(1);
    app.footer(
        "Examples:\n  anel up                         a ring of five nodes and five clients on this machine\n"
        "  anel send \"hello, ring\"         push a message and wait until it is durable\n"
        "  anel COMMAND --help             the options of a command, with an example");
    for (const auto& command : commands) {
        auto* subcommand = app.add_subcommand(command.name, command.summary)->footer(command.footer);
        for (const auto& option : command.options) add_option(*subcommand, option);
    }
    std::vector<std::string> arguments;  // the last one first, as CLI11 wants them
    for (int index = argc - 1; index > 0; --index) arguments.push_back(hide_brackets(argv[index]));
    try {
        app.parse(arguments);
    } catch (const CLI::Success& done) {  // --help, --version
        return app.exit(done);
    } catch (const CLI::ParseError& error) {
        const auto chosen = app.get_subcommands();
        const auto name = chosen.empty() ? std::string{"anel"} : "anel " + chosen.front()->get_name();
        fmt::print(stderr, "{}: {}; see {} --help\n", name, error.what(), name);
        return exit_usage;
    }
    for (const auto& command : commands) {
        if (app.got_subcommand(command.name)) return command.run();
    }
    return exit_usage;
}

}  // namespace anel::command
