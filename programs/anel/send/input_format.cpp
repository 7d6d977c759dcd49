#include "programs/anel/send/input_format.hpp"

#include <algorithm>
#include <array>
#include <cstdio>
#include <format>

#include "common/text/escape.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

using namespace std::string_view_literals;
using enum InputFormat::Kind;

struct Magic {
    std::string_view bytes;
    InputFormat format;
    std::size_t offset = 0;
};

constexpr std::array magic_numbers{
    Magic{"\x1f\x8b", {gzip, "gzip"}},
    Magic{"\x28\xb5\x2f\xfd", {zstd, "zstd"}},
    Magic{"\xfd\x37zXZ\0"sv, {other_compression, "xz"}},
    Magic{"BZh91AY&SY", {other_compression, "bzip2"}},
    Magic{"\x04\x22\x4d\x18", {other_compression, "lz4"}},
    Magic{"LZIP\x01", {other_compression, "lzip"}},
    Magic{"PK\x03\x04", {other_compression, "zip"}},
    Magic{"7z\xbc\xaf\x27\x1c", {other_archive, "7z"}},
    Magic{"Rar!\x1a\x07", {other_archive, "rar"}},
    Magic{"\x5d\0\0"sv, {other_archive, "lzma"}},
    Magic{"\x1f\x9d", {other_archive, "compress (.Z)"}},
    Magic{"\0ustar"sv, {other_archive, "tar"}, 256},
    Magic{"\xff\xfe\0\0"sv, {utf32, "UTF-32"}},
    Magic{"\0\0\xfe\xff"sv, {utf32, "UTF-32"}},
    Magic{"\xff\xfe", {utf16, "UTF-16"}},
    Magic{"\xfe\xff", {utf16, "UTF-16"}},
};

}  // namespace

std::optional<InputFormat> format_of(std::string_view beginning) {
    std::string bytes{beginning.substr(0, magic_bytes_max)};
    if (bytes.starts_with("BZh") && bytes.size() > 3) bytes[3] = '9';  // ignore the compression level
    // Any of sixteen numbers begins a skippable frame, which pzstd writes first.
    if (bytes.find("\x2a\x4d\x18") == 1 && (bytes[0] & 0xf0) == 0x50) return InputFormat{zstd, "zstd"};
    const auto* found = std::ranges::find_if(magic_numbers, [&](const Magic& magic) {
        return bytes.size() > magic.offset && std::string_view{bytes}.substr(magic.offset).starts_with(magic.bytes);
    });
    return found == magic_numbers.end() ? std::nullopt : std::optional{found->format};
}

Result<void> check_is_text(std::string_view beginning, std::string_view name) {
    const auto format = format_of(beginning);
    if (!format) return {};
    if (format->kind == utf16 || format->kind == utf32) {
        return failure(ErrorCode::unsupported, std::format("{} is encoded in {}", name, format->name),
                       std::format("convert it with iconv -f {} -t UTF-8", format->name));
    }
    return failure(ErrorCode::unsupported, std::format("{} is packed with {}", name, format->name),
                   "unpack it, and send the text");
}

void warn_unless_utf8(std::string_view lines, std::string_view name) {
    static bool has_warned = false;
    if (has_warned || is_utf8(lines)) return;
    has_warned = true;
    print_send_notice(
        std::format("{} has lines that are not UTF-8. They are stored as they are, but a search will not find their "
                    "accented letters. Convert such input first, for example with iconv -f WINDOWS-1252 -t UTF-8",
                    name));
}

void print_send_notice(const std::string& text) {
    std::fputs(std::format("anel send: {}\n", printable(text)).c_str(), stderr);
}

}  // namespace anel::command
