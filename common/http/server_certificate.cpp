#include "common/http/server_certificate.hpp"

#include "common/base/try.hpp"
#include "common/os/log.hpp"

namespace anel::web {

Result<ServerCertificate> ServerCertificate::load(const std::string& chain_file, const std::string& key_file) {
    ServerCertificate certificate{chain_file, key_file};
    ANEL_TRY(certificate.reload());
    return certificate;
}

asio::ssl::context& ServerCertificate::current() {
    if (const auto loaded = reload(); !loaded)
        log_warning("{}; the previous certificate stays in use", loaded.error().message());
    return *context_;
}

Result<void> ServerCertificate::reload() {
    const bool has_new_chain = chain_.reload();
    if (!key_.reload() && !has_new_chain) return {};
    const auto chain = ANEL_TRY(chain_.text());
    const auto key = ANEL_TRY(key_.text());

    auto context = std::make_unique<asio::ssl::context>(asio::ssl::context::tls_server);
    SSL_CTX_set_min_proto_version(context->native_handle(), TLS1_2_VERSION);
    // Without this, OpenSSL would ask for the password of an encrypted key on the terminal.
    SSL_CTX_set_default_passwd_cb(context->native_handle(), [](char*, int, int, void*) { return 0; });
    error_code error;
    context->use_certificate_chain(asio::buffer(chain), error);
    if (error) return failure(ErrorCode::bad_configuration, chain_.path() + " has no usable certificate in PEM format");
    context->use_private_key(asio::buffer(key), asio::ssl::context::pem, error);
    if (error || SSL_CTX_check_private_key(context->native_handle()) != 1) {
        return failure(ErrorCode::bad_configuration,
                       key_.path() + " is not the unencrypted PEM key of the certificate in " + chain_.path());
    }
    if (std::exchange(context_, std::move(context))) log_info("loaded the new certificate in {}", chain_.path());
    return {};
}

}  // namespace anel::web
