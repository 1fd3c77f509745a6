// The members of a cluster and their addresses.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "server_base/ids.h"
#include "server_base/slots.h"

namespace beachdb::cluster {

// The addresses that a node advertises, each as "host:port". A host may be a name.
struct Addresses {
  std::string peer;
  std::string client;
  std::string sentinel = {};  // empty if the node has no Sentinel port

  friend bool operator==(const Addresses&, const Addresses&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.peer, self.client, self.sentinel); }
};

struct Member {
  NodeId id = 0;
  bool voter = false;  // A member that is not a voter is a learner.
  Addresses addresses;
  // In a shard, the Membership::revision that has added the member, so that a node that returns to
  // the shard is a new member. It is 0 in the root.
  std::uint64_t generation = 0;

  friend bool operator==(const Member&, const Member&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.id, self.voter, self.addresses); }
};

// The shards that a restore has given to one node. The node starts them only after the root has
// made it their owner, so a part that was restored twice never runs twice.
struct RestoredPart {
  std::vector<ShardNumber> shards;  // in ascending order
  NodeId owner = 0;                 // 0 until a node has claimed the part

  friend bool operator==(const RestoredPart&, const RestoredPart&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.shards, self.owner); }
};

// The settings of a sharded cluster. They are part of the root's members.
struct ShardingSettings {
  Layout layout;
  std::uint32_t replicas = 3;  // of each shard
  bool balances = true;
  std::vector<NodeId> draining = {};     // The replicas of these nodes move to other nodes.
  std::vector<NodeId> banned = {};       // These nodes were lost, and no node links to them.
  std::vector<RestoredPart> parts = {};  // of the restore that has created the cluster

  friend bool operator==(const ShardingSettings&, const ShardingSettings&) = default;
  static void Fields(auto& self, auto& visit) {
    visit(self.layout, self.replicas, self.balances, self.draining, self.banned, self.parts);
  }
};

struct Membership {
  static constexpr std::size_t kMembersMax = 15;

  const Member* Find(NodeId id) const {
    const auto found = std::find_if(members.begin(), members.end(),
                                    [id](const Member& member) { return member.id == id; });
    return found == members.end() ? nullptr : &*found;
  }
  // Returns whether the node is draining or banned, so that a sharded root may remove it.
  bool IsLeaving(NodeId node) const {
    return sharding && (std::ranges::count(sharding->draining, node) > 0 ||
                        std::ranges::count(sharding->banned, node) > 0);
  }
  bool IsVoter(NodeId id) const { return Find(id) != nullptr && Find(id)->voter; }
  std::size_t voters() const {
    return static_cast<std::size_t>(std::count_if(
        members.begin(), members.end(), [](const Member& member) { return member.voter; }));
  }
  std::size_t size_max() const {
    return sharding || revision != 0 ? kShardedNodesMax : kMembersMax;
  }
  std::size_t majority() const { return voters() / 2 + 1; }

  friend bool operator==(const Membership&, const Membership&) = default;
  static void Fields(auto& self, auto& visit) { visit(self.members); }

  std::vector<Member> members;  // in the order in which they joined
  // The cluster version. Every member understands it, so the leader may write its formats. It only
  // rises, and is stored as the version of the record that holds the members.
  std::uint32_t version = kFirstVersion;
  // In a shard, the number of this member list, which each change increments. It is 0 in the root.
  std::uint64_t revision = 0;
  // Only the root has these settings. It gets them just before its seal.
  std::optional<ShardingSettings> sharding = {};
};

}  // namespace beachdb::cluster
