// Checks X.509 certificates outside a TLS handshake. Only tls.cc uses this file.
#pragma once

#include <cstdint>
#include <string>

#include <openssl/ssl.h>

#include "beachdb/result.h"

namespace beachdb::net {

// Verifies the certificate that the peer sent in the completed handshake of `ssl`. Returns OK if
// the certificate authorities of `context` trust the certificate, or if the peer sent none and
// `context` does not require one.
Status VerifyPeer(const SSL* ssl, const SSL_CTX* context);

// Returns an error that lists the hosts of `certificate` unless it is valid for `host`.
Status VerifyHost(X509* certificate, const std::string& host);

// These functions implement the methods of TlsContext with similar names.
Status VerifyOwnCertificate(SSL_CTX* context, const std::string& host);
std::uint64_t CertificateExpiryOf(SSL_CTX* context);
std::uint64_t AuthorityExpiryOf(const SSL_CTX* context);

}  // namespace beachdb::net
