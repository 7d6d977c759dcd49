// Tracks what the simulated writers have done, and matches each of the sender's warnings to a file. A warning excuses
// missing or repeated lines only in the file that it names.
#pragma once

#include <format>
#include <map>
#include <ranges>
#include <set>

#include "tests/programs/anel/send/follow/follow_fixture.hpp"

namespace anel::testing {

inline constexpr std::string_view header_line = "time,text";

/// The text written to a log between two rotations. It may exist in several files: the original, copies and an archive.
struct Generation {
    std::string log;
    std::vector<std::string> lines{};
    std::set<std::string> destroyed{};   ///< lines that the sender may be unable to send
    std::set<std::string> unreported{};  ///< destroyed lines that must still either arrive or get a warning
    /// Lines that were written after the rotation. The value identifies the sender process that had the deleted file
    /// open (0 if none). Such a line may be lost without a warning, unless that process is the final one.
    std::map<std::string, int> late_lines{};
    bool may_lose = false;         ///< a warning about a possible loss would be justified
    bool may_repeat = false;       ///< a warning about repeated lines would be justified
    bool may_be_mistaken = false;  ///< a later file reuses its name and is copied or compressed
    bool has_copies = false;       ///< another program copies the log while it is being written
    std::size_t repeat_warnings = 0;
    std::size_t lines_before_copy = 0;     ///< lines that were sent from the original before a copy took over
    std::vector<std::string> cut_lines{};  ///< lines that the sender reported as cut

    /// If the sender could not tell a second copy from a new file, it cannot know that the copy has the missing lines.
    [[nodiscard]] bool allows_loss_warning() const { return may_lose || (has_copies && repeat_warnings > 0); }
};

class WarningChecker {
public:
    std::map<int, Generation> generations;
    std::map<std::string, std::pair<int, int>> written;  ///< maps each line to its generation and serial number
    std::vector<std::string> false_alarms;

    explicit WarningChecker(FollowFixture& fixture) : fixture_{fixture} {
        fixture.before_scan = [this] { note_names(); };
        fixture.on_notice = [this](const std::string& notice, std::string_view message) {
            if (!accept(notice, message)) false_alarms.push_back(notice);
        };
    }
    WarningChecker(const WarningChecker&) = delete;
    WarningChecker& operator=(const WarningChecker&) = delete;

    [[nodiscard]] int add_generation(const std::string& log) {
        return generations.emplace(static_cast<int>(generations.size()) + 1, Generation{log}).first->first;
    }
    [[nodiscard]] std::string add_line(int generation, const std::string& filling) {
        const auto number = static_cast<int>(written.size());
        const auto line = std::format("line {} {}", number, filling);
        written[line] = {generation, number};
        return generations.at(generation).lines.emplace_back(line);
    }
    void destroy(int number, std::string_view text, bool leaves_trace) {
        auto& generation = generations.at(number);
        generation.may_lose = true;
        while (!text.empty()) {
            const std::string line{take_until('\n', text)};
            if (generation.destroyed.insert(line).second && leaves_trace) generation.unreported.insert(line);
        }
    }
    [[nodiscard]] bool has_sent_from(int generation, int lines = 1) const {
        const auto is_sent = [&](const std::string& line) { return line != header_line && has_sent(line); };
        return std::ranges::count_if(generations.at(generation).lines, is_sent) >= lines;
    }

    void created(const std::string& name, int generation) {
        if (const auto emptied = std::ranges::find(files_, name, &File::name); emptied != files_.end())
            emptied->generation = generation;
        else files_.push_back({.generation = generation, .name = name, .created_in_run = current_run()});
    }
    /// Gives the file a second name, and removes that name from any other file.
    void linked(const std::string& name, const std::string& link) {
        for (auto& file : files_) {
            if (file.link == link) file.link.clear();
        }
        file_at(name).link = link;
    }
    void renamed(const std::string& from, const std::string& to) { file_at(from).name = to; }
    /// Treats a truncated file as a new file. The sender may see that file before the test calls created() for it.
    void truncated(const std::string& name) {
        auto& file = file_at(name);
        mark_gone(file);
        created(name, file.generation);
    }
    void removed(const std::string& name) {
        auto& file = file_at(name);
        // The kernel notifies a running sender even of a file that is created and deleted between two scans.
        if (file.known_as.empty() && fixture_.is_running() && file.created_in_run == current_run())
            file.known_as = {name};
        mark_gone(file);
    }

private:
    struct File {
        int generation = 0;
        std::string name;  ///< empty if the file was deleted or truncated
        std::string link{};
        int created_in_run = 0;
        int gone_after_scan = 0;
        std::set<std::string> known_as{};  ///< its names when the sender last saw it
        bool is_reported = false;          ///< the sender has reported it as a possible loss
    };

    [[nodiscard]] int current_run() const { return fixture_.is_running() ? fixture_.starts : 0; }
    [[nodiscard]] bool has_sent(const std::string& line) const { return std::ranges::count(fixture_.ledger, line) > 0; }
    [[nodiscard]] File& file_at(const std::string& name) {
        const auto found = std::ranges::find(files_, name, &File::name);
        BOOST_REQUIRE_MESSAGE(found != files_.end(), "no such file: " << name);
        return *found;
    }
    void mark_gone(File& file) const {
        file.name.clear();
        file.gone_after_scan = scans_;
    }
    void note_names() {
        ++scans_;
        for (auto& file : files_) {
            if (!file.name.empty()) file.known_as = {file.name, file.link};
        }
    }

    /// Attributes a warning to the first file that it names. @return false if the warning is a false alarm
    bool accept(const std::string& notice, std::string_view message) {
        const auto word_after = [&](const std::string& words) {
            const auto at = notice.find(words);
            const auto rest = at == notice.npos ? "" : notice.substr(at + words.size());
            return rest.substr(0, rest.find_first_of(" :"));
        };
        const auto name = word_after(fixture_.path(""));
        const auto line = std::strtoul(word_after(" line ").c_str(), nullptr, 10);
        if (notice.starts_with("possible loss")) return accept_loss(notice, name, line);
        const auto named = files_known_as(name);
        if (const auto skipped = word_after("; skipping "); !skipped.empty() && !named.empty()) {
            auto& before = generations.at(named.front()->generation).lines_before_copy;
            if (before == 0) before = std::stoul(skipped);
        }
        const bool is_cut = notice.find(" is cut") != notice.npos;
        if (!is_cut && !notice.ends_with("may be repeated")) return true;
        if (named.empty()) return false;
        // A deleted file that is still open can share its name with a newer file. The last message tells them apart.
        const auto has_message = [&](const File* file) {
            return std::ranges::any_of(generations.at(file->generation).lines,
                                       [&](const std::string& one) { return one.starts_with(message); });
        };
        auto& generation = generations.at(std::ranges::max(named, {}, has_message)->generation);
        if (!is_cut) ++generation.repeat_warnings;
        else if (line - 1 < generation.lines.size()) generation.cut_lines.push_back(generation.lines[line - 1]);
        // If a deleted file is replaced by a new one, the sender cannot tell whether the new file is an edited copy.
        return notice.find(" replaces ") != notice.npos ? named.size() > 1 : generation.may_repeat;
    }

    /// Returns the files that the sender knows by this name, newest first.
    [[nodiscard]] std::vector<File*> files_known_as(const std::string& name) {
        std::vector<File*> found;
        for (auto& file : files_ | std::views::reverse) {
            if (file.known_as.contains(name)) found.push_back(&file);
        }
        return found;
    }

    /// Several deleted files may have had the same name. The warning is attributed to one of them, preferably one that
    /// was read up to the reported line. It covers only lines that were destroyed before the warning.
    bool accept_loss(const std::string& notice, const std::string& name, std::size_t lines_read) {
        auto named = files_known_as(name);
        std::erase_if(named, [](const File* file) { return !file->name.empty() || file->is_reported; });
        if (named.empty()) return false;
        auto& file = *std::ranges::max(named, {}, [&](const File* one) {
            const auto& generation = generations.at(one->generation);
            const auto is_sent = [&](const std::string& line) { return has_sent(line); };
            const auto sent = static_cast<std::size_t>(std::ranges::count_if(generation.lines, is_sent));
            // An archive takes over without a warning that says how many lines it skips.
            const auto is_sent_plain = [&](const std::string& line) {
                return is_sent(line) && (line == header_line || !fixture_.unpacked.contains(line));
            };
            const auto plain = static_cast<std::size_t>(std::ranges::count_if(generation.lines, is_sent_plain));
            const bool fits = lines_read == 0 ? !has_sent_from(one->generation)
                                              : lines_read == sent || lines_read == plain ||
                                                    lines_read == generation.lines_before_copy;
            return std::tuple{fits, !std::ranges::all_of(generation.unreported, is_sent),
                              generation.allows_loss_warning()};
        });
        // The sender reports a shrunken file a second time if the remaining text has changed too.
        file.is_reported = notice.find(" shrank to ") == notice.npos;
        generations.at(file.generation).unreported.clear();
        excuse_unknown_after(file);
        return generations.at(file.generation).allows_loss_warning();
    }

    /// The sender cannot report two kinds of loss: a file that existed only while the sender was down, and an unread
    /// file whose name was reused by a later file's copy or archive. However, old files are deleted first, so an older
    /// file of that log must be gone too. The warning about the older file excuses every file that was deleted between
    /// the same two scans.
    void excuse_unknown_after(const File& reported) {
        for (const auto& file : files_) {
            auto& generation = generations.at(file.generation);
            if (file.generation <= reported.generation || generation.log != generations.at(reported.generation).log ||
                file.gone_after_scan != reported.gone_after_scan)
                continue;
            const auto was_seen = [&](const File& one) {
                return one.generation == file.generation && !one.known_as.empty();
            };
            if (std::ranges::none_of(files_, was_seen) ||
                (generation.may_be_mistaken && !has_sent_from(file.generation)))
                generation.unreported.clear();
        }
    }

    FollowFixture& fixture_;
    std::vector<File> files_;  ///< every file that has ever existed, oldest first
    int scans_ = 0;
};

}  // namespace anel::testing
