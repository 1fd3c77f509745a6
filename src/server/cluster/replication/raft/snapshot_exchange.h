// Decides when snapshots are offered, fetched and installed. The files themselves travel on other
// threads (see snapshots/). The core hears of a snapshot only when its files are complete, so until
// then a follower keeps its log and its vote.
//
// Only the Raft loop uses this class.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "replication/raft/peer_table.h"
#include "replication/raft/raft_group.h"
#include "replication/task_thread.h"
#include "snapshots/snapshot_fetcher.h"
#include "snapshots/snapshot_sender.h"

namespace beachdb::cluster {

class SnapshotExchange {
 public:
  SnapshotExchange(const NodeContext& context, RaftGroup& group, PeerTable& peers,
                   TaskThread& housekeeping, PeerIdentity self, PeerSecurity security);

  void OnOffer(NodeId from, const SnapshotOffer& offer);
  void OnChannel(std::unique_ptr<Channel> channel);
  void OnLinkChange(NodeId node);

  // Sends the offers that the core has asked for, and installs a snapshot that has arrived.
  void Advance();
  // Repeats old offers, and removes replaced databases. The loop calls this ten times per second.
  void Sweep();

  // Returns the index after which the log must be kept for the snapshots that this node sends.
  std::optional<std::uint64_t> HeldIndex() const { return sender_.OldestIndex(); }
  SnapshotFetcher::Progress progress() const { return fetcher_.progress(); }
  // Returns whether Sweep has nothing left to do.
  bool IsAtRest() const {
    return offered_at_.empty() && fetch_index_ == 0 && !fetched_ && replaced_.empty();
  }
  std::uint64_t sent() const { return sender_.completed(); }
  // Returns why the latest snapshot could not be fetched or installed.
  const Status& fetch_error() const { return fetch_error_; }
  // Returns whether a fetched snapshot waits for disk space.
  bool awaits_space() const { return fetched_ && !fetch_error_.ok(); }

 private:
  struct Replaced {
    std::shared_ptr<Db> db;  // may be null
    std::string path;
  };

  bool IsMeantForThisNode(const AppliedState& snapshot) const;
  // Reserves the disk space for the installation, which cannot be undone once it has begun.
  Status Prepare(const FetchedSnapshot& snapshot);
  Status Switch(const FetchedSnapshot& snapshot) const;
  // Installs or discards the fetched snapshot, unless it must wait for disk space.
  void Install();

  const NodeContext& context_;
  RaftGroup& group_;
  PeerTable& peers_;
  TaskThread& housekeeping_;
  const PeerIdentity self_;
  const PeerSecurity security_;

  std::map<NodeId, std::uint64_t> offered_at_;
  std::atomic<bool> has_result_{false};
  std::optional<FetchedSnapshot> fetched_;  // waits for a known leader, and for disk space
  Status fetch_error_;
  std::uint64_t fetch_again_at_ = 0;
  std::uint64_t fetch_index_ = 0;  // the entry that the latest fetch was meant to reach
  NodeId source_ = 0;              // the sender of the latest fetch
  std::vector<Replaced> replaced_;
  SnapshotSender sender_;
  SnapshotFetcher fetcher_;
};

}  // namespace beachdb::cluster
