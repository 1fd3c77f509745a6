#include "rdb_keys/write_keyspace.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/try.h"
#include "rdb_keys/index_definition.h"
#include "rdb_keys/open_jobs.h"
#include "rdb_keys/stored_libraries.h"
#include "rdb_keys/write_value.h"
#include "service/keyspace.h"
#include "types/collection.h"
#include "types/string/string.h"

namespace beachdb::rdb_keys {
namespace {

// Writes one key with its TTL. `stored` is a string, or the metadata of a collection in `records`.
Status WriteKey(types::Records& records, const types::Record& stored, std::string_view name,
                rdb::Writer& writer) {
  std::optional<std::uint64_t> expires_at_ms;
  if (stored.expires_at_ms != 0) expires_at_ms = stored.expires_at_ms;
  if (types::IsString(stored)) {
    std::string buffer;
    ASSIGN_OR_RETURN(const std::string_view bytes, types::ReadString(records, stored, buffer));
    writer.StartKey(name, rdb::ValueType::kString, expires_at_ms);
    writer.String(bytes);
    return writer.FlushIfFull();
  }
  ASSIGN_OR_RETURN(const types::Collection collection, types::Collection::Open(records, stored));
  StartCollection(collection, name, expires_at_ms, writer);
  RETURN_IF_ERROR(WriteCollection(collection, writer));
  return writer.FlushIfFull();
}

// Returns the oldest version that can hold all keys. Each key that needs a later one has a body, so
// the owner records lead to it without a pass over all keys.
Result<std::uint16_t> VersionOfFile(types::Records& records, rdb::Product product,
                                    const rdb::Writer& writer) {
  std::uint16_t version = rdb::kWrittenVersion;
  std::string bytes;
  RETURN_IF_ERROR(
      records.Scan(types::OwnerKey(0), types::OwnerKey(UINT64_MAX), ScanOrder::kForward,
                   [&](const types::Record& owner) -> Result<bool> {
                     RETURN_IF_ERROR(writer.PollSink());
                     ASSIGN_OR_RETURN(const bool exists, records.Get(owner.value, bytes));
                     if (!exists || !types::HasExtensions(bytes)) return true;
                     // The key may now hold a string. WriteKey reports metadata that is malformed.
                     const auto collection = types::Collection::Open(records, {owner.value, bytes});
                     if (collection.ok() && collection->metadata.id == types::IdOf(owner.key))
                       version = std::max(version, FileVersionFor(*collection, product));
                     return true;
                   }));
  return version;
}

// Writes the keys of one logical database, and returns their number.
Result<std::uint64_t> WriteDatabase(types::Records& records, int database, OpenJobs& all_jobs,
                                    const std::function<Status(const types::Record&)>& on_key,
                                    rdb::Writer& writer) {
  std::uint64_t keys = 0;
  // Redis refuses a file that selects a database beyond its `databases` setting, so an empty
  // database is not selected.
  const auto begin_key = [&] {
    if (keys++ == 0) writer.SelectDatabase(static_cast<std::uint64_t>(database));
  };
  const OpenJobs::QueueWriter write_queue = [&](std::string_view key,
                                                const types::Contents& queue) {
    begin_key();
    return WriteQueue(service::ClientKey(key), queue, writer);
  };
  for (const service::KeyRange& range : service::StoredRanges(database, {})) {
    OpenJobs jobs = all_jobs.Take(range);
    const auto write = [&](const types::Record& stored) -> Result<bool> {
      ASSIGN_OR_RETURN(const bool is_written, jobs.WriteUpTo(records, stored, write_queue));
      if (!is_written) {
        begin_key();
        RETURN_IF_ERROR(WriteKey(records, stored, service::ClientKey(stored.key), writer));
      }
      if (on_key) RETURN_IF_ERROR(on_key(stored));
      return true;
    };
    RETURN_IF_ERROR(records.Scan(range.from, range.to, ScanOrder::kForward, write));
    RETURN_IF_ERROR(jobs.WriteRest(write_queue));
  }
  return keys;
}

}  // namespace

Result<std::uint64_t> WriteKeyspace(types::Records& records, rdb::Product product,
                                    rdb::ByteSink sink,
                                    const std::function<Status(const types::Record&)>& on_key) {
  rdb::Writer writer(std::move(sink));
  ASSIGN_OR_RETURN(const std::uint16_t version, VersionOfFile(records, product, writer));
  writer.StartFile(version);
  RETURN_IF_ERROR(WriteLibraries(records, writer));
  ASSIGN_OR_RETURN(const IndexDefinitions indexes, ReadIndexDefinitions(records));
  WriteIndexDefinitions(indexes, writer);
  ASSIGN_OR_RETURN(OpenJobs jobs, OpenJobs::Of(records));
  std::uint64_t keys = 0;
  for (int database = 0; database < service::kDatabases; ++database) {
    ASSIGN_OR_RETURN(const std::uint64_t written,
                     WriteDatabase(records, database, jobs, on_key, writer));
    keys += written;
  }
  RETURN_IF_ERROR(writer.FinishFile());
  return keys;
}

}  // namespace beachdb::rdb_keys
