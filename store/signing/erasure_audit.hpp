// Checks that a signed record names each erased message. Whoever can write to the data folder can erase a line without
// changing any hash, so only this check keeps that from being hidden.
#pragma once

#include <utility>
#include <vector>

#include "store/read/erased_list.hpp"
#include "store/signing/heads_audit.hpp"

namespace anel::signing {

class ErasureAudit {
public:
    /// Call this for each message that is hashed, in order.
    void take(const ParsedMessage& message) {
        if (message.is_erased) return erased_.add(message.sequence);
        if (const auto named = erased_.empty() ? std::nullopt : erasure_in(message); named && named->copy == LedgerId{})
            records_.emplace_back(message.sequence, named->sequences.also_in(erased_));
    }

    /// Call this once the report says which messages are as signed.
    void add_to(HeadsReport& report) const {
        SequenceSet vouched;
        for (const auto& range : report.vouched) vouched.add(range.first, range.last);
        SequenceSet recorded;
        for (const auto& [record, named] : records_) {
            if (!vouched.contains(record) || named.without(recorded).empty()) continue;
            report.erasures.push_back({named.without(recorded), record});
            recorded.add(named);
        }
        report.unrecorded = erased_.without(recorded);
    }

private:
    SequenceSet erased_;
    std::vector<std::pair<Sequence, SequenceSet>> records_;  ///< with the earlier erased messages that each one names
};

}  // namespace anel::signing
