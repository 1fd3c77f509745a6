#include "rdb_keys/write_scanned_keyspace.h"

#include <optional>
#include <utility>

#include "base/strings.h"
#include "base/try.h"
#include "rdb_keys/write_value.h"
#include "service/keyspace.h"
#include "types/transfer/chunk.h"

namespace beachdb::rdb_keys {
namespace {

Status VisitScannedKeys(const ConnectToDatabase& connect, const ScannedKeyVisitor& visit) {
  for (int database = 0; database < service::kDatabases; ++database) {
    ASSIGN_OR_RETURN(const std::unique_ptr<ScanConnection> connection, connect(database));
    if (connection == nullptr) continue;
    RemoteScan at(*connection, {});
    for (; at.Valid(); at.Next()) {
      if (const Status visited = visit(database, at); !visited.ok())
        return visited.error().WithContext("the key '" + EscapeBytes(at.item().key) + "': ");
    }
    RETURN_IF_ERROR(at.status());
  }
  return OkStatus();
}

// The version is at the start of the file, so finding it takes a pass of its own.
Result<std::uint16_t> VersionOfScannedKeys(const ConnectToDatabase& connect,
                                           const rdb::Writer& writer) {
  std::uint16_t version = rdb::kWrittenVersion;
  RETURN_IF_ERROR(VisitScannedKeys(connect, [&](int /*database*/, RemoteScan& at) -> Status {
    RETURN_IF_ERROR(writer.PollSink());
    if (!at.item().is_metadata) return OkStatus();
    ASSIGN_OR_RETURN(const types::Metadata metadata, types::DecodeMetadata(at.item().value));
    if (metadata.has(types::kFieldTtls)) version = rdb::kFirstVersionWithFieldTtls;
    return OkStatus();
  }));
  return version;
}

Status WriteLibrariesOfServer(const ConnectToDatabase& connect, rdb::Writer& writer) {
  ASSIGN_OR_RETURN(const std::unique_ptr<ScanConnection> connection, connect(0));
  const Answer libraries = connection->Call({"BEACH.STORED", "LIBRARIES"});
  for (const Answer& text : libraries.items) writer.Library(text.bytes.value_or(""));
  return libraries.status;
}

// Returns whether the current key is a collection that has expired since the scan reached it. The
// file cannot drop a key once it has begun, so this reads the first row in advance.
Result<bool> HasExpiredSinceScan(RemoteScan& at) {
  if (!at.item().is_metadata || at.item().expires_at_ms == 0) return false;
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  const Status read =
      types::VisitContents(collection, [](types::Row /*row*/) -> Result<bool> { return false; });
  if (read.ok() || read.error().code() == Code::kConflict) return !read.ok();
  return read.error();
}

Status WriteScannedKey(RemoteScan& at, std::uint16_t version, rdb::Writer& writer) {
  const RemoteScan::Item& item = at.item();
  std::optional<std::uint64_t> expires_at_ms;
  if (item.expires_at_ms != 0) expires_at_ms = item.expires_at_ms;
  if (!item.is_metadata) {
    writer.StartKey(item.key, rdb::ValueType::kString, expires_at_ms);
    writer.String(item.value);
    return writer.FlushIfFull();
  }
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  if (collection.metadata.has(types::kFieldTtls) && version < rdb::kFirstVersionWithFieldTtls)
    return Error(Code::kConflict, "a field got a TTL during the export; run the command again");
  writer.StartKey(item.key, ValueTypeOf(collection.metadata), expires_at_ms);
  RETURN_IF_ERROR(WriteCollection(collection, writer));
  return writer.FlushIfFull();
}

}  // namespace

Result<std::uint64_t> WriteScannedKeyspace(const ConnectToDatabase& connect, rdb::ByteSink sink,
                                           const ScannedKeyVisitor& on_key) {
  rdb::Writer writer(std::move(sink));
  ASSIGN_OR_RETURN(const std::uint16_t version, VersionOfScannedKeys(connect, writer));
  writer.StartFile(version);
  RETURN_IF_ERROR(WriteLibrariesOfServer(connect, writer));
  std::uint64_t keys = 0;
  std::optional<int> selected;
  RETURN_IF_ERROR(VisitScannedKeys(connect, [&](int database, RemoteScan& at) -> Status {
    ASSIGN_OR_RETURN(const bool has_expired, HasExpiredSinceScan(at));
    if (has_expired) return OkStatus();
    if (std::exchange(selected, database) != database)
      writer.SelectDatabase(static_cast<std::uint64_t>(database));
    RETURN_IF_ERROR(WriteScannedKey(at, version, writer));
    ++keys;
    return on_key ? on_key(database, at) : OkStatus();
  }));
  RETURN_IF_ERROR(writer.FinishFile());
  return keys;
}

}  // namespace beachdb::rdb_keys
