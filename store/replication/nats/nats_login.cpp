#include "store/replication/nats/nats_login.hpp"

#include <fcntl.h>
#include <openssl/evp.h>

#include <array>
#include <atomic>
#include <boost/crc.hpp>
#include <csignal>
#include <cstring>
#include <format>
#include <optional>
#include <sstream>
#include <vector>

#include "common/base/try.hpp"
#include "common/http/url.hpp"
#include "common/os/periodic_thread.hpp"
#include "common/text/small_file.hpp"
#include "store/replication/nats/nats.hpp"

namespace anel {
namespace {

constexpr std::string_view base32_letters = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
using Octets = std::vector<unsigned char>;

/// Repacks bits into groups of a different width, and drops any leftover bits.
Octets regroup(const Octets& groups, unsigned from_bits, unsigned to_bits) {
    Octets result;
    unsigned value = 0;
    unsigned bits = 0;
    for (const auto group : groups) {
        value = (value << from_bits | group) & 0xffffU;
        for (bits += from_bits; bits >= to_bits; bits -= to_bits) {
            result.push_back(static_cast<unsigned char>(value >> (bits - to_bits) & ((1U << to_bits) - 1)));
        }
    }
    return result;
}

/// Derives a user's public nkey from the seed, which libnats cannot do itself. Both are the base32 encoding of a
/// prefix, 32 Ed25519 bytes and a checksum. Returns nullopt if `seed` is not a user seed.
std::optional<std::string> public_nkey_of(std::string_view seed) {
    constexpr std::size_t seed_letters = 58;
    constexpr unsigned char user_prefix = 20 << 3;  // the letter U
    std::size_t key_bytes = 32;
    if (seed.size() != seed_letters || !seed.starts_with("SU")) return std::nullopt;
    Octets digits;
    for (const auto letter : seed) digits.push_back(static_cast<unsigned char>(base32_letters.find(letter)));
    const std::unique_ptr<EVP_PKEY, NatsDelete<EVP_PKEY_free>> pair{
        EVP_PKEY_new_raw_private_key(EVP_PKEY_ED25519, nullptr, regroup(digits, 5, 8).data() + 2, key_bytes)};
    Octets key(1 + key_bytes, user_prefix);
    if (!pair || EVP_PKEY_get_raw_public_key(pair.get(), key.data() + 1, &key_bytes) != 1) return std::nullopt;
    boost::crc_optimal<16, 0x1021> crc;
    crc.process_bytes(key.data(), key.size());
    key.push_back(static_cast<unsigned char>(crc.checksum() & 0xff));
    key.push_back(static_cast<unsigned char>(crc.checksum() >> 8));
    std::string text;
    for (const auto digit : regroup(key, 8, 5)) text += base32_letters[digit];
    return text;
}

/// Returns this thread's last libnats error message, without a source location such as "(conn.c:12): ".
std::string last_nats_error(natsStatus status) {
    const char* detail = nats_GetLastError(nullptr);
    std::string_view reason = detail == nullptr ? natsStatus_GetText(status) : detail;
    if (const auto end = reason.find("): "); reason.starts_with('(') && end != reason.npos)
        reason.remove_prefix(end + 3);
    return std::string{reason};
}

std::unexpected<Error> unusable_file(const std::string& text) { return failure(ErrorCode::bad_configuration, text); }

Result<void> check_loaded(natsStatus status) {
    if (status == NATS_OK) return {};
    return unusable_file(std::format("{}; the files must be in PEM format, and the key must not have a password",
                                     last_nats_error(status)));
}

/// libnats would read the file itself, without a limit, and send whatever it contains to the server as a JWT.
/// @param credentials  must outlive each login with these options
Result<void> set_credentials(natsOptions* options, const std::string& path, NatsCredentials& credentials) {
    credentials = {};
    std::istringstream words{read_small_file(path, O_NONBLOCK).value_or("")};
    std::optional<std::string> nkey;
    for (std::string word; !nkey && words >> word;) {
        if (word.starts_with("JWT---") && credentials.jwt.empty()) words >> credentials.jwt;
        nkey = public_nkey_of(word);
        if (nkey) credentials.seed = word;
    }
    if (!nkey)
        return unusable_file(
            std::format("{} contains no nkey seed; specify a .creds file, or a file with a user's seed (SU...)", path));
    const auto give_jwt = [](char** jwt, char**, void* closure) {
        *jwt = ::strdup(static_cast<const NatsCredentials*>(closure)->jwt.c_str());  // libnats frees it
        return *jwt == nullptr ? NATS_NO_MEMORY : NATS_OK;
    };
    const auto sign = [](char**, unsigned char** signature, int* bytes, const char* nonce, void* closure) {
        return nats_Sign(static_cast<const NatsCredentials*>(closure)->seed.c_str(), nonce, signature, bytes);
    };
    return check_loaded(credentials.jwt.empty() ? natsOptions_SetNKey(options, nkey->c_str(), sign, &credentials)
                                                : natsOptions_SetUserCredentialsCallbacks(
                                                      options, give_jwt, &credentials, sign, &credentials));
}

/// Passes the login separately, because libnats decodes `%` in a URL only since version 3.9.
natsStatus set_server(natsOptions* options, std::string_view server) {
    const auto host = without_login(server);
    const auto scheme = server.substr(0, server.find("://") + 3);
    auto login = server.substr(scheme.size(), server.size() - scheme.size() - host.size());
    login = login.substr(0, login.rfind('@'));
    const auto decoded = [](std::string_view text) { return percent_decoded(text).value_or(std::string{text}); };
    const bool is_token = login.find(':') == std::string_view::npos;
    const auto first = decoded(take_until(':', login));
    // libnats treats an empty text as none.
    natsOptions_SetToken(options, is_token ? first.c_str() : "");
    natsOptions_SetUserInfo(options, is_token ? "" : first.c_str(), decoded(login).c_str());
    return natsOptions_SetURL(options, std::format("{}{}", scheme, host).c_str());
}

Result<NatsOptions> nats_options_for(const EngineAddress& address) {
    natsOptions* made = nullptr;
    ANEL_TRY(check_loaded(natsOptions_Create(&made)));
    NatsOptions options{made};
    natsOptions_SetName(made, "anel");
    natsOptions_SetAllowReconnect(made, false);
    natsOptions_SetSendAsap(made, true);
    natsOptions_SetPingInterval(made, 0);  // NatsConnection sends the pings
    // NatsSocket::refusal() reports errors, which libnats would otherwise print.
    natsOptions_SetErrorHandler(made, [](natsConnection*, natsSubscription*, natsStatus, void*) {}, nullptr);
    // libnats ignores the URL scheme, so enable TLS explicitly. Otherwise, it is used only if the server requires it.
    if (address.scheme == "tls" || !address.ca.empty() || !address.cert.empty()) {
        ANEL_TRY(check_loaded(natsOptions_SetSecure(made, true)));
    }
    if (!address.ca.empty()) ANEL_TRY(check_loaded(natsOptions_LoadCATrustedCertificates(made, address.ca.c_str())));
    if (!address.cert.empty()) {
        const auto& key = address.key.empty() ? address.cert : address.key;
        ANEL_TRY(check_loaded(natsOptions_LoadCertificatesChain(made, address.cert.c_str(), key.c_str())));
    }
    return options;
}

/// Connects, and returns NATS_TIMEOUT if that takes longer than `at_most`.
///
/// Before version 3.11, libnats makes the TLS handshake on a blocking socket, without a deadline. A signal ends that
/// wait. Abandoning a thread would instead leak it, and its socket, at each attempt.
natsStatus connect_within(std::chrono::milliseconds at_most, natsOptions* options, natsConnection** made) {
    struct sigaction interrupt{};  // without SA_RESTART
    interrupt.sa_handler = [](int) {};
    ::sigaction(SIGURG, &interrupt, nullptr);
    sigset_t urgent;
    sigset_t before;
    sigemptyset(&urgent);
    sigaddset(&urgent, SIGURG);
    ::pthread_sigmask(SIG_UNBLOCK, &urgent, &before);
    std::atomic<bool> is_late = false;
    auto alarm = periodic_thread("anel-nats-login", at_most, std::chrono::milliseconds{100},
                                 [&is_late, caller = ::pthread_self()](const std::stop_token&) {
                                     is_late = true;
                                     ::pthread_kill(caller, SIGURG);
                                 });
    const auto status = natsConnection_Connect(made, options);
    alarm = {};
    ::pthread_sigmask(SIG_SETMASK, &before, nullptr);
    return status != NATS_OK && is_late ? NATS_TIMEOUT : status;
}

Result<NatsHandle> log_in(natsOptions* options, const std::string& server, std::chrono::milliseconds timeout) {
    natsOptions_SetTimeout(options, timeout.count());
    natsOptions_SetWriteDeadline(options, 2 * timeout.count());
    natsConnection* made = nullptr;
    const auto deadline = std::chrono::steady_clock::now() + timeout * 9 / 10;
    auto status = set_server(options, server);
    // libnats allows the timeout twice: for the TCP connection, and for the login.
    if (status == NATS_OK) status = connect_within(2 * timeout, options, &made);
    NatsHandle handle{made};
    if (status == NATS_OK || status == NATS_TIMEOUT) return handle;
    // libnats reports a timeout during login in the same way as a failed login.
    const bool is_late = std::chrono::steady_clock::now() >= deadline;
    const auto reason = last_nats_error(status);
    if (is_late && reason.ends_with("got ''")) return NatsHandle{};
    const auto refused = [&](std::string_view hint) {
        return failure(ErrorCode::unreachable,
                       std::format("cannot connect to {}: \"{}\"", without_login(server), reason), std::string{hint});
    };
    if (status == NATS_CONNECTION_AUTH_FAILED) return refused("check the password, token or creds= in ANEL_LEDGER");
    if (status == NATS_SECURE_CONNECTION_WANTED)
        return refused(
            "ANEL_LEDGER requires TLS, so the server must require it too; check its tls block, and remove "
            "allow_non_tls");
    if (status == NATS_SSL_ERROR) {
        return refused(
            "check ca=, cert= and key= in ANEL_LEDGER, and that the server's certificate matches its host name");
    }
    // With TLS 1.3 a client learns only after the handshake that its certificate was rejected. libnats 3.4 drops the
    // reason, and reports an empty response. With OpenSSL 3.0, libnats 3.10 reports a closed connection.
    const bool is_closed_with_tls = status == NATS_CONNECTION_CLOSED && server.starts_with("tls://");
    if (reason.starts_with("SSL_") || reason.ends_with("got ''") || is_closed_with_tls) {
        return refused(
            "the login was interrupted; if the server requires a client certificate, check cert= and key= in "
            "ANEL_LEDGER");
    }
    if (status == NATS_ERR || status == NATS_PROTOCOL_ERROR) return refused("see the server's log for details");
    return NatsHandle{};
}

}  // namespace

Result<NatsHandle> NatsLogin::to(const std::string& server, std::chrono::milliseconds timeout) {
    std::string files;
    for (const auto& path : {address_.ca, address_.cert, address_.key, address_.creds}) {
        const auto text = path.empty() ? "" : read_small_file(path, O_NONBLOCK);
        if (!text) return unusable_file(text.error().message());
        files += *text;
    }
    if (std::exchange(files_, files) != files) options_.reset();
    if (!options_) {
        auto options = ANEL_TRY(nats_options_for(address_));
        if (!address_.creds.empty()) ANEL_TRY(set_credentials(options.get(), address_.creds, credentials_));
        options_ = std::move(options);
    }
    auto handle = log_in(options_.get(), server, timeout);
    if (!handle) options_.reset();  // the system's CAs may have changed
    if (handle && *handle && !ANEL_TRY(refuses_strangers(server, timeout))) return NatsHandle{};
    return handle;
}

Result<bool> NatsLogin::refuses_strangers(const std::string& server, std::chrono::milliseconds timeout) const {
    if (address_.allow_anonymous) return true;
    if (is_loopback(resolve_host(endpoint_of(server).value_or(Endpoint{}).host).value_or(""))) return true;
    const auto options = nats_options_for({.scheme = address_.scheme, .servers = {}, .name = {}, .ca = address_.ca});
    if (!options) return false;  // to() reports the unusable file
    const auto stranger =
        log_in(options->get(), std::format("{}://{}", address_.scheme, without_login(server)), timeout);
    if (!stranger || !*stranger) return !stranger;
    // After a refusal, libnats tries the other servers of the cluster, so the open one may not be the one that we asked.
    std::array<char, 512> url{};
    natsConnection_GetConnectedUrl(stranger->get(), url.data(), url.size());
    return failure(
        ErrorCode::bad_configuration,
        std::format("the server {} needs no login, so anyone who can reach it can read and change the ledger",
                    without_login(url.data())),
        "give the servers a login and put it in ANEL_LEDGER (guides/multiple-machines.md), or set "
        "ANEL_ALLOW_ANONYMOUS=on");
}

}  // namespace anel
