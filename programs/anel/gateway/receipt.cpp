#include "programs/anel/gateway/receipt.hpp"

#include <format>
#include <utility>

namespace anel::command {
namespace {

/// Fluent Bit 5.1.1 resends its batch if a response exceeds 4,096 bytes. We stay below that size, with room for headers
/// that a proxy may add.
constexpr std::size_t receipt_bytes_max = 3584;

std::string sequence_json(std::uint64_t sequence) { return sequence == 0 ? "null" : std::to_string(sequence); }

}  // namespace

void Receipt::add(Sequence sequence) {
    if (runs_.empty() || runs_.back().at(runs_.back().count) != sequence.value) runs_.push_back({sequence.value});
    ++runs_.back().count;
    ++count_;
}

std::function<std::string()> Receipt::list() const {
    return [runs = runs_, run = std::size_t{0}, index = std::uint64_t{0}, end = "]}\n"]() mutable {
        std::string part;
        while (run < runs.size() && part.size() <= receipt_bytes_max) {
            if (run > 0 || index > 0) part += ',';
            part += sequence_json(runs[run].at(index));
            index = (index + 1) % runs[run].count;
            if (index == 0) ++run;
        }
        if (run == runs.size()) part += std::exchange(end, "");
        return part;
    };
}

HttpResponse Receipt::answer(const Body::Irregular& irregular, bool lists_all) const {
    auto summary = std::format(R"({{"count":{},"first_sequence":{},"last_sequence":{})", count_,
                               sequence_json(runs_.empty() ? 0 : runs_.front().first),
                               sequence_json(runs_.empty() ? 0 : runs_.back().at(runs_.back().count - 1)));
    if (irregular.oversized > 0) summary += std::format(R"(,"oversized":{})", irregular.oversized);
    if (irregular.invalid_utf8 > 0) summary += std::format(R"(,"invalid_utf8":{})", irregular.invalid_utf8);
    auto rest = list();
    HttpResponse answer{200, "application/json", summary + R"(,"sequences":[)" + rest()};
    if (lists_all) answer.rest = std::move(rest);
    else if (answer.body.size() > receipt_bytes_max) answer.body = summary + "}\n";
    return answer;
}

}  // namespace anel::command
