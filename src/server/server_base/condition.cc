#include "server_base/condition.h"

#include <algorithm>
#include <cstddef>
#include <iterator>

namespace beachdb::cluster {

const ConditionTraits& TraitsOf(Condition condition) {
  using enum Verdict;
  using enum ConditionTraits::Serves;
  // The rows have the order of the enum. The last one is for unknown conditions.
  static constexpr ConditionTraits kTraits[] = {
      {kFit, true, kYes, "is fit", ""},
      {kDegraded, true, kYes, "has a disk that is much slower than those of the other voters",
       "Check its disk, and look for other programs that use it."},
      {kDegraded, true, kYes, "is low on disk space", "Enlarge its disk or delete data."},
      {kCatchingUp, true, kYes, "has not caught up with the leader yet",
       "Wait for it before you stop another member."},
      {kCatchingUp, true, kYes, "is more than a second behind the leader",
       "If the lag does not shrink, check its disk and its network."},
      {kCatchingUp, false, kBriefly, "is fetching a snapshot",
       "Wait for it, or raise snapshot-rate on the leader."},
      {kStuck, false, kBriefly, "has a full disk", "Free some space, and it continues by itself."},
      {kStuck, false, kNo, "has a storage engine that does not respond",
       "Check its disk. If the disk works, restart the node."},
      {kStuck, false, kNo, "has a Raft log whose disk does not respond",
       "Check its disk. If the disk works, restart the node."},
      {kUnavailable, false, kYes, "is stopping", "Start it again before you stop another member."},
      {kUnavailable, false, kBriefly, "has no leader",
       "If this lasts, check its links to the other members."},
      {kUnavailable, false, kBriefly, "has not joined the cluster yet", "Wait for its snapshot."},
      {kUnavailable, false, kNo,
       "has started a new cluster, and waits for one of cluster-peers to join",
       "Start another node with --cluster join."},
      {kUnavailable, false, kNo, "was removed from the cluster", "Stop it."},
      {kUnavailable, false, kNo, "has data that differs from the majority's",
       "Stop it, check its disk and memory, run `beach cluster rejoin DIR` on its data directory "
       "and start it."},
      {kStuck, false, kNo, "has a damaged file",
       "Stop it, check its disk, run `beach cluster rejoin DIR` on its data directory and start "
       "it."},
      {kDegraded, true, kYes, "has a damaged file, and no other voter is intact",
       "Restore a backup, or see docs/operations/troubleshooting.md."},
      {kDegraded, true, kYes, "has an expired certificate, so it cannot open new links",
       "Renew its tls-cert and peer-ca, and send it SIGHUP."},
      {kUnavailable, false, kNo, "has a problem that this older node does not know",
       "Run `beach cluster status` on that member."}};
  static_assert(std::size(kTraits) == static_cast<std::size_t>(Condition::kCertificateExpired) + 2);
  return kTraits[std::min(static_cast<std::size_t>(condition), std::size(kTraits) - 1)];
}

}  // namespace beachdb::cluster
