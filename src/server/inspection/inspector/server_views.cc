// Implements the routes that describe the program and its clients: session, cluster and slowlog.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "base/json_object.h"
#include "base/try.h"
#include "inspector/key_scanner.h"
#include "inspector/views.h"
#include "reports/cluster_report.h"
#include "reports/node_stats.h"
#include "reports/shard_facts.h"
#include "server_base/cluster_control.h"
#include "service/service.h"
#include "text/encodings.h"

namespace beachdb::inspector {
namespace {

// Returns true if the directory has keys in the range that a server reserves for itself, or may
// have such keys. It looks only at the key ranges of the memtables and tables.
bool HasServerKeys(const Db& db) {
  const auto reaches = [](const auto& parts) {
    return std::any_of(parts.begin(), parts.end(), [](const auto& part) {
      return part.largest_key >= service::kReservedPrefix;
    });
  };
  return reaches(db.MemTables()) || reaches(db.GetStats().tables);
}

std::vector<std::string> DatabaseNames(const Call& call) {
  const bool is_server = call.subject().service != nullptr;
  std::vector<std::string> names;
  if (HasLogicalDatabases(call)) {
    for (int i = 0; i < service::kDatabases; ++i) names.push_back(std::to_string(i));
  }
  if (call.user().admin) names.insert(is_server ? names.end() : names.begin(), "raw");
  return names;
}

}  // namespace

bool HasLogicalDatabases(const Call& call) {
  const Subject& subject = call.subject();
  return subject.service != nullptr || (subject.db.ok() && HasServerKeys(call.db()));
}

Reply SessionView(const Call& call) {
  const service::Service* const running = call.subject().service;
  const service::User& user = call.user();
  const char* mode = "directory";
  if (running != nullptr) mode = running->cluster != nullptr ? "cluster" : "server";
  return JsonReply(
      JsonObject()
          .Add("mode", mode)
          .Add("sharded", running != nullptr && running->is_sharded())
          .Add("archive", call.subject().archive != nullptr)
          .Add("version", service::Version())
          .Raw("directory", user.admin ? JsonText(call.subject().directory) : "null")
          .Add("login", running != nullptr && running->users.WithoutPassword("") == nullptr)
          .Add("user", user.name)
          .Add("admin", user.admin)
          .Add("reads_all", user.May(service::Right::kRead, ""))
          .Raw("read_prefixes", TextArray(ReadablePrefixes(user)))
          .Raw("databases", TextArray(DatabaseNames(call))));
}

Reply ClusterView(const Call& call) {
  const service::Service* const running = call.subject().service;
  if (running == nullptr || running->cluster == nullptr)
    return server::HttpError(404, "this program is not a node of a cluster");
  const cluster::ClusterStatus status = service::ClusterStatusOf(*running);
  std::vector<std::string> elections;
  elections.reserve(status.recent_leaders.size());
  for (const cluster::LeaderChange& change : status.recent_leaders) {
    elections.push_back(
        JsonObject()
            .Add("time_ms", change.wall_ms)
            .Add("term", change.term)
            .Raw("leader", change.leader == 0 ? "null" : JsonQuote(cluster::IdText(change.leader)))
            .Text());
  }
  return JsonReply(JsonObject()
                       .Add("now_ms", running->clock.WallMicros() / 1000)
                       .Raw("elections", JsonArray(elections))
                       .Raw("status", service::ClusterStatusJson(
                                          status, service::ShardingStatusOf(*running).get())));
}

Reply SlowLogView(const Call& call) {
  const service::Service* const running = call.subject().service;
  if (running == nullptr) return server::HttpError(404, "only a server has a slow log");
  ASSIGN_OR_RETURN(const std::uint64_t after, call.Number("after", 0));
  std::vector<std::string> entries;
  for (const service::SlowRequest& slow : running->slow_log.Latest()) {
    if (!call.Text("after").empty() && static_cast<std::uint64_t>(slow.id) <= after) break;
    entries.push_back(JsonObject()
                          .Add("id", slow.id)
                          .Add("time_ms", slow.second * 1000)
                          .Add("micros", slow.micros)
                          .Raw("args", TextArray(slow.args))
                          .Add("client", slow.client.address)
                          .Add("client_name", slow.client.name)
                          .Raw("explanation", JsonQuote(ForTerminal(slow.why)))
                          .Text());
  }
  return JsonReply(JsonObject()
                       .Add("threshold_micros", running->settings.slow_request / 1000)
                       .Raw("entries", JsonArray(entries)));
}

}  // namespace beachdb::inspector
