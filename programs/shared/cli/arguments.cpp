#include "programs/shared/cli/arguments.hpp"

#include <algorithm>
#include <boost/program_options/options_description.hpp>
#include <boost/program_options/parsers.hpp>
#include <cstdlib>
#include <format>
#include <map>

#include "common/base/try.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "programs/shared/cli/quantity.hpp"

namespace anel {
namespace {

namespace po = boost::program_options;

using GivenValues = std::map<std::string, std::vector<std::string>>;  // keyed by option name

bool is_positional(const Option& option) { return !option.name.starts_with('-'); }
bool is_long(const Option& option) { return option.name.starts_with("--"); }
bool is_flag(const Option& option) { return std::holds_alternative<bool*>(option.destination); }
bool is_list(const Option& option) { return std::holds_alternative<std::vector<std::string>*>(option.destination); }
std::unexpected<Error> usage_error(std::string cause) {
    return failure(ErrorCode::bad_configuration, std::move(cause));
}

/// Consumes leading arguments that Boost would refuse: the operand -5, and the values in `--grep -i` and `--id=`.
std::vector<po::option> take_verbatim(std::span<const Option> options, std::vector<std::string>& rest) {
    const auto is_operand = [](const std::string& text) {
        return text[0] != '-' || (text[1] >= '0' && text[1] <= '9');
    };
    std::vector<po::option> taken;
    auto end = rest.begin();
    for (; end != rest.end() && is_operand(*end); ++end) taken.push_back({"", {*end}});
    for (const auto& option : options) {
        if (is_positional(option) || is_flag(option)) continue;
        const bool is_bare =
            option.is_value_optional && rest[0] == option.name && (rest.size() < 2 || rest[1].starts_with('-'));
        const bool is_empty = is_bare || (is_long(option) && rest[0] == option.name + "=");
        if (!is_empty && (rest[0] != option.name || rest.size() < 2)) continue;
        taken.push_back({option.name.substr(is_long(option) ? 2 : 0), {is_empty ? "" : rest[1]}});
        end += is_empty ? 1 : 2;
    }
    rest.erase(rest.begin(), end);
    return taken;
}

std::unexpected<Error> not_an_option(const std::string& typed, std::span<const Option> options,
                                     const OptionHints& hints) {
    const auto word = typed.substr(0, typed.find_first_of("= "));
    for (auto [names, hint] : hints) {
        while (!names.empty()) {
            if (take_until(' ', names) == word)
                return usage_error(std::format("{} is not an option: use {}", word, hint));
        }
    }
    const bool has_positionals = std::ranges::any_of(options, is_positional);
    return usage_error(typed + " is not an option" +
                       (has_positionals ? " (put -- before arguments that begin with a dash)" : ""));
}

/// Assigns each argument to its option. Abbreviations are refused, so that a new option cannot break a script.
Result<GivenValues> split_arguments(std::span<const Option> options, std::span<const std::string> arguments,
                                    const OptionHints& hints) try {
    po::options_description known;
    known.add_options()("help,h", "");
    for (const auto& option : options) {
        if (is_positional(option)) continue;
        const auto name = is_long(option) ? option.name.substr(2) : std::string{',', option.name[1]};
        known.add_options()(name.c_str(), new po::untyped_value{is_flag(option)});  // `known` owns it
    }
    po::command_line_parser parser{std::vector(arguments.begin(), arguments.end())};
    parser.options(known).allow_unregistered();
    parser.style(po::command_line_style::unix_style & ~po::command_line_style::allow_guessing);
    parser.extra_style_parser([&](std::vector<std::string>& rest) { return take_verbatim(options, rest); });
    GivenValues given;
    for (const auto& found : parser.run().options) {
        auto name = found.string_key.starts_with('-') ? found.string_key : "--" + found.string_key;
        const auto& typed = found.original_tokens;
        // Boost 1.74 reads --=x as the operand x, and ---h as the option -h.
        const bool is_misread =
            !typed.empty() && (found.string_key.empty() ? typed != found.value : typed.front().starts_with("---"));
        if (found.unregistered || is_misread)
            return not_an_option(typed.empty() ? name : typed.front(), options, hints);
        if (found.string_key.empty()) {
            const auto next = std::ranges::find_if(options, [&](const Option& option) {
                return is_positional(option) && (is_list(option) || !given.contains(option.name));
            });
            if (next == options.end()) return usage_error("unexpected argument: " + found.value.front());
            name = next->name;
        }
        if (found.value.empty()) given[name] = {""};
        else given[name].push_back(found.value.front());
    }
    return given;
} catch (const po::error& error) {
    return usage_error(error.what());
}

Result<void> store_quantity(const std::string& name, const Quantity& quantity, const std::string& text) {
    const bool is_size = quantity.unit == Quantity::Unit::bytes;
    const std::chrono::milliseconds unit{quantity.unit == Quantity::Unit::seconds ? 1000 : 1};
    const auto value = quantity.is_timeout ? parse_timeout(text, quantity.most)
                       : is_size           ? parse_bytes(text)
                                           : parse_milliseconds(text, unit);
    if (!value || *value < quantity.least || *value > quantity.most) {
        const auto text_of = is_size ? bytes_text : milliseconds_text;
        const auto range = quantity.is_timeout
                               ? std::format("from {} upward", text_of(quantity.least))
                               : std::format("from {} to {}", text_of(quantity.least), text_of(quantity.most));
        return invalid_value(name, text,
                             std::format("{} {}{}", is_size ? "a size" : "a duration", range, ambiguity_note(text)));
    }
    std::visit(Overloaded{[&](double* seconds) { *seconds = static_cast<double>(*value) / 1000; },
                          [&](auto* variable) { *variable = *value; }},
               quantity.variable);
    return {};
}

Result<void> store_value(const Option& option, const std::string& text) {
    if (!option.one_of.empty() && std::ranges::count(option.one_of, text) == 0)
        return invalid_value(option.name, text, std::format("one of {}", join(option.one_of, ", ")));
    if (const auto* quantity = std::get_if<Quantity>(&option.destination))
        return store_quantity(option.name, *quantity, text);
    std::string_view expected;  // set if the text is invalid
    const auto integer = [&]<class Number>(Number, auto& destination) {
        if (const auto number = parse_number<Number>(trimmed(text))) destination = *number;
        else expected = std::is_signed_v<Number> ? "a whole number" : "a whole number, 0 or more";
    };
    std::visit(Overloaded{[](bool* flag) { *flag = true; }, [](const Quantity&) {},
                          [&]<std::integral Number>(Number* value) { integer(Number{}, *value); },
                          [&]<class Number>(std::optional<Number>* value) { integer(Number{}, *value); },
                          [&](std::string* value) { *value = text; },
                          [&](std::optional<std::string>* value) { *value = text; },
                          [&](std::vector<std::string>* values) { values->push_back(text); },
                          [&](const std::function<void(const std::string&)>& take) { take(text); }},
               option.destination);
    if (!expected.empty()) return invalid_value(option.name, text, expected);
    return {};
}

Result<void> check_combination(const Option& option, const GivenValues& given) {
    if (!given.contains(option.name))
        return option.required ? usage_error(option.name + " is required") : Result<void>{};
    if (!option.needs.empty() && !given.contains(option.needs))
        return usage_error(option.name + " requires " + option.needs);
    for (const auto& other : option.excludes) {
        if (given.contains(other)) return usage_error(other + " cannot be used with " + option.name);
    }
    return {};
}

std::string default_of(const Option& option) {
    const Overloaded text_of{[](std::string* value) { return *value; }, []<class Number>(Number* value)
                                 requires std::is_arithmetic_v<Number>
                             { return std::format("{}", *value); },
                             [](const auto&) { return std::string{}; }};
    const auto* quantity = std::get_if<Quantity>(&option.destination);
    return quantity != nullptr ? std::visit(text_of, quantity->variable) : std::visit(text_of, option.destination);
}

/// The left column of an option's row.
std::string synopsis_of(const Option& option) {
    auto text = option.name;
    // Omit the value placeholder for aneld's settings, because the next line describes their values.
    if (!option.one_of.empty()) text += std::format(" {{{}}}", join(option.one_of, ","));
    else if (!is_flag(option) && option.heading == "Options")
        text += " " + (option.value_name.empty() ? "VALUE" : option.value_name);
    return is_list(option) ? text + " ..." : text;
}

/// The right column: the help text, followed by the option's default and constraints.
std::string description_of(const Option& option, std::span<const Option> all) {
    auto text = option.help;
    if (option.required) text += " [required]";
    if (option.show_default && !default_of(option).empty()) text += " [default: " + default_of(option) + "]";
    if (!option.variable.empty()) text += " [env: " + option.variable + "]";
    if (!option.needs.empty()) text += " [requires: " + option.needs + "]";
    std::string excluded;
    for (const auto& other : all) {
        if (std::ranges::count(option.excludes, other.name) + std::ranges::count(other.excludes, option.name) > 0)
            excluded += " " + other.name;
    }
    return excluded.empty() ? text : text + " [conflicts with:" + excluded + "]";
}

}  // namespace

Result<Request> parse_arguments(std::span<const Option> options, std::span<const std::string> arguments,
                                const OptionHints& hints) {
    auto given = ANEL_TRY(split_arguments(options, arguments, hints));
    if (given.contains("--help")) return Request::help;
    for (const auto& option : options) {
        const char* variable = option.variable.empty() ? nullptr : std::getenv(option.variable.c_str());
        if (variable != nullptr && *variable != '\0') given.try_emplace(option.name, 1, variable);
        const auto values = given.find(option.name);
        if (values == given.end()) continue;
        if (values->second.size() > 1 && !is_list(option)) return usage_error(option.name + " may be given only once");
        for (const auto& value : values->second) ANEL_TRY(store_value(option, value));
    }
    for (const auto& option : options) ANEL_TRY(check_combination(option, given));
    return Request::run;
}

std::string help_row(const std::string& left, const std::string& help) {
    constexpr std::size_t width = 28;
    return left.size() < width ? std::format("  {:<{}}{}\n", left, width, help)
                               : std::format("  {}\n  {:<{}}{}\n", left, "", width, help);
}

std::string options_help(const std::string& program, std::span<const Option> options, const std::string& operand) {
    auto usage = "Usage: " + program + " [OPTIONS]";
    std::string positionals;
    std::map<std::string, std::string> rows{{"Options", help_row("-h,--help", "Print this help message and exit")}};
    for (const auto& option : options) {
        (is_positional(option) ? positionals : rows[option.heading]) +=
            help_row(synopsis_of(option), description_of(option, options)) +
            (option.values.empty() ? "" : help_row("", "Values: " + option.values));
        const auto shown = is_list(option) ? option.name + "..." : option.name;
        if (is_positional(option)) usage += option.required ? " " + shown : " [" + shown + "]";
    }
    auto text = usage + (operand.empty() ? "" : " " + operand) + "\n";
    if (!positionals.empty()) text += "\nPositionals:\n" + positionals;
    for (const auto& [heading, lines] : rows) text += std::format("\n{}:\n{}", heading, lines);
    return text;
}

}  // namespace anel
