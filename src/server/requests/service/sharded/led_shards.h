// A cluster client sends SCAN, KEYS and DBSIZE to every master, and subscribes to the keyspace
// notifications of each. On redis-cluster-port, a node therefore answers only for the shards whose
// master it is (see ShardRoute::master), which are normally those that it leads. This class
// remembers them. Thread safety: thread-safe.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "server_base/ids.h"
#include "service/sharded/shard_view.h"
#include "service/time_units.h"

namespace beachdb::service {

class LedShards {
 public:
  // A scan also covers the shards that the node has led within this time. A client scans one node
  // after another, and would otherwise miss a shard whose new leader it has already scanned.
  static constexpr std::uint64_t kMemoryNanos = 600 * kSecond;

  // Notes the masters of a new view. All times are in monotonic nanoseconds.
  void Note(const ShardView& view, cluster::NodeId self, std::uint64_t now) EXCLUDES(mu_);
  // Notes a shard that the node's previous process may have led until `now`.
  void NoteEarlier(cluster::ShardNumber shard, std::uint64_t now) EXCLUDES(mu_);

  // The nodes may disagree on the master of a shard without a leader. The next two functions add
  // such shards, so that a listing fails instead of omitting them. The ranges may overlap.
  //
  // Returns the slots that the node advertises, and those of the lost shards.
  std::vector<cluster::SlotRange> Current() const EXCLUDES(mu_);
  // Returns the slots that the node has advertised within kMemoryNanos, and all without a leader.
  std::vector<cluster::SlotRange> Recent(std::uint64_t now) const EXCLUDES(mu_);
  // Returns whether the message is a keyspace notification of a shard that this node does not lead.
  bool IsEventOfOtherNode(std::string_view channel, std::string_view text) const EXCLUDES(mu_);

 private:
  std::vector<cluster::SlotRange> WithLedSince(std::vector<cluster::SlotRange> slots,
                                               std::uint64_t time) const REQUIRES(mu_);

  mutable Mutex mu_;
  std::optional<cluster::Layout> layout_ GUARDED_BY(mu_);
  // The time at which each leadership has ended, or kForever if it lasts.
  std::map<cluster::ShardNumber, std::uint64_t> led_until_ GUARDED_BY(mu_);
  std::vector<cluster::SlotRange> lost_ GUARDED_BY(mu_);
  std::vector<cluster::SlotRange> leaderless_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
