// A set of sequence numbers, stored as ranges.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "anel/ids.hpp"

namespace anel {

class SequenceSet {
public:
    [[nodiscard]] static SequenceSet all() {
        SequenceSet set;
        set.add({1}, {INT64_MAX});
        return set;
    }
    void add(Sequence first, Sequence last);
    void add(Sequence one) { add(one, one); }
    void add(const SequenceSet& other);

    [[nodiscard]] bool empty() const { return ranges_.empty(); }
    [[nodiscard]] std::uint64_t count() const;
    /// From the first to the last of each range. The ranges neither overlap nor touch.
    [[nodiscard]] const std::map<Sequence, Sequence>& ranges() const { return ranges_; }
    /// Returns the lowest member that is at least `from`.
    [[nodiscard]] std::optional<Sequence> first_from(Sequence from) const;
    [[nodiscard]] bool contains(Sequence one) const { return first_from(one) == one; }

    [[nodiscard]] SequenceSet without(const SequenceSet& other) const;
    /// Like without(), this takes time for each range of this set, and hardly any for a large `other`.
    [[nodiscard]] SequenceSet also_in(const SequenceSet& other) const { return without(without(other)); }
    [[nodiscard]] SequenceSet within(Sequence first, Sequence last) const;
    /// For example, "sequences 5, 7 to 9". It names at most ten ranges.
    [[nodiscard]] std::string text() const;
    /// For example, "5,7..9".
    [[nodiscard]] std::string list() const;
    /// Reverses list(). Returns nullopt unless each part is N or N..M, where 1 <= N <= M.
    [[nodiscard]] static std::optional<SequenceSet> parse(std::string_view list);

    friend bool operator==(const SequenceSet&, const SequenceSet&) = default;

private:
    std::map<Sequence, Sequence> ranges_;
};

}  // namespace anel
