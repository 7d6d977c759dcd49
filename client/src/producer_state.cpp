#include "client/src/producer_state.hpp"

#include <format>

#include "common/text/lines.hpp"

namespace anel::client {
namespace {

constexpr std::uint64_t state_version = 1;
constexpr std::size_t fixed_numbers = 10;

}  // namespace

std::string with_crc(std::string_view text) {
    std::uint32_t crc = ~0U;
    for (const char one : text) {
        crc ^= static_cast<unsigned char>(one);
        for (int bit = 0; bit < 8; ++bit) crc = (crc >> 1U) ^ ((crc & 1U) * 0xedb88320U);
    }
    return std::format("{} {}", text, ~crc);
}

std::string to_text(const ProducerState& state) {
    auto text = std::format("{} {} {} {} {} {:d} {} {} {} {}", state_version, state.count, state.last.value,
                            state.instance.value, state.session_epoch.value, state.is_reset, state.cursor.ledger.value,
                            state.cursor.sequence.value, state.cursor.hash, state.tried.size());
    for (const auto instance : state.tried) text += std::format(" {}", instance.value);
    for (const auto ledger : state.former_ledgers) text += std::format(" {}", ledger.value);
    return with_crc(text);
}

std::expected<ProducerState, ClientError> parse_producer_state(std::string_view text) {
    if (text.empty()) return ProducerState{};
    const std::unexpected damaged{
        ClientError{Code::state_damaged, "the saved state is damaged, or was not written by a Producer"}};
    auto rest = text.substr(0, text.rfind(' '));
    if (with_crc(rest) != text) return damaged;
    std::vector<std::uint64_t> numbers;
    while (!rest.empty()) {
        const auto number = parse_number(take_until(' ', rest));
        if (!number) return damaged;
        numbers.push_back(*number);
        if (numbers[0] <= state_version) continue;
        return std::unexpected{ClientError{
            Code::state_newer,
            std::format(
                "the state is newer than this library (it has version {}, and this one reads up to {}): upgrade Anel",
                numbers[0], state_version)}};
    }
    if (numbers.size() < fixed_numbers || numbers[9] > numbers.size() - fixed_numbers) return damaged;
    ProducerState state{.count = numbers[1],
                        .last = {numbers[2]},
                        .instance = {numbers[3]},
                        .session_epoch = {numbers[4]},
                        .is_reset = numbers[5] != 0,
                        .cursor = {{numbers[6]}, {numbers[7]}, numbers[8]}};
    for (auto at = fixed_numbers; at < numbers.size(); ++at) {
        if (state.tried.size() < numbers[9]) state.tried.push_back({numbers[at]});
        else state.former_ledgers.insert({numbers[at]});
    }
    return state;
}

}  // namespace anel::client
