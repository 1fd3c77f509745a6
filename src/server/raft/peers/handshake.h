// One side of the handshake that starts every peer connection. It authenticates the peer, and
// leaves the decision to admit the peer to its caller.
//
//   1. TLS, if certificates are configured.
//   2. The dialler sends its hello, and the listener answers with its own. With TLS, each
//      certificate must be valid for the host that its owner's hello advertises.
//   3. The dialler proves that it knows the secret, and then the listener does.
//   4. Nodes with a secret and no certificates start TLS, if both know kEncryptionVersion. The
//      proofs cover the versions in the hellos, so nobody on the path can prevent this step.
//   5. The node with the higher ID accepts or refuses. If it accepts, the other node, called the
//      arbiter, decides. One node thus chooses among all connections between the two.
//
// A side that refuses sends its reason and then waits for the peer to close, because closing with
// unread input resets the connection and can discard the reason.
//
// Thread safety: none. No call blocks.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/frame_stream.h"
#include "peers/peer_identity.h"
#include "peers/wire.h"

namespace beachdb::cluster::peers {

// From this version on, nodes that share a secret encrypt their connections.
inline constexpr std::uint32_t kEncryptionVersion = 4;

// Returns the reason why `self` must not use a connection to `peer`, as far as the two identities
// alone determine it. Both sides get the same text.
Status CheckCompatible(const PeerIdentity& self, const PeerIdentity& peer, Purpose purpose);

class Handshake {
 public:
  // The order of the steps is the order in which they happen.
  enum class Step : std::uint8_t {
    kStart,  // The magic has not arrived yet.
    kHello,
    kProof,
    kProven,   // TLS starts as soon as this side's proof is written.
    kTls,      // The TLS handshake of step 4 is in progress.
    kOffer,    // The arbiter waits for the other node to accept.
    kVerdict,  // The caller must call Accept, Refuse or Decline.
    kAnswer,   // The other node waits for the arbiter's verdict.
    kSending,  // The arbiter has accepted, but its frame is not written yet.
    kDone,
    kClosing,  // The handshake has failed, and waits for the peer to close.
    kClosed,
  };

  enum class Failure : std::uint8_t {
    kNone,
    kBroken,     // The connection was closed or reset.
    kRefused,    // Either side has found a problem that an operator should know about.
    kRedundant,  // The peer is authenticated, but the connection is not needed.
  };

  // `host` is the name that the listener's certificate must have.
  static Result<std::unique_ptr<Handshake>> Dial(std::unique_ptr<net::Stream> plain,
                                                 const std::string& host, Purpose purpose,
                                                 const PeerIdentity& self,
                                                 const PeerSecurity& security, Spread spread = {});
  static Result<std::unique_ptr<Handshake>> Answer(std::unique_ptr<net::Stream> plain,
                                                   const PeerIdentity& self,
                                                   const PeerSecurity& security,
                                                   Spread spread = {});

  // Sends the dialler's first bytes.
  void Begin();
  // Reads once and proceeds as far as possible. Call it whenever the poller reports the connection.
  void Advance();
  Status Watch(net::Poller& poller, std::uint64_t tag);

  // `has_link` tells the arbiter that this node already has a link to the arbiter's process.
  void Accept(bool has_link);
  void Refuse(const std::string& reason);
  // Ends the handshake as redundant.
  void Decline();
  // Ends the handshake without telling the peer.
  void Abort(const std::string& reason);

  Step step() const { return step_; }
  Failure failure() const { return failure_; }
  const std::string& reason() const { return reason_; }
  bool is_dialler() const { return is_dialler_; }

  // These functions are valid once the step is past kTls.
  const PeerIdentity& peer() const { return peer_; }
  Purpose purpose() const { return own_.purpose; }
  bool is_arbiter() const;
  bool uses_tls() const { return encryption_ != Encryption::kNone; }
  bool peer_has_link() const { return peer_has_link_; }
  Spread peer_spread() const { return peer_spread_; }
  Spread dialler_spread() const { return is_dialler_ ? own_.spread : peer_spread_; }

  // REQUIRES: the step is kDone. No other function that uses the connection may be called later.
  std::unique_ptr<FrameStream> TakeStream() { return std::move(frames_); }

 private:
  enum class Encryption : std::uint8_t { kNone, kCertificates, kSecret };

  Handshake() = default;

  Status Prepare(std::unique_ptr<net::Stream> stream, const PeerIdentity& self,
                 const PeerSecurity& security);
  void ReadAndWrite();
  void Process();
  Status OnFrame(const Frame& frame);
  Status OnHello(std::string_view payload);
  Status OnProof(std::string_view payload);
  Result<std::string> ProofOf(std::string_view role) const;
  Status StartTls();
  void AwaitDecision();
  void OnStreamError(const Error& error);
  void Fail(Failure failure, Step step, const std::string& reason);
  void WriteOutput();
  void Linger();

  std::unique_ptr<FrameStream> frames_;
  net::Stream* plain_ = nullptr;  // the stream below TLS, which `frames_` owns
  // Is `plain_` if a refusal must bypass TLS, and otherwise the stream of `frames_`.
  net::Stream* output_ = nullptr;
  std::string secret_;
  bool is_dialler_ = false;
  Encryption encryption_ = Encryption::kNone;
  Hello own_;
  std::string peer_hello_;
  PeerIdentity peer_;
  Spread peer_spread_;
  bool peer_has_link_ = false;
  Step step_ = Step::kStart;
  Failure failure_ = Failure::kNone;
  std::string reason_;
};

}  // namespace beachdb::cluster::peers
