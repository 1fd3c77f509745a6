// One node of a cluster, as the server sees it. The server calls Open, Start, HandOver (only for a
// graceful stop), CancelAdministration, StopThreads and Close, in that order and on one thread.
// The methods of LogView and ClusterControl are thread-safe, and may be called at any time.
#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/log_source.h"
#include "base/mutex.h"
#include "cluster/cluster_control.h"
#include "cluster/log_view.h"
#include "peers/peer_identity.h"
#include "raft_store/member_directory.h"
#include "replication/node_status.h"
#include "replication/shared_state.h"
#include "service/limits/fair_queue.h"

namespace beachdb::cluster {

class RaftLogSource;
class RaftLoop;
class ReplicatedSequencer;

struct NodeOptions {
  Options engine;
  std::vector<std::unique_ptr<net::Listener>> listeners = {};  // on the peer port
  Addresses addresses = {};
  PeerSecurity security = {};
  std::vector<std::string> peers = {};
  std::uint32_t version = kProtocolVersion;  // the newest version that the node claims to know
  Clock* ttl_clock =
      nullptr;  // the source of the cluster's time; the service's clock if it is null
  // Decides whether `--cluster auto` may form a new cluster without any data. After kIoError the
  // node reports the message, waits and asks again. Any other error ends the node. The function may
  // block briefly, runs on a thread of its own after Start, and may be empty.
  std::function<Status()> may_start_empty = {};
  // Is called once the member's own database is open, which may be after Start. It may be empty.
  std::function<void()> on_database_open = {};
};

class ClusterNode final : public LogView, public ClusterControl {
 public:
  explicit ClusterNode(Clock& clock);
  ~ClusterNode() override;

  // Opens the database and the Raft log. A directory that is not a member's first starts a cluster
  // or prepares to join one, as the option `cluster` says. If the node must hear from its peers
  // first, it opens only an empty database in memory, and does the rest after Start (see lobby.h).
  Status Open(service::Shard& shard, net::Network& network, NodeOptions options);
  Status Start(NodeCallbacks callbacks);
  // Returns whether the node still waits for its peers before it opens its directory.
  bool is_in_lobby() const { return is_in_lobby_; }

  // Runs one step of the sequencer, on the sequencer's thread.
  bool Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered);

  // Returns the committed writes for the archive. REQUIRES: Start has succeeded.
  archive::LogSource& archive_source();

  // Stops this node from campaigning. If it leads, waits briefly for another node to take over.
  void HandOver();
  // Makes all current and later calls of Administer fail.
  void CancelAdministration() EXCLUDES(mu_);
  void StopThreads();
  void Close();  // REQUIRES: no thread calls Step any more.

  std::uint64_t RequestBarrier() override;
  bool HasPassed(std::uint64_t barrier) const override {
    return shared_.barriers.HasPassed(barrier);
  }
  std::uint64_t NowMs() override { return shared_.applied_time_ms; }
  std::uint64_t EstimatedMs() override;
  void RequestTime(std::uint64_t time_ms) override;
  std::int64_t ClockLeadMs() override { return shared_.clock_lead_ms; }
  Status Available() const override;
  Status AvailableForStaleReads() const override;
  bool allows_extensions() const override { return shared_.applied_version > kFirstVersion; }
  bool ready() const override { return shared_.ready && !shared_.failed; }

  std::shared_ptr<const ClusterStatus> status() const override { return shared_.status.Get(); }
  Result<std::string> Administer(const AdminRequest& request) override EXCLUDES(mu_);
  void ShareCursor(std::uint64_t cursor, const std::string& key) override;

 private:
  using LobbyWait = std::function<Result<NodeIdentity>()>;

  void CreateContext(service::Shard& shard, net::Network& network, NodeId id);
  // Opens the database and creates the Raft loop. Returns the state of the database.
  Result<AppliedState> OpenMember(NodeIdentity identity);
  // Prepares the node to call `wait` before it opens its directory.
  Status OpenLobby(LobbyWait wait);
  Status OpenToForm(service::Shard& shard, net::Network& network,
                    const std::optional<NodeIdentity>& stored);
  Status OpenToRejoin(const NodeIdentity& old, const Error& damage);
  Status PassLobby();
  void Run();

  Clock& clock_;
  SharedState shared_;
  NodeOptions options_;
  std::optional<NodeContext> context_;
  std::optional<NodeStatus> node_status_;
  LobbyWait lobby_wait_;  // is empty if Open has opened the directory
  std::atomic<bool> is_in_lobby_{false};
  std::unique_ptr<RaftLogSource> archive_source_;
  std::unique_ptr<RaftLoop> loop_;
  std::unique_ptr<ReplicatedSequencer> sequencer_;
  std::unique_ptr<net::Thread> thread_;

  Mutex mu_;
  CondVar call_finished_;
  bool cancelled_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::cluster
