#include <algorithm>
#include <memory>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/file_system.h"
#include "rdb_keys/stored_libraries.h"
#include "service/keyspace.h"
#include "text/numbers.h"
#include "tools/beach/database.h"
#include "tools/beach/export_output.h"
#include "tools/beach/export_rdb.h"
#include "tools/beach/export_receipts.h"
#include "tools/beach/export_records.h"
#include "tools/beach/indexes.h"
#include "tools/beach/server_snapshot.h"
#include "tools/cli/consent.h"
#include "tools/cli/progress.h"
#include "types/snapshot_records.h"

namespace beachdb::tools {
namespace {

// Returns whether the source is a sharded cluster, and says what that means for the export.
Result<bool> NoteShardedSource(const Common& common) {
  if (common.remote == nullptr) return false;
  ASSIGN_OR_RETURN(const bool is_sharded, common.remote->IsSharded());
  if (is_sharded) {
    Say("beach",
        "note: the shards are read at slightly different times; stop the writers, or use beach "
        "backup create, for the state of one instant");
  }
  return is_sharded;
}

Result<DatabaseId> IdentityOf(const Common& common) {
  constexpr std::uint64_t kLineMax = 4096;
  ASSIGN_OR_RETURN(const std::string line,
                   FilesOf(common).ReadFile(JoinPath(common.directory, kIdentityName), kLineMax));
  return DecodeIdentity(line);
}

// Prints a note if the server has stored scripts, which a client cannot read. They are a cache, so
// their absence loses nothing.
Status NoteScripts(const Common& common, bool has_functions) {
  const Answer stored = common.remote->client().Call({"BEACH.STORED", "SCRIPTS"});
  // A server that does not know the command has no scripts.
  if (!stored.status.ok() && stored.status.error().code() != Code::kInvalidArgument)
    return stored.status;
  if (stored.integer == 1) {
    Say("beach", fmt::format("note: any stored scripts were not exported, and clients send them "
                             "again after NOSCRIPT{}",
                             has_functions ? "" : "; only an export of all keys holds functions"));
  }
  return OkStatus();
}

service::KeyRange RangeOfExport(const IteratorOptions& options) {
  service::KeyRange range = service::KeyRange::OfPrefix(options.prefix);
  range.NarrowTo({std::string(options.lower), std::string(options.upper)});
  return range;
}

Result<IndexDefinitions> IndexesOfSource(const Common& common, DatabaseUse& db) {
  if (common.remote == nullptr) {
    types::SnapshotRecords records(db.local());
    return rdb_keys::ReadIndexDefinitions(records);
  }
  if (!common.has_select) return IndexesOfServer(*common.remote);
  // The keys of the selected database are exported without its number, and so are its indexes.
  const auto call = [&](const Client::Words& words) { return common.remote->Call(words); };
  ASSIGN_OR_RETURN(auto indexes, rdb_keys::AskForIndexDefinitions(call, 0));
  return std::move(indexes).value_or(IndexDefinitions());
}

// Writes the functions of a server under the keys that they have in its directory.
Status ExportFunctions(Remote& server, RecordExporter& exporter, Consent& consent) {
  const Answer libraries = server.Call({"BEACH.STORED", "LIBRARIES"});
  if (!libraries.status.ok()) {
    const Error& error = libraries.status.error();
    return consent.Ask("the functions are not exported: " + error.message(), "use a backup",
                       error.code());
  }
  for (const Answer& library : libraries.items) {
    const std::string text = library.bytes.value_or("");
    ASSIGN_OR_RETURN(const rdb_keys::LibraryText parts, rdb_keys::ParseLibraryText(text));
    RETURN_IF_ERROR(
        exporter.AddDefinition(fmt::format("the function library '{}'", EscapeBytes(parts.name)),
                               std::string(rdb_keys::kLibraryTextPrefix).append(parts.name), text));
  }
  return OkStatus();
}

Status ExportIndexes(const Common& common, DatabaseUse& db, RecordExporter& exporter,
                     Consent& consent) {
  const Result<IndexDefinitions> indexes = IndexesOfSource(common, db);
  if (!indexes.ok()) {
    return consent.Ask("no search indexes are exported, because they cannot be listed: " +
                           indexes.error().message(),
                       "use a backup", indexes.error().code());
  }
  for (const IndexDefinition& index : *indexes) {
    RETURN_IF_ERROR(exporter.AddDefinition(fmt::format("the index '{}'", EscapeBytes(index.name)),
                                           index.RecordKey(), index.Encode()));
  }
  return OkStatus();
}

// Writes the keys of one of a server's databases as its directory stores them, which is with the
// prefix of their database. As in a directory, `range` applies to the keys with that prefix.
// Without `snapshot`, it reads the present state.
Status ExportDatabase(const Common& common, int database, const service::KeyRange& range,
                      ServerSnapshot* snapshot, RecordExporter& exporter) {
  const std::string_view prefix = database == 0 ? "" : service::PrefixOf(database, "");
  service::KeyRange part = service::KeyRange::OfPrefix(prefix);
  part.NarrowTo(range);
  if (!part.to.empty() && part.from >= part.to) return OkStatus();
  ClientScanOptions options{.lower = std::string_view(part.from).substr(prefix.size())};
  if (part.to.starts_with(prefix)) options.upper = std::string_view(part.to).substr(prefix.size());
  rdb_keys::ScanConnection* connection = common.remote;
  std::unique_ptr<Remote> own;
  if (snapshot != nullptr) {
    snapshot->Select(database);
    connection = snapshot;
  } else if (database != 0) {
    // A connection returns to its first database when it reconnects, so SELECT is not enough.
    Common selected = common;
    selected.client.database = database;
    ASSIGN_OR_RETURN(own, Remote::Connect(selected));
    connection = own.get();
  }
  Records it(std::make_unique<rdb_keys::RemoteScan>(*connection, options));
  return exporter.AddAll(it, prefix);
}

// Returns the databases after 0 that an export must read. At a snapshot, these include the ones
// that are empty by now.
Result<std::vector<int>> OtherDatabases(Remote& server, bool has_snapshot) {
  std::vector<int> databases;
  const Client::Words requests[] = {{"SELECT", "1"}, {"SELECT", "0"}};
  const std::vector<Answer> answers = server.Pipeline(requests);
  RETURN_IF_ERROR(answers[1].status);
  if (const Status& selected = answers[0].status; !selected.ok()) {
    // With redis-cluster-mode, the server has only database 0.
    if (selected.error().code() == Code::kInvalidArgument &&
        selected.error().message().find("NOPERM") == std::string::npos)
      return databases;
    return selected.error();
  }
  if (!has_snapshot) {
    ASSIGN_OR_RETURN(databases, DatabasesWithKeys(server));
    std::erase(databases, 0);
    return databases;
  }
  for (int database = 1; database < service::kDatabases; ++database) databases.push_back(database);
  return databases;
}

// Writes the keys in `range` of a server's databases from `first` on, which is 0 or 1.
Status ExportDatabases(const Common& common, int first, const service::KeyRange& range,
                       RecordExporter& exporter) {
  if (!range.to.empty() && range.to <= service::PrefixOf(1, ""))
    return first == 0 ? ExportDatabase(common, 0, range, nullptr, exporter) : OkStatus();
  ASSIGN_OR_RETURN(const bool is_sharded, common.remote->IsSharded());
  std::unique_ptr<ServerSnapshot> snapshot;
  if (!is_sharded) {
    ASSIGN_OR_RETURN(
        snapshot, ServerSnapshot::Take(*common.remote, first == 0 ? range : service::KeyRange()));
  }
  ASSIGN_OR_RETURN(std::vector<int> databases,
                   OtherDatabases(*common.remote, snapshot != nullptr)
                       .WithContext("cannot list the databases (--select N exports only one): "));
  if (!is_sharded && snapshot == nullptr && !databases.empty()) {
    Say("beach",
        "note: this server reads each database at its own time; upgrade it, or use --format rdb, "
        "for the state of one instant");
  }
  if (first == 0) databases.insert(databases.begin(), 0);
  for (const int database : databases)
    RETURN_IF_ERROR(ExportDatabase(common, database, range, snapshot.get(), exporter));
  return OkStatus();
}

// Writes everything that `options` select. The indexes come last, so that a load builds each in
// one backfill.
Status ExportContents(const Common& common, DatabaseUse& db, const IteratorOptions& options,
                      RecordExporter& exporter, Consent& consent) {
  const bool is_whole = options.lower.empty() && options.upper.empty() && options.prefix.empty();
  const bool is_reserved =
      options.lower.starts_with(kServerPrefix) || options.prefix.starts_with(kServerPrefix);
  const bool is_whole_server = common.remote != nullptr && !common.has_select;
  RETURN_IF_ERROR(exporter.Begin());
  if (is_whole_server) {
    RETURN_IF_ERROR(ExportDatabases(common, is_reserved ? 1 : 0, RangeOfExport(options), exporter));
    if (is_whole) RETURN_IF_ERROR(ExportFunctions(*common.remote, exporter, consent));
  } else {
    // The scripts and functions sort after all keys, but they belong to no range of keys.
    Records it = db.Walk(options, ScanOrder::kForward,
                         is_whole || is_reserved ? ServerRecords::kScripts : ServerRecords::kNone);
    RETURN_IF_ERROR(exporter.AddAll(it, ""));
  }
  if (is_whole) RETURN_IF_ERROR(ExportIndexes(common, db, exporter, consent));
  RETURN_IF_ERROR(exporter.Finish());
  return common.remote != nullptr ? NoteScripts(common, is_whole && is_whole_server) : OkStatus();
}

void PrintExported(const Common& common, const std::string& file, std::uint64_t records,
                   const ExportOutput& out, Console& console) {
  if (!out.to_file()) return;
  if (common.json) {
    console.WriteLine(JsonObject().Add("exported", records).Add("bytes", out.bytes()).Text());
  } else {
    console.WriteLine(fmt::format("exported {} ({}) to {}", Counted(records, "record"),
                                  FormatBytes(out.bytes()), file));
  }
}

Outcome ExportAsRdb(const Common& common, const ExportArguments& arguments, Console& console) {
  if (common.client.database != 0 || !(arguments.from + arguments.to + arguments.prefix).empty()) {
    return Error(Code::kInvalidArgument,
                 "an RDB file holds all keys of all databases: remove --select, --from, --to and "
                 "--prefix");
  }
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const bool is_sharded, NoteShardedSource(common));
  Consent consent(arguments.force);
  Common whole = common;
  whole.has_select = false;  // The file has all databases despite --select 0.
  RETURN_IF_ERROR(CheckNoReceipts(whole, db, {}, consent));
  ExportOutput out(console);
  RETURN_IF_ERROR(out.OpenTemporary(arguments.file));
  RdbExportChecks checks(arguments.product, consent);
  const auto write = [&]() -> Result<std::uint64_t> {
    Progress progress(console, "exporting", "records");
    const auto sink = [&out](std::string_view bytes) {
      return out.closed() ? Error(Code::kIoError, "the pipe is closed") : out.Write(bytes);
    };
    ASSIGN_OR_RETURN(const std::uint64_t keys,
                     is_sharded ? ExportShardsAsRdb(common, checks, sink, progress)
                                : ExportRdb(common, db, checks, sink, progress));
    RETURN_IF_ERROR(out.Finish());
    return keys;
  };
  const Result<std::uint64_t> keys = write();
  if (out.closed()) return kExitDone;
  if (!keys.ok()) {
    RETURN_IF_ERROR(out.Discard());
    return keys.error();
  }
  RETURN_IF_ERROR(db.Close());
  PrintExported(common, arguments.file, *keys, out, console);
  return kExitDone;
}

}  // namespace

Outcome Export(const Common& common, const ExportArguments& arguments, Console& console) {
  const bool is_rdb = arguments.format == ExportFormat::kRdb;
  if ((is_rdb || arguments.format == ExportFormat::kBatches) && arguments.file == "-" &&
      console.out_is_terminal()) {
    return Error(Code::kInvalidArgument,
                 fmt::format("the {} format is binary and is not written to a terminal: name a "
                             "file, or use a pipe",
                             is_rdb ? "rdb" : "batches"));
  }
  if (is_rdb) return ExportAsRdb(common, arguments, console);
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(const std::string prefix, ArgumentBytes(common, arguments.prefix));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const bool is_sharded, NoteShardedSource(common));
  if (is_sharded) RETURN_IF_ERROR(common.remote->ChooseShard(cluster::kRootShard));
  ASSIGN_OR_RETURN(const DatabaseId database,
                   arguments.format == ExportFormat::kBatches ? IdentityOf(common) : DatabaseId());
  Consent consent(arguments.force);
  IteratorOptions options;
  options.fill_cache = false;
  options.lower = from;
  options.upper = to;
  options.prefix = prefix;
  RETURN_IF_ERROR(CheckNoReceipts(common, db, RangeOfExport(options), consent));
  ExportOutput out(console);
  RETURN_IF_ERROR(out.Open(arguments.file));
  std::uint64_t records = 0;
  {
    Progress progress(console, "exporting", "records");
    RecordExporter exporter(arguments.format, database, out, progress, consent);
    const Status written = ExportContents(common, db, options, exporter, consent);
    if (!written.ok()) {
      const Code code = written.error().code();
      if (code == Code::kInvalidArgument || code == Code::kConflict) RETURN_IF_ERROR(out.Discard());
      return written.error();
    }
    records = exporter.records();
  }
  RETURN_IF_ERROR(out.Finish());
  RETURN_IF_ERROR(db.Close());
  PrintExported(common, arguments.file, records, out, console);
  return kExitDone;
}

}  // namespace beachdb::tools
