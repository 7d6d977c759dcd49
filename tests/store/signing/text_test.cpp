// Keys, signed tree heads and proofs can be parsed back from their text, and any modification is detected.
#include <boost/test/unit_test.hpp>

#include "store/signing/proof.hpp"

BOOST_AUTO_TEST_SUITE(signed_texts)

using namespace anel::signing;

namespace {

SigningKey new_key(std::string_view name = "example.com/orders") { return SigningKey::make(name).value(); }

/// For the second of three messages, in a tree that begins with sequence 41.
Proof some_proof(const SigningKey& key) {
    Tree tree;
    PathFinder finder{tree, 1};
    for (const auto* leaf : {"a\n", "b\n", "c\n"}) {
        tree.add(leaf_hash(leaf));
        finder.add(leaf_hash(leaf));
    }
    return {"b\n", 1, finder.path(), sign_head({{0xabc}, 7, {41}}, tree, key)};
}

/// The text with one byte changed, for each byte; and each of its beginnings.
std::vector<std::string> changes_of(const std::string& text) {
    std::vector<std::string> all;
    for (std::size_t at = 0; at < text.size(); ++at) {
        all.push_back(text.substr(0, at));
        all.emplace_back(text)[at] ^= 1;
    }
    return all;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_mistyped_key_or_the_wrong_half_of_a_key_pair_is_rejected) {
    const auto key = new_key();
    const auto public_text = key.public_key().text();
    BOOST_TEST(SigningKey::parse(key.secret_text() + "\n").value().public_key().text() == public_text);
    BOOST_TEST(PublicKey::parse(public_text + "\r\n").value().text() == public_text);
    BOOST_TEST(new_key().public_key().text() != public_text);
    BOOST_TEST(!SigningKey::parse(public_text));
    BOOST_TEST(!PublicKey::parse(key.secret_text()));
    for (const auto& text : changes_of(public_text)) BOOST_TEST(!PublicKey::parse(text), text);
    for (const auto& text : changes_of(key.secret_text())) BOOST_TEST(!SigningKey::parse(text), text);
    for (const auto* name : {"", "a b", "a+b", "a\n"}) BOOST_TEST(!SigningKey::make(name), name);
}

BOOST_AUTO_TEST_CASE(a_proof_round_trips_but_is_rejected_if_any_byte_changes) {
    const auto key = new_key();
    const auto text = some_proof(key).text();
    const auto proof = open_proof(text, key.public_key()).value();
    BOOST_TEST(proof.sequence().value == 42U);
    BOOST_TEST(proof.leaf == "b\n");
    BOOST_TEST(proof.head.note.starts_with("anel/0000000000000abc/0000000000000007/from/41\n3\n"));
    for (const auto& changed : changes_of(text)) BOOST_TEST(!open_proof(changed, key.public_key()), changed);
    BOOST_TEST(open_proof(text, new_key().public_key()).error().message() == "it is not signed with this key");
}

BOOST_AUTO_TEST_CASE(a_witness_signature_cannot_replace_the_signers_own_signature) {
    const auto key = new_key();
    const auto note = some_proof(key).head.note;
    const auto text = note_text(note).value();
    const auto witnessed = new_key("witness").sign(text);
    BOOST_TEST(open_head(witnessed + note.substr(text.size() + 1), key.public_key()).has_value());
    BOOST_TEST(!open_head(witnessed, key.public_key()));
}

BOOST_AUTO_TEST_CASE(signed_text_that_is_not_a_tree_head_is_rejected) {
    const auto key = new_key();
    const auto root = hash_lines({Hash{}});
    const auto opens = [&](const std::string& text) { return open_head(key.sign(text), key.public_key()).has_value(); };
    const std::string tree = "anel/0000000000000abc/0000000000000007/from/";
    BOOST_TEST(opens(tree + "1\n3\n" + root));
    for (const auto* numbers : {"0\n3\n", "1\n0\n", "1\n03\n", "2\n18446744073709551615\n"}) {
        BOOST_TEST(!opens(tree + numbers + root), numbers);
    }
    BOOST_TEST(!opens("example.com/log\n3\n" + root));
}

BOOST_AUTO_TEST_SUITE_END()
