// The rules that turn measurements into a node's condition (server_base/condition.h). They use no
// clock and no I/O. Thread safety: none.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "server_base/cluster_control.h"

namespace beachdb::cluster {

struct HealthFacts {
  Role role = Role::kFollower;
  bool has_leader = true;  // The node knows a leader, and they hear each other.
  bool diverged = false;
  bool awaits_peers = false;
  bool stopping = false;
  bool is_damaged = false;
  bool has_intact_peer = true;  // Another voter has not reported any damage.
  bool engine_hangs = false;
  bool disk_is_full = false;
  bool fetches_snapshot = false;
  bool has_backlog = false;
  bool is_starting = false;
  bool has_expired_certificate = false;
  bool is_low_on_space = false;
  bool has_slow_syncs = false;
};

// Returns the most urgent condition that applies. It is never kLogHangs, which only the watchdog
// can observe.
Condition ConditionFor(const HealthFacts& facts);

// Returns whether the node may stand for election. A node that could not serve as the leader does
// so only if the election is overdue, because its log may be the only one that can win. It then
// hands over as soon as another voter has the entries.
bool MayCampaign(const HealthFacts& facts, bool is_overdue);

// Measures how far a node is behind in time, which unlike a number of entries does not depend on
// their size or rate.
class BacklogMeter {
 public:
  explicit BacklogMeter(std::uint64_t limit_nanos = 1'000'000'000) : limit_nanos_(limit_nanos) {}

  // `committed` is the highest index that is known to be committed, if a leader is known.
  void Update(std::uint64_t now, std::optional<std::uint64_t> committed, std::uint64_t applied);

  // Returns whether an entry that was committed longer ago than the limit is not applied.
  bool has_backlog() const { return has_backlog_; }
  bool awaits_entries() const { return !unapplied_.empty(); }
  // Returns whether the node has applied all that was committed when it first heard a leader.
  bool has_caught_up() const { return has_caught_up_; }

 private:
  struct Sample {
    std::uint64_t at;
    std::uint64_t committed;
  };

  const std::uint64_t limit_nanos_;
  std::deque<Sample> unapplied_;
  std::optional<std::uint64_t> first_committed_;
  bool has_backlog_ = false;
  bool has_caught_up_ = false;
};

// Finds out whether the syncs of the Raft log are slow. They are if their median over ten seconds
// exceeds both 20 ms and five times that of the peers. The result then holds for a minute, so that
// the leadership does not move back and forth.
class SyncMeter {
 public:
  void Update(std::uint64_t now, const ClusterCounters& counters, std::uint64_t peers_micros);

  std::uint64_t median_micros() const { return median_micros_; }  // 0 if it is not known yet
  bool is_slow() const { return is_slow_; }

 private:
  std::deque<std::uint64_t> micros_;  // the mean time of a sync in each of the latest seconds
  std::uint64_t next_sample_at_ = 0;
  std::uint64_t syncs_ = 0;
  std::uint64_t sync_nanos_ = 0;
  std::uint64_t median_micros_ = 0;
  std::uint64_t slow_until_ = 0;
  bool is_slow_ = false;
};

}  // namespace beachdb::cluster
