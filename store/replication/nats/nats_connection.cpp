#include "store/replication/nats/nats_connection.hpp"

#include <fcntl.h>
#include <openssl/evp.h>
#include <boost/crc.hpp>

#include <algorithm>
#include <array>
#include <atomic>
#include <csignal>
#include <cstring>
#include <format>
#include <optional>
#include <sstream>
#include <vector>

#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/http/url.hpp"
#include "common/os/periodic_thread.hpp"
#include "common/text/concat.hpp"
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

namespace {

using Clock = std::chrono::steady_clock;

/// The initial login timeout. It can grow after a single timeout, because leader elections do not delay logins.
constexpr std::chrono::milliseconds usual_login_timeout{1000};
constexpr std::chrono::milliseconds reconnect_delay{200};
/// Retry slowly, because the server logs every rejection.
constexpr std::chrono::milliseconds reconnect_delay_after_refusal{1000};
constexpr std::chrono::seconds ping_interval{1};
/// The number of consecutive failed probes after which we look for a better server.
constexpr int failed_probes_max = 2;

}  // namespace

// --- reconnecting --------------------------------------------------------------------------------

NatsConnection::NatsConnection(EngineAddress address, std::shared_ptr<Warnings> warnings,
                               std::chrono::milliseconds least, std::shared_ptr<RecentAnswers> recent)
    : address_{std::move(address)},
      warnings_{std::move(warnings)},
      recent_{std::move(recent)},
      login_timeout_{std::max(usual_login_timeout, least), 1},
      request_timeout_{std::max(usual_timeout, least)},
      thread_{[this](const std::stop_token& stop) { keep_open(stop); }} {}

void NatsConnection::keep_open(const std::stop_token& stop) {
    name_this_thread("anel-nats");
    for (Socket last, better; !stop.stop_requested();) {
        const auto opened =
            better ? Result<Socket>{better} : open(last && last->has_timed_out() ? last->server() : "", stop);
        if (opened) payload_bytes_max_ = (*opened)->payload_bytes_max();
        std::unique_lock lock{mutex_};
        socket_ = opened.value_or(nullptr);
        failed_ = opened ? std::nullopt : std::optional{opened.error()};
        if (opened) ++openings_;
        changed_.notify_all();
        if (!opened)
            changed_.wait_for(lock, stop, was_refused_ ? reconnect_delay_after_refusal : reconnect_delay,
                              [] { return false; });
        lock.unlock();
        if (stop.stop_requested()) return;
        if (last) last->close();
        if (opened) last = *opened;
        better = opened ? watch(*last, stop) : nullptr;
    }
}

Result<NatsConnection::Socket> NatsConnection::open(const std::string& silent, const std::stop_token& stop) {
    auto servers = address_.servers;  // keep the order, because the first server may be local
    std::stable_partition(servers.begin(), servers.end(), [&](const auto& server) { return server != silent; });
    std::optional<Error> refused;
    for (const auto& server : servers) {
        if (stop.stop_requested()) break;
        auto handle = try_server(server);
        if (handle && *handle) return std::make_shared<NatsSocket>(std::move(*handle), server);
        if (!handle && !refused) refused = handle.error();
    }
    was_refused_ = refused.has_value();
    if (refused) return std::unexpected{*refused};
    const auto all = hide_passwords(join(address_.servers, ","));
    const Error silence{ErrorCode::unreachable, std::format("no server answers at {}", all)};
    // Until the first connection succeeds, leave this to the caller, because the servers may still be starting.
    if (openings_ > 0 && !stop.stop_requested()) warnings_->report(silence);
    return std::unexpected{silence};
}

Result<NatsHandle> NatsConnection::log_in(const std::string& server) {
    auto handle = login_.to(server, login_timeout_.get());
    // At startup, an unusable file is a fatal error instead.
    if (!handle && (openings_ > 0 || handle.error().code != ErrorCode::bad_configuration))
        warnings_->report(handle.error());
    return handle;
}

Result<NatsHandle> NatsConnection::try_server(const std::string& server) {
    while (true) {
        const auto timeout = login_timeout_.get();
        const auto began = Clock::now();
        auto handle = log_in(server);
        if (!handle || !*handle) {
            login_timeout_.unanswered(Clock::now() - began);
            return handle;
        }
        login_timeout_.answered(Clock::now() - began);
        request_timeout_.answered(Clock::now() - began);
        // If the login was much faster than the timeout, reconnect with a shorter timeout. The timeout also sets the
        // connection's write deadline, so a long one would delay detection of the next outage.
        if (timeout <= 2 * login_timeout_.get()) return handle;
    }
}

std::chrono::milliseconds NatsConnection::extra_time() const { return request_timeout_.get() - usual_timeout; }

NatsConnection::Socket NatsConnection::watch(NatsSocket& current, const std::stop_token& stop) {
    std::optional<std::string> leader;
    for (int failed_probes = 0; !stop.stop_requested();) {
        const auto next_ping = Clock::now() + ping_interval;
        current.ping(login_timeout_.get());
        // A server never reinstates a rejected subscription, so we must reconnect.
        if (const auto refusal = current.refusal(); !refusal.empty()) {
            warnings_->report({ErrorCode::bad_configuration, refusal});
            std::unique_lock lock{mutex_};
            changed_.wait_for(lock, stop, reconnect_delay_after_refusal, [] { return false; });
            break;
        }
        if (current.is_closed()) break;
        // An account may have a lower limit, which the server reports after login.
        payload_bytes_max_ = current.payload_bytes_max();
        const auto reach = NatsProbe{current, address_, *recent_}.result(Clock::now() + ping_interval);
        if (reach.leader && std::exchange(leader, reach.leader).value_or(*reach.leader) != leader) ++leader_changes_;
        failed_probes = reach.log && reach.keys ? 0 : std::min(failed_probes + 1, failed_probes_max);
        if (auto better = failed_probes == failed_probes_max ? try_alternative(current) : nullptr) return better;
        std::unique_lock lock{mutex_};
        changed_.wait_until(lock, stop, next_ping, [this] { return !socket_; });
    }
    return nullptr;
}

NatsConnection::Socket NatsConnection::try_alternative(NatsSocket& current) {
    auto others = address_.servers;
    std::erase(others, current.server());
    if (others.empty()) return nullptr;
    const auto& server = others[alternatives_tried_++ % others.size()];
    const auto began = Clock::now();
    auto handle = log_in(server).value_or(nullptr);
    if (!handle) return nullptr;
    auto other = std::make_shared<NatsSocket>(std::move(handle), server);
    const auto timeout = request_timeout_.get() + std::chrono::ceil<std::chrono::milliseconds>(Clock::now() - began);
    // Compare twice, because an election may end between the two requests of one comparison.
    for (int comparisons = 0; comparisons < 2; ++comparisons) {
        if (!reaches_more(*other, current, address_, timeout)) return nullptr;
    }
    if (!current.ping(login_timeout_.get())) return other;  // the server has failed altogether
    warnings_->report({ErrorCode::unreachable,
                       std::format("the server {} cannot reach the stream's leader, so this node has switched to {}",
                                   without_login(current.server()), without_login(server)),
                       "check the network between the servers, and the first server's disk"});
    return other;
}

Result<void> NatsConnection::wait_until_tried() {
    std::unique_lock lock{mutex_};
    changed_.wait(lock, [this] { return socket_ || failed_; });
    if (socket_) return {};
    return failed_->code == ErrorCode::bad_configuration ? wrong_ledger(failed_->cause, failed_->hint)
                                                         : std::unexpected{*failed_};
}

NatsConnection::Socket NatsConnection::socket(std::chrono::milliseconds timeout) {
    std::unique_lock lock{mutex_};
    if (!socket_) changed_.wait_for(lock, timeout, [this] { return socket_ != nullptr; });
    return socket_;
}

void NatsConnection::check(const Socket& used) {
    if (!used->is_closed()) return;
    const std::lock_guard lock{mutex_};
    if (socket_ == used) socket_.reset();
    changed_.notify_all();
}

// --- requests ------------------------------------------------------------------------------------

bool NatsConnection::publish(const NatsOutgoing& message) {
    const auto used = socket();
    return used && used->publish(message);
}

std::shared_ptr<NatsQueue> NatsConnection::begin_request(NatsOutgoing message, AppendGate* gate) {
    const auto used = socket();
    if (used && (gate == nullptr || gate->is_open(used->server_id()))) return used->request(std::move(message));
    auto closed = std::make_shared<NatsQueue>();
    closed->push(nullptr);
    return closed;
}

std::optional<JetStreamAnswer> NatsConnection::request(const NatsOutgoing& message, std::chrono::milliseconds timeout) {
    const auto began = Clock::now();
    const auto used = socket();
    auto answer = used ? used->request(message)->pop_answer(began + timeout + extra_time()) : std::nullopt;
    if (answer) {
        if (message.subject == log_info_subject(address_) || message.subject == key_read_subject(address_))
            recent_->put(used->server(), message.subject, began, *answer);
        request_timeout_.answered(Clock::now() - began);
        report_refusal(*answer);
    } else {
        request_timeout_.unanswered(Clock::now() - began);
    }
    return answer;
}

std::optional<JetStreamAnswer> NatsConnection::ask(const std::string& what, const nlohmann::json& body,
                                                   std::chrono::milliseconds timeout) {
    return request({.subject = "$JS.API." + what, .text = body.dump()}, timeout);
}

std::optional<JetStreamAnswer> NatsConnection::recent_log_info() {
    const auto used = socket();
    const auto known = used ? recent_->get(used->server(), log_info_subject(address_)) : std::nullopt;
    return known ? known : request({.subject = log_info_subject(address_)}, std::chrono::seconds{1});
}

void NatsConnection::report_refusal(const JetStreamAnswer& answer) const {
    if (answer.is_refusal()) warnings_->report(refusal_in(answer));
}

std::optional<JetStreamAnswer> NatsConnection::create_stream(nlohmann::json config, std::chrono::milliseconds timeout) {
    const auto create = [&](std::size_t replicas) {
        config["num_replicas"] = replicas;
        return ask("STREAM.CREATE." + config["name"].get<std::string>(), config, timeout);
    };
    const auto answer = create(replicas_for(address_));
    // Several standalone servers would each get a ledger of their own.
    const bool may_be_alone = address_.unchecked && address_.servers.size() == 1;
    return may_be_alone && answer && answer->error_code == JetStreamAnswer::not_clustered ? create(1) : answer;
}

Result<void> NatsConnection::try_subjects(const std::vector<std::string>& to_publish,
                                          const std::vector<std::string>& to_subscribe) {
    const auto lost = [] { return failure(ErrorCode::unreachable, "the server has stopped responding"); };
    const auto used = socket();
    if (!used) return lost();
    for (const auto& subject : to_publish) used->publish({.subject = subject, .text = "{}"});
    for (const auto& subject : to_subscribe) used->unsubscribe(used->subscribe(subject, [](NatsMessage) {}));
    const bool answered = used->ping(2 * login_timeout_.get());
    if (const auto refusal = used->refusal(); !refusal.empty()) return failure(ErrorCode::unreachable, refusal);
    if (!answered) return lost();
    return {};
}

// --- subscriptions -------------------------------------------------------------------------------

NatsSubscriber::NatsSubscriber(NatsConnection& connection, std::string subject)
    : connection_{connection}, subject_{std::move(subject)} {
    subscribe({});
}

NatsSubscriber::~NatsSubscriber() { unsubscribe(); }

void NatsSubscriber::unsubscribe() {
    if (subscription_) socket_->unsubscribe(std::move(subscription_));
    socket_.reset();
}

bool NatsSubscriber::subscribe(std::chrono::milliseconds timeout) {
    const auto present = connection_.socket(timeout);
    if (present == socket_) return present != nullptr;
    unsubscribe();
    if (!present) return false;
    {
        const std::lock_guard lock{mutex_};
        queue_ = std::make_shared<NatsQueue>();
    }
    subscription_ = present->subscribe(subject_, std::bind_front(&NatsQueue::push, queue_));
    if (subscription_) socket_ = present;
    else connection_.check(present);
    return socket_ != nullptr;
}

NatsMessage NatsSubscriber::next(std::chrono::milliseconds timeout) {
    if (!subscribe(timeout)) return nullptr;
    auto message = queue_->pop(Clock::now() + timeout);
    if (!message) connection_.check(socket_);
    return message;
}

void NatsSubscriber::interrupt() {
    const std::lock_guard lock{mutex_};
    if (queue_) queue_->interrupt();
}

bool NatsSubscriber::publish(const NatsOutgoing& message) { return subscribe({}) && socket_->publish(message); }

bool NatsSubscriber::flush() {
    if (!subscription_ || !connection_.try_subjects({}, {})) return false;
    // Some messages may still be on their way from the library's reader thread to our queue.
    int pending = 0;
    std::int64_t delivered = 0;
    const auto status =
        natsSubscription_GetStats(subscription_.get(), &pending, nullptr, nullptr, nullptr, &delivered, nullptr);
    if (status == NATS_OK) queue_->wait_for_total(delivered + pending);
    return status == NATS_OK;
}

}  // namespace anel
