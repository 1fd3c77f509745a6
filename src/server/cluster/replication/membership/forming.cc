#include "replication/membership/forming.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/try.h"
#include "raft_store/offline.h"
#include "replication/membership/lobby.h"
#include "replication/task_thread.h"
#include "service/errors.h"

namespace beachdb::cluster {
namespace {

class Forming {
 public:
  Forming(const NodeContext& context, NodeStatus& status, const NodeOptions& options,
          Holding holding)
      : context_(context),
        options_(options),
        directory_(context.shard.directory),
        holding_(holding),
        own_{context.service.settings.cluster_size, holding == Holding::kKeys, context.addresses},
        lobby_(context, status, options),
        asker_(context.network) {}

  Result<NodeIdentity> Run() {
    RETURN_IF_ERROR(lobby_.Open(0));
    RETURN_IF_ERROR(asker_.Start("beachd-forming"));
    while (true) {
      obstacles_.clear();
      if (const ClusterId cluster = FindCluster(); cluster != 0) return Join(cluster);
      UpdateView();
      TakeAnswer();
      if (!refusal_.ok() && context_.Now() >= refuse_at_) return refusal_.error();
      own_.ready = refusal_.ok() && AllAgree() && MayStart();
      if (own_.ready && Founder() != context_.id) RETURN_IF_ERROR(StoreId());
      if (own_.ready && Founder() == context_.id && AllAreReady()) return Found();
      lobby_.Send(own_);
      RETURN_IF_ERROR(lobby_.Wait(Condition::kJoining, Explain()));
    }
  }

 private:
  void AddObstacle(const Lobby::Peer& peer, const std::string& predicate) {
    obstacles_.push_back(fmt::format("The node at {} {}.", peer.identity.address, predicate));
  }

  std::vector<std::string> Explain() const {
    std::vector<std::string> reasons = {
        fmt::format("This node {}, and waits to form a cluster of {} nodes{}.",
                    own_.has_keys ? "holds a database with keys" : "is empty", own_.size,
                    own_.has_keys ? " with that data" : " or to join one")};
    reasons.insert(reasons.end(), obstacles_.begin(), obstacles_.end());
    return reasons;
  }

  // The node ends only after a second, so that its peers come to the same conclusion.
  void Refuse(const Error& why) {
    if (!refusal_.ok()) return;
    refusal_ = why;
    refuse_at_ = context_.Now() + kSecond;
  }

  // Returns the cluster to join, or 0. A cluster without a leader cannot add this node, and gets
  // another ID if an operator recovers it. However, it may need the vote of a stored ID.
  ClusterId FindCluster() {
    for (const auto& [node, peer] : lobby_.peers()) {
      const ClusterId cluster = peer.identity.group.cluster;
      if (cluster == 0) continue;
      const NodeReport report = peer.report.value_or(NodeReport());
      const bool admits = report.condition() == Condition::kAwaitsPeers ||
                          (report.leader != 0 && report.condition() != Condition::kNoLeader);
      if (report.applied_index != 0 && (admits || holding_ == Holding::kId)) return cluster;
      AddObstacle(peer, fmt::format("belongs to the cluster {}, which this node joins as soon as "
                                    "it has a leader",
                                    IdText(cluster)));
    }
    return 0;
  }

  void UpdateView() {
    for (std::string& sentence : lobby_.Unanswered()) obstacles_.push_back(std::move(sentence));
    std::vector<NodeId> view = {context_.id};
    std::size_t with_keys = own_.has_keys ? 1 : 0;
    for (const auto& [node, peer] : lobby_.peers()) {
      view.push_back(node);
      if (peer.identity.group.cluster == 0) CheckPeer(peer);
      if (peer.forming && peer.forming->has_keys) ++with_keys;
    }
    if (with_keys > 1)
      obstacles_.emplace_back("Several nodes hold keys. Empty all directories but one.");
    if (view.size() < own_.size) {
      obstacles_.push_back(fmt::format("It has found {} of the {} nodes, including itself.",
                                       view.size(), own_.size));
    } else if (view.size() > Membership::kMembersMax) {
      obstacles_.push_back(fmt::format("It has found {} nodes, but a cluster has at most {}.",
                                       view.size(), Membership::kMembersMax));
    }
    std::sort(view.begin(), view.end());
    if (!obstacles_.empty()) view.clear();
    if (view != own_.view) asked_view_.clear();
    own_.view = std::move(view);
  }

  void CheckPeer(const Lobby::Peer& peer) {
    if (!peer.forming) return AddObstacle(peer, "has not said that it runs with --cluster auto");
    if (peer.forming->size != own_.size) {
      AddObstacle(peer, fmt::format("has cluster-size {}, but this node has {}", peer.forming->size,
                                    own_.size));
    }
    if (!own_.has_keys || !peer.forming->has_keys) return;
    Refuse(service::InvalidArgument(fmt::format(
        "both {} and the directory of the node at {} hold a database with keys, but a new cluster "
        "can keep only one: empty all other directories",
        directory_, peer.identity.address)));
  }

  // If there is a view, it contains exactly the lobby's peers, and each of them has sent its state.
  bool AllAgree() {
    if (own_.view.empty()) return false;
    for (const auto& [node, peer] : lobby_.peers()) {
      if (peer.forming->view != own_.view)
        AddObstacle(peer, "has not found the same nodes yet, and its own status says why");
    }
    return obstacles_.empty();
  }

  // REQUIRES: AllAgree().
  bool AllAreReady() {
    for (const auto& [node, peer] : lobby_.peers()) {
      if (!peer.forming->ready) AddObstacle(peer, "is not ready yet, and its own status says why");
    }
    return obstacles_.empty();
  }

  // Returns the node that holds keys, or 0. REQUIRES: AllAgree().
  NodeId NodeWithKeys() const {
    for (const auto& [node, peer] : lobby_.peers()) {
      if (peer.forming->has_keys) return node;
    }
    return own_.has_keys ? context_.id : 0;
  }
  NodeId Founder() const { return NodeWithKeys() != 0 ? NodeWithKeys() : own_.view.front(); }

  // Returns whether the archive admits the new cluster. If a node has keys, only that node asks.
  bool MayStart() {
    if (!options_.may_start_empty || (NodeWithKeys() != 0 && !own_.has_keys)) return true;
    if (!is_asking_ && answer_.ok() && asked_view_ == own_.view) return true;
    if (!is_asking_ && context_.Now() >= ask_again_at_) {
      is_asking_ = true;
      asked_view_ = own_.view;
      const auto& ask = own_.has_keys ? options_.may_start_with_keys : options_.may_start_empty;
      asker_.Post([this, &ask] { arriving_answer_ = ask(); });
    }
    obstacles_.push_back(
        fmt::format("All nodes are present, and it checks that the archive {}{}{}.",
                    own_.has_keys ? "is its own" : "holds no data", answer_.ok() ? "" : ": ",
                    answer_.ok() ? "" : answer_.error().message()));
    return false;
  }

  void TakeAnswer() {
    if (!is_asking_ || !asker_.idle()) return;
    is_asking_ = false;
    answer_ = arriving_answer_;
    if (answer_.ok()) return;
    ask_again_at_ = context_.Now() + kSecond;
    if (answer_.error().code() != Code::kIoError) Refuse(answer_.error());
  }

  Status StoreId() {
    if (holding_ == Holding::kId) return OkStatus();
    RETURN_IF_ERROR(PrepareToJoin(directory_, options_.engine, context_.id));
    holding_ = Holding::kId;
    return OkStatus();
  }

  Result<NodeIdentity> Join(ClusterId cluster) {
    RETURN_IF_ERROR(StoreId().WithContext(fmt::format(
        "a node of cluster-peers already belongs to the cluster {}: ", IdText(cluster))));
    const NodeIdentity identity{.node = context_.id, .cluster = cluster, .newcomer = true};
    RETURN_IF_ERROR(WriteNodeIdentity(context_.shard.db.fs(), directory_, identity));
    context_.service.logger.Info("joining the cluster " + IdText(cluster));
    return identity;
  }

  Result<NodeIdentity> Found() {
    Membership members{{Member{context_.id, true, context_.addresses}}, context_.version};
    for (const auto& [node, peer] : lobby_.peers()) {
      members.members.push_back({node, true, peer.forming->addresses});
      members.version = std::min(members.version, peer.identity.version);
    }
    if (holding_ == Holding::kId) RETURN_IF_ERROR(Withdraw(directory_, options_.engine));
    ASSIGN_OR_RETURN(const NodeIdentity identity,
                     FoundCluster(directory_, options_.engine, std::move(members)));
    context_.service.logger.Info(fmt::format("started the new cluster {} with {} voters",
                                             IdText(identity.cluster), own_.view.size()));
    return identity;
  }

  const NodeContext& context_;
  const NodeOptions& options_;
  const std::string& directory_;
  Holding holding_;
  FormingState own_;
  Lobby lobby_;
  std::vector<std::string> obstacles_;  // as sentences for the operator
  Status refusal_;
  std::uint64_t refuse_at_ = 0;

  // The state of the checks of the archive.
  bool is_asking_ = false;
  std::vector<NodeId> asked_view_;  // An answer counts only while the view stays the same.
  std::uint64_t ask_again_at_ = 0;
  Status answer_;
  Status arriving_answer_;  // belongs to the task while `asker_` is not idle
  TaskThread asker_;        // is declared last, because its task uses other members
};

}  // namespace

Result<NodeIdentity> FormOrJoin(const NodeContext& context, NodeStatus& status,
                                const NodeOptions& options, Holding holding) {
  return Forming(context, status, options, holding).Run();
}

}  // namespace beachdb::cluster
