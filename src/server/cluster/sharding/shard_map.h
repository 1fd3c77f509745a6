// One node's knowledge of the shards: which of them exist, and their members and leaders. The map
// is built from the nodes' reports and kept only in memory. It has no thread and does no I/O.
//
// Give it the inputs, including this node's own report, and call Refresh before reading it. All
// times are monotonic nanoseconds. Pointers and references stay valid until the next input.
//
// Invariants:
// 1. The shards that are not sealed cover each slot exactly once.
// 2. A seal or a retirement is never forgotten, and a shard's revision never falls.
//
// Thread safety: not thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "beachdb/result.h"
#include "server_base/ids.h"
#include "server_base/leader_choice.h"
#include "server_base/membership.h"
#include "server_base/shard_status.h"
#include "server_base/slots.h"
#include "sharding/outages.h"

namespace beachdb::sharding {

class ShardMap {
 public:
  // A node is live for this long after a report.
  static constexpr std::uint64_t kLiveNanos = 1'000'000'000;
  // A parent waits for this long for the nodes that have not seen its seal.
  static constexpr std::uint64_t kRetirementNanos = 60'000'000'000;
  // It does not wait for a node without a replica that has been silent for this long. Such a node
  // has lost the shard already, and has told its clients.
  static constexpr std::uint64_t kAbsenceNanos = 5'000'000'000;
  // Requests wait for this long after a seal for the members to create the children.
  static constexpr std::uint64_t kCreationNanos = 15'000'000'000;

  struct Node {
    // Returns the node's report on its replica of the shard, of any generation, or null.
    const cluster::ReplicaReport* Find(cluster::ShardNumber shard) const;

    cluster::NodeId id = 0;
    cluster::Addresses addresses = {};
    bool is_member = false;  // The node is a member of the root, and is not banned.
    bool is_draining = false;
    bool live = false;
    bool has_reported = false;
    std::uint64_t heard_at = 0;  // the time of the latest report, or when the node became known
    cluster::ShardsReport report = {};  // the latest one, with its replicas sorted by shard
  };

  struct Shard {
    // Returns the member on that node, or null.
    const cluster::ShardMember* Find(cluster::NodeId node) const;

    cluster::ShardNumber number = 0;
    std::uint64_t term = 0;      // the latest one that a live member reports
    cluster::NodeId leader = 0;  // 0 if no live node says that it leads in that term
    std::uint64_t leader_since = 0;
    // If `leader` is 0, this is a leader that a live member hears and this node does not, or 0.
    cluster::NodeId unheard_leader = 0;
    // The node that advertises and lists the shard's slots on redis-cluster-port, or 0.
    cluster::NodeId master = 0;
    std::uint64_t revision = 0;
    std::vector<cluster::ShardMember> members = {};  // empty until a replica has reported them
    std::uint64_t members_since = 0;
    bool has_committed = false;  // see ReplicaReport::has_committed
    bool is_sealed = false;
    std::uint64_t sealed_since = 0;
  };

  // The map starts with the sealed root and its two children.
  ShardMap(cluster::NodeId self, std::uint64_t now);

  // Sets the members and the settings of the root.
  void SetRoot(const cluster::Membership& root, std::uint64_t now);
  void SetLinks(cluster::LinkTable links) { links_ = std::move(links); }
  // Replaces a node's report. Returns an error, and changes nothing, if the report is malformed,
  // has another layout than the root, or comes from a banned node.
  Status NoteReport(cluster::NodeId node, cluster::ShardsReport report, std::uint64_t now);
  // Notes that the latest report of a live node is still true.
  void NoteHeartbeat(cluster::NodeId node, std::uint64_t now);
  // Makes the node silent at once, until its next report.
  void NoteLinkDown(cluster::NodeId node);
  // Records that the shard and its ancestors are retired. REQUIRES: cluster::CanSplit(shard).
  void Retire(cluster::ShardNumber shard);
  // Derives the answers below from the inputs. Returns whether a shard has appeared or gone, or has
  // changed its seal, leader, master, term or members, or whether a node has become live or silent.
  bool Refresh(std::uint64_t now);
  // Returns whether a report or a link may have caused such a change since the last Refresh. Most
  // reports differ from the previous one only in their counters.
  bool has_news() const { return has_news_; }

  cluster::NodeId self() const { return self_; }
  std::uint64_t now() const { return now_; }  // of the latest Refresh
  const cluster::ShardingSettings& settings() const { return settings_; }
  const cluster::LinkTable& links() const { return links_; }
  const Outages& outages() const { return outages_; }
  // Returns the members of the root, and any other nodes that report.
  const std::map<cluster::NodeId, Node>& nodes() const { return nodes_; }
  // Returns the shards that are not retired, including the sealed ones.
  const std::map<cluster::ShardNumber, Shard>& shards() const { return shards_; }
  // Both return null for an unknown node or shard, and for a retired shard.
  const Node* FindNode(cluster::NodeId node) const;
  const Shard* FindShard(cluster::ShardNumber shard) const;
  // Returns the latest report on the member's replica, or null if its node has not reported that
  // generation.
  const cluster::ReplicaReport* ReportOf(const Shard& shard,
                                         const cluster::ShardMember& member) const;
  // Returns the report of the shard's leader, or null if it has none.
  const cluster::ReplicaReport* LeaderReportOf(const Shard& shard) const;

  // Returns whether the shard has not started yet, and its sealed parent is recent and has a
  // leader.
  bool IsBeingCreated(cluster::ShardNumber shard) const;
  // Returns whether the node has reported the shard's seal or its retirement.
  bool HasSeenSeal(cluster::NodeId node, cluster::ShardNumber shard) const;
  // Returns the sealed shards whose children have both committed an entry, and whose seals all
  // awaited nodes have seen or are a minute old. The caller records each of them, and calls Retire.
  std::vector<cluster::ShardNumber> ShardsToRetire() const;
  // Returns whether Retire or any report has named the shard or one of its descendants.
  bool IsRetired(cluster::ShardNumber shard) const { return retired_.contains(shard); }
  // Returns the value for ShardsReport::retired.
  std::vector<cluster::ShardNumber> LatestRetired() const;

 private:
  void NoteSeal(cluster::ShardNumber shard);
  bool RefreshNodes();
  bool RefreshTree();
  bool RefreshMembers();
  bool RefreshLeader(Shard& shard) const;
  cluster::NodeId ChooseMaster(const Shard& shard) const;

  cluster::NodeId self_;
  std::uint64_t now_;
  bool has_news_ = false;
  cluster::Membership root_;
  cluster::ShardingSettings settings_;
  cluster::LinkTable links_;
  std::map<cluster::NodeId, Node> nodes_;
  std::set<cluster::NodeId> unlinked_;  // The links of these nodes have failed since their reports.
  std::map<cluster::ShardNumber, Shard> shards_;
  Outages outages_;
  std::set<cluster::ShardNumber> sealed_;  // excludes the retired shards
  std::set<cluster::ShardNumber> retired_;
};

}  // namespace beachdb::sharding
