#include "tools/migrate/redis_nodes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "net/address.h"
#include "protocol/hash_slot.h"
#include "protocol/words.h"
#include "service/keyspace.h"
#include "tools/beach/remote.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kNoRedisNode = SIZE_MAX;

// Returns the source for a node in the reply to CLUSTER SLOTS, which starts with a host and a port.
Result<RedisSource> SourceOfNode(const RedisSource& seed, const Answer& node) {
  std::string_view seed_address = seed.address;
  std::string host = node.items.empty() ? "" : node.items[0].bytes.value_or("");
  const std::int64_t port = node.items.size() < 2 ? 0 : node.items[1].integer.value_or(0);
  // Without a host, the node is reached at the same host as the node that has answered.
  if (host.empty()) {
    if (const std::size_t at = seed_address.find("://"); at != std::string_view::npos)
      seed_address = seed_address.substr(at + 3, seed_address.find('/', at + 3) - (at + 3));
    ASSIGN_OR_RETURN(const net::Address address, net::Address::Parse(seed_address, 1));
    host = address.path.empty() ? address.host : "localhost";
  }
  if (port <= 0 || port > UINT16_MAX || host == "?" || host.find('/') != std::string::npos) {
    return Error(Code::kInvalidArgument,
                 fmt::format("the cluster reports the invalid address '{}:{}' for a primary",
                             EscapeBytes(host), port));
  }
  return seed.At(net::Address{host, static_cast<std::uint16_t>(port)}.ToString());
}

// A node lists the slots that it is giving away or taking over as [slot->-id] or [slot-<-id].
Status CheckNoSlotMoves(RedisConnection& primary) {
  ASSIGN_OR_RETURN(const Answer nodes, primary.Ask({"CLUSTER", "NODES"}));
  const std::string text = nodes.bytes.value_or("");
  if (text.find("->-") == std::string::npos && text.find("-<-") == std::string::npos)
    return OkStatus();
  return Error(Code::kInvalidArgument,
               primary.name() +
                   " is moving a slot: wait until the resharding has ended, or complete it with "
                   "`redis-cli --cluster fix`");
}

// Adds a range of slots, which is the first slot, the last slot, the primary and its replicas.
Status AddSlotRange(const RedisSource& seed, const Answer& range, RedisNodes& nodes) {
  const bool is_complete = range.items.size() >= 3;
  const std::int64_t first = is_complete ? range.items[0].integer.value_or(-1) : -1;
  const std::int64_t last = is_complete ? range.items[1].integer.value_or(-1) : -1;
  if (first < 0 || last < first || last >= protocol::kHashSlots)
    return Error(Code::kInvalidArgument, "the reply to CLUSTER SLOTS has an invalid range");
  ASSIGN_OR_RETURN(RedisSource source, SourceOfNode(seed, range.items[2]));
  std::size_t index = 0;
  while (index < nodes.all.size() && nodes.all[index].source.address != source.address) ++index;
  if (index == nodes.all.size()) {
    ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(source));
    RETURN_IF_ERROR(CheckNoSlotMoves(connection));
    ASSIGN_OR_RETURN(std::string info, connection.Info());
    nodes.all.push_back({std::move(source), std::move(connection), std::move(info)});
  }
  std::fill(nodes.by_slot.begin() + first, nodes.by_slot.begin() + last + 1, index);
  return OkStatus();
}

// The SCAN of BeachDB silently omits the keys that the user may not read.
Status CheckSeesAllKeys(RedisConnection& beachd) {
  const Result<Answer> count = beachd.Ask({"BEACH.COUNT", "", "", "LIMIT", "1"});
  if (count.ok()) return OkStatus();
  if (count.error().code() != Code::kInvalidArgument) return count.error();
  if (count.error().message().find(": NOPERM ") == std::string::npos) return OkStatus();
  return Error(Code::kInvalidArgument,
               count.error().message() + "; log in as a user who may read all keys");
}

Result<RedisNodes> ConnectToOneBeachd(const RedisSource& source) {
  ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(source));
  ASSIGN_OR_RETURN(std::string info, connection.Info());
  // This also fails on a node without a leader, which still answers INFO.
  RETURN_IF_ERROR(CheckSeesAllKeys(connection));
  // The order only lets the shards work in parallel, so a refusal does no harm.
  const Client::Words order = {"BEACH.ORDER", "SLOT"};
  if (InfoField(info, "sharded") == "1") RETURN_IF_ERROR(connection.Pipeline({&order, 1}));
  RedisNodes nodes;
  nodes.all.push_back({source, std::move(connection), std::move(info)});
  return nodes;
}

}  // namespace

Result<std::vector<RedisSource>> NodesOfBeachd(const Common& common) {
  ASSIGN_OR_RETURN(const std::string password, ServerPassword(common));
  std::string_view rest = common.server;
  if (rest.starts_with("redis://") || rest.starts_with("rediss://")) {
    rest.remove_prefix(rest.find("//") + 2);
    if (rest.ends_with('/')) rest.remove_suffix(1);
  }
  for (std::vector<RedisSource> nodes;;) {
    // The path of a Unix socket may contain commas.
    const std::size_t comma =
        rest.find('/') == std::string_view::npos ? rest.find(',') : std::string_view::npos;
    // Like Client, the connection logs in only if it has a password.
    nodes.push_back({.address = std::string(rest.substr(0, comma)),
                     .user = password.empty() ? "" : common.client.user,
                     .tls = common.client.tls || common.server.starts_with("rediss://"),
                     .tls_ca = common.client.tls_ca,
                     .tls_cert = common.client.tls_cert,
                     .tls_key = common.client.tls_key,
                     .product = "beachd",
                     .password = password});
    if (comma == std::string_view::npos) return nodes;
    rest.remove_prefix(comma + 1);
    while (rest.starts_with(' ')) rest.remove_prefix(1);
  }
}

Result<RedisNodes> RedisNodes::ConnectToBeachd(const Common& common) {
  ASSIGN_OR_RETURN(const std::vector<RedisSource> sources, NodesOfBeachd(common));
  for (std::size_t i = 0;; ++i) {
    Result<RedisNodes> nodes = ConnectToOneBeachd(sources[i]);
    if (nodes.ok() || i + 1 == sources.size()) return nodes;
  }
}

Result<RedisNodes> RedisNodes::Connect(const RedisSource& source) {
  ASSIGN_OR_RETURN(RedisConnection seed, RedisConnection::Connect(source));
  ASSIGN_OR_RETURN(const std::string info, seed.Info());
  if (IsBeachd(info)) RETURN_IF_ERROR(CheckSeesAllKeys(seed));
  RedisNodes nodes;
  if (InfoField(info, "cluster_enabled") != "1") {
    nodes.all.push_back({source, std::move(seed), info});
    return nodes;
  }
  ASSIGN_OR_RETURN(const Answer slots, seed.Ask({"CLUSTER", "SLOTS"}));
  nodes.by_slot.assign(protocol::kHashSlots, kNoRedisNode);
  for (const Answer& range : slots.items) RETURN_IF_ERROR(AddSlotRange(source, range, nodes));
  const auto missing = std::ranges::find(nodes.by_slot, kNoRedisNode);
  if (missing == nodes.by_slot.end()) return nodes;
  return Error(Code::kInvalidArgument,
               fmt::format("no primary of the Redis Cluster serves slot {}, so keys could be "
                           "missed: repair the cluster first",
                           missing - nodes.by_slot.begin()));
}

std::size_t RedisNodes::IndexOf(std::string_view key) const {
  return by_slot.empty() ? 0 : by_slot[static_cast<std::size_t>(protocol::HashSlotOf(key))];
}

std::vector<std::vector<std::string>> RedisNodes::Distribute(std::vector<std::string> keys) const {
  std::vector<std::vector<std::string>> by_node(all.size());
  for (std::string& key : keys) by_node[IndexOf(key)].push_back(std::move(key));
  return by_node;
}

Result<std::set<std::int64_t>> ListDatabases(RedisConnection& redis) {
  ASSIGN_OR_RETURN(const std::string info, redis.Info());
  std::set<std::int64_t> databases = {0};
  // The section Keyspace has lines such as "db3:keys=1,expires=0,avg_ttl=0".
  for (std::size_t at = info.find("\ndb"); at != std::string::npos; at = info.find("\ndb", at)) {
    at += 3;
    if (const auto number = protocol::ParseInteger(info.substr(at, info.find(':', at) - at)))
      databases.insert(*number);
  }
  if (info.find("# Keyspace") != std::string::npos && !IsBeachd(info)) return databases;
  // A service that hides the section has the databases that it lets a client select. So does
  // BeachDB, whose section shows cached counts.
  for (int database = 1; database < service::kDatabases; ++database) {
    const Status selected = redis.Select(database);
    if (selected.ok()) databases.insert(database);
    if (!selected.ok() && selected.error().code() != Code::kInvalidArgument)
      return selected.error();
  }
  return databases;
}

Status ScanAllKeys(RedisNodes& nodes, const KeyPageVisitor& visit) {
  for (RedisNode& node : nodes.all) {
    ASSIGN_OR_RETURN(const std::set<std::int64_t> databases, ListDatabases(node.connection));
    for (const std::int64_t database : databases) {
      ScanPage page{"0", {}};
      do {
        ASSIGN_OR_RETURN(page, ScanPage::Read(node.connection, database, page.cursor));
        ASSIGN_OR_RETURN(const bool goes_on, visit(database, std::move(page.keys)));
        if (!goes_on) return OkStatus();
      } while (page.cursor != "0");
    }
  }
  return OkStatus();
}

Result<bool> HasKeysOtherThan(RedisNodes& nodes, std::string_view key) {
  bool has_keys = false;
  RETURN_IF_ERROR(ScanAllKeys(nodes, [&](std::int64_t database, std::vector<std::string> keys) {
    if (database == 0) std::erase(keys, key);
    has_keys = !keys.empty();
    return !has_keys;
  }));
  return has_keys;
}

Status CheckArePrimaries(const RedisNodes& nodes) {
  for (const RedisNode& node : nodes.all) {
    if (const Status is_primary = CheckIsPrimary(node.info); !is_primary.ok())
      return Error(Code::kInvalidArgument, is_primary.error().message() + ": name the primary");
  }
  return OkStatus();
}

Status CheckIsNotBeachdItself(const RedisNodes& redis, Remote& beachd) {
  const RedisNode& node = redis.all.front();
  if (!IsBeachd(node.info)) return OkStatus();
  ASSIGN_OR_RETURN(const std::string info, beachd.AskText({"INFO"}));
  const char* const field = InfoField(info, "raft_cluster").empty() ? "run_id" : "raft_cluster";
  if (InfoField(info, field) != InfoField(node.info, field)) return OkStatus();
  return Error(Code::kInvalidArgument,
               node.source.address + " is the same BeachDB as in --connect: name another server");
}

Result<bool> Accepts(RedisConnection& redis, const Client::Words& request) {
  const Result<Answer> answer = redis.Ask(request);
  if (answer.ok()) return true;
  const std::string& message = answer.error().message();
  if (message.find(": MOVED ") != std::string::npos) return true;
  if (answer.error().code() != Code::kInvalidArgument) return answer.error();
  return message.find(": WRONGTYPE ") != std::string::npos;
}

Result<ScanPage> ScanPage::Of(Answer answer) {
  RETURN_IF_ERROR(answer.status);
  if (answer.items.size() != 2 || !answer.items[0].bytes)
    return Error(Code::kIoError, "the reply to SCAN is not a cursor and a list of keys");
  ScanPage page{std::move(*answer.items[0].bytes), {}};
  for (Answer& key : answer.items[1].items) page.keys.push_back(std::move(key.bytes).value_or(""));
  return page;
}

Result<ScanPage> ScanPage::Read(RedisConnection& redis, std::int64_t database,
                                std::string_view cursor) {
  RETURN_IF_ERROR(redis.Select(database));
  ASSIGN_OR_RETURN(Answer answer, redis.Ask({"SCAN", cursor, "COUNT", "512"}));
  return Of(std::move(answer));
}

}  // namespace beachdb::tools
