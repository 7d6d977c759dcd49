#include "client/command/command_line.hpp"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <set>

#include "client/command/commands.hpp"
#include "common/lines.hpp"
#include "common/result.hpp"

namespace anel::command {
namespace {

/// The allowed values of an option, from the name that CLI11 gives its type: "TEXT:{a,b}".
std::vector<std::string> allowed_values(const std::string& type) {
    std::vector<std::string> values;
    const auto open = type.find('{');
    const auto close = type.find('}', open);
    if (open == std::string::npos || close == std::string::npos) return values;
    for (auto rest = std::string_view{type}.substr(open + 1, close - open - 1); !rest.empty();) {
        values.emplace_back(take_until(',', rest));
    }
    return values;
}

/// The words that can be typed as they are, from the name of a value: "start|end|N" has `start` and `end`.
std::vector<std::string> words_of(const std::string& type) {
    std::vector<std::string> words;
    for (std::string_view rest = type; !rest.empty();) {
        const std::string word{take_until('|', rest)};
        if (!word.empty() && word.find_first_not_of("abcdefghijklmnopqrstuvwxyz") == std::string::npos) {
            words.push_back(word);
        }
    }
    return words;
}

OptionDescription description_of(const CLI::Option& option) {
    static const std::set<std::string> paths{"FILE", "FOLDER", "DIR", "TARGET", "FOLDER|FILE"};
    OptionDescription out;
    for (const auto& name : option.get_snames()) out.flags.push_back("-" + name);
    for (const auto& name : option.get_lnames()) out.flags.push_back("--" + name);
    const auto type = option.get_type_name();
    out.name = type.empty() || type.find('{') != std::string::npos ? option.get_single_name() : type;
    out.description = option.get_description();
    out.takes_value = option.get_items_expected_max() > 0;
    out.takes_path = paths.contains(type);
    out.values = allowed_values(type);
    if (out.values.empty()) out.values = words_of(type);
    return out;
}

CommandDescription description_of(const CLI::App& app, std::string name) {
    CommandDescription command{std::move(name), app.get_description(), {}};
    for (const auto* option : app.get_options({})) command.options.push_back(description_of(*option));
    return command;
}

}  // namespace

const Option& Option::value(const std::string& name) const {
    option_->type_name(name);
    return *this;
}
const Option& Option::show_default() const {
    option_->capture_default_str();
    return *this;
}
const Option& Option::required() const {
    option_->required();
    return *this;
}
const Option& Option::one_of(const std::vector<std::string>& values) const {
    option_->check(CLI::IsMember(values));
    return *this;
}
const Option& Option::excludes(const Option& other) const {
    option_->excludes(other.option_);
    return *this;
}
const Option& Option::needs(const Option& other) const {
    option_->needs(other.option_);
    return *this;
}
const Option& Option::variable(const std::string& name) const {
    option_->envname(name);
    return *this;
}

Option Subcommand::option(const std::string& name, Destination destination, const std::string& description) const {
    using Function = std::function<void(const std::string&)>;
    return Option{std::visit(Overloaded{[&](Function& function) {
                                            return app_->add_option_function<std::string>(name, std::move(function),
                                                                                          description);
                                        },
                                        [&](auto* value) { return app_->add_option(name, *value, description); }},
                             destination)};
}
Option Subcommand::flag(const std::string& name, bool* destination, const std::string& description) const {
    return Option{app_->add_flag(name, *destination, description)};
}
void Subcommand::footer(const std::string& text) const { app_->footer(text); }
void Subcommand::runs(std::function<int()> work) { work_ = std::move(work); }

CommandLine::CommandLine()
    : app_{std::make_unique<CLI::App>(
          "Anel: a durable token ring. Messages pushed to any node are written to one file, exactly once.", "anel")} {
    app_->set_version_flag("--version", std::string{"anel "} + ANEL_VERSION);
    app_->require_subcommand(1);
    app_->footer(
        "Examples:\n  anel up                         a ring of five nodes and five clients on this machine\n"
        "  anel send \"hello, ring\"         push a message, wait until it is durable\n"
        "  anel COMMAND --help             more, with an example each");
}
CommandLine::~CommandLine() = default;

Subcommand& CommandLine::add(const std::string& name, const std::string& description) {
    return *subcommands_.emplace_back(std::make_unique<Subcommand>(app_->add_subcommand(name, description)));
}

int CommandLine::run(int argc, char** argv) {
    try {
        app_->parse(argc, argv);
    } catch (const CLI::Success& done) {  // --help, --version
        return app_->exit(done);
    } catch (const CLI::ParseError& error) {
        const auto chosen = app_->get_subcommands();
        const auto name = chosen.empty() ? std::string{"anel"} : "anel " + chosen.front()->get_name();
        fmt::print(stderr, "{}: {}; see {} --help\n", name, error.what(), name);
        return exit_usage;
    }
    for (const auto& subcommand : subcommands_) {
        if (subcommand->app_->parsed()) return subcommand->work_();
    }
    return exit_usage;
}

std::vector<CommandDescription> CommandLine::describe() const {
    std::vector<CommandDescription> all{description_of(*app_, {})};
    for (const auto& one : subcommands_) all.push_back(description_of(*one->app_, one->app_->get_name()));
    return all;
}

}  // namespace anel::command
