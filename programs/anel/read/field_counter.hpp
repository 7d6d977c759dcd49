// `--count-by`: counts the matches for each value of a field.
#pragma once

#include <memory_resource>
#include <string>
#include <unordered_map>

#include "programs/anel/read/count_rows.hpp"
#include "programs/anel/read/saved_position.hpp"
#include "programs/anel/read/sink.hpp"
#include "store/export/message_fields.hpp"

namespace anel::command {

inline constexpr std::size_t counted_values_max = 2'000'000;
inline constexpr std::size_t counted_bytes_max = 256 << 20;  ///< the size of all distinct values

/// A message counts once for each of its distinct values, so a row has what `--where FIELD=VALUE -c` prints. The position
/// moves only once the rows have been printed.
class FieldCounter final : public Sink {
public:
    /// @param position  must outlive this object
    FieldCounter(const std::string& field, RowFormat format, SavedPosition& position)
        : field_{field}, fields_{{&field, 1}}, format_{format}, position_{position} {}

    /// Fails with `unreadable` beyond the limits above.
    ReadResult<void> add(const Match& match) override;
    ReadResult<void> flush(const Cursor& /*examined*/, Flush /*what*/) override { return {}; }
    ReadResult<void> finish(const Cursor& examined, Sequence last) override;

private:
    /// Returns null beyond the limits.
    [[nodiscard]] ValueCount* count_of(std::string_view value);

    std::string field_;
    MessageFields fields_;
    RowFormat format_;
    SavedPosition& position_;
    std::pmr::monotonic_buffer_resource memory_;  ///< of `counts_` and its values
    std::pmr::unordered_map<std::string_view, ValueCount> counts_{&memory_};
    std::size_t value_bytes_ = 0;
    ValueCount without_value_;
    std::string buffer_;
};

}  // namespace anel::command
