// The part of one Raft group on this node that the other threads see. ClusterNode adds the duties
// of the root, and Replica those of a shard.
//
// Thread safety: thread-safe once the group is open, except where a function says otherwise.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/log_source.h"
#include "base/mutex.h"
#include "net/task_pool.h"
#include "raft_store/member_directory.h"
#include "replication/health/node_status.h"
#include "replication/node_context.h"
#include "server_base/cluster_control.h"
#include "server_base/log_view.h"
#include "service/limits/fair_queue.h"

namespace beachdb::cluster {

class RaftLogSource;
class ReplicatedSequencer;

class GroupNode : public LogView, public ClusterControl {
 public:
  ~GroupNode() override;

  // Runs one step of the sequencer, on the sequencer's thread.
  bool Step(service::FairQueue& waiting, std::vector<service::PipelineRef>& answered);

  // Returns the committed writes for the archive. REQUIRES: Start has succeeded.
  archive::LogSource& archive_source();

  // Stops this node from campaigning, and makes it pass on its leadership. It does not block.
  // Only one thread calls this function and the next.
  void BeginHandOver();
  // Works like BeginHandOver. If the node led when the handover began, it then waits briefly for
  // another one to take over. The time counts from that beginning, so many groups can share it.
  void HandOver();
  // Makes all current and later calls of Administer fail.
  void CancelAdministration() EXCLUDES(mu_);

  // Returns the committed members. The list is empty until the group has data.
  Membership members() const { return shared_.loop.members.Get(); }
  // Returns the record of the seal, once the sequencer has applied it.
  std::optional<SealRecord> seal() const { return shared_.sequencer.seal.Get(); }
  void SetShares(const GroupShares& shares) { shared_.shares.Set(shares); }

  std::uint64_t RequestBarrier() override;
  bool HasPassed(std::uint64_t barrier) const override {
    return shared_.barriers.HasPassed(barrier);
  }
  std::uint64_t NowMs() override { return shared_.sequencer.applied_time_ms; }
  std::uint64_t EstimatedMs() override;
  void RequestTime(std::uint64_t time_ms) override;
  std::int64_t ClockLeadMs() override { return shared_.loop.clock_lead_ms; }
  Status Available() const override;
  Status AvailableForStaleReads() const override;
  bool ready() const override { return shared_.serving.ready && !shared_.failed; }

  std::shared_ptr<const ClusterStatus> status() const override {
    return shared_.serving.status.Get();
  }
  Result<std::string> Administer(const AdminRequest& request) override EXCLUDES(mu_);

 protected:
  GroupNode();

  // One thread calls the functions below, in this order.
  SharedState& shared() { return shared_; }
  const SharedState& shared() const { return shared_; }
  void SetContext(NodeContext context);
  const NodeContext& context() const { return *context_; }
  NodeStatus& node_status() { return *node_status_; }
  // Opens the shard's database, and returns its state after checking that it is this group's.
  Result<AppliedState> OpenDatabase(const NodeIdentity& identity);
  void CreateSequencer(AppliedState applied);
  // Starts the sequencer's helpers, and a thread that calls `run_loop`.
  Status StartThreads(NodeCallbacks callbacks, std::function<void()> run_loop);
  // Works like StartThreads, but runs the loop as a task of `pool`, which the loop's inbox wakes.
  Status StartInPool(NodeCallbacks callbacks, net::TaskPool& pool, net::PoolTask::Step step_loop);
  void JoinLoop();
  void CloseSequencer();

 private:
  Status StartHelpers(NodeCallbacks callbacks);

  SharedState shared_;
  std::optional<NodeContext> context_;
  std::optional<NodeStatus> node_status_;
  std::unique_ptr<RaftLogSource> archive_source_;
  std::unique_ptr<ReplicatedSequencer> sequencer_;
  std::unique_ptr<net::Thread> thread_;  // runs the loop of the root
  std::optional<net::PoolTask> task_;    // runs the loop of a replica
  std::uint64_t handed_term_ = 0;        // is 0 unless the node led when the handover began
  std::uint64_t hand_over_deadline_ = 0;

  Mutex mu_;
  CondVar call_finished_;
  bool cancelled_ GUARDED_BY(mu_) = false;
};

}  // namespace beachdb::cluster
