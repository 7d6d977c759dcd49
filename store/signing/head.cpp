#include "store/signing/head.hpp"

#include <algorithm>
#include <cstring>
#include <format>
#include <ranges>

#include "common/base/try.hpp"
#include "common/reading/source.hpp"
#include "common/text/lines.hpp"

namespace anel::signing {
namespace {

/// The limit for a head's size and first sequence number, chosen so that their sum cannot overflow.
constexpr std::uint64_t head_number_max = std::uint64_t{1} << 62U;

std::string head_text(const Head& head) {
    return std::format("{}\n{}\n{}", head.origin.text(), head.size, hash_lines({head.root}));
}

std::string restore_text(const RestoreNote& restore) {
    return std::format("{}{}\n{}\n{}\npinned {}\nrestored {}\nsigned {}\n", restore_note_start, restore.from.text(),
                       restore.to.text(), restore.time, restore.pinned.value, restore.end.value,
                       restore.withdrawn.value);
}

/// Consumes one line. The caller finds any fault by serializing the result.
Origin take_origin(std::string_view& text) {
    Origin origin;
    take_until('/', text);
    origin.ledger = {parse_hash(take_until('/', text)).value_or(0)};
    origin.tree = parse_hash(take_until('/', text)).value_or(0);
    take_until('/', text);
    origin.first = {parse_number(take_until('\n', text)).value_or(0)};
    return origin;
}

}  // namespace

std::string Origin::text() const {
    return std::format("anel/{:016x}/{:016x}/from/{}", ledger.value, tree, first.value);
}

std::optional<Tree> Head::tree_with(std::vector<Hash> frontier) const {
    auto tree = Tree::with_frontier(size, std::move(frontier));
    return tree && tree->root() == root ? tree : std::nullopt;
}

Head sign_root(const Origin& origin, std::uint64_t size, const Hash& root, const SigningKey& key) {
    Head head{.origin = origin, .size = size, .root = root, .note = {}};
    head.note = key.sign(head_text(head));
    return head;
}

Result<Head> open_head(std::string_view note, const PublicKey& key) {
    ANEL_TRY(key.open(note));
    return parse_unchecked_head(note);
}

Result<Head> parse_unchecked_head(std::string_view note) {
    const auto text = note_text(note).value_or("");
    auto rest = text;
    Head head;
    head.note = note;
    head.origin = take_origin(rest);
    head.size = parse_number(take_until('\n', rest)).value_or(0);
    if (const auto roots = take_hash_lines(rest); roots && !roots->empty()) head.root = roots->front();
    const auto fits = [](std::uint64_t number) { return number > 0 && number <= head_number_max; };
    // Serialize the head and compare, to catch anything that the parser skipped or could not read.
    if (head_text(head) != text || !fits(head.origin.first.value) || !fits(head.size)) {
        return failure(ErrorCode::malformed, "it is not a signed head written by anel sign");
    }
    return head;
}

std::string RestoreNote::summary() const {
    auto text = withdrawn > end ? sequences_text(end.next(), withdrawn)
                                : std::format("any messages that were signed after sequence {}", end.value);
    text += ", restored on " + time.substr(0, time.find('T'));
    if (pinned < end) text += "; signed anew, because no head ended there: " + sequences_text(pinned.next(), end);
    return text;
}

RestoreNote sign_restore(RestoreNote restore, const SigningKey& key) {
    restore.note = key.sign(restore_text(restore));
    return restore;
}

Result<RestoreNote> open_restore(std::string_view note, const PublicKey* key) {
    if (key != nullptr) ANEL_TRY(key->open(note));
    const auto text = note_text(note).value_or("");
    auto rest = text;
    take_until('\n', rest);
    RestoreNote restore;
    restore.note = note;
    restore.from = take_origin(rest);
    restore.to = take_origin(rest);
    restore.time = take_until('\n', rest);
    for (auto* sequence : {&restore.pinned, &restore.end, &restore.withdrawn}) {
        take_until(' ', rest);
        sequence->value = std::min(parse_number(take_until('\n', rest)).value_or(0), head_number_max);
    }
    if (restore_text(restore) == text && restore.time.find_first_not_of("0123456789-T:.Z") == text.npos) return restore;
    return failure(ErrorCode::malformed, "it is not a restore note written by anel sign");
}

// Each note is used once, so even notes that form a circle lead to an end.
Lineage::Lineage(std::vector<RestoreNote> notes, const Origin& member) : newest_{member} {
    const auto take = [&](const Origin& origin, Origin RestoreNote::* side) {
        const auto found = std::ranges::find(notes, origin, side);
        if (found == notes.end()) return false;
        restores_.insert(side == &RestoreNote::from ? restores_.end() : restores_.begin(), *found);
        notes.erase(found);
        return true;
    };
    while (take(newest_, &RestoreNote::from)) newest_ = restores_.back().to;
    for (Origin oldest = member; take(oldest, &RestoreNote::to);) oldest = restores_.front().from;
}

std::optional<Sequence> Lineage::shared_with(const Origin& origin) const {
    Sequence shared{INT64_MAX};
    if (origin == newest_) return shared;
    for (const auto& restore : restores_ | std::views::reverse) {
        shared = std::min(shared, restore.end);
        if (restore.from == origin) return origin.first == newest_.first ? shared : Sequence{};
    }
    return std::nullopt;
}

std::string hash_lines(const std::vector<Hash>& hashes) {
    std::string lines;
    for (const auto& hash : hashes)
        lines += to_base64({reinterpret_cast<const char*>(hash.data()), hash.size()}) + '\n';
    return lines;
}

std::optional<std::vector<Hash>> take_hash_lines(std::string_view& text) {
    std::vector<Hash> hashes;
    for (auto line = take_until('\n', text); !line.empty(); line = take_until('\n', text)) {
        const auto bytes = from_base64(line);
        if (!bytes || bytes->size() != sizeof(Hash)) return std::nullopt;
        std::memcpy(hashes.emplace_back().data(), bytes->data(), sizeof(Hash));
    }
    return hashes;
}

}  // namespace anel::signing
