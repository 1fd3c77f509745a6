// Creates the Channel for a connection whose handshake has succeeded.
#pragma once

#include <memory>

#include "beachdb/result.h"
#include "net/network.h"
#include "peers/channel.h"
#include "peers/frame_stream.h"
#include "peers/peer_identity.h"

namespace beachdb::cluster::peers {

// The channel has its own poller, so any thread may use it. REQUIRES: no poller watches `frames`.
Result<std::unique_ptr<Channel>> NewChannel(net::Network& network,
                                            std::unique_ptr<FrameStream> frames, PeerIdentity peer);

}  // namespace beachdb::cluster::peers
