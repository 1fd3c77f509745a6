// Decides whether a connection relies on a shard that its node has lost (see ShardRoute::is_lost).
// Such a connection is treated as if the node had lost the whole cluster.
#pragma once

namespace beachdb::service {

class ClientTracking;
struct Service;
class Session;

// Returns whether the client may have cached a key whose writes this node does not learn of.
bool CachesLostKeys(const Service& service, const ClientTracking& tracking);
// Returns whether the connection has a subscription whose messages normally come from one shard,
// and this node has lost that shard or the whole cluster.
bool AwaitsLostMessages(const Service& service, const Session& session);

}  // namespace beachdb::service
