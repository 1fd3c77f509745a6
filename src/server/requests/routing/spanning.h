// A spanning command is a command that may concern several shards, such as MGET or SCAN. It works
// in rounds. In each round the router asks it for one request for each shard, runs those requests
// together, and gives it their replies.
//
// If a shard returns a request without running it, the router asks again in the same round, for
// each shard that now has some of those slots. The replies of one round thus cover each slot at
// most once, but their shards may differ from those of the previous round.
//
// Thread safety: none. Lifetime: the client's pipeline and session outlive the object. The object
// must keep no ShardRoute or Shard, because that would delay the deletion of a replica.
#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "beachdb/result.h"
#include "protocol/reply.h"
#include "server_base/ids.h"
#include "service/pipeline.h"
#include "service/sharded/shard_view.h"

namespace beachdb::service {

struct Service;
class Session;

// A command for one shard. It runs with the client's user, database, scans and mode of reads.
struct ShardRequest {
  // The first argument is the command's name, and keys have the prefix of their database. The
  // router copies the bytes before it calls the spanning command again.
  std::vector<std::string_view> args;
  // If it is not 0, a read should go to the replica on this node (see Pipeline::routing.served_by).
  cluster::NodeId served_by = 0;
};

struct ShardReply {
  cluster::ShardNumber shard = 0;
  cluster::SlotRange slots;
  // One value in Dialect::kUnframed, which is valid only during the call. If the shard was
  // unavailable or too slow, it is the error TRYAGAIN, or UNKNOWN for a write that may have run.
  std::string_view bytes;
  cluster::NodeId served_by = 0;  // the node whose replica has answered a read
};

class SpanningCommand {
 public:
  virtual ~SpanningCommand() = default;

  // Returns this round's request for a shard, or nullopt if the round does not concern it. The
  // router offers only shards that overlap Placement::slots, in ascending order at first.
  virtual std::optional<ShardRequest> RequestFor(const ShardRoute& shard) = 0;
  virtual void OnReply(const ShardReply& reply) = 0;
  // Ends a round after all of its replies. Returns true if `reply` is complete, or false to start
  // another round. `reply` has the client's dialect, and keeps its bytes from round to round. An
  // error replaces those bytes. After the deadline, the router starts no further round.
  virtual Result<bool> EndRound(protocol::Reply& reply) = 0;
};

struct SpanningContext {
  Service& service;
  Session& session;
  const ShardView& view;     // It is valid only during NewSpanningCommand.
  const Pipeline& pipeline;  // It has the user, the scans and the flag on_cluster_port.
  std::size_t index;         // of the command in `pipeline`
};

// Returns the object that runs a command whose placement is kKeys or kShards. For kShards it may
// return null, and the router then sends the command unchanged to the shard of its first slot. An
// error becomes the command's reply.
Result<std::unique_ptr<SpanningCommand>> NewSpanningCommand(const SpanningContext& context);

}  // namespace beachdb::service
