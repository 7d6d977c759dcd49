// Parsing key files. Files from other tools are accepted, and errors are reported with their line number.
#include <boost/test/data/test_case.hpp>
#include <boost/test/unit_test.hpp>

#include "common/protocol/certificate.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;
namespace data = boost::unit_test::data;

BOOST_AUTO_TEST_SUITE(certificates)

namespace {

const std::string public_key = "Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID";
const std::string secret_key = "D:)Q[IlAW!ahhC2ac:9*A}h:p?([4%wOTJ%JR%cs";

std::string error_of(const std::string& text) {
    const auto read = parse_certificate(text);
    return read ? "none" : read.error().message();
}

std::string with(const std::string& metadata) {
    return "metadata\n" + metadata + "\ncurve\n    public-key = \"" + public_key + "\"\n";
}

ClientRights rights(const std::string& metadata) {
    const auto certificate = parse_certificate(with(metadata));
    BOOST_REQUIRE(certificate);
    const auto read = rights_of(*certificate, "alice");
    BOOST_REQUIRE_MESSAGE(read, error_text(read));
    return *read;
}

}  // namespace

// The file has what zmq.auth.create_certificates("...", "alice", {"ids": "alice, tea*"}) of pyzmq 24 wrote.
BOOST_AUTO_TEST_CASE(a_key_file_from_pyzmq_can_be_read) {
    const auto read = parse_certificate(
        "#   ****  Generated on 2026-12-20 18:20:00.000000 by pyzmq  ****\n"
        "#   ZeroMQ CURVE **Secret** Certificate\n"
        "#   DO NOT PROVIDE THIS FILE TO OTHER USERS nor change its permissions.\n"
        "\n"
        "metadata\n"
        "    ids = alice, tea*\n"
        "curve\n"
        "    public-key = \"" +
        public_key +
        "\"\n"
        "    secret-key = \"" +
        secret_key + "\"\n");
    BOOST_REQUIRE_MESSAGE(read, error_text(read));
    BOOST_TEST((*read == Certificate{public_key, secret_key, {{"ids", "alice, tea*"}}}));
}

BOOST_AUTO_TEST_CASE(a_key_file_round_trips) {
    for (const auto& secret : {std::string{}, secret_key}) {
        const Certificate written{public_key, secret, {{"ids", "a, b/*"}, {"server", public_key}}};
        const auto read = parse_certificate(text_of(written));
        BOOST_REQUIRE_MESSAGE(read, error_text(read));
        BOOST_TEST((*read == written));
    }
}

BOOST_AUTO_TEST_CASE(errors_are_reported_with_their_line_number) {
    BOOST_TEST(error_of("") == "it has no public-key");
    BOOST_TEST(error_of("curve\n  public-key = \"short\"\n") ==
               "line 2: public-key must be a Z85 key of 40 characters");
    BOOST_TEST(error_of("curve\n  public-key = \"" + public_key + "\n") == "line 2: expected NAME = \"VALUE\"");
    BOOST_TEST(error_of(with("    server")) == "line 2: expected NAME = \"VALUE\"");
    for (const auto* line : {"rights = read", "rights: read", "-----BEGIN PRIVATE KEY-----"})
        BOOST_TEST(error_of(with(line)) ==
                   "line 2: expected the section name metadata or curve; NAME = \"VALUE\" lines must be indented");
    BOOST_TEST(error_of(with("    a = 1\n    a = 2")) == "line 3: a appears twice");
    BOOST_TEST(error_of("curve\n  private-key = \"" + secret_key + "\"\n") ==
               "line 2: a field must be under metadata, or be public-key or secret-key under curve");
}

BOOST_AUTO_TEST_CASE(a_clients_id_defaults_to_the_name_of_its_key) {
    const auto usual = rights("");
    BOOST_TEST((usual.push && usual.read));
    BOOST_TEST((usual.may_use("alice") && usual.may_use("alice/1")));
    BOOST_TEST((!usual.may_use("alice2") && !usual.may_use("bob") && !usual.may_use("")));

    const auto reader = rights("    ids = \"tea, line-*\"\n    rights = \"read\"");
    BOOST_TEST((!reader.push && reader.read));
    BOOST_TEST((reader.may_use("tea") && reader.may_use("line-7")));
    BOOST_TEST((!reader.may_use("alice") && !reader.may_use("tea/1")));
}

BOOST_DATA_TEST_CASE(invalid_permissions_are_rejected,
                     data::make({"    ids = \"\"", "    ids = \"a,,b\"", "    ids = \"*a\"", "    rights = \"\"",
                                 "    rights = \"write\"", "    rights = \"push read\"", "    rate = 0",
                                 "    rate = -1", "    rate = 1M", "    rate = \"\"",
                                 "    rate = 99999999999999999999"})) {
    BOOST_TEST(!rights_of(*parse_certificate(with(sample)), "alice"));
}

BOOST_AUTO_TEST_CASE(a_key_cannot_be_given_client_ids_that_could_fill_the_session_table) {
    for (const std::string ids : {"*", "web-*", "alice/*, web*", "alice/*, web/*"}) {
        BOOST_TEST(!rights_of(*parse_certificate(with("    ids = " + ids)), "alice"), ids);
    }
    BOOST_TEST(rights("    ids = web, alice/db/*, alice/web-*").may_use("alice/web-7"));
}

BOOST_AUTO_TEST_CASE(a_client_name_must_be_a_valid_file_name) {
    for (const auto* name : {"alice", "line-7", "a.b_c", "7"}) BOOST_TEST(is_client_name(name), name);
    for (const auto* name : {"", ".", "../a", "a/b", "-a", "a b", "a*", "\xc3\xa9"}) {
        BOOST_TEST(!is_client_name(name), name);
    }
    BOOST_TEST(is_client_name(std::string(40, 'a')));
    BOOST_TEST(!is_client_name(std::string(41, 'a')));
}

BOOST_AUTO_TEST_SUITE_END()
