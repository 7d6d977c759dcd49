// The 200 response to a request whose messages are durable.
#pragma once

#include <vector>

#include "anel/ids.hpp"
#include "common/http/message.hpp"
#include "programs/anel/gateway/body.hpp"

namespace anel::command {

class Receipt {
public:
    /// Records the sequence number of the request's next message. Pass 0 if the number is unknown.
    void add(Sequence sequence);
    [[nodiscard]] std::uint64_t count() const { return count_; }
    /// @param lists_all  list the sequences even if that makes the response long
    [[nodiscard]] HttpResponse answer(const Body::Irregular& irregular, bool lists_all) const;

private:
    /// A run of consecutive sequence numbers. If `first` is 0, the numbers are unknown.
    struct Run {
        std::uint64_t first = 0;
        std::uint64_t count = 0;
        [[nodiscard]] std::uint64_t at(std::uint64_t index) const { return first == 0 ? 0 : first + index; }
    };
    /// Returns a generator for HttpResponse::rest that produces the list of sequence numbers in pieces, followed by the
    /// closing brackets.
    [[nodiscard]] std::function<std::string()> list() const;

    std::vector<Run> runs_;
    std::uint64_t count_ = 0;
};

}  // namespace anel::command
