// `anel completion`: prints a completion script for a shell. It is generated from the definition of the command line,
// so it is always up to date.
#include <format>
#include <memory>
#include <print>

#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/commands.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

bool is_positional(const Option& option) { return !option.name.starts_with('-'); }
bool is_flag(const Option& option) { return std::holds_alternative<bool*>(option.destination); }

/// The completions for an option's value.
struct Offer {
    std::vector<std::string> words;
    bool paths = false;
};

/// Derives the completions from the option's placeholder in --help. For example, "start|end|N" completes to `start` and
/// `end`, and "FILE" completes to paths.
Offer offer_for(const Option& option) {
    Offer offer{option.one_of};
    if (option.name == "command") {  // the argument of anel help
        for (const auto& command : all_commands()) offer.words.push_back(command.name);
    }
    for (std::string_view rest = option.value_name; !rest.empty();) {
        const auto word = take_until('|', rest);
        if (word == "FILE" || word == "FOLDER" || word == "DIR" || word == "TARGET") offer.paths = true;
        if (word.find_first_not_of("abcdefghijklmnopqrstuvwxyz") == word.npos) offer.words.emplace_back(word);
    }
    return offer;
}

/// The bash command that completes the value of an option.
std::string bash_action(const Option& option) {
    const auto offer = offer_for(option);
    if (!offer.words.empty()) return std::format("_anel_words \"{}\"", join(offer.words, " "));
    return offer.paths ? "_anel_paths" : ":";
}

/// Escapes text for a single-quoted argument to zsh's _arguments.
std::string zsh_quoted(const std::string& text) {
    std::string quoted;
    for (const char letter : text) {
        if (letter == '\'') quoted += "'\\''";
        else if (letter == '[' || letter == ']' || letter == ':' || letter == '\\')
            quoted += std::format("\\{}", letter);
        else quoted += letter;
    }
    return quoted;
}

/// Builds the zsh `_arguments` specs for these options and the standard help flags.
std::string zsh_arguments(const std::vector<Option>& options) {
    std::string text = "'-h[Print help]' '--help[Print help]'";
    for (const auto& option : options) {
        const auto offer = offer_for(option);
        std::string action = offer.paths ? "_files" : "";
        if (!offer.words.empty()) action = std::format("({})", join(offer.words, " "));
        const auto head = is_positional(option) ? "*" : std::format("{}[{}]", option.name, zsh_quoted(option.help));
        const auto& value_name = option.value_name.empty() ? option.name : option.value_name;
        const auto value = is_flag(option) ? "" : std::format(":{}:{}", zsh_quoted(value_name), action);
        text += std::format(" \\\n      '{}{}'", head, value);
    }
    return text;
}

/// Generates the bash script, which users load with `source <(anel completion bash)`.
std::string bash_completion(const std::vector<Command>& commands) {
    std::vector<std::string> names;
    std::string values;  // shell `case` branches for option values
    std::string words;   // shell `case` branches for all other arguments
    for (const auto& command : commands) {
        names.push_back(command.name);
        std::string flags = "-h --help";
        std::string positional = ":";
        for (const auto& option : command.options) {
            const auto action = bash_action(option);
            if (is_positional(option)) {
                if (action != ":") positional = action;
                continue;
            }
            flags += " " + option.name;
            if (is_flag(option)) continue;
            values += std::format("    \"{} {}\") {}; return ;;\n", command.name, option.name, action);
        }
        words += std::format("    {}) if [[ $word == -* ]]; then _anel_words \"{}\"; else {}; fi ;;\n", command.name,
                             flags, positional);
    }
    return std::format(R"(# Completion of anel for bash, as `anel completion bash` prints it.
_anel_words() {{ mapfile -t COMPREPLY < <(compgen -W "$1" -- "$word"); }}
_anel_paths() {{
  compopt -o filenames 2>/dev/null
  mapfile -t COMPREPLY < <(compgen -f -- "$word")
}}
_anel() {{
  local word=${{COMP_WORDS[COMP_CWORD]}} before=${{COMP_WORDS[COMP_CWORD-1]}} command='' one
  for one in "${{COMP_WORDS[@]:1:COMP_CWORD-1}}"; do
    case $one in {}) command=$one; break ;; esac
  done
  COMPREPLY=()
  case "$command $before" in
{}  esac
  case $command in
{}    *) _anel_words "{} -h --help --version" ;;
  esac
}}
complete -F _anel anel
)",
                       join(names, " | "), values, words, join(names, " "));
}

/// Generates the zsh script. Users either save it as `_anel` in their $fpath, or run `source <(anel completion zsh)`.
std::string zsh_completion(const std::vector<Command>& commands) {
    std::string summaries;
    std::string cases;
    for (const auto& command : commands) {
        summaries += std::format("      '{}:{}'\n", command.name, zsh_quoted(command.summary));
        cases += std::format("    {}) _arguments -s {} ;;\n", command.name, zsh_arguments(command.options));
    }
    return std::format(R"(#compdef anel
# Completion of anel for zsh, as `anel completion zsh` prints it.
_anel() {{
  local curcontext=$curcontext state line
  _arguments -C {} '--version[Print the version]' \
      '1:command:->command' '*::argument:->argument'
  case $state in
  command)
    local -a commands=(
{}    )
    _describe command commands ;;
  argument)
    case $words[1] in
{}    esac ;;
  esac
}}
if [[ $funcstack[1] == _anel ]]; then _anel "$@"; else compdef _anel anel; fi
)",
                       zsh_arguments({}), summaries, cases);
}

int print_script(const std::string& shell) {
    std::print("{}", shell == "bash" ? bash_completion(all_commands()) : zsh_completion(all_commands()));
    return exit_success;
}

}  // namespace

Command completion_command() {
    auto shell = std::make_shared<std::string>();
    Command command{"completion", "Generate a shell completion script", [shell] { return print_script(*shell); }};
    auto& which = command.add("shell", shell.get(), "The shell to generate it for");
    which.required = true;
    which.one_of = {"bash", "zsh"};
    command.footer =
        "Exit codes: 0 success, 2 usage error.\n\n"
        "Examples:\n"
        "  source <(anel completion bash)                # in ~/.bashrc\n"
        "  anel completion zsh > ~/.zfunc/_anel         # a folder of $fpath, before compinit";
    return command;
}

}  // namespace anel::command
