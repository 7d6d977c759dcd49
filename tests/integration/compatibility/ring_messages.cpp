// Checks that the messages between nodes stay compatible across releases. Without arguments, this program prints one
// message of each kind, for record.py. Given files of such lines, it checks that this build decodes each message and
// encodes it to identical bytes.
#include <fmt/format.h>

#include <fstream>
#include <map>

#include "common/base64.hpp"
#include "tests/unit/transport/random_messages.hpp"

using namespace anel;

namespace {

/// Of each kind the longest one that fits a line, so that few of its lists are empty.
void print_samples() {
    constexpr std::size_t bytes_max = 1500;
    std::map<std::pair<std::string, std::string>, Bytes> samples;
    const auto offer = [&](const char* port, const Bytes& frame) {
        // An array, the version, and the kind as a short str.
        const std::string kind{as_text(frame).substr(3, std::to_integer<std::size_t>(frame.at(2)) & 0x1fU)};
        auto& sample = samples[{port, kind}];
        if (frame.size() > sample.size() && frame.size() <= bytes_max) sample = frame;
    };
    test::RandomMessages random{1};
    for (int count = 0; count < 3000; ++count) {
        offer("control", encode_control(random.control()));
        offer("link", encode_link(random.link()));
    }
    for (const auto& [name, frame] : samples) {
        auto line = fmt::format("{} {} ", name.first, name.second);
        append_base64(line, as_text(frame));
        fmt::print("{}\n", line);
    }
}

bool comes_back(std::string_view port, std::string_view base64) {
    std::string frame;
    if (!append_from_base64(frame, base64)) return false;
    const auto again = port == "control" ? decode_control(as_bytes(frame)).map(encode_control)
                                         : decode_link(Blob::copy(frame)).map(encode_link);
    return again && as_text(*again) == frame;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc == 1) print_samples();
    int wrong = 0;
    for (const auto* path : std::span{argv + 1, argv + argc}) {
        std::ifstream file{path};
        for (std::string port, kind, frame; file >> port >> kind >> frame;) {
            const bool is_same = comes_back(port, frame);
            fmt::print("{} {}: {}\n", port, kind, is_same ? "same" : "CHANGED");
            wrong += is_same ? 0 : 1;
        }
    }
    return wrong == 0 ? 0 : 1;
}
