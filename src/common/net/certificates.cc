#include "net/certificates.h"

#include <arpa/inet.h>

#include <algorithm>
#include <ctime>
#include <memory>
#include <string_view>

#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>

#include "base/strings.h"
#include "base/try.h"
#include "net/address.h"

namespace beachdb::net {
namespace {

using Chain = STACK_OF(X509);

std::tm CalendarTime(const ASN1_TIME* time) {
  std::tm parts{};
  if (ASN1_TIME_to_tm(time, &parts) != 1) ERR_clear_error();
  return parts;
}

std::string TimeText(const ASN1_TIME* time) {
  const std::tm parts = CalendarTime(time);
  char text[64];
  return {text, std::strftime(text, sizeof text, "%Y-%m-%d %H:%M:%S UTC", &parts)};
}

std::string NameText(const X509_NAME* name) {
  char text[256];
  return X509_NAME_oneline(name, text, sizeof text) != nullptr ? text : "?";
}

// Returns the earlier of `expiry` and the certificate's expiry. An `expiry` of 0 means none.
std::uint64_t EarlierExpiry(std::uint64_t expiry, const X509* certificate) {
  if (certificate == nullptr) return expiry;
  std::tm parts = CalendarTime(X509_get0_notAfter(certificate));
  const auto own = static_cast<std::uint64_t>(std::max<std::time_t>(::timegm(&parts), 1));
  return expiry == 0 ? own : std::min(expiry, own);
}

Chain* OwnChain(SSL_CTX* context) {
  Chain* chain = nullptr;
  // OpenSSL's macro for this call contains a C-style cast.
  SSL_CTX_ctrl(context, SSL_CTRL_GET_CHAIN_CERTS, 0, static_cast<void*>(&chain));
  return chain;
}

// Lists the host names and IP addresses of a certificate, in the syntax of the openssl command.
std::string HostsText(const X509* certificate) {
  const std::unique_ptr<GENERAL_NAMES, decltype(&GENERAL_NAMES_free)> names(
      static_cast<GENERAL_NAMES*>(
          X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr)),
      GENERAL_NAMES_free);
  std::string text;
  for (int i = 0; i < sk_GENERAL_NAME_num(names.get()); ++i) {
    int type = 0;
    const void* const value = GENERAL_NAME_get0_value(sk_GENERAL_NAME_value(names.get(), i), &type);
    if (type != GEN_DNS && type != GEN_IPADD) continue;
    const auto* const string = static_cast<const ASN1_STRING*>(value);
    const std::string_view bytes(reinterpret_cast<const char*>(ASN1_STRING_get0_data(string)),
                                 static_cast<std::size_t>(ASN1_STRING_length(string)));
    char ip[INET6_ADDRSTRLEN] = "?";
    if (type == GEN_IPADD && (bytes.size() == 4 || bytes.size() == 16))
      ::inet_ntop(bytes.size() == 4 ? AF_INET : AF_INET6, bytes.data(), ip, sizeof ip);
    if (!text.empty()) text += ", ";
    text += type == GEN_DNS ? "DNS:" + EscapeBytes(bytes, 255) : std::string("IP:") + ip;
  }
  return text.empty() ? "no subjectAltName" : text;
}

enum class TlsRole : std::uint8_t { kServer, kClient };

struct ChainVerdict {
  int error = X509_V_OK;
  // The certificate in the chain that has caused the error.
  std::unique_ptr<X509, decltype(&X509_free)> culprit{nullptr, X509_free};
};

// Verifies a chain as the handshake of `context` would, if a peer in `role` presented it.
ChainVerdict VerifyChain(const SSL_CTX* context, X509* certificate, Chain* chain, TlsRole role) {
  ChainVerdict verdict;
  const std::unique_ptr<X509_STORE_CTX, decltype(&X509_STORE_CTX_free)> check(X509_STORE_CTX_new(),
                                                                              X509_STORE_CTX_free);
  const char* const purpose = role == TlsRole::kServer ? "ssl_server" : "ssl_client";
  X509* culprit = nullptr;
  if (check != nullptr &&
      X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(context), certificate, chain) == 1 &&
      X509_STORE_CTX_set_default(check.get(), purpose) == 1) {
    X509_VERIFY_PARAM_set_auth_level(X509_STORE_CTX_get0_param(check.get()),
                                     SSL_CTX_get_security_level(context));
    if (X509_verify_cert(check.get()) == 1) return verdict;
    verdict.error = X509_STORE_CTX_get_error(check.get());
    culprit = X509_STORE_CTX_get_current_cert(check.get());
  }
  ERR_clear_error();
  if (verdict.error == X509_V_OK) verdict.error = X509_V_ERR_UNSPECIFIED;
  if (culprit == nullptr) culprit = certificate;
  if (X509_up_ref(culprit) == 1) verdict.culprit.reset(culprit);
  return verdict;
}

std::string ExplainVerdict(int error, const X509* culprit, TlsRole role) {
  const std::string subject = "the certificate " + NameText(X509_get_subject_name(culprit));
  switch (error) {
    case X509_V_ERR_CERT_HAS_EXPIRED:
      return fmt::format("{} expired at {}: renew it", subject,
                         TimeText(X509_get0_notAfter(culprit)));
    case X509_V_ERR_CERT_NOT_YET_VALID:
      return fmt::format("{} is not valid before {}: check this machine's clock", subject,
                         TimeText(X509_get0_notBefore(culprit)));
    case X509_V_ERR_INVALID_PURPOSE:
      return fmt::format(
          "{} does not allow {} authentication: issue it with "
          "extendedKeyUsage=serverAuth,clientAuth, and with digitalSignature in any keyUsage",
          subject, role == TlsRole::kServer ? "server" : "client");
    default:
      return fmt::format(
          "{} from the issuer {} is not trusted ({}): have a trusted CA sign it, and append any "
          "intermediate certificates to its file",
          subject, NameText(X509_get_issuer_name(culprit)), X509_verify_cert_error_string(error));
  }
}

}  // namespace

Status VerifyPeer(const SSL* ssl, const SSL_CTX* context) {
  X509* const certificate = SSL_get0_peer_certificate(ssl);
  if (certificate == nullptr) {
    return SSL_is_server(ssl) != 0 &&
                   (SSL_CTX_get_verify_mode(context) & SSL_VERIFY_FAIL_IF_NO_PEER_CERT) == 0
               ? OkStatus()
               : Error(Code::kIoError, "the client has sent no certificate");
  }
  const TlsRole role = SSL_is_server(ssl) != 0 ? TlsRole::kClient : TlsRole::kServer;
  const int error = VerifyChain(context, certificate, SSL_get_peer_cert_chain(ssl), role).error;
  if (error == X509_V_OK) return OkStatus();
  return Error(Code::kIoError, X509_verify_cert_error_string(error));
}

Status VerifyHost(X509* certificate, const std::string& host) {
  if (certificate == nullptr) return Error(Code::kInvalidArgument, "there is no certificate");
  const bool is_ip = Address{host}.IsNumeric();
  // OpenSSL would take a leading dot for a pattern that matches every subdomain.
  const bool matches =
      is_ip ? X509_check_ip_asc(certificate, host.c_str(), 0) == 1
            : !host.empty() && host.front() != '.' &&
                  X509_check_host(certificate, host.data(), host.size(), 0, nullptr) == 1;
  ERR_clear_error();
  if (matches) return OkStatus();
  return Error(Code::kInvalidArgument,
               fmt::format("the certificate is not valid for {} (it has {}): issue it with "
                           "subjectAltName={}:{}",
                           host, HostsText(certificate), is_ip ? "IP" : "DNS", host));
}

Status VerifyOwnCertificate(SSL_CTX* context, const std::string& host) {
  X509* const certificate = SSL_CTX_get0_certificate(context);
  RETURN_IF_ERROR(VerifyHost(certificate, host));
  for (const TlsRole role : {TlsRole::kServer, TlsRole::kClient}) {
    const ChainVerdict verdict = VerifyChain(context, certificate, OwnChain(context), role);
    if (verdict.error == X509_V_OK) continue;
    const X509* const culprit = verdict.culprit != nullptr ? verdict.culprit.get() : certificate;
    return Error(Code::kInvalidArgument, ExplainVerdict(verdict.error, culprit, role));
  }
  return OkStatus();
}

std::uint64_t CertificateExpiryOf(SSL_CTX* context) {
  std::uint64_t expiry = EarlierExpiry(0, SSL_CTX_get0_certificate(context));
  const Chain* const chain = OwnChain(context);
  for (int i = 0; i < sk_X509_num(chain); ++i)
    expiry = EarlierExpiry(expiry, sk_X509_value(chain, i));
  return expiry;
}

std::uint64_t AuthorityExpiryOf(const SSL_CTX* context) {
  Chain* const all = X509_STORE_get1_all_certs(SSL_CTX_get_cert_store(context));
  std::uint64_t expiry = 0;
  for (int i = 0; i < sk_X509_num(all); ++i) expiry = EarlierExpiry(expiry, sk_X509_value(all, i));
  sk_X509_pop_free(all, X509_free);
  return expiry;
}

}  // namespace beachdb::net
