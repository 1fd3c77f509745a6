#include "net/tls.h"

#include <unistd.h>

#include <array>
#include <atomic>
#include <cstdlib>
#include <system_error>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/mutex.h"
#include "base/try.h"
#include "io/system_authorities.h"
#include "net/certificates.h"
#include "net/tls_shared_key.h"

namespace beachdb::net {

// Holds the current OpenSSL context, which is replaced when the certificates are reloaded. This
// class is thread-safe.
class TlsCredentials {
 public:
  explicit TlsCredentials(std::shared_ptr<SSL_CTX> context) : context_(std::move(context)) {}

  // Returns a version number that increases whenever Set replaces the OpenSSL context. Callers
  // compare it with a saved number to detect a replacement. Call this method before Get, not after.
  // If Set runs between the two calls, the saved number is then the old one, so the replacement is
  // still detected later.
  std::uint64_t generation() const { return generation_.load(); }
  std::shared_ptr<SSL_CTX> Get() const EXCLUDES(mu_) {
    MutexLock lock(mu_);
    return context_;
  }
  void Set(std::shared_ptr<SSL_CTX> context) EXCLUDES(mu_) {
    MutexLock lock(mu_);
    context_.swap(context);
    ++generation_;
  }

 private:
  mutable Mutex mu_;
  std::shared_ptr<SSL_CTX> context_ GUARDED_BY(mu_);
  std::atomic<std::uint64_t> generation_{0};
};

namespace {

// Returns an error with the first reason in this thread's OpenSSL error queue, and clears the
// queue.
Error TlsError(Code code, const std::string& what) {
  const auto noted = ERR_get_error();
  ERR_clear_error();
  if (ERR_SYSTEM_ERROR(noted)) {
    return {code, what + ": " + std::generic_category().message(ERR_GET_REASON(noted))};
  }
  const char* reason = ERR_reason_error_string(noted);
  return {code, what + ": " + (reason != nullptr ? reason : "unknown reason")};
}

Result<std::shared_ptr<SSL_CTX>> MakeContext(const SSL_METHOD* method, const TlsFiles& files) {
  std::shared_ptr<SSL_CTX> owned(SSL_CTX_new(method), SSL_CTX_free);
  SSL_CTX* const context = owned.get();
  if (context == nullptr) return TlsError(Code::kIoError, "setting up TLS");
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_mode(context, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                                SSL_MODE_RELEASE_BUFFERS);
  // Trust every certificate in the CA file directly, even an intermediate CA whose root is not in
  // the file.
  X509_STORE_set_flags(SSL_CTX_get_cert_store(context), X509_V_FLAG_PARTIAL_CHAIN);
  // Disable session resumption, so that the certificate is verified on every connection.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  // OpenSSL would otherwise prompt for the password of an encrypted key.
  std::string password = files.key_password;
  SSL_CTX_set_default_passwd_cb_userdata(context, &password);
  SSL_CTX_set_default_passwd_cb(context, [](char* out, int size, int, void* text) {
    if (text == nullptr) return 0;
    return static_cast<int>(
        static_cast<std::string*>(text)->copy(out, static_cast<std::size_t>(size)));
  });
  if (!files.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
      return TlsError(Code::kInvalidArgument, files.certificate + " (a certificate in PEM)");
    }
    if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1) {
      return TlsError(Code::kInvalidArgument,
                      files.key + " (the certificate's key, in " +
                          (password.empty() ? "plain PEM)" : "PEM with this password)"));
    }
  }
  if (!files.authority.empty() && SSL_CTX_load_verify_file(context, files.authority.c_str()) != 1) {
    return TlsError(Code::kInvalidArgument, files.authority + " (certificates in PEM)");
  }
  SSL_CTX_set_default_passwd_cb_userdata(context, nullptr);
  return owned;
}

// The name of the only pre-shared key of a connection, and its cipher suite by name and by number.
constexpr std::array<unsigned char, 1> kKeyIdentity = {'1'};
constexpr const char* kKeySuiteName = "TLS_AES_128_GCM_SHA256";
constexpr std::array<unsigned char, 2> kKeySuite = {0x13, 0x01};

// Returns `key` in the form in which OpenSSL takes a pre-shared key, or nullptr after a failure.
SSL_SESSION* NewKeySession(SSL* ssl, const std::string& key) {
  std::unique_ptr<SSL_SESSION, decltype(&SSL_SESSION_free)> session(SSL_SESSION_new(),
                                                                    SSL_SESSION_free);
  const SSL_CIPHER* const suite = SSL_CIPHER_find(ssl, kKeySuite.data());
  const auto* const bytes = reinterpret_cast<const unsigned char*>(key.data());
  const bool is_complete = session != nullptr && suite != nullptr &&
                           SSL_SESSION_set1_master_key(session.get(), bytes, key.size()) == 1 &&
                           SSL_SESSION_set_cipher(session.get(), suite) == 1 &&
                           SSL_SESSION_set_protocol_version(session.get(), TLS1_3_VERSION) == 1;
  return is_complete ? session.release() : nullptr;
}

class TlsStream final : public Stream {
 public:
  static Result<std::unique_ptr<TlsStream>> Over(
      std::unique_ptr<Stream> plain, const std::shared_ptr<TlsCredentials>& credentials) {
    auto stream = std::make_unique<TlsStream>();
    stream->plain_ = std::move(plain);
    stream->credentials_ = credentials;
    stream->checked_generation_ = credentials->generation();
    stream->ssl_.reset(SSL_new(credentials->Get().get()));
    BIO* const bio = stream->ssl_ != nullptr ? BIO_new(PlainMethod()) : nullptr;
    if (bio == nullptr) return TlsError(Code::kIoError, "starting TLS");
    BIO_set_data(bio, stream.get());
    BIO_set_init(bio, 1);
    SSL_set_bio(stream->ssl(), bio, bio);
    return stream;
  }
  // Sends the TLS close_notify alert if that is possible without blocking. The alert lets the peer
  // distinguish a clean close from a truncated connection.
  ~TlsStream() override { SendCloseNotify(); }

  SSL* ssl() const { return ssl_.get(); }
  // Lets the handshake succeed even if the client sends an untrusted certificate or no certificate.
  // CheckPeer verifies the client afterwards.
  void AdmitUntrustedClient() {
    if (SSL_get_verify_mode(ssl()) == SSL_VERIFY_NONE) return;
    SSL_set_verify(ssl(), SSL_VERIFY_PEER, [](int, X509_STORE_CTX*) { return 1; });
    checked_generation_ = kUnchecked;
  }

  // Makes the handshake of either side use `key` as its pre-shared key.
  void UseKey(std::string key) {
    key_ = std::move(key);
    SSL_set_psk_use_session_callback(
        ssl(), [](SSL* own, const EVP_MD*, const unsigned char** identity, std::size_t* size,
                  SSL_SESSION** session) {
          *identity = kKeyIdentity.data();
          *size = kKeyIdentity.size();
          return SupplyKey(own, session);
        });
    SSL_set_psk_find_session_callback(
        ssl(), [](SSL* own, const unsigned char*, std::size_t, SSL_SESSION** session) {
          return SupplyKey(own, session);
        });
  }

  Result<std::size_t> Read(std::span<char> out) override {
    std::size_t got = 0;
    const int done = SSL_read_ex(ssl(), out.data(), out.size(), &got);
    return done == 1 ? got : NothingMoved();
  }
  Result<std::size_t> Write(std::string_view bytes) override {
    std::size_t all = 0;
    for (std::size_t taken = 0; all < bytes.size(); all += taken) {
      if (SSL_write_ex(ssl(), bytes.data() + all, bytes.size() - all, &taken) == 1) continue;
      RETURN_IF_ERROR(NothingMoved());
      break;
    }
    return all;
  }
  void EndWriting() override {
    SendCloseNotify();
    plain_->EndWriting();
  }
  void LimitUnsent(std::size_t bytes) override { plain_->LimitUnsent(bytes); }
  // Encrypted bytes are never fewer than the plain bytes that they carry.
  std::uint64_t UnacknowledgedBytes() override { return plain_->UnacknowledgedBytes(); }
  std::optional<std::uint64_t> SilentNanos() override { return plain_->SilentNanos(); }
  void ProbeEverySecond(bool on) override { plain_->ProbeEverySecond(on); }
  int descriptor() const override { return plain_->descriptor(); }
  std::string peer() const override { return plain_->peer(); }
  std::string local() const override { return plain_->local(); }
  bool shaking_hands() const override { return SSL_is_init_finished(ssl()) == 0; }

  bool handshake_wants_to_write() const override {
    return shaking_hands() && SSL_want(ssl()) == SSL_WRITING;
  }

  Status CheckPeer() override {
    const std::uint64_t generation = credentials_->generation();
    if (generation != checked_generation_ && !shaking_hands()) {
      checked_generation_ = generation;
      peer_verdict_ = VerifyPeer(ssl(), credentials_->Get().get());
    }
    return peer_verdict_;
  }

  Status CheckPeerHost(const std::string& host) const override {
    return VerifyHost(SSL_get0_peer_certificate(ssl()), host);
  }

  std::string certified_name() const override {
    const X509* certificate = SSL_get0_peer_certificate(ssl());
    if (certificate == nullptr || checked_generation_ == kUnchecked || !peer_verdict_.ok())
      return {};
    const X509_NAME* subject = X509_get_subject_name(certificate);
    const int index = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    if (index < 0) return {};
    unsigned char* utf8 = nullptr;
    const int size =
        ASN1_STRING_to_UTF8(&utf8, X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, index)));
    if (size < 0) {
      // The certificate's common name cannot be converted to UTF-8, so it cannot match any user
      // name. Discard OpenSSL's error and return an empty name.
      ERR_clear_error();
      return {};
    }
    std::string name(utf8, utf8 + size);
    OPENSSL_free(utf8);
    return name;
  }

 private:
  static constexpr std::uint64_t kUnchecked = UINT64_MAX;

  void SendCloseNotify() {
    if (ssl_ == nullptr || broken_ || SSL_is_init_finished(ssl()) == 0 ||
        (SSL_get_shutdown(ssl()) & SSL_SENT_SHUTDOWN) != 0)
      return;
    // Send the TLS close_notify alert. A failure can be ignored, because the peer also learns of
    // the close from the socket.
    if (SSL_shutdown(ssl()) < 0) ERR_clear_error();
  }

  // Returns the BIO callbacks through which OpenSSL reads and writes the underlying stream.
  static const BIO_METHOD* PlainMethod() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "stream");
      BIO_meth_set_read_ex(method, [](BIO* bio, char* out, std::size_t size, std::size_t* got) {
        return ReportToBio(bio, BIO_FLAGS_READ, Of(bio).ReadPlain({out, size}), got);
      });
      BIO_meth_set_write_ex(
          method, [](BIO* bio, const char* in, std::size_t size, std::size_t* put) {
            return ReportToBio(bio, BIO_FLAGS_WRITE, Of(bio).plain_->Write({in, size}), put);
          });
      BIO_meth_set_ctrl(
          method, [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
      return method;
    }();
    return kMethod;
  }
  static TlsStream& Of(BIO* bio) { return *static_cast<TlsStream*>(BIO_get_data(bio)); }
  static int SupplyKey(SSL* own, SSL_SESSION** session) {
    *session = NewKeySession(own, Of(SSL_get_rbio(own)).key_);
    return *session != nullptr ? 1 : 0;
  }
  static int ReportToBio(BIO* bio, int direction, const Result<std::size_t>& moved,
                         std::size_t* bytes) {
    BIO_clear_retry_flags(bio);
    *bytes = moved.ok() ? *moved : 0;
    if (!moved.ok()) Of(bio).failure_ = moved.error();
    if (moved.ok() && *moved == 0) BIO_set_flags(bio, direction | BIO_FLAGS_SHOULD_RETRY);
    return *bytes > 0 ? 1 : 0;
  }

  // Reads from the underlying unencrypted stream on behalf of OpenSSL. Fails at once if the first
  // byte of the connection does not start a TLS record. Without this check, OpenSSL would mistake a
  // plaintext request in BeachDB's native protocol for an SSL 2 hello message, and wait for the
  // rest of that message.
  Result<std::size_t> ReadPlain(std::span<char> out) {
    constexpr char kAlert = 21, kHandshake = 22;
    ASSIGN_OR_RETURN(const std::size_t got, plain_->Read(out));
    if (got == 0 || std::exchange(has_read_, true) || out[0] == kAlert || out[0] == kHandshake)
      return got;
    return Error(Code::kIoError, "the peer does not use TLS");
  }

  Result<std::size_t> NothingMoved() {
    const int why = SSL_get_error(ssl(), 0);
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) return std::size_t{0};
    const Error error = TlsError(Code::kIoError, "TLS");
    if (why == SSL_ERROR_ZERO_RETURN) return Error(Code::kShutDown, "the peer has ended TLS");
    broken_ = true;
    if (const long verdict = SSL_get_verify_result(ssl()); key_.empty() && verdict != X509_V_OK) {
      return Error(Code::kIoError, error.message() + ": " + X509_verify_cert_error_string(verdict));
    }
    return failure_.ok() ? error : failure_.error();
  }

  std::unique_ptr<Stream> plain_;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
  std::shared_ptr<TlsCredentials> credentials_;
  std::string key_;  // the pre-shared key, if there is one
  // The version number that the trusted certificate authorities had when the peer's certificate was
  // last verified (see TlsCredentials::generation). peer_verdict_ caches the result of that
  // verification.
  std::uint64_t checked_generation_ = kUnchecked;
  Status peer_verdict_;
  // True once a fatal TLS error has occurred. OpenSSL then forbids calling SSL_shutdown.
  bool broken_ = false;
  bool has_read_ = false;
  Status failure_;  // the most recent error of the underlying stream
};

// Makes `context` trust OpenSSL's default CAs, which SSL_CERT_FILE and SSL_CERT_DIR can replace.
// If this OpenSSL was not built for this system and has no defaults, it trusts the system's CAs.
void TrustSystemAuthorities(SSL_CTX* context) {
  SSL_CTX_set_default_verify_paths(context);
  if (std::getenv(X509_get_default_cert_file_env()) != nullptr ||
      std::getenv(X509_get_default_cert_dir_env()) != nullptr ||
      ::access(X509_get_default_cert_file(), F_OK) == 0 ||
      ::access(X509_get_default_cert_dir(), F_OK) == 0) {
    return;
  }
  const std::string file = FindSystemAuthorities();
  // If the file is damaged, the handshake reports that the peer is not trusted.
  if (!file.empty() && SSL_CTX_load_verify_file(context, file.c_str()) != 1) ERR_clear_error();
}

}  // namespace

Result<TlsContext> TlsContext::ForServer(const TlsFiles& files, const TlsPolicy& policy) {
  ASSIGN_OR_RETURN(auto context, MakeContext(TLS_server_method(), files));
  if (!files.authority.empty()) {
    SSL_CTX_set_verify(
        context.get(),
        SSL_VERIFY_PEER | (policy.requires_certificate ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT : 0),
        nullptr);
  }
  if (!policy.allows_1_2) SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION);
  if (!policy.allows_1_3) SSL_CTX_set_max_proto_version(context.get(), TLS1_2_VERSION);
  if (policy.prefers_own_ciphers)
    SSL_CTX_set_options(context.get(), SSL_OP_CIPHER_SERVER_PREFERENCE);
  if (!policy.ciphers_1_2.empty() &&
      SSL_CTX_set_cipher_list(context.get(), policy.ciphers_1_2.c_str()) != 1)
    return TlsError(Code::kInvalidArgument, policy.ciphers_1_2 + " (ciphers of TLS 1.2)");
  if (!policy.ciphers_1_3.empty() &&
      SSL_CTX_set_ciphersuites(context.get(), policy.ciphers_1_3.c_str()) != 1)
    return TlsError(Code::kInvalidArgument, policy.ciphers_1_3 + " (cipher suites of TLS 1.3)");
  return TlsContext(std::make_shared<TlsCredentials>(std::move(context)));
}

Result<TlsContext> TlsContext::ForClient(const TlsFiles& files) {
  ASSIGN_OR_RETURN(auto context, MakeContext(TLS_client_method(), files));
  if (files.authority.empty()) TrustSystemAuthorities(context.get());
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  return TlsContext(std::make_shared<TlsCredentials>(std::move(context)));
}

void TlsContext::Replace(const TlsContext& next) { credentials_->Set(next.credentials_->Get()); }

Status TlsContext::CheckOwnCertificate(const std::string& host) const {
  return VerifyOwnCertificate(credentials_->Get().get(), host);
}

std::uint64_t TlsContext::CertificateExpiry() const {
  return CertificateExpiryOf(credentials_->Get().get());
}

std::uint64_t TlsContext::AuthorityExpiry() const {
  return AuthorityExpiryOf(credentials_->Get().get());
}

Result<std::unique_ptr<Stream>> TlsContext::Accept(std::unique_ptr<Stream> plain,
                                                   UntrustedClient untrusted) const {
  ASSIGN_OR_RETURN(auto stream, TlsStream::Over(std::move(plain), credentials_));
  if (untrusted == UntrustedClient::kAdmit) stream->AdmitUntrustedClient();
  SSL_set_accept_state(stream->ssl());
  return std::unique_ptr<Stream>(std::move(stream));
}

Result<std::unique_ptr<Stream>> TlsContext::Connect(std::unique_ptr<Stream> plain,
                                                    const std::string& host) const {
  ASSIGN_OR_RETURN(auto stream, TlsStream::Over(std::move(plain), credentials_));
  if (host.empty() || SSL_set1_host(stream->ssl(), host.c_str()) != 1) {
    return Error(Code::kInvalidArgument, "TLS needs a host name or an IP address");
  }
  // Send the host as the server name (SNI), unless the host is an IP address. RFC 6066 forbids IP
  // addresses in SNI. SSL_ctrl is called directly because OpenSSL's macro for this call contains a
  // C-style cast.
  std::string name = host;
  if (!Address{host}.IsNumeric() && SSL_ctrl(stream->ssl(), SSL_CTRL_SET_TLSEXT_HOSTNAME,
                                             TLSEXT_NAMETYPE_host_name, name.data()) != 1) {
    return TlsError(Code::kInvalidArgument, host + " (as the server name of TLS)");
  }
  SSL_set_connect_state(stream->ssl());
  return std::unique_ptr<Stream>(std::move(stream));
}

Result<std::unique_ptr<Stream>> StartTlsWithKey(std::unique_ptr<Stream> plain, TlsSide side,
                                                std::string key) {
  const bool is_client = side == TlsSide::kClient;
  ASSIGN_OR_RETURN(auto context,
                   MakeContext(is_client ? TLS_client_method() : TLS_server_method(), {}));
  if (SSL_CTX_set_min_proto_version(context.get(), TLS1_3_VERSION) != 1 ||
      SSL_CTX_set_ciphersuites(context.get(), kKeySuiteName) != 1) {
    return TlsError(Code::kIoError, "setting up TLS 1.3");
  }
  // The client trusts no CA, so it refuses a server that sends a certificate instead of the key.
  if (is_client) SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  const auto credentials = std::make_shared<TlsCredentials>(std::move(context));
  ASSIGN_OR_RETURN(auto stream, TlsStream::Over(std::move(plain), credentials));
  stream->UseKey(std::move(key));
  is_client ? SSL_set_connect_state(stream->ssl()) : SSL_set_accept_state(stream->ssl());
  return std::unique_ptr<Stream>(std::move(stream));
}

}  // namespace beachdb::net
