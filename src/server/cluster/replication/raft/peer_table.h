// Tracks whether the other nodes are alive, their addresses and their versions, from their links
// and reports. Only the Raft loop uses this class.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "peers/group_links.h"
#include "replication/messages.h"
#include "replication/node_context.h"
#include "server_base/cluster_control.h"

namespace beachdb::cluster {

class PeerTable {
 public:
  PeerTable(const NodeContext& context, GroupLinks& links)
      : context_(context), links_(links), started_(context.Now()) {}

  void NoteLinkUp(const PeerIdentity& identity);
  void NoteLinkDown(NodeId node);
  void NoteHeard(NodeId node, std::uint64_t now) { peers_[node].heard_at = now; }
  // `node` may be this node.
  void NoteReport(NodeId node, const NodeReport& report) { peers_[node].report = report; }
  void NoteSyncTime(NodeId node, std::uint64_t nanos) { peers_[node].sync_nanos = nanos; }
  void ForgetReport(NodeId node) { peers_[node].report.reset(); }
  void ForgetStrangers(const Membership& members);  // keeps members and linked nodes

  // Sends a small message ahead of any large ones. It is dropped if there is no link.
  void Send(NodeId to, const PeerMessage& message);
  void SendToLinked(const PeerMessage& message);
  // Sends this node's report, in the form that the peer understands. REQUIRES: it has its health.
  void SendReport(NodeId to, NodeReport report, const ClockReport& clock);

  std::vector<NodeId> Linked() const;
  // Returns whether `node` is this node, or has a link and was heard from recently.
  bool IsLive(NodeId node) const;
  // Returns when the latest message of `node` arrived, or 0.
  std::uint64_t HeardAt(NodeId node) const {
    return Find(node) != nullptr ? Find(node)->heard_at : 0;
  }
  // Returns the latest report of a live node, or nullptr.
  const NodeReport* LiveReport(NodeId node) const;
  // Returns the latest report, or nullptr if none has arrived since this node started.
  const NodeReport* LatestReport(NodeId node) const;
  // Returns the newest protocol version that both nodes know, or 0 if they have never had a link.
  std::uint32_t VersionOf(NodeId node) const;
  // Returns whether a majority of the voters agrees on another checksum for the same entry.
  bool MajorityDiffersFrom(const Checksum& own, const Membership& members) const;
  // Returns the peer address that the member has announced most recently.
  std::string AddressOf(const Member& member) const;

  // Returns how long the fastest majority of the linked voters needs for a sync, or 0 if fewer are
  // linked.
  std::uint64_t QuorumSyncNanos(const Membership& members) const;

  // Returns how many bytes a majority of the voters can still store, or 0 if it needs a voter that
  // is low on space. While fewer voters are linked, it returns the least that one of them has.
  std::uint64_t QuorumFreeBytes(const Membership& members) const;

  std::vector<MemberStatus> StatusOf(const Membership& members) const;

 private:
  struct Peer {
    bool linked = false;
    std::uint32_t version = 0;  // see VersionOf
    std::string address;
    std::uint64_t heard_at = 0;
    std::optional<NodeReport> report;
    std::uint64_t sync_nanos = 0;
  };

  const Peer* Find(NodeId node) const;

  const NodeContext& context_;
  GroupLinks& links_;
  const std::uint64_t started_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace beachdb::cluster
