// Adds TLS 1.2 or 1.3 to any Stream, using OpenSSL.
//
// A TlsContext is thread-safe. Copies of a context share their certificates, and a stream may
// outlive its context. If a file cannot be loaded, the error is kInvalidArgument and names the
// file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::net {

// The paths of the PEM files for one side of a TLS connection.
struct TlsFiles {
  // The file with this side's certificate and its chain. It is optional for a client.
  std::string certificate;
  std::string key;
  // The file with the certificate authorities (CAs) that may sign the peer's certificate. If the
  // path is empty, a server does not request client certificates, and a client uses the system's
  // trust store.
  std::string authority;
  std::string key_password = {};  // needed if the key is encrypted
};

// Says which handshakes a server accepts.
struct TlsPolicy {
  bool requires_certificate = true;  // If false, only a certificate that a client sends is checked.
  bool allows_1_2 = true;
  bool allows_1_3 = true;
  bool prefers_own_ciphers = false;
  // The ciphers of each version in the notation of OpenSSL, or empty for its defaults.
  std::string ciphers_1_2 = {};
  std::string ciphers_1_3 = {};
};

// Selects what a server does if it requires client certificates and a client does not present a
// trusted certificate.
enum class UntrustedClient : std::uint8_t {
  kRefuse,  // The TLS handshake with an untrusted client fails.
  // The TLS handshake succeeds, but Stream::CheckPeer then returns an error that says why the
  // client is not trusted.
  kAdmit,
};

class TlsCredentials;

class TlsContext {
 public:
  static Result<TlsContext> ForServer(const TlsFiles& files, const TlsPolicy& policy = {});
  static Result<TlsContext> ForClient(const TlsFiles& files);

  // Switches this context and all its copies to the certificate and the CAs of `next`. On streams
  // that are already open, Stream::CheckPeer then verifies the peer against the new CAs.
  void Replace(const TlsContext& next);

  // Checks that a peer with the same CAs would now accept this context's certificate for `host`,
  // both from a server and from a client. The error says what is wrong and how to correct it.
  // REQUIRES: the context has a certificate.
  Status CheckOwnCertificate(const std::string& host) const;
  // Return when the first certificate of TlsFiles::certificate or of TlsFiles::authority expires,
  // in seconds since 1970, or 0 if there is none.
  std::uint64_t CertificateExpiry() const;
  std::uint64_t AuthorityExpiry() const;

  Result<std::unique_ptr<Stream>> Accept(
      std::unique_ptr<Stream> plain, UntrustedClient untrusted = UntrustedClient::kRefuse) const;
  // Wraps `plain` as the client side of a TLS connection. The handshake fails unless the server's
  // certificate is valid for `host`.
  Result<std::unique_ptr<Stream>> Connect(std::unique_ptr<Stream> plain,
                                          const std::string& host) const;

 private:
  explicit TlsContext(std::shared_ptr<TlsCredentials> credentials)
      : credentials_(std::move(credentials)) {}
  std::shared_ptr<TlsCredentials> credentials_;
};

}  // namespace beachdb::net
