#include "rdb_keys/write_scanned_keyspace.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "rdb_keys/index_definition.h"
#include "rdb_keys/write_value.h"
#include "service/keyspace.h"

namespace beachdb::rdb_keys {
namespace {

// Passes a new scan of each database to `visit`.
Status VisitScans(const ConnectToDatabase& connect, RemoteScan::Jobs jobs,
                  const ScannedKeyVisitor& visit) {
  for (int database = 0; database < service::kDatabases; ++database) {
    ASSIGN_OR_RETURN(const std::unique_ptr<ScanConnection> connection, connect(database));
    if (connection == nullptr) continue;
    RemoteScan at(*connection, {}, jobs);
    RETURN_IF_ERROR(visit(database, at));
  }
  return OkStatus();
}

Status VisitScannedKeys(RemoteScan& at, const std::function<Status()>& visit) {
  for (; at.Valid(); at.Next()) {
    if (const Status visited = visit(); !visited.ok())
      return visited.error().WithContext("the key '" + EscapeBytes(at.item().key) + "': ");
  }
  return at.status();
}

// The version is at the start of the file, so finding it takes a pass of its own.
Result<std::uint16_t> VersionOfScannedKeys(const ConnectToDatabase& connect, rdb::Product product,
                                           const rdb::Writer& writer) {
  std::uint16_t version = rdb::kWrittenVersion;
  const auto inspect = [&](int /*database*/, RemoteScan& at) {
    return VisitScannedKeys(at, [&]() -> Status {
      RETURN_IF_ERROR(writer.PollSink());
      if (!at.item().is_metadata) return OkStatus();
      ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
      version = std::max(version, FileVersionFor(collection, product));
      return OkStatus();
    });
  };
  RETURN_IF_ERROR(VisitScans(connect, RemoteScan::Jobs::kIgnore, inspect));
  return version;
}

Status WriteLibrariesOfServer(const ConnectToDatabase& connect, rdb::Writer& writer) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ScanConnection> connection, connect(0));
  const Answer libraries = connection->Call({"BEACH.STORED", "LIBRARIES"});
  for (const Answer& text : libraries.items) writer.Library(text.bytes.value_or(""));
  return libraries.status;
}

Status WriteIndexesOfServer(const ConnectToDatabase& connect, rdb::Writer& writer) {
  for (int database = 0; database < service::kDatabases; ++database) {
    ASSIGN_OR_RETURN(const std::unique_ptr<ScanConnection> connection, connect(database));
    if (connection == nullptr) continue;
    const auto call = [&](const Client::Words& words) { return connection->Call(words); };
    ASSIGN_OR_RETURN(const auto indexes, AskForIndexDefinitions(call, database));
    if (!indexes) break;
    WriteIndexDefinitions(*indexes, writer);
  }
  return OkStatus();
}

// Takes the result of writing a collection. Returns false if the key has expired since the scan
// reached it, and is therefore left out.
Result<bool> KeepUnlessExpired(const Status& written, rdb::Writer& writer) {
  if (written.ok()) return true;
  if (written.error().code() == Code::kConflict && writer.DropKey()) return false;
  return written.error();
}

// Returns whether the key was written.
Result<bool> WriteScannedKey(RemoteScan& at, rdb::Product product, std::uint16_t version,
                             rdb::Writer& writer) {
  const RemoteScan::Item& item = at.item();
  std::optional<std::uint64_t> expires_at_ms;
  if (item.expires_at_ms != 0) expires_at_ms = item.expires_at_ms;
  if (!item.is_metadata) {
    writer.StartKey(item.key, rdb::ValueType::kString, expires_at_ms);
    writer.String(item.value);
    return true;
  }
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  if (version < FileVersionFor(collection, product)) {
    return Error(Code::kConflict,
                 std::string(collection.metadata.has(types::kFieldTtls)
                                 ? "a field got a TTL"
                                 : "the stream got a producer or a released entry") +
                     " during the export; run the command again");
  }
  StartCollection(collection, item.key, expires_at_ms, writer);
  return KeepUnlessExpired(WriteCollection(collection, writer), writer);
}

}  // namespace

Result<std::uint64_t> WriteScannedKeyspace(const ConnectToDatabase& connect, rdb::Product product,
                                           rdb::ByteSink sink, const ScannedKeyVisitor& on_key) {
  rdb::Writer writer(std::move(sink));
  ASSIGN_OR_RETURN(const std::uint16_t version, VersionOfScannedKeys(connect, product, writer));
  writer.StartFile(version);
  RETURN_IF_ERROR(WriteLibrariesOfServer(connect, writer));
  RETURN_IF_ERROR(WriteIndexesOfServer(connect, writer));
  std::uint64_t keys = 0;
  const auto write_database = [&](int database, RemoteScan& at) -> Status {
    if (!at.Valid() && at.jobs().empty()) return at.status();
    writer.SelectDatabase(static_cast<std::uint64_t>(database));
    const auto write_queue = [&](std::string_view key, const types::Contents& queue) -> Status {
      ASSIGN_OR_RETURN(const bool is_written,
                       KeepUnlessExpired(WriteQueue(key, queue, writer), writer));
      keys += is_written ? 1 : 0;
      return OkStatus();
    };
    RETURN_IF_ERROR(VisitScannedKeys(at, [&]() -> Status {
      ASSIGN_OR_RETURN(const bool is_queue, at.jobs().WriteUpTo(at, at.record(), write_queue));
      if (is_queue) return OkStatus();
      ASSIGN_OR_RETURN(const bool is_written, WriteScannedKey(at, product, version, writer));
      RETURN_IF_ERROR(writer.FlushIfFull());
      if (!is_written) return OkStatus();
      ++keys;
      return on_key ? on_key(database, at) : OkStatus();
    }));
    return at.jobs().WriteRest(write_queue);
  };
  RETURN_IF_ERROR(VisitScans(connect, RemoteScan::Jobs::kList, write_database));
  RETURN_IF_ERROR(writer.FinishFile());
  return keys;
}

}  // namespace beachdb::rdb_keys
