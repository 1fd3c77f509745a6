#include "net/tls.h"

#include <system_error>

#include <openssl/err.h>
#include <openssl/ssl.h>

#include "base/try.h"

namespace beachdb::net {
namespace {

// What OpenSSL has noted on this thread.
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
  // No resumption: a certificate is checked at every connection.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
  SSL_CTX_set_session_cache_mode(context, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(context, 0);
  SSL_CTX_set_default_passwd_cb(context, [](char*, int, int, void*) { return 0; });  // no prompt
  if (!files.certificate.empty()) {
    if (SSL_CTX_use_certificate_chain_file(context, files.certificate.c_str()) != 1) {
      return TlsError(Code::kInvalidArgument, files.certificate + " (a certificate in PEM)");
    }
    if (SSL_CTX_use_PrivateKey_file(context, files.key.c_str(), SSL_FILETYPE_PEM) != 1 ||
        SSL_CTX_check_private_key(context) != 1) {
      return TlsError(Code::kInvalidArgument, files.key + " (the certificate's key, in plain PEM)");
    }
  }
  if (!files.authority.empty() && SSL_CTX_load_verify_file(context, files.authority.c_str()) != 1) {
    return TlsError(Code::kInvalidArgument, files.authority + " (certificates in PEM)");
  }
  return owned;
}

class TlsStream final : public Stream {
 public:
  static Result<std::unique_ptr<TlsStream>> Over(std::unique_ptr<Stream> plain, SSL_CTX* context) {
    auto stream = std::make_unique<TlsStream>();
    stream->plain_ = std::move(plain);
    stream->ssl_.reset(SSL_new(context));
    BIO* const bio = stream->ssl_ != nullptr ? BIO_new(PlainMethod()) : nullptr;
    if (bio == nullptr) return TlsError(Code::kIoError, "beginning TLS");
    BIO_set_data(bio, stream.get());
    BIO_set_init(bio, 1);
    SSL_set_bio(stream->ssl(), bio, bio);
    return stream;
  }
  SSL* ssl() const { return ssl_.get(); }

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
    if (SSL_shutdown(ssl()) < 0) ERR_clear_error();  // the peer learns of the end all the same
    plain_->EndWriting();
  }
  int descriptor() const override { return plain_->descriptor(); }
  std::string peer() const override { return plain_->peer(); }
  std::string local() const override { return plain_->local(); }
  bool shaking_hands() const override { return SSL_is_init_finished(ssl()) == 0; }

  std::string certified_name() const override {
    const X509* certificate = SSL_get0_peer_certificate(ssl());
    if (certificate == nullptr) return {};
    char name[256];
    const int size = X509_NAME_get_text_by_NID(X509_get_subject_name(certificate), NID_commonName,
                                               name, sizeof name);
    return size > 0 ? std::string(name, static_cast<std::size_t>(size)) : std::string();
  }

 private:
  // How OpenSSL reads and writes the plain stream.
  static const BIO_METHOD* PlainMethod() {
    static const BIO_METHOD* const kMethod = [] {
      BIO_METHOD* method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "stream");
      BIO_meth_set_read_ex(method, [](BIO* bio, char* out, std::size_t size, std::size_t* got) {
        return Tell(bio, BIO_FLAGS_READ, Of(bio).ReadPlain({out, size}), got);
      });
      BIO_meth_set_write_ex(
          method, [](BIO* bio, const char* in, std::size_t size, std::size_t* put) {
            return Tell(bio, BIO_FLAGS_WRITE, Of(bio).plain_->Write({in, size}), put);
          });
      BIO_meth_set_ctrl(
          method, [](BIO*, int what, long, void*) { return what == BIO_CTRL_FLUSH ? 1L : 0L; });
      return method;
    }();
    return kMethod;
  }
  static TlsStream& Of(BIO* bio) { return *static_cast<TlsStream*>(BIO_get_data(bio)); }
  static int Tell(BIO* bio, int direction, const Result<std::size_t>& moved, std::size_t* bytes) {
    BIO_clear_retry_flags(bio);
    *bytes = moved.ok() ? *moved : 0;
    if (!moved.ok()) Of(bio).failure_ = moved.error();
    if (moved.ok() && *moved == 0) BIO_set_flags(bio, direction | BIO_FLAGS_SHOULD_RETRY);
    return *bytes > 0 ? 1 : 0;
  }

  // OpenSSL takes a native frame for the beginning of SSL 2, and waits for its rest.
  Result<std::size_t> ReadPlain(std::span<char> out) {
    constexpr char kAlert = 21, kHandshake = 22;
    ASSIGN_OR_RETURN(const std::size_t got, plain_->Read(out));
    if (got == 0 || std::exchange(has_read_, true) || out[0] == kAlert || out[0] == kHandshake)
      return got;
    return Error(Code::kIoError, "the peer speaks no TLS");
  }

  Result<std::size_t> NothingMoved() {
    const int why = SSL_get_error(ssl(), 0);
    if (why == SSL_ERROR_WANT_READ || why == SSL_ERROR_WANT_WRITE) return std::size_t{0};
    const Error error = TlsError(Code::kIoError, "TLS");
    if (why == SSL_ERROR_ZERO_RETURN) return Error(Code::kShutDown, "the peer has ended TLS");
    if (const long verdict = SSL_get_verify_result(ssl()); verdict != X509_V_OK) {
      return Error(Code::kIoError, error.message() + ": " + X509_verify_cert_error_string(verdict));
    }
    return failure_.ok() ? error : failure_.error();
  }

  std::unique_ptr<Stream> plain_;
  std::unique_ptr<SSL, decltype(&SSL_free)> ssl_{nullptr, SSL_free};
  bool has_read_ = false;
  Status failure_;  // of the plain stream
};

}  // namespace

Result<TlsContext> TlsContext::ForServer(const TlsFiles& files) {
  ASSIGN_OR_RETURN(auto context, MakeContext(TLS_server_method(), files));
  if (!files.authority.empty()) {
    SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, nullptr);
  }
  return TlsContext(std::move(context));
}

Result<TlsContext> TlsContext::ForClient(const TlsFiles& files) {
  ASSIGN_OR_RETURN(auto context, MakeContext(TLS_client_method(), files));
  if (files.authority.empty()) SSL_CTX_set_default_verify_paths(context.get());
  SSL_CTX_set_verify(context.get(), SSL_VERIFY_PEER, nullptr);
  return TlsContext(std::move(context));
}

Result<std::unique_ptr<Stream>> TlsContext::Accept(std::unique_ptr<Stream> plain) const {
  ASSIGN_OR_RETURN(auto stream, TlsStream::Over(std::move(plain), context_.get()));
  SSL_set_accept_state(stream->ssl());
  return std::unique_ptr<Stream>(std::move(stream));
}

Result<std::unique_ptr<Stream>> TlsContext::Connect(std::unique_ptr<Stream> plain,
                                                    const std::string& host) const {
  ASSIGN_OR_RETURN(auto stream, TlsStream::Over(std::move(plain), context_.get()));
  if (host.empty() || SSL_set1_host(stream->ssl(), host.c_str()) != 1) {
    return Error(Code::kInvalidArgument, "TLS needs the name or the number of a host");
  }
  SSL_set_connect_state(stream->ssl());
  return std::unique_ptr<Stream>(std::move(stream));
}

}  // namespace beachdb::net
