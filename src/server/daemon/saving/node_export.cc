#include "daemon/saving/node_export.h"

#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "base/try.h"
#include "protocol/answer.h"
#include "rdb_keys/remote_scan.h"
#include "rdb_keys/write_keyspace.h"
#include "rdb_keys/write_scanned_keyspace.h"
#include "service/dispatch/dispatcher.h"
#include "service/keyspace.h"
#include "service/session/session.h"
#include "types/snapshot_records.h"

namespace beachdb::server {
namespace {

// Sends the requests of a scan through this node's own router, in the name of the export's user.
//
// Thread safety: none. Its calls block, so a reactor must not use it.
class RoutedScanConnection final : public rdb_keys::ScanConnection {
 public:
  RoutedScanConnection(service::Service& service, const NodeExport& job, int database)
      : service_(service),
        job_(job),
        database_(static_cast<std::uint8_t>(database)),
        session_(service, service.last_connection.Add(), "sync:0") {}

  // The request bypasses Session::Admit, because redis-cluster-mode would forbid the database.
  Answer Call(const Client::Words& words) override {
    if (const Status runs = job_.check_running(); !runs.ok()) return {runs};
    auto pipeline =
        std::make_shared<service::Pipeline>(session_.id(), service_.memory, session_.memory());
    pipeline->shard = &service_.shard();
    pipeline->route = service::Route::kScan;
    pipeline->client.dialect = protocol::Dialect::kUnframed;
    pipeline->client.login = job_.login;
    pipeline->client.scans = scans_;
    pipeline->reads.data = pipeline->reads.latest = true;
    pipeline->client.timeout = service_.settings.deadline;
    pipeline->Add({.spec = service_.commands.Find(words[0]), .database = database_}, words);
    pipeline->Account();
    Result<Answer> answer =
        protocol::DecodeAnswer(service::DispatchAndWait(service_, session_, std::move(pipeline)));
    return answer.ok() ? *std::move(answer) : Answer{answer.error()};
  }

  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override {
    std::vector<Answer> answers;
    for (const Client::Words& words : requests) {
      // One error ends the scan, so the later requests need not wait for their own timeouts.
      const bool has_failed = !answers.empty() && !answers.back().status.ok();
      answers.push_back(has_failed ? Answer{answers.back().status} : Call(words));
    }
    return answers;
  }

 private:
  service::Service& service_;
  const NodeExport& job_;
  const std::uint8_t database_;
  service::Session session_;
  const std::shared_ptr<service::OpenScans> scans_ = std::make_shared<service::OpenScans>();
};

Result<std::uint64_t> ExportShards(service::Service& service, const NodeExport& job) {
  const auto connect = [&](int database) -> std::unique_ptr<rdb_keys::ScanConnection> {
    return std::make_unique<RoutedScanConnection>(service, job, database);
  };
  for (int database = 0; job.on_index && database < service::kDatabases; ++database) {
    const auto connection = connect(database);
    const auto call = [&](const Client::Words& words) { return connection->Call(words); };
    ASSIGN_OR_RETURN(const auto indexes, rdb_keys::AskForIndexDefinitions(call, database));
    for (const auto& index : indexes.value_or(rdb_keys::IndexDefinitions()))
      RETURN_IF_ERROR(job.on_index(index));
  }
  const auto on_key = [&](int database, rdb_keys::RemoteScan& at) -> Status {
    if (!job.on_collection || !at.item().is_metadata) return OkStatus();
    ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
    const Status seen = job.on_collection(database, at.item().key, collection);
    // No server loads a collection that has expired by now.
    return !seen.ok() && seen.error().code() == Code::kConflict ? OkStatus() : seen;
  };
  return rdb_keys::WriteScannedKeyspace(connect, job.product, job.sink, on_key);
}

Result<std::uint64_t> ExportRecords(types::Records& records, const NodeExport& job) {
  if (job.on_index) {
    ASSIGN_OR_RETURN(const auto indexes, rdb_keys::ReadIndexDefinitions(records));
    for (const auto& index : indexes) RETURN_IF_ERROR(job.on_index(index));
  }
  const auto on_key = [&](const types::Record& stored) -> Status {
    if (!job.on_collection || !stored.is_metadata) return OkStatus();
    ASSIGN_OR_RETURN(const types::Collection collection, types::Collection::Open(records, stored));
    return job.on_collection(service::DatabaseOf(stored.key), service::ClientKey(stored.key),
                             collection);
  };
  return rdb_keys::WriteKeyspace(records, job.product, job.sink, on_key);
}

}  // namespace

Result<std::uint64_t> ExportNode(service::Service& service, const NodeExport& job) {
  service::Charge charge(service.memory);
  NodeExport charged = job;
  charged.sink = [&](std::string_view bytes) {
    // A large value is held twice: by the engine's iterator, and by the writer.
    if (2 * bytes.size() > charge.bytes()) charge.Set(2 * bytes.size());
    return job.sink(bytes);
  };
  const ServedDb& served = service.shard().db;
  const std::shared_ptr<Db> db = served.Current();
  // The snapshot is taken before the check, because one after the root's seal lacks later writes.
  if (types::SnapshotRecords records(*db); !service.is_sharded()) {
    if (job.on_snapshot) RETURN_IF_ERROR(job.on_snapshot(*db, records.snapshot()));
    charged.sink = [&, sink = charged.sink](std::string_view bytes) -> Status {
      if (served.Current() == db) return sink(bytes);
      return Error(Code::kBusy, "this node has replaced its database with a snapshot of a peer");
    };
    return ExportRecords(records, charged);
  }
  return ExportShards(service, charged);
}

}  // namespace beachdb::server
