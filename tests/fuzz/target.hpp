// What can be fuzzed: each reader of bytes that come from outside this process.
#pragma once

#include <cstdio>
#include <cstdlib>
#include <string>
#include <vector>

#include "common/blob.hpp"

namespace anel::fuzz {

struct Target {
    std::string name;
    void (*read)(BytesView input);  ///< ends the process if an answer is wrong; sanitizers do so if memory is misused
    std::vector<Bytes> (*begin)();  ///< right inputs, to begin from
};

std::vector<Target> message_targets();
std::vector<Target> file_targets();
std::vector<Target> conversation_targets();
Target http_target();

inline void require(bool holds, const char* what) {
    if (holds) return;
    std::fprintf(stderr, "wrong: %s\n", what);
    std::abort();
}

}  // namespace anel::fuzz
