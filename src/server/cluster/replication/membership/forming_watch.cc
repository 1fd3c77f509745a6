#include "replication/membership/forming_watch.h"

#include <algorithm>

#include <fmt/format.h>

#include "replication/membership/lobby.h"

namespace beachdb::cluster {

std::size_t FormingWatch::JoinedNodes() const {
  std::size_t joined = 1;
  for (const NodeId node : peers_.Linked()) {
    const PeerIdentity* const peer = transport_.IdentityOf(node);
    if (peer != nullptr && peer->group.cluster != 0 && peers_.IsLive(node)) ++joined;
  }
  return joined;
}

std::size_t FormingWatch::NeededNodes() const {
  return std::min<std::size_t>(group_.members().voters(), context_.service.settings.cluster_size);
}

std::string FormingWatch::Describe() const {
  return fmt::format(
      "This node has started a new cluster, which serves no clients until {} nodes have joined it. "
      "So far there are {}. Start the silent members.",
      NeededNodes(), JoinedNodes());
}

bool FormingWatch::IsDataGone() const {
  const service::Settings& settings = context_.service.settings;
  // A node that replaces its former self has seen that the cluster had data, and a restored part
  // has some itself.
  if (settings.cluster != service::kClusterAuto || !group_.members().members.empty() ||
      identity_.get().replaces != 0 || identity_.get().sharded)
    return false;
  const auto is_empty = [this](NodeId node) {
    const PeerIdentity* const peer = transport_.IdentityOf(node);
    if (peer != nullptr && peer->group.cluster == 0) return peers_.IsLive(node);
    const NodeReport* const report = peers_.LiveReport(node);
    return report != nullptr && report->applied_index == 0 && report->snapshot_bytes == 0;
  };
  std::vector<NodeId> nodes = peers_.Linked();
  nodes.push_back(context_.id);
  return nodes.size() >= settings.cluster_size && std::ranges::all_of(nodes, is_empty) &&
         UnansweredSeeds(context_, transport_, seeds_).empty();
}

void FormingWatch::Advance() {
  if (is_founding() && JoinedNodes() >= NeededNodes())
    identity_.Set(&NodeIdentity::awaits_peers, false);
  if (!IsDataGone()) data_possible_at_ = context_.Now();
  if (context_.Now() - data_possible_at_ < context_.StallNanos()) return;
  const ClusterId cluster = identity_.get().cluster;
  identity_.ForgetCluster();
  context_.Fail(Error(Code::kShutDown,
                      fmt::format("all nodes are present, but none has the data of the cluster {}; "
                                  "start this node again, so that it forms a new cluster",
                                  IdText(cluster))));
}

}  // namespace beachdb::cluster
