#include "server_base/leader_choice.h"

#include <algorithm>

namespace beachdb::cluster {

LinkTable::LinkTable(const std::vector<MemberStatus>& nodes) {
  std::vector<NodeId> unheard_here;
  for (const MemberStatus& node : nodes) {
    if (node.member.voter && !node.live) unheard_here.push_back(node.member.id);
  }
  for (const MemberStatus& node : nodes) {
    const bool is_known = node.live && node.report && node.report->health;
    const std::vector<NodeId>& unheard =
        is_known ? node.report->health->silent_voters : unheard_here;
    if (!unheard.empty()) unheard_[node.member.id] = unheard;
  }
}

std::span<const NodeId> LinkTable::UnheardBy(NodeId node) const {
  const auto found = unheard_.find(node);
  return found == unheard_.end() ? std::span<const NodeId>() : found->second;
}

bool LinkTable::AreLinked(NodeId one, NodeId other) const {
  return std::ranges::count(UnheardBy(one), other) + std::ranges::count(UnheardBy(other), one) == 0;
}

LeaderRank LinkTable::RankOf(NodeId node, Condition condition,
                             std::span<const NodeId> voters) const {
  LeaderRank rank{.verdict = VerdictOf(condition)};
  for (const NodeId unheard : UnheardBy(node)) {
    ++rank.unheard_nodes;
    if (std::ranges::count(voters, unheard) > 0) ++rank.unheard_voters;
  }
  return rank;
}

}  // namespace beachdb::cluster
