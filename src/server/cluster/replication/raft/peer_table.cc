#include "replication/raft/peer_table.h"

#include <algorithm>
#include <utility>

namespace beachdb::cluster {

void PeerTable::NoteLinkUp(const PeerIdentity& identity) {
  Peer& peer = peers_[identity.node];
  peer.linked = true;
  peer.address = identity.address;
  peer.version = std::min(identity.version, context_.version);
  peer.heard_at = context_.Now();
  // The node may have restarted since its latest report.
  if (peer.report && peer.report->health) peer.report->health = NodeHealth();
}

void PeerTable::NoteLinkDown(NodeId node) { peers_[node].linked = false; }

void PeerTable::ForgetStrangers(const Membership& members) {
  std::erase_if(peers_, [&](const auto& entry) {
    return !entry.second.linked && entry.first != context_.id &&
           members.Find(entry.first) == nullptr;
  });
}

void PeerTable::Send(NodeId to, const PeerMessage& message) {
  links_.Send(to, GroupLinks::Priority::kUrgent, EncodeMessage(message));
}

void PeerTable::SendToLinked(const PeerMessage& message) {
  const std::string bytes = EncodeMessage(message);
  for (const auto& [node, peer] : peers_) {
    if (peer.linked) links_.Send(node, GroupLinks::Priority::kUrgent, bytes);
  }
}

void PeerTable::SendReport(NodeId to, NodeReport report, const ClockReport& clock) {
  // A report has the version of its link, which tells the receiver how to read the options.
  report.protocol_version = std::min(report.protocol_version, peers_[to].version);
  // A node of version 3 would take the flags for the values in force, and compare them.
  if (report.protocol_version < kStoredFlagsVersion) report.options.clear();
  NodeHealth health = *std::exchange(report.health, std::nullopt);
  Send(to,
       HealthReport{std::move(report), std::move(health), peers_[context_.id].sync_nanos, clock});
}

std::vector<NodeId> PeerTable::Linked() const {
  std::vector<NodeId> nodes;
  for (const auto& [node, peer] : peers_) {
    if (peer.linked) nodes.push_back(node);
  }
  return nodes;
}

const PeerTable::Peer* PeerTable::Find(NodeId node) const {
  const auto found = peers_.find(node);
  return found == peers_.end() ? nullptr : &found->second;
}

bool PeerTable::IsLive(NodeId node) const {
  const std::uint64_t silence_max =
      std::max(kSecond, 3 * context_.service.settings.election_timeout);
  const Peer* const peer = Find(node);
  return node == context_.id ||
         (peer != nullptr && peer->linked && context_.Now() - peer->heard_at < silence_max);
}

const NodeReport* PeerTable::LatestReport(NodeId node) const {
  const Peer* const peer = Find(node);
  return peer != nullptr && peer->report ? &*peer->report : nullptr;
}

const NodeReport* PeerTable::LiveReport(NodeId node) const {
  return IsLive(node) ? LatestReport(node) : nullptr;
}

std::uint32_t PeerTable::VersionOf(NodeId node) const {
  if (node == context_.id) return context_.version;
  return Find(node) != nullptr ? Find(node)->version : 0;
}

bool PeerTable::MajorityDiffersFrom(const Checksum& own, const Membership& members) const {
  std::vector<Checksum> others;
  for (const Member& member : members.members) {
    const NodeReport* const report = LatestReport(member.id);
    if (member.voter && report != nullptr && report->checksum.index == own.index &&
        report->checksum != own)
      others.push_back(report->checksum);
  }
  return std::any_of(others.begin(), others.end(), [&](const Checksum& checksum) {
    return std::cmp_greater_equal(std::count(others.begin(), others.end(), checksum),
                                  members.majority());
  });
}

std::string PeerTable::AddressOf(const Member& member) const {
  const Peer* const peer = Find(member.id);
  return peer != nullptr && !peer->address.empty() ? peer->address : member.addresses.peer;
}

std::uint64_t PeerTable::QuorumSyncNanos(const Membership& members) const {
  std::vector<std::uint64_t> nanos;
  for (const Member& member : members.members) {
    // A node is silent during its syncs, so a slow one is linked but not always live.
    const Peer* const peer = Find(member.id);
    if (member.voter && peer != nullptr && (peer->linked || member.id == context_.id))
      nanos.push_back(peer->sync_nanos);
  }
  std::sort(nanos.begin(), nanos.end());
  return nanos.size() < members.majority() ? 0 : nanos[members.majority() - 1];
}

std::uint64_t PeerTable::QuorumFreeBytes(const Membership& members) const {
  std::vector<std::uint64_t> bytes;
  for (const Member& member : members.members) {
    const Peer* const peer = Find(member.id);
    if (!member.voter || peer == nullptr || (!peer->linked && member.id != context_.id)) continue;
    const NodeReport report = peer->report.value_or(NodeReport());
    bytes.push_back(report.low_on_space ? 0 : report.health.value_or(NodeHealth()).free_bytes);
  }
  std::sort(bytes.rbegin(), bytes.rend());
  return bytes.empty() ? UINT64_MAX : bytes[std::min(members.majority(), bytes.size()) - 1];
}

std::vector<MemberStatus> PeerTable::StatusOf(const Membership& members) const {
  std::vector<MemberStatus> all;
  for (const Member& member : members.members) {
    MemberStatus& status = all.emplace_back();
    const Peer* const peer = Find(member.id);
    status.member = member;
    status.live = IsLive(member.id);
    if (peer != nullptr) status.report = peer->report;
    if (member.id == context_.id) continue;
    const std::uint64_t heard_at = std::max(started_, peer != nullptr ? peer->heard_at : 0);
    status.silent_ms = (context_.Now() - heard_at) / kMillisecond;
    if (!status.live) status.link_error = links_.ErrorOf(AddressOf(member));
  }
  return all;
}

}  // namespace beachdb::cluster
