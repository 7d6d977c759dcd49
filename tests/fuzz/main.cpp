// fuzz TARGET CORPUS [libFuzzer options]: runs coverage-guided fuzzing on one parser.
//
// libFuzzer provides the main loop (https://llvm.org/docs/LibFuzzer.html). This file selects the target, and seeds the
// corpus folder with valid inputs.
#include <filesystem>
#include <fstream>
#include <iostream>

#include "tests/fuzz/target.hpp"

using namespace anel;

namespace {

fuzz::Target chosen;

std::vector<fuzz::Target> all_targets() {
    auto all = fuzz::message_targets();
    for (auto& target : fuzz::file_targets()) all.push_back(std::move(target));
    for (auto& target : fuzz::conversation_targets()) all.push_back(std::move(target));
    for (auto& target : fuzz::http_targets()) all.push_back(std::move(target));
    all.push_back(fuzz::output_line_target());
    all.push_back(fuzz::search_target());
    all.push_back(fuzz::signing_target());
    return all;
}

}  // namespace

extern "C" int LLVMFuzzerInitialize(int* count, char*** arguments) {
    // libFuzzer ignores an argument that begins with "--", but passes it on to the processes that it starts to merge.
    static std::string flag = *count > 1 ? (*arguments)[1] : "";
    if (!flag.starts_with("--")) flag.insert(0, "--");
    const auto name = flag.substr(2);
    for (auto& target : all_targets()) {
        if (target.name == name) chosen = std::move(target);
    }
    if (chosen.read == nullptr || *count < 3) {
        std::cerr << "usage: fuzz TARGET CORPUS [options of libFuzzer]; the targets:\n";
        for (const auto& target : all_targets()) std::cout << target.name << '\n';
        std::exit(name == "list" ? 0 : 2);
    }
    const std::filesystem::path corpus{(*arguments)[2]};
    if (!std::filesystem::is_regular_file(corpus)) {  // a file is one input, to be tried again
        std::filesystem::create_directories(corpus);
        for (std::size_t number = 0; const auto& input : chosen.begin()) {
            std::ofstream{corpus / ("begin-" + std::to_string(number++)), std::ios::binary} << as_text(input);
        }
    }
    (*arguments)[1] = flag.data();
    return 0;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
    chosen.read({reinterpret_cast<const std::byte*>(data), size});
    return 0;
}
