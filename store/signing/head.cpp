#include "store/signing/head.hpp"

#include <cstring>
#include <format>

#include "common/base/try.hpp"
#include "common/text/lines.hpp"

namespace anel::signing {
namespace {

/// The limit for a head's size and first sequence number, chosen so that their sum cannot overflow.
constexpr std::uint64_t head_number_max = std::uint64_t{1} << 62U;

std::string head_text(const Head& head) {
    return std::format("{}\n{}\n{}", head.origin.text(), head.size, hash_lines({head.root}));
}

}  // namespace

std::string Origin::text() const {
    return std::format("anel/{:016x}/{:016x}/from/{}", ledger.value, tree, first.value);
}

std::optional<Tree> Head::tree_with(std::vector<Hash> frontier) const {
    auto tree = Tree::with_frontier(size, std::move(frontier));
    return tree && tree->root() == root ? tree : std::nullopt;
}

Head sign_head(const Origin& origin, const Tree& tree, const SigningKey& key) {
    Head head{.origin = origin, .size = tree.size(), .root = tree.root(), .note = {}};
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
    take_until('/', rest);
    head.origin.ledger = {parse_hash(take_until('/', rest)).value_or(0)};
    head.origin.tree = parse_hash(take_until('/', rest)).value_or(0);
    take_until('/', rest);
    head.origin.first = {parse_number(take_until('\n', rest)).value_or(0)};
    head.size = parse_number(take_until('\n', rest)).value_or(0);
    if (const auto roots = take_hash_lines(rest); roots && !roots->empty()) head.root = roots->front();
    const auto fits = [](std::uint64_t number) { return number > 0 && number <= head_number_max; };
    // Serialize the head and compare, to catch anything that the parser skipped or could not read.
    if (head_text(head) != text || !fits(head.origin.first.value) || !fits(head.size)) {
        return failure(ErrorCode::malformed, "it is not a signed head written by anel sign");
    }
    return head;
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
