// Another program appends to a rotated file. Its text is saved and cut off, and nothing else is.
#include "store/retention/appended_text.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>
#include <set>

#include "ring/ledger/output/discarded_text.hpp"
#include "store/retention/compress.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(appended_text)

namespace {

using Texts = std::multiset<std::string>;

/// A ledger with one round in each file.
struct RotatedFiles {
    explicit RotatedFiles(std::uint64_t files = 1) {
        const Intercept quick{quick_disk};
        node = must_open(options_for(folder));
        auto segment = must_grant(*node, 0).segment;
        for (std::uint64_t round = 1; round <= files + 1; ++round) {
            must_append(*node, segment, make_round(round));
            must_sync(*node, segment, round);
            if (round > files) break;
            segment = node->rotate(segment, {round}, 1).value();
            plain.insert(round);
        }
        must_checkpoint(*node, files + 1);
        known.manifest = open_to_read(known).value().output.manifest();
    }

    [[nodiscard]] std::filesystem::path path(std::uint64_t file = 1) const {
        return folder.path() / rotated_name(file);
    }
    void append(std::string_view text, std::uint64_t file = 1) const {
        std::ofstream{path(file), std::ios::app} << text;
    }
    /// Returns the warnings of this many runs.
    std::vector<std::string> run(int runs = 1) {
        std::vector<std::string> warnings;
        for (; runs > 0; --runs) warnings.append_range(remover.run(known, plain));
        return warnings;
    }
    void run_on_another_node() const { static_cast<void>(AppendedTextRemover{}.run(known, plain)); }
    [[nodiscard]] Texts saved() const {
        Texts texts;
        for (const auto& name : list_discarded_text(open_to_read(known).value().folders).value())
            texts.insert(content_of(folder.path() / discarded_folder / name));
        return texts;
    }
    void check_intact() const {
        BOOST_TEST(content_of(path()) == text_of(1));
        BOOST_TEST(verify_ledger(folder.path()).value().difference.value_or("") == "");
    }

    TestFolder folder;
    std::unique_ptr<FileLedger> node;
    KnownLedger known{folder.path()};
    FileNumbers plain;
    AppendedTextRemover remover;
};

}  // namespace

BOOST_AUTO_TEST_CASE(it_is_saved_and_cut_off_so_that_the_file_can_be_compressed) {
    RotatedFiles files;
    BOOST_TEST(files.run().empty());
    const std::string note(3'000'000, 'x');
    files.append(note);
    const auto warnings = files.run();
    BOOST_REQUIRE(warnings.size() == 1U);
    BOOST_TEST(warnings[0].starts_with("another program appended text to output.000001.txt"));
    BOOST_TEST((files.saved() == Texts{note}));
    files.check_intact();
    Backoff backoff;
    BOOST_TEST(compress_rotated(files.known, backoff).value().archived.size() == 1U);
}

BOOST_AUTO_TEST_CASE(a_line_that_is_appended_again_is_saved_again_without_another_warning) {
    RotatedFiles files;
    files.append("alive\n");
    std::filesystem::last_write_time(files.path(), std::chrono::file_clock::now() - std::chrono::minutes{1});
    files.run_on_another_node();
    files.append("alive\n");
    BOOST_TEST(files.run().empty());
    BOOST_TEST((files.saved() == Texts{"alive\n", "alive\n"}));
    files.check_intact();
}

BOOST_AUTO_TEST_CASE(a_program_that_keeps_appending_gets_one_more_copy_when_it_pauses) {
    RotatedFiles files;
    for (const auto* line : {"a", "b", "c", "d"}) {
        files.append(line);
        files.run();
    }
    BOOST_TEST(files.run().empty());
    BOOST_TEST((files.saved() == Texts{"a", "bcd"}));
    files.check_intact();
}

BOOST_AUTO_TEST_CASE(no_text_is_lost_if_a_node_freezes_while_the_program_and_another_node_go_on) {
    for (int step = 0;; ++step) {
        BOOST_TEST_INFO_SCOPE("frozen at step " << step);
        RotatedFiles files;
        files.append("one\n");
        int left = step;
        {
            const Intercept frozen{before_each([&](const FileCall& call) {
                if (!changes_volume(call) || call.kind == FileCall::truncate || left-- != 0) return;
                files.run_on_another_node();
                files.append("two\n");
            })};
            files.run();
        }
        if (left >= 0) {
            BOOST_TEST(step > 4);
            return;
        }
        files.run(2);
        BOOST_TEST((files.saved() == Texts{"one\ntwo\n"} || files.saved() == Texts{"one\n", "two\n"}));
        files.check_intact();
    }
}

BOOST_AUTO_TEST_CASE(nothing_is_cut_unless_its_copy_is_durable) {
    for (const auto kind : {FileCall::write, FileCall::sync, FileCall::link}) {
        RotatedFiles files;
        files.append("a note");
        {
            const Intercept broken{failing(kind, EIO)};
            BOOST_TEST(files.run(3).size() == 1U);
        }
        BOOST_TEST(content_of(files.path()) == text_of(1) + "a note");
        files.run_on_another_node();
        BOOST_TEST((files.saved() == Texts{"a note"}));
        files.check_intact();
    }
}

BOOST_AUTO_TEST_CASE(a_file_that_an_insertion_has_made_longer_is_left_alone) {
    RotatedFiles files;
    std::ofstream{files.path()} << "a note" << text_of(1);
    const auto warnings = files.run(3);
    BOOST_REQUIRE(warnings.size() == 1U);
    BOOST_TEST(warnings[0].contains("run anel verify"));
    BOOST_TEST(content_of(files.path()) == "a note" + text_of(1));
}

BOOST_AUTO_TEST_CASE(old_files_take_turns) {
    RotatedFiles files{30};
    for (const auto file : files.plain) files.append("a note", file);
    BOOST_TEST(files.run().size() == 16U);
    BOOST_TEST(files.run(2).size() == 14U);
    files.check_intact();
}

BOOST_AUTO_TEST_SUITE_END()
