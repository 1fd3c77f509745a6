#include "peers/handshake.h"

#include <algorithm>
#include <array>
#include <optional>

#include <fmt/format.h>
#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "base/coding.h"
#include "base/strings.h"
#include "base/try.h"

namespace beachdb::cluster::peers {
namespace {

// Each proof names its sender's role, so that it cannot be reflected as the other side's proof.
constexpr std::string_view kDiallerRole = "BeachDB peer dialler";
constexpr std::string_view kListenerRole = "BeachDB peer listener";
// The proof for this role is never sent, and is the connection's pre-shared key.
constexpr std::string_view kKeyRole = "BeachDB peer key";

Error Refusal(std::string reason) { return {Code::kInvalidArgument, std::move(reason)}; }

}  // namespace

Status CheckCompatible(const PeerIdentity& self, const PeerIdentity& peer, Purpose purpose) {
  const PeerIdentity& low = self.node < peer.node ? self : peer;
  const PeerIdentity& high = self.node < peer.node ? peer : self;
  const bool one_is_new = self.group.cluster == 0 || peer.group.cluster == 0;
  if (self.group.cluster != peer.group.cluster && !(one_is_new && purpose != Purpose::kChannel)) {
    return Refusal(fmt::format(
        "the nodes belong to different clusters ({} is in {}, and {} is in {}): check "
        "cluster-peers and the data directories",
        low.address, IdText(low.group.cluster), high.address, IdText(high.group.cluster)));
  }
  // The dialler of a channel names the group whose snapshot it wants.
  if (self.group.group != peer.group.group && purpose == Purpose::kLink) {
    return Refusal(fmt::format("the nodes serve different Raft groups ({} and {})", low.group.group,
                               high.group.group));
  }
  if (self.node != peer.node) return OkStatus();
  if (self.process == peer.process) return Refusal("the address leads to this node itself");
  return Refusal(fmt::format(
      "the processes at {} and {} both have the node ID {}, so one runs on a copied data "
      "directory: start that one with an empty directory",
      std::min(self.address, peer.address), std::max(self.address, peer.address),
      IdText(self.node)));
}

Result<std::unique_ptr<Handshake>> Handshake::Dial(std::unique_ptr<net::Stream> plain,
                                                   const std::string& host, Purpose purpose,
                                                   const PeerIdentity& self,
                                                   const PeerSecurity& security, Spread spread) {
  std::unique_ptr<Handshake> handshake(new Handshake());
  handshake->own_.spread = spread;
  handshake->is_dialler_ = true;
  handshake->own_.purpose = purpose;
  handshake->plain_ = plain.get();
  if (security.tls_client) {
    ASSIGN_OR_RETURN(plain, security.tls_client->Connect(std::move(plain), host));
  }
  RETURN_IF_ERROR(handshake->Prepare(std::move(plain), self, security));
  AppendFrame(handshake->frames_->out(), FrameType::kHello, EncodeHello(handshake->own_));
  return handshake;
}

Result<std::unique_ptr<Handshake>> Handshake::Answer(std::unique_ptr<net::Stream> plain,
                                                     const PeerIdentity& self,
                                                     const PeerSecurity& security, Spread spread) {
  std::unique_ptr<Handshake> handshake(new Handshake());
  handshake->own_.spread = spread;
  handshake->plain_ = plain.get();
  if (security.tls_server) {
    ASSIGN_OR_RETURN(plain, security.tls_server->Accept(std::move(plain)));
  }
  RETURN_IF_ERROR(handshake->Prepare(std::move(plain), self, security));
  return handshake;
}

Status Handshake::Prepare(std::unique_ptr<net::Stream> stream, const PeerIdentity& self,
                          const PeerSecurity& security) {
  output_ = stream.get();
  if (output_ != plain_) encryption_ = Encryption::kCertificates;
  frames_ = std::make_unique<FrameStream>(std::move(stream));
  frames_->out().Append(kMagic);
  secret_ = security.secret;
  own_.sender = self;
  own_.version_max = self.version;
  own_.has_secret = !secret_.empty();
  // The nonce changes no size and no decision, so a simulated run still depends only on its seed.
  if (own_.has_secret && RAND_bytes(reinterpret_cast<unsigned char*>(own_.nonce.data()),
                                    static_cast<int>(own_.nonce.size())) != 1) {
    return Error(Code::kIoError, "OpenSSL could not generate a random nonce");
  }
  return OkStatus();
}

bool Handshake::is_arbiter() const {
  return own_.sender.node == peer_.node ? !is_dialler_ : own_.sender.node < peer_.node;
}

Status Handshake::Watch(net::Poller& poller, std::uint64_t tag) {
  const bool write = output_->shaking_hands()
                         ? step_ < Step::kClosing && output_->handshake_wants_to_write()
                         : !frames_->out().empty();
  const bool read = step_ != Step::kProven && step_ != Step::kSending;
  return frames_->Watch(poller, tag, {.read = read, .write = write});
}

void Handshake::Begin() {
  if (output_->shaking_hands()) {
    Advance();  // Only a read starts the TLS handshake.
  } else {
    WriteOutput();
  }
}

void Handshake::Advance() {
  ReadAndWrite();
  if (step_ != Step::kProven || !frames_->out().empty()) return;
  // Bytes that have arrived in clear text must not pass for encrypted ones.
  if (!frames_->in().empty()) return Refuse("the peer has sent clear text in place of TLS");
  if (const Status started = StartTls(); !started.ok()) return Abort(started.error().message());
  ReadAndWrite();  // Only a read starts the TLS handshake.
}

void Handshake::ReadAndWrite() {
  if (step_ == Step::kClosing) {
    Linger();
  } else if (step_ < Step::kSending && step_ != Step::kProven) {
    const Result<std::size_t> got = frames_->Read(net::Stream::kReadMin);
    if (got.ok()) {
      Process();
    } else {
      OnStreamError(got.error());
    }
  }
  WriteOutput();
}

void Handshake::Process() {
  if (step_ == Step::kStart) {
    const Result<bool> complete = ParseMagic(frames_->in().view());
    if (!complete.ok()) return Refuse(complete.error().message());
    if (!*complete) return;
    frames_->in().Consume(kMagic.size());
    step_ = Step::kHello;
  }
  if (step_ == Step::kTls && !output_->shaking_hands()) AwaitDecision();
  while (step_ < Step::kSending && step_ != Step::kProven) {
    const Result<std::optional<Frame>> frame = frames_->Next(kHandshakePayloadMax);
    if (!frame.ok()) return Refuse(frame.error().message());
    if (!*frame) return;
    if (const Status status = OnFrame(**frame); !status.ok()) Refuse(status.error().message());
  }
}

Status Handshake::OnFrame(const Frame& frame) {
  if (frame.type == FrameType::kRefuse) {
    Fail(
        Failure::kRefused, Step::kClosed,
        "the peer has refused the connection: " + EscapeBytes(frame.payload, kHandshakePayloadMax));
  } else if (frame.type == FrameType::kHello && step_ == Step::kHello) {
    return OnHello(frame.payload);
  } else if (frame.type == FrameType::kProof && step_ == Step::kProof) {
    return OnProof(frame.payload);
  } else if (frame.type == FrameType::kRedundant && step_ > Step::kProof) {
    Fail(Failure::kRedundant, Step::kClosed, "the peer does not need the connection");
  } else if (frame.type == FrameType::kAccept && frame.payload.size() == 1 &&
             (step_ == Step::kOffer || step_ == Step::kAnswer)) {
    peer_has_link_ = frame.payload[0] != 0;
    step_ = step_ == Step::kOffer ? Step::kVerdict : Step::kDone;
  } else {
    return Refusal("the handshake contains an unexpected frame");
  }
  return OkStatus();
}

Status Handshake::OnHello(std::string_view payload) {
  ASSIGN_OR_RETURN(Hello hello, DecodeHello(payload));
  if (hello.has_secret != own_.has_secret) {
    return Refusal("only one side has a secret: set peer-secret-file on all nodes or on none");
  }
  // An address that cannot be parsed has no host, and thus matches no certificate.
  const Result<net::Address> advertised = net::Address::Parse(hello.sender.address, 0);
  RETURN_IF_ERROR(frames_->stream()
                      .CheckPeerHost(advertised.ok() ? advertised->host : "")
                      .WithContext("a node advertises " + hello.sender.address + ", but "));
  peer_hello_ = payload;
  peer_ = std::move(hello.sender);
  peer_.version = hello.version_max;
  peer_spread_ = hello.spread;
  step_ = Step::kProof;
  if (is_dialler_) {
    if (hello.purpose != own_.purpose) return Refusal("the hellos name different purposes");
    ASSIGN_OR_RETURN(const std::string proof, ProofOf(kDiallerRole));
    AppendFrame(frames_->out(), FrameType::kProof, proof);
  } else {
    own_.purpose = hello.purpose;
    AppendFrame(frames_->out(), FrameType::kHello, EncodeHello(own_));
  }
  return OkStatus();
}

Status Handshake::OnProof(std::string_view payload) {
  ASSIGN_OR_RETURN(const std::string expected, ProofOf(is_dialler_ ? kListenerRole : kDiallerRole));
  if (payload.size() != expected.size() ||
      CRYPTO_memcmp(payload.data(), expected.data(), expected.size()) != 0) {
    return Refusal("the nodes have different secrets: give all nodes the same peer-secret-file");
  }
  // The listener's proof comes second, so a stranger cannot collect proofs to guess the secret.
  if (!is_dialler_) {
    ASSIGN_OR_RETURN(const std::string proof, ProofOf(kListenerRole));
    AppendFrame(frames_->out(), FrameType::kProof, proof);
  }
  if (own_.has_secret && !uses_tls() &&
      std::min(own_.version_max, peer_.version) >= kEncryptionVersion) {
    step_ = Step::kProven;
  } else {
    AwaitDecision();
  }
  return OkStatus();
}

Status Handshake::StartTls() {
  ASSIGN_OR_RETURN(std::string key, ProofOf(kKeyRole));
  RETURN_IF_ERROR(frames_->StartTls(is_dialler_ ? net::TlsSide::kClient : net::TlsSide::kServer,
                                    std::move(key)));
  output_ = &frames_->stream();
  encryption_ = Encryption::kSecret;
  step_ = Step::kTls;
  return OkStatus();
}

void Handshake::AwaitDecision() { step_ = is_arbiter() ? Step::kOffer : Step::kVerdict; }

Result<std::string> Handshake::ProofOf(std::string_view role) const {
  if (secret_.empty()) return std::string();
  const std::string own_hello = EncodeHello(own_);
  std::string text;
  PutLengthPrefixed(text, role);
  PutLengthPrefixed(text, is_dialler_ ? own_hello : peer_hello_);
  PutLengthPrefixed(text, is_dialler_ ? peer_hello_ : own_hello);
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  if (HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(), digest.data(),
           &size) == nullptr) {
    return Error(Code::kIoError, "OpenSSL could not compute HMAC-SHA256");
  }
  return std::string(digest.begin(), digest.begin() + size);
}

void Handshake::Accept(bool has_link) {
  const char flag = has_link ? 1 : 0;
  AppendFrame(frames_->out(), FrameType::kAccept, {&flag, 1});
  step_ = is_arbiter() ? Step::kSending : Step::kAnswer;
  WriteOutput();
}

void Handshake::Refuse(const std::string& reason) {
  AppendFrame(frames_->out(), FrameType::kRefuse,
              std::string_view(reason).substr(0, kHandshakePayloadMax));
  Fail(Failure::kRefused, Step::kClosing, reason);
  WriteOutput();
}

void Handshake::Decline() {
  AppendFrame(frames_->out(), FrameType::kRedundant, {});
  Fail(Failure::kRedundant, Step::kClosing, "the connection is not needed");
  WriteOutput();
}

void Handshake::Abort(const std::string& reason) { Fail(Failure::kBroken, Step::kClosed, reason); }

void Handshake::Fail(Failure failure, Step step, const std::string& reason) {
  step_ = step;
  if (failure_ != Failure::kNone) return;
  failure_ = failure;
  reason_ = reason;
}

void Handshake::OnStreamError(const Error& error) {
  // A TLS stream distinguishes these two cases only by its message.
  const bool lacks_tls = error.message() == "the peer does not use TLS";
  const bool is_of_tls = error.message().starts_with("TLS: ");
  if (encryption_ == Encryption::kSecret && (lacks_tls || is_of_tls)) {
    // The peer has proven the secret, so something between the nodes has changed the bytes.
    Fail(Failure::kRefused, Step::kClosed, error.message() + ": check the network");
  } else if (lacks_tls) {
    output_ = plain_;
    frames_->out().Consume(frames_->out().size());
    frames_->out().Append(kMagic);
    Refuse(
        "only one side uses TLS: set peer-ca on all nodes or on none, and check that the address "
        "is a peer port");
  } else if (is_of_tls) {
    // OpenSSL has already sent the reason as an alert.
    output_ = plain_;
    frames_->out().Consume(frames_->out().size());
    plain_->EndWriting();
    Fail(Failure::kRefused, Step::kClosing, error.message() + ": check peer-ca and tls-cert");
  } else {
    Abort("the handshake was interrupted: " + error.message());
  }
}

void Handshake::WriteOutput() {
  ByteBuffer& out = frames_->out();
  if (step_ == Step::kClosed || out.empty() || output_->shaking_hands()) return;
  while (!out.empty()) {
    const Result<std::size_t> taken = output_->Write(out.view());
    if (!taken.ok()) {
      // A server of another protocol may have answered and closed. Its answer is the better reason.
      if (step_ == Step::kStart && frames_->Read(net::Stream::kReadMin).ok()) {
        const Result<bool> magic = ParseMagic(frames_->in().view());
        if (!magic.ok()) Fail(Failure::kRefused, Step::kClosed, magic.error().message());
      }
      return Abort("the handshake was interrupted: " + taken.error().message());
    }
    if (*taken == 0) return;
    out.Consume(*taken);
  }
  if (step_ == Step::kSending) step_ = Step::kDone;
  if (step_ == Step::kClosing) output_->EndWriting();
}

void Handshake::Linger() {
  frames_->in().Consume(frames_->in().size());
  if (!plain_->Read(frames_->in().Reserve(net::Stream::kReadMin)).ok()) step_ = Step::kClosed;
}

}  // namespace beachdb::cluster::peers
