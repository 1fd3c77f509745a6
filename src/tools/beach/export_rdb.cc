#include "tools/beach/export_rdb.h"

#include <memory>
#include <string>
#include <vector>

#include "base/strings.h"
#include "base/try.h"
#include "rdb_keys/write_keyspace.h"
#include "service/keyspace.h"
#include "tools/beach/remote.h"
#include "tools/beach/remote_scan.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {
namespace {

Result<std::uint64_t> ExportServerAsRdb(const Common& common, const rdb::ByteSink& sink,
                                        Progress& progress) {
  rdb::Writer writer(sink);
  writer.StartFile();
  std::uint64_t keys = 0;
  ASSIGN_OR_RETURN(const std::vector<int> databases, DatabasesWithKeys(*common.remote));
  for (const int database : databases) {
    Common selected = common;
    selected.client.database = database;
    ASSIGN_OR_RETURN(const std::unique_ptr<Remote> server, Remote::Connect(selected));
    writer.SelectDatabase(static_cast<std::uint64_t>(database));
    RemoteScan scan(server->client(), {});
    for (; scan.Valid(); scan.Next()) {
      const RemoteScan::Item& item = scan.item();
      const Status written = rdb_keys::WriteKey(
          scan, {item.key, item.value, item.expires_at_ms, item.is_head}, item.key, writer);
      if (!written.ok()) return written.error().WithContext("'" + EscapeBytes(item.key) + "': ");
      progress.Show(++keys, 0, 0);
    }
    RETURN_IF_ERROR(scan.status());
  }
  RETURN_IF_ERROR(writer.FinishFile());
  return keys;
}

// Prints a note if a program that embeds the library has stored a key with the reserved prefix.
Status NoteReservedKeys(DatabaseUse& db) {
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
    if (!at.Valid()) continue;
    Say("beach", "note: '" + EscapeBytes(at.key()) +
                     R"(' and any other keys that start with \xff\xff are not exported, because )"
                     "they belong to no database of a server; --format batches keeps them");
    break;
  }
  return OkStatus();
}

}  // namespace

Result<std::uint64_t> ExportRdb(const Common& common, DatabaseUse& db, const rdb::ByteSink& sink,
                                Progress& progress) {
  if (common.remote != nullptr) return ExportServerAsRdb(common, sink, progress);
  RETURN_IF_ERROR(NoteReservedKeys(db));
  types::SnapshotRecords records(db.local());
  return rdb_keys::WriteKeyspace(records, sink, [&](std::uint64_t keys) {
    progress.Show(keys, 0, 0);
    return OkStatus();
  });
}

}  // namespace beachdb::tools
