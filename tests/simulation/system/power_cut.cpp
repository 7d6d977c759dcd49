#include "tests/simulation/system/power_cut.hpp"

#include <algorithm>

namespace anel::simulation {
namespace {

/// A size that is not certain is the old one, the new one, or one of those in between that divide it in so many steps.
constexpr std::size_t size_steps = 5;

/// @param state  the states of this file's doubts
std::string surviving_bytes(const SimFile& file, const std::size_t* state) {
    std::string bytes = file.stored;
    for (const auto& [sector, earlier] : file.dirty) {
        const std::size_t chosen = *state++;
        if (chosen == 0) continue;
        const auto begin = sector * SimFile::sector_bytes;
        bytes.resize(std::max(bytes.size(), begin + SimFile::sector_bytes));
        bytes.replace(begin, SimFile::sector_bytes,
                      chosen <= earlier.size() ? earlier[chosen - 1] : file.sector(sector));
    }
    const std::size_t steps = file.stored_size == file.bytes.size() ? 0 : *state;
    bytes.resize((file.stored_size * (size_steps - steps) + file.bytes.size() * steps) / size_steps);
    return bytes;
}

}  // namespace

PowerCut::PowerCut(const SharedFile& folder) {
    Copies copies;
    folder_ = take(folder, copies);
}

SharedFile PowerCut::take(const SharedFile& file, Copies& copies) {
    if (!file) return nullptr;
    auto& copy = copies[file.get()];  // a file may have two names
    if (copy) return copy;
    copy = std::make_shared<SimFile>(*file);
    first_doubt_[copy.get()] = doubts_.size();
    for (const auto& [sector, earlier] : file->dirty)
        doubts_.push_back({Doubt::Kind::sector, copy.get(), earlier.size() + 1});
    if (file->stored_size != file->bytes.size()) doubts_.push_back({Doubt::Kind::size, copy.get(), size_steps});
    doubts_.insert(doubts_.end(), file->changes.size(), {Doubt::Kind::name, copy.get(), 1});
    copy->names.clear();
    for (auto& [name, inner] : copy->stored_names) inner = take(inner, copies);
    for (auto& change : copy->changes) change.file = take(change.file, copies);
    return copy;
}

SharedFile PowerCut::survivor(const SimFile& file, const Outcome& outcome, Copies& made) const {
    auto& after = made[&file];
    if (after) return after;
    after = std::make_shared<SimFile>();
    after->identity = file.identity;
    after->is_folder = file.is_folder;
    const std::size_t* state = outcome.data() + first_doubt_.at(&file);
    after->bytes = surviving_bytes(file, state);
    after->names = file.stored_names;
    for (const auto& change : file.changes) {
        if (*state++ == 1) change.apply(after->names);
    }
    for (auto& [name, inner] : after->names) inner = survivor(*inner, outcome, made);
    return after;
}

SharedFile PowerCut::image(const Outcome& outcome) const {
    Copies made;
    return survivor(*folder_, outcome, made);
}

PowerCut::Outcome PowerCut::newest() const {
    Outcome outcome;
    for (const auto& doubt : doubts_) outcome.push_back(doubt.newest);
    return outcome;
}

PowerCut::Outcome PowerCut::at_random(const Roll& roll) const {
    Outcome outcome;
    const SimFile* file = nullptr;
    std::size_t luck = 0;  // of one file no sector may have reached the disk, and of another one each
    for (const auto& doubt : doubts_) {
        if (std::exchange(file, doubt.file) != doubt.file) luck = roll(3);
        const bool is_alike = doubt.kind == Doubt::Kind::sector && luck < 2;
        outcome.push_back(is_alike ? luck * doubt.newest : roll(doubt.newest + 1));
    }
    return outcome;
}

std::vector<PowerCut::Outcome> PowerCut::telling_outcomes(const Roll& roll, std::size_t samples) const {
    constexpr std::size_t few = 24;
    constexpr std::size_t odd_ones = 6;
    std::vector<Outcome> outcomes{oldest()};
    for (std::size_t at = 0; at < doubts_.size() && outcomes.size() <= few; ++at) {
        for (auto outcome : std::vector{outcomes}) {
            while (outcome[at]++ < doubts_[at].newest) outcomes.push_back(outcome);
        }
    }
    if (outcomes.size() <= few) return outcomes;
    outcomes = {oldest(), newest()};
    for (std::size_t count = 0; count < odd_ones; ++count) {
        auto few_came = oldest();
        auto most_came = newest();
        const auto at = roll(doubts_.size());
        std::swap(few_came[at], most_came[at]);
        outcomes.insert(outcomes.end(), {few_came, most_came});
    }
    for (std::size_t count = 0; count < samples; ++count) outcomes.push_back(at_random(roll));
    return outcomes;
}

}  // namespace anel::simulation
