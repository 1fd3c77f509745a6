// The messages that the coordinators of a sharded cluster exchange, in frames for
// ShardFrame::To::kNode. A message is the varint of its position in NodeMessage, followed by its
// fields (see cluster/codec.h). Any message may be lost or repeated.
// docs/reference/formats/shards.md specifies them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "cluster/shard_status.h"
#include "cluster/slots.h"

namespace beachdb::sharding {

// A shard's leader asks a member to flush its replica, and to reserve space for the children.
struct PrepareSplit {
  cluster::ShardNumber shard = 0;

  friend bool operator==(const PrepareSplit&, const PrepareSplit&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.shard); }
};

// A shard's leader tells a node that the shard will never need this generation of its replica.
struct RemovalNotice {
  cluster::ShardNumber shard = 0;
  std::uint64_t generation = 0;

  friend bool operator==(const RemovalNotice&, const RemovalNotice&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.shard, self.generation); }
};

// New kinds go at the end.
using NodeMessage =
    std::variant<cluster::ShardsReport, cluster::ShardStep, PrepareSplit, RemovalNotice>;

std::string EncodeNodeMessage(const NodeMessage& message);
// Returns nullopt if the message is malformed or of an unknown kind. ShardMap::NoteReport checks
// the values in a report.
std::optional<NodeMessage> DecodeNodeMessage(std::string_view bytes);

}  // namespace beachdb::sharding
