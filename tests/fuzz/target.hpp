// The fuzz targets, one for each parser of input from outside the process.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/base/blob.hpp"

namespace anel::fuzz {

struct Target {
    std::string name;
    void (*read)(BytesView input);  ///< ends the process if an answer is wrong; sanitizers do so if memory is misused
    std::vector<Bytes> (*begin)();  ///< right inputs, to begin from
};

std::vector<Target> message_targets();
std::vector<Target> file_targets();
std::vector<Target> conversation_targets();
std::vector<Target> http_targets();
Target output_line_target();
Target search_target();
Target signing_target();

inline std::vector<Bytes> inputs(std::initializer_list<std::string_view> texts) {
    std::vector<Bytes> all;
    for (const auto text : texts) all.emplace_back(as_bytes(text).begin(), as_bytes(text).end());
    return all;
}

inline void require(bool holds, const char* what) {
    if (holds) return;
    std::fprintf(stderr, "wrong: %s\n", what);
    std::abort();
}

}  // namespace anel::fuzz
