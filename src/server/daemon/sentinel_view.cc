#include "daemon/sentinel_view.h"

#include <algorithm>
#include <initializer_list>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "protocol/words.h"
#include "routing/key_count_poll.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

using service::TopologyNode;

// Writes the description of a master, a replica or a Sentinel. As in Redis, all values are strings.
void WriteInstance(const std::string& name, const TopologyNode& node, const service::Endpoint& at,
                   std::initializer_list<std::pair<const char*, std::string>> fields,
                   protocol::Reply& reply) {
  constexpr std::pair<const char*, const char*> kLinkFields[] = {
      {"link-pending-commands", "0"}, {"link-refcount", "1"},
      {"last-ping-sent", "0"},        {"last-ok-ping-reply", "0"},
      {"last-ping-reply", "0"},       {"down-after-milliseconds", "1000"}};
  reply.Map(4 + fields.size() + std::size(kLinkFields));
  reply.Bytes("name").Bytes(name).Bytes("ip").Bytes(at.host);
  reply.Bytes("port").Bytes(std::to_string(at.port));
  reply.Bytes("runid").Bytes(service::RedisNodeId(node.id));
  for (const auto& [field, value] : fields) reply.Bytes(field).Bytes(value);
  for (const auto& [field, value] : kLinkFields) reply.Bytes(field).Bytes(value);
}

bool HasClientAddress(std::span<const TopologyNode> nodes, const service::Endpoint& address) {
  return std::any_of(nodes.begin(), nodes.end(),
                     [&](const TopologyNode& node) { return node.client == address; });
}

}  // namespace

std::vector<SentinelEvent> SentinelView::Refresh() {
  const auto previous_status = std::exchange(status_, service_.cluster->status());
  if (status_ == previous_status) return {};
  const std::vector<TopologyNode> old_nodes = std::exchange(nodes_, service::TopologyOf(*status_));
  if (nodes_.empty()) return {};
  // During an election, keep the master for as long as it is live. Clients then reconnect only once
  // for each failover.
  if (latest_ && nodes_.front().id != status_->leader) {
    const auto kept = std::find_if(nodes_.begin(), nodes_.end(), [&](const TopologyNode& node) {
      return node.id == latest_->id;
    });
    if (kept != nodes_.end()) std::rotate(nodes_.begin(), kept, kept + 1);
  }
  const std::optional<TopologyNode> old = std::exchange(latest_, nodes_.front());
  if (!old) return {};
  std::vector<SentinelEvent> events;
  const service::Endpoint& from = old->client;
  const service::Endpoint& to = latest_->client;
  if (from != to) {
    events.push_back({"+switch-master", fmt::format("{} {} {} {} {}", name(), from.host, from.port,
                                                    to.host, to.port)});
    // Redis announces the old master as a replica after a switch, even if it is down. node-redis
    // depends on that event, because it does not subscribe to +switch-master.
    events.push_back(ReplicaEvent("+slave", from));
  }
  // node-redis updates its pool of replicas only after an event.
  for (const TopologyNode& node : replicas()) {
    if (node.client != from && !HasClientAddress(old_nodes, node.client))
      events.push_back(ReplicaEvent("+slave", node.client));
  }
  for (const TopologyNode& node : old_nodes) {
    if (!HasClientAddress(nodes_, node.client))
      events.push_back(ReplicaEvent("+sdown", node.client));
  }
  return events;
}

std::span<const TopologyNode> SentinelView::replicas() const {
  return std::span(nodes_).subspan(nodes_.empty() ? 0 : 1);
}

SentinelEvent SentinelView::ReplicaEvent(const char* channel,
                                         const service::Endpoint& replica) const {
  const service::Endpoint& master = nodes_.front().client;
  return {channel, fmt::format("slave {0}:{1} {0} {1} @ {2} {3} {4}", replica.host, replica.port,
                               name(), master.host, master.port)};
}

bool SentinelView::IsOtherSentinel(const TopologyNode& node) const {
  return node.sentinel && node.id != status_->self;
}

std::size_t SentinelView::OtherSentinels() const {
  return std::count_if(nodes_.begin(), nodes_.end(),
                       [this](const TopologyNode& node) { return IsOtherSentinel(node); });
}

void SentinelView::WriteMaster(protocol::Reply& reply) const {
  WriteInstance(name(), nodes_.front(), nodes_.front().client,
                {{"flags", "master"},
                 {"info-refresh", "0"},
                 {"role-reported", "master"},
                 {"role-reported-time", "0"},
                 {"config-epoch", std::to_string(status_->term)},
                 {"num-slaves", std::to_string(replicas().size())},
                 {"num-other-sentinels", std::to_string(OtherSentinels())},
                 {"quorum", std::to_string(status_->majority())},
                 {"failover-timeout",
                  std::to_string(service_.settings.election_timeout / service::kMillisecond)},
                 {"parallel-syncs", "1"}},
                reply);
}

void SentinelView::WriteReplicas(protocol::Reply& reply) const {
  const service::Endpoint& master = nodes_.front().client;
  reply.Array(replicas().size());
  for (const TopologyNode& node : replicas()) {
    WriteInstance(fmt::format("{}:{}", node.client.host, node.client.port), node, node.client,
                  {{"flags", "slave"},
                   {"info-refresh", "0"},
                   {"role-reported", "slave"},
                   {"role-reported-time", "0"},
                   {"master-link-down-time", "0"},
                   {"master-link-status", "ok"},
                   {"master-host", master.host},
                   {"master-port", std::to_string(master.port)},
                   {"slave-priority", "100"},
                   {"slave-repl-offset", std::to_string(node.applied_index)},
                   {"replica-announced", "1"}},
                  reply);
  }
}

void SentinelView::WriteSentinels(protocol::Reply& reply) const {
  reply.Array(OtherSentinels());
  for (const TopologyNode& node : nodes_) {
    if (!IsOtherSentinel(node)) continue;
    WriteInstance(service::RedisNodeId(node.id), node, *node.sentinel,
                  {{"flags", "sentinel"},
                   {"last-hello-message", "0"},
                   {"voted-leader", "?"},
                   {"voted-leader-epoch", "0"}},
                  reply);
  }
}

// The Raft voters carry out a failover, so they count as the Sentinels of the quorum.
void SentinelView::WriteQuorumCheck(protocol::Reply& reply) const {
  const std::size_t usable = status_->live_voters();
  if (usable >= status_->majority()) {
    reply.Word(fmt::format(
        "OK {} usable Sentinels. Quorum and failover authorization can be reached", usable));
  } else {
    reply.Raw(fmt::format(
        "-NOQUORUM {} usable Sentinels. A failover needs {}; see BEACH.CLUSTER STATUS\r\n", usable,
        status_->majority()));
  }
}

Status SentinelView::AnswerSentinel(protocol::Arguments args, protocol::Reply& reply) const {
  const std::string subcommand = protocol::Lower(args[1]);
  const bool gets_address = subcommand == "get-master-addr-by-name";
  const bool lists_replicas = subcommand == "replicas" || subcommand == "slaves";
  const bool takes_name = gets_address || lists_replicas || subcommand == "master" ||
                          subcommand == "sentinels" || subcommand == "ckquorum";
  if (!takes_name && subcommand != "masters" && subcommand != "myid") {
    return service::InvalidArgument(fmt::format(
        "unknown subcommand '{}': this port has SENTINEL MASTERS, MASTER, GET-MASTER-ADDR-BY-NAME, "
        "SENTINELS, REPLICAS, SLAVES, MYID and CKQUORUM; use BEACH.CLUSTER to change the cluster",
        EscapeBytes(args[1])));
  }
  if (args.size() != (takes_name ? 3 : 2)) return service::WrongArity("sentinel|" + subcommand);
  if (takes_name && (args[2] != name() || nodes_.empty())) {
    if (!gets_address) return service::InvalidArgument("No such master with that name");
    reply.NullArray();
  } else if (gets_address) {
    const service::Endpoint& master = nodes_.front().client;
    reply.Array(2).Bytes(master.host).Bytes(std::to_string(master.port));
  } else if (subcommand == "myid") {
    reply.Bytes(service::RedisNodeId(status_->self));
  } else if (nodes_.empty()) {
    reply.Array(0);
  } else if (lists_replicas) {
    WriteReplicas(reply);
  } else if (subcommand == "sentinels") {
    WriteSentinels(reply);
  } else if (subcommand == "ckquorum") {
    WriteQuorumCheck(reply);
  } else {
    WriteMaster(subcommand == "masters" ? reply.Array(1) : reply);
  }
  return OkStatus();
}

std::string SentinelView::InfoText(protocol::Arguments args) const {
  std::string text;
  if (service::InfoShowsSection(args, "server")) {
    text = fmt::format(
        "# Server\r\nredis_version:{}\r\nredis_mode:sentinel\r\nserver_name:beachdb\r\n"
        "beachdb_version:{}\r\nrun_id:{}\r\ntcp_port:{}\r\nuptime_in_seconds:{}\r\n",
        service::kRedisVersion, service::Version(), service::RedisNodeId(status_->self),
        service_.settings.sentinel_port % service::kPortOff,
        (service_.clock.MonotonicNanos() - service_.started) / service::kSecond);
  }
  if (!service::InfoShowsSection(args, "sentinel")) return text;
  text += fmt::format("{}# Sentinel\r\nsentinel_masters:{:d}\r\nsentinel_tilt:0\r\n",
                      text.empty() ? "" : "\r\n", !nodes_.empty());
  if (nodes_.empty()) return text;
  return text + fmt::format("master0:name={},status={},address={}:{},slaves={},sentinels={}\r\n",
                            name(), status_->leader != 0 ? "ok" : "sdown",
                            nodes_.front().client.host, nodes_.front().client.port,
                            replicas().size(), OtherSentinels() + 1);
}

}  // namespace beachdb::server
