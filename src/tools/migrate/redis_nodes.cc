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
#include "tools/cli/exit_code.h"

namespace beachdb::tools {
namespace {

constexpr std::size_t kNoRedisNode = SIZE_MAX;

// Returns the source for a node in the reply to CLUSTER SLOTS, which starts with a host and a port.
Result<RedisSource> SourceOfNode(const RedisSource& seed, const Answer& node) {
  std::string_view seed_address = seed.address;
  RedisSource source = seed;
  source.tls = seed.tls || seed_address.starts_with("rediss://");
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
  source.address = net::Address{host, static_cast<std::uint16_t>(port)}.ToString();
  return source;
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
    nodes.all.push_back({std::move(source), std::move(connection)});
  }
  std::fill(nodes.by_slot.begin() + first, nodes.by_slot.begin() + last + 1, index);
  return OkStatus();
}

}  // namespace

Result<RedisNodes> RedisNodes::Connect(const RedisSource& source) {
  ASSIGN_OR_RETURN(RedisConnection seed, RedisConnection::Connect(source));
  ASSIGN_OR_RETURN(const std::string info, seed.Info());
  RedisNodes nodes;
  if (InfoField(info, "cluster_enabled") != "1") {
    nodes.all.push_back({source, std::move(seed)});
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

Result<std::set<std::int64_t>> ListDatabases(RedisConnection& redis) {
  ASSIGN_OR_RETURN(const std::string info, redis.Info());
  std::set<std::int64_t> databases = {0};
  // The section Keyspace has lines such as "db3:keys=1,expires=0,avg_ttl=0".
  for (std::size_t at = info.find("\ndb"); at != std::string::npos; at = info.find("\ndb", at)) {
    at += 3;
    if (const auto number = protocol::ParseInteger(info.substr(at, info.find(':', at) - at)))
      databases.insert(*number);
  }
  if (info.find("# Keyspace") != std::string::npos) return databases;
  // A service that hides the section has the databases that it lets a client select.
  for (int database = 1; database < service::kDatabases; ++database) {
    const Status selected = redis.Select(database);
    if (selected.ok()) databases.insert(database);
    if (!selected.ok() && selected.error().code() != Code::kInvalidArgument)
      return selected.error();
  }
  return databases;
}

// A lost connection also fails the caller's next request.
Result<rdb_keys::IndexDefinitions> ListSearchIndexes(RedisConnection& redis) {
  const auto call = [&redis](const Client::Words& words) {
    Result<Answer> answer = redis.Ask(words);
    return answer.ok() ? *std::move(answer) : Answer{answer.error()};
  };
  rdb_keys::IndexDefinitions all;
  for (int database = 0; database < service::kDatabases; ++database) {
    if (const Status selected = redis.Select(database); !selected.ok()) {
      if (selected.error().code() == Code::kInvalidArgument) break;
      return selected.error();
    }
    ASSIGN_OR_RETURN(const auto listed, rdb_keys::AskForIndexDefinitions(call, database));
    if (!listed) break;
    all.insert(all.end(), listed->begin(), listed->end());
    // Redis has only one set of indexes, which it lists in every database.
    if (!all.empty() && all.back().arguments.empty()) break;
  }
  return all;
}

bool Accepts(RedisConnection& redis, const Client::Words& request) {
  const Result<Answer> answer = redis.Ask(request);
  if (answer.ok()) return true;
  const std::string& message = answer.error().message();
  return message.find(": MOVED ") != std::string::npos ||
         message.find(": WRONGTYPE ") != std::string::npos;
}

Result<ScanPage> ScanPage::Of(Answer answer) {
  RETURN_IF_ERROR(answer.status);
  if (answer.items.size() != 2 || !answer.items[0].bytes)
    return Error(Code::kIoError, "the reply to SCAN is not a cursor and a list of keys");
  ScanPage page{std::move(*answer.items[0].bytes), {}};
  for (Answer& key : answer.items[1].items) page.keys.push_back(std::move(key.bytes).value_or(""));
  return page;
}

std::map<std::string, std::string> LibrariesOf(const Answer& list) {
  std::map<std::string, std::string> libraries;
  for (const Answer& library : list.items) {
    std::string name, code;
    for (std::size_t i = 0; i + 1 < library.items.size(); i += 2) {
      if (library.items[i].bytes == "library_name") name = library.items[i + 1].bytes.value_or("");
      if (library.items[i].bytes == "library_code") code = library.items[i + 1].bytes.value_or("");
    }
    libraries.emplace(std::move(name), std::move(code));
  }
  return libraries;
}

}  // namespace beachdb::tools
