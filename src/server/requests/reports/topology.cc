#include "reports/topology.h"

#include <algorithm>
#include <cstddef>

#include "protocol/words.h"
#include "reports/cluster_diagnosis.h"

namespace beachdb::service {
namespace {

bool AcceptsClients(const cluster::ClusterStatus& status, const cluster::MemberStatus& member) {
  const bool is_ready = !member.report || !member.report->health || member.report->health->ready;
  if (member.member.id != status.leader) return member.live && is_ready;
  // The report of a new leader may be from before its election.
  return is_ready || VerdictOf(member.report->condition()) != cluster::Verdict::kStuck;
}

}  // namespace

std::vector<TopologyNode> TopologyOf(const cluster::ClusterStatus& status) {
  std::vector<TopologyNode> nodes;
  for (const cluster::MemberStatus& member : status.members) {
    const cluster::Addresses& addresses = AddressesOf(member);
    const std::optional<Endpoint> client = ParseEndpoint(addresses.client);
    if (!client || !AcceptsClients(status, member)) continue;
    nodes.push_back({member.member.id, *client,
                     ParseEndpoint(addresses.peer).value_or(Endpoint()).port,
                     ParseEndpoint(addresses.sentinel), AppliedIndexOf(status, member)});
  }
  for (const cluster::NodeId master : {status.leader, status.self}) {
    const auto found = std::find_if(nodes.begin(), nodes.end(),
                                    [master](const auto& node) { return node.id == master; });
    if (found == nodes.end()) continue;
    std::rotate(nodes.begin(), found, found + 1);
    break;
  }
  return nodes;
}

std::optional<Endpoint> ParseEndpoint(std::string_view address) {
  constexpr std::size_t kHostBytesMax = 255;
  constexpr std::string_view kHostCharacters =
      "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:%";
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return std::nullopt;
  const std::int64_t port = protocol::ParseInteger(address.substr(colon + 1)).value_or(-1);
  std::string_view host = address.substr(0, colon);
  if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
  if (port < 0 || port > UINT16_MAX || host.empty() || host.size() > kHostBytesMax ||
      host.find_first_not_of(kHostCharacters) != std::string_view::npos)
    return std::nullopt;
  return Endpoint{std::string(host), static_cast<std::uint16_t>(port)};
}

std::string RedisNodeId(cluster::NodeId id) { return cluster::IdText(id) + std::string(24, '0'); }

}  // namespace beachdb::service
