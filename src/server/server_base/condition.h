// The health of a node. A node is in exactly one condition, and everything that asks whether it may
// lead or serve clients looks that up here. replication/health/health_rules.h determines the
// condition.
#pragma once

#include <cstdint>
#include <string_view>
#include <vector>

#include "server_base/ids.h"

namespace beachdb::cluster {

// The verdicts are ordered from the best to the worst.
enum class Verdict : std::uint8_t { kFit, kDegraded, kCatchingUp, kStuck, kUnavailable };

// The numbers are sent to other nodes.
enum class Condition : std::uint8_t {
  kFit,
  kSlowSyncs,
  kLowOnSpace,
  kStarting,
  kBacklog,
  kNeedsSnapshot,
  kDiskFull,
  kEngineHangs,
  kLogHangs,
  kStopping,
  kNoLeader,
  kJoining,
  kAwaitsPeers,
  kRemoved,
  kDiverged,
  kDamaged,
  kDamagedLikeAll,  // No other voter is intact, so the node serves what it can.
  kCertificateExpired,
};

struct ConditionTraits {
  // kBriefly lets requests wait for a few seconds, because the condition usually ends sooner.
  enum class Serves : std::uint8_t { kYes, kBriefly, kNo };

  Verdict verdict;
  bool may_take_over;  // A leader may transfer its leadership to a node in this condition.
  Serves serves;
  std::string_view description;  // completes a sentence whose subject is the node
  std::string_view remedy;
};

// Also accepts a condition that only a newer build knows, and treats it as unavailable.
const ConditionTraits& TraitsOf(Condition condition);
inline Verdict VerdictOf(Condition condition) { return TraitsOf(condition).verdict; }

// The part of a node's report that describes its health.
struct NodeHealth {
  Condition condition = Condition::kStarting;
  bool ready = false;                      // A load balancer should send clients to the node.
  std::uint64_t sync_micros = 0;           // the median time of its recent syncs, or 0 if unknown
  std::vector<NodeId> silent_voters = {};  // the voters that the node does not hear
  std::uint64_t free_bytes = UINT64_MAX;   // on its disk
  bool is_damaged =
      false;  // A read has found corruption, even if another condition is more urgent.
  bool has_live_readers = false;  // see CommitPacing

  static void Fields(auto& self, auto& visit) {
    visit(self.condition, self.ready, self.sync_micros, self.silent_voters, self.free_bytes,
          self.is_damaged, self.has_live_readers);
  }
};

}  // namespace beachdb::cluster
