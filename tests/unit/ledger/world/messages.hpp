// Reads the messages in a data folder, and returns them in a form that is easy to compare.
#pragma once

#include <boost/test/unit_test.hpp>

#include "common/reading/tailer.hpp"
#include "ring/services/reading/folder_source.hpp"

namespace anel::test {

/// Everything that a reader received, up to the end of the ledger or the first error.
struct Given {
    std::string text;
    std::vector<std::uint64_t> sequences;
    Cursor cursor;
    std::optional<ReadError> error;
};

inline Given read_from(MessageSource& source, const Selection& selection = {}) {
    Given given;
    for (Tailer tailer{source, selection}; !tailer.is_done();) {
        const auto rounds = tailer.next({});
        if (!rounds) {
            given.error = rounds.error();
            break;
        }
        for (const auto& round : *rounds) {
            given.text += round.text;
            for (auto one = round.first; one <= round.last(); one = one.next()) given.sequences.push_back(one.value);
        }
        given.cursor = tailer.cursor();
    }
    return given;
}
inline Given read_from(const std::filesystem::path& folder, const Selection& selection = {}) {
    FolderSource source{folder};
    return read_from(source, selection);
}

/// Returns the text of all messages. Any error fails the test.
inline std::string must_read(auto&& from, const Selection& selection = {}) {
    auto given = read_from(from, selection);
    BOOST_REQUIRE_MESSAGE(!given.error, (given.error ? given.error->text : ""));
    return std::move(given.text);
}

}  // namespace anel::test
