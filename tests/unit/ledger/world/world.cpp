#include "tests/unit/ledger/world/world.hpp"

#include <fmt/format.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <boost/test/unit_test.hpp>
#include <fstream>
#include <set>
#include <sstream>

#include "tests/unit/wait_until.hpp"
#include "tests/unit/why.hpp"

namespace anel::test {

std::string Folder::output() const { return output_of(path()); }

std::string content_of(const std::filesystem::path& file) {
    std::error_code missing;
    const auto bytes = std::filesystem::file_size(file, missing);
    std::string text(missing ? 0 : bytes, '\0');
    std::ifstream in{file, std::ios::binary};
    text.resize(static_cast<std::size_t>(in.read(text.data(), std::ssize(text)).gcount()));
    return text;
}

std::string output_of(const std::filesystem::path& folder) {
    std::string text;
    const auto add = [&](const std::filesystem::path& file) { text += content_of(file); };
    // During a rotation, output.txt may already have its numbered name as well. Do not count it twice.
    std::set<std::filesystem::path> finished;
    for (const auto& entry : std::filesystem::directory_iterator{folder}) {
        const auto name = entry.path().filename().string();
        if (name.starts_with("output.0") && !std::filesystem::equivalent(entry, folder / "output.txt")) {
            finished.insert(entry.path());
        }
    }
    std::for_each(finished.begin(), finished.end(), add);
    add(folder / "output.txt");
    return text;
}

std::vector<std::uint64_t> Folder::numbers(const char* folder) const {
    std::vector<std::uint64_t> found;
    for (const auto& entry : std::filesystem::directory_iterator{path() / ".anel" / folder}) {
        const auto name = entry.path().filename().string();
        if (!name.starts_with('.')) found.push_back(std::stoull(name));
    }
    std::sort(found.begin(), found.end());
    return found;
}

Armed::Armed(std::string_view text) { BOOST_REQUIRE(fail_points::arm(text).has_value()); }
Armed::~Armed() { static_cast<void>(fail_points::arm("")); }

/// Returns a fixed sequence of pseudo-random letters.
std::string letters(std::size_t count) {
    static const std::string some = [] {
        std::string text(70'000, '\0');
        std::uint32_t number = 1;
        for (char& letter : text) {
            number = number * 1'664'525 + 1'013'904'223;
            letter = static_cast<char>('@' + (number >> 26U));
            if (letter == '\\') letter = '?';  // a backslash would start an escape sequence
        }
        return text;
    }();
    std::string text;
    text.reserve(count);
    while (text.size() < count) text.append(some, 0, count - text.size());
    return text;
}
void overwrite(const std::filesystem::path& file, std::uint64_t offset, std::string_view bytes) {
    std::fstream stream{file};
    stream.seekp(static_cast<std::streamoff>(offset));
    stream.write(bytes.data(), std::ssize(bytes));
}

std::string text_of(std::uint64_t round, std::string_view who, std::size_t filler) {
    return fmt::format("Container {} \nMensagem: {}{}\n{}\n", who, round, letters(filler), std::string(56, '#'));
}
RoundRecord make_round(std::uint64_t round, std::string_view who, std::size_t filler) {
    return {.round = {round},
            .first = {round},
            .count = 1,
            .wall_us = static_cast<WallTime>(1000 + round),
            .text = text_of(round, who, filler),
            .changes = {{.client_id = "c",
                         .session = SessionEntry{.instance = {7},
                                                 .session_epoch = {1},
                                                 .last = {round},
                                                 .sequence = {round},
                                                 .round = {round},
                                                 .wall_us = static_cast<WallTime>(1000 + round),
                                                 .inherited = {round / 2}},
                         .runs = {}}}};
}
Snapshot make_snapshot(std::uint64_t round) {
    return {.round = {round},
            .sequence = {round},
            .wall_us = static_cast<WallTime>(1000 + round),
            .sessions = {{"c", *make_round(round).changes.front().session}}};
}

LedgerOptions options_for(const Folder& folder) {
    LedgerOptions options;
    options.folder = folder.path();
    return options;
}

std::unique_ptr<FileLedger> must_open(const LedgerOptions& options) {
    auto ledger = FileLedger::open(options);
    BOOST_REQUIRE_MESSAGE(ledger.has_value(), why(ledger));
    return std::move(*ledger);
}
Grant must_grant(FileLedger& ledger, std::uint64_t highest_named) {
    auto grant = ledger.grant({highest_named});
    BOOST_REQUIRE_MESSAGE(grant.has_value(), why(grant));
    return *grant;
}
Result<void> append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record) {
    return ledger.write_record(segment, RoundRecord{record})
        .and_then([&] { return ledger.decide(segment, record.round); })
        .and_then([&] { return ledger.write_output(record.round); });
}
void must_append(FileLedger& ledger, SegmentNumber segment, const RoundRecord& record) {
    auto done = append(ledger, segment, record);
    BOOST_REQUIRE_MESSAGE(done.has_value(), why(done));
}
void must_sync(FileLedger& ledger, SegmentNumber segment, std::uint64_t round) {
    ledger.sync(segment, {round}, false);
    testing::wait_until([&] {
        auto words = ledger.segment_state(segment);
        BOOST_REQUIRE_MESSAGE(words.has_value(), why(words));
        return words->durable.value >= round;
    });
}
void must_checkpoint(FileLedger& ledger, std::uint64_t round) {
    ledger.checkpoint(make_snapshot(round));
    ledger.wait_for_checkpoint();
}

int start_process(const std::function<int()>& work) {
    const int pid = ::fork();
    BOOST_REQUIRE(pid >= 0);
    if (pid == 0) {
        ::prctl(PR_SET_PDEATHSIG, SIGKILL);
        ::signal(SIGALRM, SIG_DFL);
        renew_deadline();
        int code = 99;
        try {
            code = work();
        } catch (...) {
            code = 98;
        }
        ::_exit(code);
    }
    return pid;
}
int wait_process(int pid) {
    int status = 0;
    while (::waitpid(pid, &status, 0) < 0 && errno == EINTR) {
    }
    return WIFEXITED(status) ? WEXITSTATUS(status) : -WTERMSIG(status);
}
void renew_deadline() { ::alarm(static_cast<unsigned>(testing::timeout.count())); }
int in_process(const std::function<int()>& work) { return wait_process(start_process(work)); }

BootId boot(char name) {
    BootId id{};
    id.fill(name);
    return id;
}

}  // namespace anel::test
