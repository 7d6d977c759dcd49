#include "client/command/watch/watch_printer.hpp"

#include <fmt/format.h>

#include <cstdio>
#include <nlohmann/json.hpp>

#include "client/command/print_json.hpp"

namespace anel::command {

bool Printer::print(std::string_view bytes) {
    cutter_.add(bytes, [this](std::string_view line) {
        if (!done_) show(line);
    });
    if (std::fflush(stdout) != 0) done_ = true;  // main() reports it
    return !done_;
}

void Printer::show(std::string_view line) {
    const auto shown = reader_.line(line);
    const auto* message = shown ? std::get_if<ShownMessage>(&*shown) : nullptr;
    // In jsonl, no line says that a round is over. That shows when the next one begins.
    if (reader_.began_round() && in_jsonl_round_) end_round();
    if (done_) return;
    if (!options_.json) fmt::print("{}\n", line);
    if (message != nullptr) show_message(*message);
    else if (shown && std::holds_alternative<RoundEnded>(*shown)) end_round();
}

void Printer::show_message(const ShownMessage& message) {
    in_jsonl_round_ = !message.json_line.empty();
    if (options_.json && !message.json_line.empty()) {
        fmt::print("{}\n", message.json_line);
    } else if (options_.json) {
        const nlohmann::json object{{"container", message.container}, {"message", message.text}};
        print_json_line(object);
    }
    if (++messages_ == options_.count) done_ = true;
}

void Printer::end_round() {
    in_jsonl_round_ = false;
    if (++rounds_ == options_.until_rounds) done_ = true;
}

}  // namespace anel::command
