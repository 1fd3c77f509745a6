// TLS 1.2 and 1.3 over any stream, by OpenSSL.
//
// A TlsContext is thread-safe. Its copies share their certificates, and a stream may outlive them
// all. An error about a file is kInvalidArgument and names the file.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "beachdb/result.h"
#include "net/network.h"

namespace beachdb::net {

// Paths of PEM files.
struct TlsFiles {
  std::string certificate;  // with its chain; a client may have none
  std::string key;
  // Who must have signed the peer's certificate. Empty: a server asks for none, a client trusts
  // whom the system trusts.
  std::string authority;
};

// Says how a server with CAs treats a client without a trusted certificate.
enum class UntrustedClient : std::uint8_t {
  kRefuse,  // The handshake fails.
  kAdmit,   // The handshake succeeds, and Stream::CheckPeer returns the reason.
};

class TlsCredentials;

class TlsContext {
 public:
  static Result<TlsContext> ForServer(const TlsFiles& files);
  static Result<TlsContext> ForClient(const TlsFiles& files);

  // Takes the certificate and the CAs of `next`, in this context and in all its copies. On streams
  // that are already open, Stream::CheckPeer verifies the client against the new CAs.
  void Replace(const TlsContext& next);

  Result<std::unique_ptr<Stream>> Accept(
      std::unique_ptr<Stream> plain, UntrustedClient untrusted = UntrustedClient::kRefuse) const;
  // The server's certificate must name `host`.
  Result<std::unique_ptr<Stream>> Connect(std::unique_ptr<Stream> plain,
                                          const std::string& host) const;

 private:
  explicit TlsContext(std::shared_ptr<TlsCredentials> credentials)
      : credentials_(std::move(credentials)) {}
  std::shared_ptr<TlsCredentials> credentials_;
};

}  // namespace beachdb::net
