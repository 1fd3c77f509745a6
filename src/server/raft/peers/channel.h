// An authenticated connection to a peer with blocking calls, which carries a snapshot so that it
// does not delay Raft's messages. Thread safety: none, except for Cancel.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/peer_identity.h"

namespace beachdb::cluster {

class Channel {
 public:
  static constexpr std::size_t kMessageMax = 16u << 20;

  // Connects to the peer port at `address`. Fails unless the peer belongs to the same cluster.
  static Result<std::unique_ptr<Channel>> Open(net::Network& network, const std::string& address,
                                               const PeerIdentity& self,
                                               const PeerSecurity& security, std::uint64_t seed,
                                               std::uint64_t timeout_nanos);

  virtual ~Channel() = default;

  virtual const PeerIdentity& peer() const = 0;

  // Both calls fail if the connection makes no progress for `timeout_nanos`.
  virtual Status Send(std::string_view message, std::uint64_t timeout_nanos) = 0;
  virtual Result<std::string> Receive(std::uint64_t timeout_nanos) = 0;

  // Makes a blocked call and all later calls fail at once. Any thread may call it.
  virtual void Cancel() = 0;
};

namespace peers {

class FrameStream;

// Creates the Channel for a connection whose handshake has succeeded.
// The channel has its own poller, so any thread may use it. REQUIRES: no poller watches `frames`.
Result<std::unique_ptr<Channel>> NewChannel(net::Network& network,
                                            std::unique_ptr<FrameStream> frames, PeerIdentity peer);

}  // namespace peers
}  // namespace beachdb::cluster
