#include "tools/beach/export_rdb.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "rdb/reader.h"
#include "rdb/stream_node.h"
#include "rdb_keys/write_keyspace.h"
#include "rdb_keys/write_scanned_keyspace.h"
#include "rdb_keys/write_value.h"
#include "service/keyspace.h"
#include "tools/beach/indexes.h"
#include "tools/beach/remote.h"
#include "tools/cli/exit_code.h"
#include "tools/migrate/redis_nodes.h"
#include "tools/migrate/replica_link.h"
#include "types/snapshot_records.h"
#include "types/transfer/chunk.h"
#include "types/transfer/contents.h"

namespace beachdb::tools {
namespace {

// Returns a connection on which the node has begun to send a snapshot.
Result<ReplicaLink> RequestNodeSnapshot(const RedisSource& node, rdb::Product product) {
  ASSIGN_OR_RETURN(RedisConnection connection, RedisConnection::Connect(node));
  if (product == rdb::Product::kValkey)
    RETURN_IF_ERROR(connection.Ask({"REPLCONF", "rdb-for", "valkey"}));
  ReplicaLink link(std::move(connection));
  RETURN_IF_ERROR(link.StartSnapshotOnly());
  RETURN_IF_ERROR(link.AwaitSnapshot());
  return link;
}

// Tries each node that --connect names. Any node will do, because SYNC waits for a read barrier.
Result<ReplicaLink> RequestServerSnapshot(const Common& common, rdb::Product product) {
  ASSIGN_OR_RETURN(const std::vector<RedisSource> nodes, NodesOfBeachd(common));
  for (std::size_t i = 0;; ++i) {
    Result<ReplicaLink> link = RequestNodeSnapshot(nodes[i], product);
    if (link.ok() || i + 1 == nodes.size()) return link;
  }
}

// Copies the server's file to `sink`, and parses it on the way to count and check the keys.
Result<std::uint64_t> ExportServerAsRdb(const Common& common, RdbExportChecks& checks,
                                        const rdb::ByteSink& sink, Progress& progress) {
  // A server that is too old to list its open receipts also omits their jobs from the file.
  const Status listed =
      rdb_keys::RemoteScan(*common.remote, {"a", "a"}, rdb_keys::RemoteScan::Jobs::kList).status();
  if (!listed.ok() && listed.error().code() == Code::kNotSupported) return listed.error();
  ASSIGN_OR_RETURN(ReplicaLink link, RequestServerSnapshot(common, checks.product()));
  std::string buffer(64u << 10, '\0');
  const auto source = [&]() -> Result<std::string_view> {
    ASSIGN_OR_RETURN(const std::size_t got, link.ReadSnapshot(buffer));
    const std::string_view bytes = std::string_view(buffer).substr(0, got);
    RETURN_IF_ERROR(sink(bytes));
    return bytes;
  };
  std::optional<std::string> simplified;
  rdb::ReadOptions options{.bytes_max = SIZE_MAX};
  bool has_index = false;
  options.on_aux_field = [&](std::string_view name, std::string_view value) {
    if (name == rdb_keys::kIndexField) has_index = true;
    if (name == rdb_keys::kSimplifiedStreamField) simplified = value;
  };
  rdb::Reader reader(source, options);
  for (std::uint64_t keys = 0;; progress.Show(++keys, 0, 0)) {
    ASSIGN_OR_RETURN(const rdb::Key* const key, reader.NextKey());
    if (has_index) RETURN_IF_ERROR(checks.AddIndex());
    if (key == nullptr) return keys;
    RETURN_IF_ERROR(checks.CheckType(key->type, key->database, key->name));
    if (std::exchange(simplified, std::nullopt) == key->name)
      RETURN_IF_ERROR(checks.AddSimplifiedStream(key->database, key->name));
    for (bool goes_on = key->type == rdb::ValueType::kStream; goes_on;) {
      ASSIGN_OR_RETURN(const rdb::Row row, reader.NextRow());
      if (row.empty()) break;
      ASSIGN_OR_RETURN(goes_on, checks.CheckStreamRow(key->database, key->name, row));
    }
  }
}

Status CheckStoredKey(types::Records& records, const types::Record& stored,
                      RdbExportChecks& checks) {
  if (!stored.is_metadata) return OkStatus();
  ASSIGN_OR_RETURN(const types::Collection collection, types::Collection::Open(records, stored));
  const auto database = static_cast<std::uint64_t>(service::DatabaseOf(stored.key));
  return checks.CheckCollection(database, service::ClientKey(stored.key), collection);
}

// Looks for a key with the reserved prefix, which a program that embeds the library may store.
Status CheckReservedKeys(DatabaseUse& db, RdbExportChecks& checks) {
  const std::string first_database(service::PrefixOf(0, ""));
  std::string after_databases = first_database;
  after_databases.back() = service::kDatabases;
  for (const service::KeyRange& range :
       {service::KeyRange{std::string(service::kReservedPrefix), first_database},
        service::KeyRange{after_databases, ""}}) {
    IteratorOptions options;
    options.lower = range.from;
    options.upper = range.to;
    const Records at = db.Walk(options, ScanOrder::kForward, ServerRecords::kNone);
    RETURN_IF_ERROR(at.status());
    if (at.Valid()) return checks.AddReservedKey(at.key());
  }
  return OkStatus();
}

// Returns a sink that passes all bytes to `file`, and prints a note if the file needs a recent
// server.
rdb::ByteSink NotingVersion(const rdb::ByteSink& file) {
  return [&file, header = std::string()](std::string_view bytes) mutable {
    if (header.size() >= rdb::kHeaderSize) return file(bytes);
    const auto version = rdb::VersionOfHeader(header.append(bytes.substr(0, rdb::kHeaderSize)));
    if (version == rdb::kFirstVersionWithStream5) {
      Say("beach",
          "note: a stream has idempotent producers or released entries, so the file needs "
          "Redis 8.8 or later; for Valkey, add --for valkey");
    } else if (version >= rdb::kFirstVersionWithFieldTtls) {
      Say("beach", fmt::format("note: fields of a hash have TTLs, so the file needs {}",
                               version >= rdb::kFirstValkeyVersion
                                   ? "Valkey 9 or later"
                                   : "Redis 7.4 or later; for Valkey 9, add --for valkey"));
    }
    return file(bytes);
  };
}

}  // namespace

Status RdbExportChecks::AddOwnData(std::string_view finding, std::string_view remedy) {
  if (named_) return consent_.Ask(finding, remedy);
  Say("beach", fmt::format("note: {}", finding));
  return OkStatus();
}

Status RdbExportChecks::CheckType(rdb::ValueType type, std::uint64_t database,
                                  std::string_view key) {
  if (type == rdb::ValueType::kJson && !std::exchange(has_json_, true))
    Say("beach", "note: the file has JSON documents, so a server needs the JSON module to load it");
  if (type != rdb::ValueType::kBloom || std::exchange(has_bloom_, true)) return OkStatus();
  return AddOwnData(fmt::format("only BeachDB loads this file, because Bloom filters such as '{}' "
                                "in database {} have its own bit layout",
                                EscapeBytes(key), database),
                    "delete all filters and export again");
}

Status RdbExportChecks::AddIndex() {
  if (std::exchange(has_index_, true)) return OkStatus();
  return AddOwnData(
      "only BeachDB reads the definitions of the search indexes in this file, so Redis or Valkey "
      "needs FT.CREATE again",
      "omit --for if the file is for BeachDB");
}

Result<bool> RdbExportChecks::CheckStreamRow(std::uint64_t database, std::string_view key,
                                             types::Row row) {
  if (row[0] != "entry") return true;
  const auto found = std::ranges::find_if(row, rdb::AbortsOlderServers);
  if (found == row.end()) return true;
  RETURN_IF_ERROR(consent_.Ask(
      fmt::format("the entry {} of the stream '{}' in database {} has a string of exactly {} "
                  "bytes, which makes servers before Redis 8.8 and Valkey 9.1 abort",
                  row[1], EscapeBytes(key), database, found->size()),
      "delete all such entries and export again"));
  return false;
}

Status RdbExportChecks::AddSimplifiedStream(std::uint64_t database, std::string_view key) {
  return consent_.Ask(
      fmt::format("Valkey has neither XADD IDMP nor XNACK, so the stream '{}' in database {} "
                  "loses its record of idempotent IDs, and its released entries go to a consumer "
                  "with an empty name",
                  EscapeBytes(key), database),
      "export for Redis 8.8");
}

Status RdbExportChecks::CheckCollection(std::uint64_t database, std::string_view key,
                                        const types::Collection& collection) {
  RETURN_IF_ERROR(CheckType(rdb_keys::ValueTypeOf(collection.metadata.type), database, key));
  if (collection.metadata.type != types::Type::kStream) return OkStatus();
  if (rdb_keys::IsSimplifiedFor(collection, product()))
    RETURN_IF_ERROR(AddSimplifiedStream(database, key));
  return types::VisitContents(collection,
                              [&](types::Row row) { return CheckStreamRow(database, key, row); });
}

Status RdbExportChecks::AddReservedKey(std::string_view key) {
  return consent_.Ask("'" + EscapeBytes(key) +
                          R"(' and any other keys that start with \xff\xff are not exported, )"
                          "because they belong to no database of a server",
                      "use --format batches");
}

// SYNC gives the same file, but cannot tell its client why a scan has failed.
Result<std::uint64_t> ExportShardsAsRdb(const Common& common, const std::vector<int>& others,
                                        RdbExportChecks& checks, const rdb::ByteSink& file,
                                        Progress& progress) {
  using Connection = std::unique_ptr<rdb_keys::ScanConnection>;
  ASSIGN_OR_RETURN(const IndexDefinitions indexes, IndexesOfServer(*common.remote));
  if (!indexes.empty()) RETURN_IF_ERROR(checks.AddIndex());
  const auto connect = [&](int database) -> Result<Connection> {
    if (database != 0 && std::ranges::count(others, database) == 0) return Connection();
    Common selected = common;
    selected.client.database = database;
    ASSIGN_OR_RETURN(Connection connection, Remote::Connect(selected));
    return connection;
  };
  std::uint64_t keys = 0;
  return rdb_keys::WriteScannedKeyspace(
      connect, checks.product(), NotingVersion(file),
      [&](int database, rdb_keys::RemoteScan& at) -> Status {
        progress.Show(++keys, 0, 0);
        if (!at.item().is_metadata) return OkStatus();
        ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
        const Status checked =
            checks.CheckCollection(static_cast<std::uint64_t>(database), at.item().key, collection);
        // No server loads a stream that has expired by now, so it needs no check.
        return !checked.ok() && checked.error().code() == Code::kConflict ? OkStatus() : checked;
      });
}

Result<std::uint64_t> ExportRdb(const Common& common, DatabaseUse& db, RdbExportChecks& checks,
                                const rdb::ByteSink& file, Progress& progress) {
  const rdb::ByteSink sink = NotingVersion(file);
  if (common.remote != nullptr) return ExportServerAsRdb(common, checks, sink, progress);
  RETURN_IF_ERROR(CheckReservedKeys(db, checks));
  types::SnapshotRecords records(db.local());
  ASSIGN_OR_RETURN(const IndexDefinitions indexes, rdb_keys::ReadIndexDefinitions(records));
  if (!indexes.empty()) RETURN_IF_ERROR(checks.AddIndex());
  std::uint64_t keys = 0;
  return rdb_keys::WriteKeyspace(records, checks.product(), sink, [&](const types::Record& stored) {
    progress.Show(++keys, 0, 0);
    return CheckStoredKey(records, stored, checks);
  });
}

}  // namespace beachdb::tools
