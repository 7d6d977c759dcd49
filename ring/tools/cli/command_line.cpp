#include "ring/tools/cli/command_line.hpp"

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <charconv>

#include "common/lines.hpp"
#include "ring/core/version.hpp"
#include "ring/node/settings/help_text.hpp"
#include "ring/tools/cli/commands.hpp"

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

/// Newer releases of CLI11 would read 1,5 as 15.
std::string check_fraction(const std::string& text) {
    double value = 0;
    const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
    if (error == std::errc{} && end == text.data() + text.size() && std::isfinite(value)) return {};
    return fmt::format("'{}' is not a number such as 2 or 0.5", text);
}

// CLI11 has a meaning of its own for many values, such as "[1,2]", "++", "%%" and the empty one, and which they are depends
// on its release. But any of them may be a message. So each value is given to it with a mark in front.
constexpr char value_mark = '\x1f';
std::string unmarked(const std::string& value) { return value.starts_with(value_mark) ? value.substr(1) : value; }

/// The arguments of a command, with its values marked. An error names an argument that is neither an option nor a value.
Result<std::vector<std::string>> with_marks(const Command& command, std::span<const std::string> arguments) {
    std::vector<std::string> marked;
    bool is_value = false;
    bool all_are_values = false;
    for (const auto& argument : arguments) {
        const bool is_dashed =
            argument.size() > 1 && argument[0] == '-' && std::isdigit(static_cast<unsigned char>(argument[1])) == 0;
        if (std::exchange(is_value, false) || all_are_values || !is_dashed) {
            marked.push_back(value_mark + argument);
            continue;
        }
        all_are_values = argument == "--";
        if (all_are_values) continue;
        const bool is_long = argument[1] == '-';
        const auto name = argument.substr(0, is_long ? argument.find('=') : 2);  // --id=a, or -n10
        const auto option = std::ranges::find(command.options, name, &Option::name);
        const bool is_known = option != command.options.end();
        const bool takes_value = is_known && !std::holds_alternative<bool*>(option->destination);
        if (name == argument ? !is_known && name != "-h" && name != "--help" : !takes_value) {
            return failure(
                ErrorCode::bad_configuration,
                fmt::format("{} is not an option (put -- before arguments that begin with a dash)", argument));
        }
        marked.push_back(name);
        if (name != argument) marked.push_back(value_mark + argument.substr(name.size() + (is_long ? 1 : 0)));
        else is_value = takes_value;
    }
    return marked;
}

void add_option(CLI::App& app, const Option& option) {
    const auto add_number = [&](auto& value, auto check) {
        return app.add_option(option.name, value, option.help)->transform(CLI::Validator{check, ""});
    };
    const Overloaded add{
        [&](bool* flag) { return app.add_flag(option.name, *flag, option.help); },
        [&]<std::integral Number>(Number* value) { return add_number(*value, make_decimal<Number>); },
        [&]<class Number>(std::optional<Number>* value) { return add_number(*value, make_decimal<Number>); },
        [&](double* value) { return add_number(*value, check_fraction); },
        [&](std::string* value) { return app.add_option(option.name, *value, option.help); },
        [&](std::vector<std::string>* values) {
            const auto take = [values](const std::vector<std::string>& marked) {
                std::ranges::transform(marked, std::back_inserter(*values), unmarked);
            };
            return app.add_option_function<std::vector<std::string>>(option.name, take, option.help);
        },
        [&](const std::function<void(const std::string&)>& take) {
            return app.add_option_function<std::string>(option.name, take, option.help);
        }};
    CLI::Option* added = std::visit(add, option.destination);
    added->required(option.required)->envname(option.variable);
    if (!std::holds_alternative<std::vector<std::string>*>(option.destination)) added->transform(unmarked);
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
    app.set_version_flag("--version", "anel " + version_text());
    app.require_subcommand(1);
    app.formatter_fn(help_text);
    app.footer(
        "Examples:\n  anel up                         a ring of five nodes and five clients on this machine\n"
        "  anel send \"hello, ring\"         push a message and wait until it is durable\n"
        "  anel COMMAND --help             the options of a command, with an example");
    for (const auto& command : commands) {
        auto* subcommand = app.add_subcommand(command.name, command.summary)->footer(command.footer);
        for (const auto& option : command.options) add_option(*subcommand, option);
    }
    std::vector<std::string> arguments{argv + 1, argv + argc};
    const auto command = arguments.empty() ? commands.end() : std::ranges::find(commands, arguments[0], &Command::name);
    const auto refuse = [&](std::string why) {
        const auto name = command == commands.end() ? std::string{"anel"} : "anel " + command->name;
        std::erase(why, value_mark);
        fmt::print(stderr, "{}: {}; see {} --help\n", name, why, name);
        return exit_usage;
    };
    if (command == commands.end() && !arguments.empty() && !arguments[0].starts_with('-'))
        return refuse(arguments[0] + " is not a command");
    if (command != commands.end()) {
        const auto marked = with_marks(*command, std::span{arguments}.subspan(1));
        if (!marked) return refuse(marked.error().message());
        arguments.resize(1);
        arguments.insert(arguments.end(), marked->begin(), marked->end());
    }
    std::ranges::reverse(arguments);  // as CLI11 wants them
    try {
        app.parse(arguments);
    } catch (const CLI::Success& done) {  // --help, --version
        return app.exit(done);
    } catch (const CLI::ParseError& error) {
        return refuse(error.what());
    }
    if (command == commands.end()) return refuse("the first argument must be a command");
    for (const auto& line : unknown_variables(own_variables(), true))
        fmt::print(stderr, "anel {}: {}\n", command->name, line);
    return command->run();
}

}  // namespace anel::command
