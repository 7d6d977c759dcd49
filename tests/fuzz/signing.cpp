// Fuzzes keys, signed tree heads and proofs, which an auditor receives from untrusted parties.
#include "store/signing/proof.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

/// The same in each run, so that the inputs of earlier runs still reach the code after the signature's check.
const signing::SigningKey& fuzzed_signer() {
    static const auto key =
        signing::SigningKey::parse("PRIVATE+KEY+zeros+64676a4d+AQAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA").value();
    return key;
}

signing::Proof fuzzed_proof() {
    signing::Tree tree;
    for (const auto* leaf : {"a\n", "b\n"}) tree.add(signing::leaf_hash(leaf));
    return {"b\n", 1, {signing::leaf_hash("a\n")}, signing::sign_head({{1}, 2, {3}}, tree, fuzzed_signer())};
}

void read_signed(BytesView input) {
    static const auto known = fuzzed_proof();
    const auto text = as_text(input);
    static_cast<void>(signing::PublicKey::parse(text));
    static_cast<void>(signing::SigningKey::parse(text));
    static_cast<void>(signing::parse_unchecked_head(text));
    if (const auto proof = signing::open_proof(text, fuzzed_signer().public_key())) {
        require(proof->head.root == known.head.root && proof->head.origin == known.head.origin, "no head is forged");
        require(proof->leaf == (proof->index == 0 ? "a\n" : "b\n"), "no message is forged");
    }
}

std::vector<Bytes> signed_texts() {
    const auto proof = fuzzed_proof();
    return inputs({proof.text(), proof.head.note, fuzzed_signer().secret_text(), fuzzed_signer().public_key().text()});
}

}  // namespace

Target signing_target() { return {"signing", read_signed, signed_texts}; }

}  // namespace anel::fuzz
