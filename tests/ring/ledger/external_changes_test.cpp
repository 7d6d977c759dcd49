// Another program deletes, edits or replaces parts of a ledger. The node must detect this, name the file and the fix,
// and refuse to continue without changing anything.
#include <atomic>
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <functional>
#include <map>

#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"

using namespace anel;
using namespace anel::test;
namespace fs = std::filesystem;

BOOST_AUTO_TEST_SUITE(external_changes)

namespace {

/// Five rounds in five segments; a checkpoint behind round 3, so segments 3 to 6 are not yet trimmed.
void make_ledger(const TestFolder& folder) {
    auto ledger = must_open(options_for(folder));
    auto segment = must_grant(*ledger, 0).segment;
    for (std::uint64_t round = 1; round <= 5; ++round) {
        must_append(*ledger, segment, make_round(round, "a", 600'000));
        must_sync(*ledger, segment, round);
        if (round == 3) {
            must_checkpoint(*ledger, 3);
        }
        segment = *ledger->rotate(segment, {round}, std::nullopt);
    }
}

std::map<std::string, std::string> contents(const TestFolder& folder) {
    std::map<std::string, std::string> all;
    for (const auto& entry : fs::recursive_directory_iterator{folder.path()}) {
        all[entry.path().string()] = entry.is_regular_file() ? content_of(entry.path()) : "";
    }
    return all;
}

/// Opens, and reads as a node does when it starts.
Error refusal(const TestFolder& folder) {
    auto ledger = FileLedger::open(options_for(folder));
    if (!ledger) {
        return ledger.error();
    }
    auto history = (*ledger)->read({0});
    BOOST_REQUIRE_MESSAGE(!history, "nothing was noticed");
    return history.error();
}

struct ExternalChange {
    const char* name;
    std::function<void(const fs::path&)> hands;
    ErrorCode code;
    const char* told;  ///< what is wrong
    const char* hint;  ///< and what to do
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_node_refuses_to_start_on_a_folder_that_another_program_changed) {
    const auto remove = [](const char* part) {
        return [part](const fs::path& folder) { fs::remove_all(folder / part); };
    };
    const auto damaged = ErrorCode::ledger_damaged;
    const std::vector<ExternalChange> deeds{
        {"output.txt removed", remove("output.txt"), ErrorCode::modified_externally, "/output.txt is missing",
         "--adopt"},
        {"output.txt emptied", [](const fs::path& at) { fs::resize_file(at / "output.txt", 0); },
         ErrorCode::modified_externally, "was shortened to 0 bytes", "anel repair /"},
        {"output.txt another file",
         [](const fs::path& at) {
             fs::copy_file(at / "output.txt", at / "other");
             fs::rename(at / "other", at / "output.txt");
         },
         ErrorCode::modified_externally, "was replaced by another file", "anel repair --adopt /"},
        {".anel removed", remove(".anel"), ErrorCode::folder_unusable, "and the folder has no ledger",
         "the new ring will have no keys"},
        {"ledger removed", remove(".anel/ledger"), damaged, ".anel/ledger is missing", "move it back"},
        {"journal removed", remove(".anel/journal"), damaged, ".anel/journal is missing", "move it back"},
        {"checkpoints removed", remove(".anel/checkpoint"), damaged, ".anel/checkpoint is missing", "move it back"},
        {"the checkpoint removed", remove(".anel/checkpoint/3"), damaged, "has no valid checkpoint", "--accept-loss /"},
        {"lowest segment removed", remove(".anel/journal/3"), damaged, ".anel/journal/3 is missing", "move it back"},
        {"a segment removed", remove(".anel/journal/4"), damaged, ".anel/journal/4 is missing", "move it back"},
        {"newest segment removed", remove(".anel/journal/6"), damaged, ".anel/journal/6 is missing", "move it back"},
        {"two newest segments removed",
         [](const fs::path& at) {
             fs::remove(at / ".anel/journal/5");
             fs::remove(at / ".anel/journal/6");
         },
         damaged, ".anel/journal/6 is missing", "move it back"},
        {"a segment shortened", [](const fs::path& at) { fs::resize_file(at / ".anel/journal/4", 9000); }, damaged,
         "(.anel/journal/4, slot 1, byte 8192) cannot be read back", "--accept-loss /"},
    };
    for (const auto& deed : deeds) {
        BOOST_TEST_CONTEXT(deed.name) {
            const TestFolder folder;
            make_ledger(folder);
            deed.hands(folder.path());
            const auto before = contents(folder);
            const auto error = refusal(folder);
            BOOST_TEST((error.code == deed.code));
            BOOST_TEST(error.message().find(deed.told) != std::string::npos, error.message());
            BOOST_TEST(error.message().find(deed.hint) != std::string::npos, error.message());
            BOOST_TEST(error.message().find('\n') == std::string::npos);
            BOOST_TEST((contents(folder) == before));
            const auto verified = verify_ledger(folder.path());
            BOOST_TEST((!verified || verified->difference));
        }
    }
}

BOOST_AUTO_TEST_CASE(the_removal_of_the_first_segment_is_noticed) {
    // Without a checkpoint, an empty journal looks like that of a new ledger.
    for (const char* part : {".anel/journal", ".anel/journal/1"}) {
        const TestFolder folder;
        {
            auto ledger = must_open(options_for(folder));
            must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
        }
        fs::remove_all(folder.path() / part);
        const auto error = refusal(folder);
        BOOST_TEST((error.code == ErrorCode::ledger_damaged));
        BOOST_TEST(error.message().find(std::string{part} + " is missing") != std::string::npos, error.message());
    }
}

BOOST_AUTO_TEST_CASE(external_changes_are_detected_before_the_next_round_is_decided) {
    const std::vector<ExternalChange> deeds{
        {"output.txt removed", [](const fs::path& at) { fs::remove(at / "output.txt"); },
         ErrorCode::modified_externally, "output.txt was removed or replaced while the ring was running",
         "anel repair --adopt /"},
        {"output.txt shortened", [](const fs::path& at) { fs::resize_file(at / "output.txt", 7); },
         ErrorCode::modified_externally, "output.txt was shortened to 7 bytes", "anel repair /"},
        {"segment removed", [](const fs::path& at) { fs::remove(at / ".anel/journal/6"); },
         ErrorCode::modified_externally, ".anel/journal/6 was removed while the ring was running", "move it back"},
        {"segment shortened", [](const fs::path& at) { fs::resize_file(at / ".anel/journal/6", 8200); },
         ErrorCode::modified_externally, ".anel/journal/6 was shortened to 8200 bytes", "--accept-loss /"},
        {"ledger removed", [](const fs::path& at) { fs::remove(at / ".anel/ledger"); }, ErrorCode::modified_externally,
         ".anel/ledger was removed or replaced while the ring was running", "move it back"},
        {"all moved away", [](const fs::path& at) { fs::rename(at / ".anel", at / "elsewhere"); },
         ErrorCode::modified_externally, ".anel/ledger was removed or replaced while the ring was running",
         "move it back"},
        {"all removed", [](const fs::path& at) { fs::remove_all(at / ".anel"); }, ErrorCode::modified_externally,
         ".anel/journal/6 was removed while the ring was running", "move it back"},
    };
    for (const auto& deed : deeds) {
        BOOST_TEST_CONTEXT(deed.name) {
            const TestFolder folder;
            make_ledger(folder);
            auto ledger = must_open(options_for(folder));
            static_cast<void>(ledger->read({0}));
            must_append(*ledger, {6}, make_round(6));
            deed.hands(folder.path());
            const auto refused = ledger->write_record({6}, make_round(7));
            BOOST_REQUIRE(!refused);
            BOOST_TEST((refused.error().code == deed.code));
            BOOST_TEST(refused.error().message().find(deed.told) != std::string::npos, refused.error().message());
            BOOST_TEST(refused.error().message().find(deed.hint) != std::string::npos, refused.error().message());
        }
    }
}

BOOST_AUTO_TEST_CASE(an_edit_of_the_output_is_detected_at_the_next_checkpoint) {
    constexpr std::size_t large = 600'000;
    // In the newest large round, and in the one before it.
    for (const std::uint64_t before_end : {10U, 1'000'000U}) {
        BOOST_TEST_CONTEXT(before_end << " bytes before the end") {
            const TestFolder folder;
            auto options = options_for(folder);
            std::string why;
            options.durable = [&](const std::expected<Round, Error>& durable) {
                if (!durable) why = durable.error().message();
            };
            auto ledger = must_open(options);
            const auto segment = must_grant(*ledger, 0).segment;
            for (std::uint64_t round = 1; round <= 4; ++round) {
                must_append(*ledger, segment, make_round(round, "a", large));
            }
            const auto whole = folder.output();
            // The last round is written again by every checkpoint.
            must_append(*ledger, segment, make_round(5));
            {
                std::fstream file{folder.path() / "output.txt"};
                file.seekp(static_cast<std::streamoff>(whole.size() - before_end));
                file << "!";
            }
            must_checkpoint(*ledger, 5);
            ledger.reset();
            BOOST_TEST(why.find("output.txt was changed while the ring was running") != std::string::npos, why);
            BOOST_TEST(why.find("anel repair /") != std::string::npos, why);
            BOOST_TEST(folder.numbers("checkpoint").empty());
            const RepairOptions mend{.folder = folder.path(), .mode = RepairMode::rewrite, .boot = {}};
            BOOST_TEST(repair(mend)->ranges(FindingKind::differs).size() == 1U);
            BOOST_TEST(folder.output() == whole + text_of(5));
            must_checkpoint(*must_open(options_for(folder)), 5);
            BOOST_TEST(folder.numbers("checkpoint") == std::vector<std::uint64_t>{5});
        }
    }
}

// Regression: a new checksum covers the edit, so that every later start accepts it.
BOOST_AUTO_TEST_CASE(an_edit_just_before_one_checkpoint_is_detected_at_the_next) {
    const TestFolder folder;
    auto ledger = must_open(options_for(folder));
    const auto segment = must_grant(*ledger, 0).segment;
    must_append(*ledger, segment, make_round(1));
    must_checkpoint(*ledger, 1);
    std::fstream{folder.path() / "output.txt"} << "!";
    must_append(*ledger, segment, make_round(2));
    must_checkpoint(*ledger, 2);
    BOOST_REQUIRE(!ledger->check());
    BOOST_TEST(ledger->check().error().message().starts_with("output.txt was changed while the ring was running"));
}

/// Links go to the open folder wherever it is. What is there covers nothing for who starts.
BOOST_AUTO_TEST_CASE(a_running_node_detects_that_its_checkpoint_folder_was_moved) {
    for (const bool replaced : {false, true}) {
        BOOST_TEST_CONTEXT("replaced by another folder: " << replaced) {
            const TestFolder folder;
            make_ledger(folder);
            auto options = options_for(folder);
            std::optional<Error> error;
            options.durable = [&](const std::expected<Round, Error>& durable) {
                if (!durable) error = durable.error();
            };
            auto ledger = must_open(options);
            static_cast<void>(ledger->read({0}));
            must_append(*ledger, {6}, make_round(6));
            const auto journal = folder.numbers("journal");
            fs::rename(folder.path() / ".anel/checkpoint", folder.path() / ".anel/elsewhere");
            if (replaced) fs::create_directory(folder.path() / ".anel/checkpoint");
            must_checkpoint(*ledger, 6);
            BOOST_REQUIRE(error);
            BOOST_TEST((error->code == ErrorCode::modified_externally));
            BOOST_TEST(
                error->message().starts_with(".anel/checkpoint was removed or replaced while the ring was running: "),
                error->message());
            BOOST_TEST(folder.numbers("journal") == journal);
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()
