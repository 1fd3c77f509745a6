#include "replication/shards/generations.h"

#include <algorithm>
#include <cstddef>

#include "replication/messages.h"
#include "server_base/codec.h"

namespace beachdb::cluster {
namespace {

enum class QuorumPart : std::uint8_t { kNone, kAsks, kAnswers };

// Reads only the start of the message, which may be large.
QuorumPart QuorumPartOf(std::string_view message) {
  static const std::size_t kRaftKind = PeerMessage(RaftFrame()).index();
  static const std::size_t kLeadersKinds[] = {PeerMessage(CommitNotice()).index(),
                                              PeerMessage(SnapshotOffer()).index(),
                                              PeerMessage(ReadReply()).index()};
  std::size_t kind = 0;
  RaftMessage::Type type{};
  Decoder decoder(message);
  decoder(kind);
  if (std::ranges::count(kLeadersKinds, kind) > 0) return QuorumPart::kAsks;
  if (kind != kRaftKind) return QuorumPart::kNone;
  decoder(type);
  using Type = RaftMessage::Type;
  const bool answers = type == Type::kAppendResponse || type == Type::kPreVoteResponse ||
                       type == Type::kVoteResponse || type == Type::kHeartbeatResponse;
  return answers ? QuorumPart::kAnswers : QuorumPart::kAsks;
}

std::uint64_t ListedGeneration(const Membership& members, NodeId node) {
  const Member* const member = members.Find(node);
  return member != nullptr ? member->generation : 0;
}

}  // namespace

std::uint64_t Generations::HeardOf(NodeId node) const {
  const auto found = heard_.find(node);
  return found != heard_.end() ? found->second : 0;
}

bool Generations::Accepts(const Membership& members, NodeId from, std::uint64_t generation,
                          std::string_view message) const {
  if (generation == 0 || generation < HeardOf(from)) return false;
  if (generation == ListedGeneration(members, from)) return true;
  return generation > members.revision && QuorumPartOf(message) != QuorumPart::kAnswers;
}

std::uint64_t Generations::AddresseeOf(const Membership& members, NodeId to,
                                       std::string_view message) const {
  const std::uint64_t listed = ListedGeneration(members, to);
  const std::uint64_t heard = HeardOf(to);
  return heard <= listed || QuorumPartOf(message) == QuorumPart::kAsks ? listed : heard;
}

}  // namespace beachdb::cluster
