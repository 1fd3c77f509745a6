#include <algorithm>
#include <cstdint>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "beachdb/result.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/file_system.h"
#include "rdb_keys/open_jobs.h"
#include "rdb_keys/remote_scan.h"
#include "rdb_keys/stored_libraries.h"
#include "service/keyspace.h"
#include "stream/export_stream.h"
#include "text/csv_text.h"
#include "text/numbers.h"
#include "text/record_text.h"
#include "tools/beach/collection_text.h"
#include "tools/beach/commands.h"
#include "tools/beach/database.h"
#include "tools/beach/database_use.h"
#include "tools/beach/export_output.h"
#include "tools/beach/export_rdb.h"
#include "tools/beach/indexes.h"
#include "tools/beach/records.h"
#include "tools/beach/remote.h"
#include "tools/cli/consent.h"
#include "tools/cli/progress.h"
#include "tools/import/chunk_json.h"
#include "tools/import/expiry_unit.h"
#include "tools/import/load_input.h"
#include "tools/import/text_input.h"
#include "types/snapshot_records.h"
#include "types/transfer/chunk.h"
#include "types/transfer/contents.h"

namespace beachdb::tools {
namespace {

// ---- one snapshot of a server ------------------------------------------------------------------

// Reads several logical databases of a server at one snapshot, so that a key that moves between
// them is seen exactly once. It serves one RemoteScan after another with a single open scan.
//
// This class is not thread-safe. The connection must outlive it, and must use database 0.
class ServerSnapshot final : public rdb_keys::ScanConnection {
 public:
  // Takes the snapshot. Returns null if the server cannot reuse a scan. The user needs the right to
  // read `range`.
  static Result<std::unique_ptr<ServerSnapshot>> Take(Remote& server,
                                                      const service::KeyRange& range);
  ~ServerSnapshot() override;
  ServerSnapshot(const ServerSnapshot&) = delete;
  ServerSnapshot& operator=(const ServerSnapshot&) = delete;

  // Chooses the database of the next scan.
  void Select(int database) { database_ = std::to_string(database); }

  // REQUIRES: the request is BEACH.OPEN.
  Answer Call(const Client::Words& words) override;
  std::vector<Answer> Pipeline(std::span<const Client::Words> requests) override;

 private:
  ServerSnapshot(Remote& server, std::string scan) : server_(server), scan_(std::move(scan)) {}

  Remote& server_;
  const std::string scan_;
  std::string database_ = "0";
};

Result<std::unique_ptr<ServerSnapshot>> ServerSnapshot::Take(Remote& server,
                                                             const service::KeyRange& range) {
  const Client::Words open = {"BEACH.OPEN", range.from, range.to};
  ASSIGN_OR_RETURN(const Answer opened, server.Ask(open));
  std::unique_ptr<ServerSnapshot> snapshot(
      new ServerSnapshot(server, std::to_string(opened.integer.value_or(0))));
  const Status reused = snapshot->Call(open).status;
  if (reused.ok()) return snapshot;
  if (!reused.error().message().ends_with("syntax error")) return reused.error();
  return std::unique_ptr<ServerSnapshot>();
}

ServerSnapshot::~ServerSnapshot() {
  // The result is ignored. If the connection fails, the server closes the scan anyway.
  const Client::Words close = {"BEACH.CLOSE", scan_};
  server_.Pipeline({&close, 1});
}

// The request is sent only once, because a new connection does not have the scan.
Answer ServerSnapshot::Call(const Client::Words& words) {
  Client::Words open = words;
  open.insert(open.begin() + 3, {"REUSE", scan_});
  if (database_ == "0") return std::move(server_.Pipeline({&open, 1}).front());
  const Client::Words requests[] = {{"SELECT", database_}, open, {"SELECT", "0"}};
  std::vector<Answer> answers = server_.Pipeline(requests);
  for (Answer& answer : answers) {
    if (!answer.status.ok()) return std::move(answer);
  }
  return std::move(answers[1]);
}

std::vector<Answer> ServerSnapshot::Pipeline(std::span<const Client::Words> requests) {
  // A RemoteScan sends each of the two requests that could close the scan by itself.
  Client::Words first = requests.front();
  if (first[0] == "BEACH.CLOSE") return std::vector<Answer>(1);
  if (first[0] != "BEACH.NEXT") return server_.Pipeline(requests);
  first.resize(3);
  first.emplace_back("KEEP");
  return server_.Pipeline({&first, 1});
}

// ---- records -----------------------------------------------------------------------------------

// Writes the records of `beach export` in any format but RDB, and asks for the user's consent
// before it drops anything that the format cannot hold.
//
// This class is not thread-safe. The arguments of the constructor must outlive it.
class RecordExporter {
 public:
  RecordExporter(ExportFormat format, const DatabaseId& database, ExportOutput& out,
                 Progress& progress, Consent& consent);

  Status Begin();
  // Writes the remaining records of `it` together with `jobs`, and puts `prefix` before each key.
  Status AddAll(Records& it, rdb_keys::OpenJobs& jobs, std::string_view prefix);
  // Works like AddAll for a range of the database that `connection` has selected.
  Status AddScanned(rdb_keys::ScanConnection& connection, const ClientScanOptions& range,
                    std::string_view prefix);
  // Writes a record from which a load creates an index or a library. `name` is for messages.
  Status AddDefinition(std::string_view name, std::string_view key, std::string_view value);
  Status Finish();

  std::uint64_t records() const { return records_; }

 private:
  bool is_table() const { return format_ == ExportFormat::kTsv || format_ == ExportFormat::kCsv; }
  const char* table_name() const { return format_ == ExportFormat::kTsv ? "TSV" : "CSV"; }
  // Writes nothing if the collection has expired before its first chunk.
  Status AddCollection(std::string_view prefix, std::string_view name,
                       const types::Contents& contents);
  Status AddString(std::string_view key, const Records& at);
  Status AddRow(std::string_view key, const Records& at);

  const ExportFormat format_;
  ExportOutput& out_;
  Progress& progress_;
  Consent& consent_;
  ExportWriter stream_;
  std::uint64_t records_ = 0;
  bool drops_ttls_ = false;
};

RecordExporter::RecordExporter(ExportFormat format, const DatabaseId& database, ExportOutput& out,
                               Progress& progress, Consent& consent)
    : format_(format),
      out_(out),
      progress_(progress),
      consent_(consent),
      stream_(database, [&out](std::string_view bytes) { return out.Write(bytes); }) {}

Status RecordExporter::Begin() {
  return format_ == ExportFormat::kCsv ? out_.Write(std::string(kCsvHeader) + "\n") : OkStatus();
}

Status RecordExporter::AddAll(Records& it, rdb_keys::OpenJobs& jobs, std::string_view prefix) {
  const rdb_keys::OpenJobs::QueueWriter add_queue = [&](std::string_view name,
                                                        const types::Contents& queue) {
    return AddCollection(prefix, name, queue);
  };
  std::string prefixed;
  for (; it.Valid() && !out_.closed(); it.Next()) {
    ASSIGN_OR_RETURN(const bool is_added, jobs.WriteUpTo(it.source(), it.record(), add_queue));
    if (is_added) continue;
    if (it.is_collection()) {
      const Result<types::Contents> contents = types::ContentsOf(it.source(), it.record());
      if (!contents.ok()) return AboutCollection(it.key(), contents.error());
      RETURN_IF_ERROR(AddCollection(prefix, it.key(), *contents));
      continue;
    }
    const std::string_view key =
        prefix.empty() ? it.key() : std::string_view(prefixed.assign(prefix).append(it.key()));
    RETURN_IF_ERROR(is_table() ? AddRow(key, it) : AddString(key, it));
    constexpr std::uint64_t kOften = 256;
    if (++records_ % kOften == 0) progress_.Show(records_, 0, 0);
  }
  RETURN_IF_ERROR(it.status());
  return out_.closed() ? OkStatus() : jobs.WriteRest(add_queue);
}

Status RecordExporter::AddScanned(rdb_keys::ScanConnection& connection,
                                  const ClientScanOptions& range, std::string_view prefix) {
  auto scan =
      std::make_unique<rdb_keys::RemoteScan>(connection, range, rdb_keys::RemoteScan::Jobs::kList);
  rdb_keys::OpenJobs& jobs = scan->jobs();
  Records it(std::move(scan));
  return AddAll(it, jobs, prefix);
}

Status RecordExporter::AddCollection(std::string_view prefix, std::string_view name,
                                     const types::Contents& contents) {
  if (is_table()) {
    const Error refusal = FormatHoldsOnlyStrings(table_name(), name, contents.type);
    return Error(refusal.code(), refusal.message() + " or batches");
  }
  const std::string key = std::string(prefix).append(name);
  bool has_begun = false;
  const Status written = types::WriteChunks(contents, [&](const types::Chunk& chunk) -> Status {
    has_begun = true;
    if (format_ == ExportFormat::kBatches) {
      return stream_.PutChunk(key.empty() ? kStoredEmptyKey : key, chunk.Encode(),
                              contents.expires_at_ms);
    }
    ASSIGN_OR_RETURN(const std::string line, ToChunkLine(key, chunk, contents.expires_at_ms));
    return out_.Write(line + "\n");
  });
  if (written.ok()) progress_.Show(++records_, 0, 0);
  if (written.ok() || (written.error().code() == Code::kConflict && !has_begun)) return OkStatus();
  return AboutCollection(key, written.error());
}

Status RecordExporter::AddString(std::string_view key, const Records& at) {
  std::uint64_t ms = MillisecondEnd(at.expires_at_ms());
  if (format_ == ExportFormat::kBatches)
    return stream_.Put(key.empty() ? kStoredEmptyKey : key, at.value(), at.expires_at(), ms);
  // With both fields, a load need not doubt the unit of a very distant time.
  if (LooksFinerThanSeconds(at.expires_at()) && at.expires_at_ms() != UINT64_MAX)
    ms = at.expires_at_ms();
  return out_.Write(ToJsonLine(key, at.value(), at.expires_at(), ms) + "\n");
}

Status RecordExporter::AddRow(std::string_view key, const Records& at) {
  if (key.empty() && at.value().empty()) {
    return Error(Code::kInvalidArgument,
                 "the empty key has an empty value, which TSV and CSV cannot tell from a blank "
                 "row: use --format jsonl or batches");
  }
  if (at.expires_at() != 0 && !std::exchange(drops_ttls_, true)) {
    RETURN_IF_ERROR(consent_.Ask(
        fmt::format("{} cannot store TTLs, so keys such as '{}' would never expire after a load",
                    table_name(), EscapeBytes(key)),
        "use --format jsonl or batches"));
  }
  if (format_ == ExportFormat::kCsv) {
    if (service::IsClientKey(key) && service::DatabaseOf(key) != 0) {
      return Error(Code::kInvalidArgument,
                   fmt::format("database {} has keys, but CSV holds only one database: use "
                               "--format jsonl or batches, or --connect with --select",
                               service::DatabaseOf(key)));
    }
    ASSIGN_OR_RETURN(const std::string line, ToCsvLine(key, at.value()));
    return out_.Write(line + "\n");
  }
  const std::string line = ToTsvLine(key, at.value());
  if (records_ == 0) {
    RETURN_IF_ERROR(out_.Write(NeedsTsvHeader(line) ? std::string(kTsvHeader) + "\n"
                                                    : std::string(ByteOrderMarkFor(line))));
  }
  return out_.Write(line + "\n");
}

Status RecordExporter::AddDefinition(std::string_view name, std::string_view key,
                                     std::string_view value) {
  if (is_table()) {
    return consent_.Ask(fmt::format("{} is not exported as {}", name, table_name()),
                        "use --format jsonl, batches or rdb");
  }
  ++records_;
  return format_ == ExportFormat::kBatches ? stream_.Put(key, value, 0, 0)
                                           : out_.Write(ToJsonLine(key, value, 0, 0) + "\n");
}

Status RecordExporter::Finish() {
  return format_ == ExportFormat::kBatches ? stream_.Finish() : OkStatus();
}

// ---- the command -------------------------------------------------------------------------------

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
  return exporter.AddScanned(*connection, options, prefix);
}

// Returns the databases after 0 that an export must read. These include the ones without keys,
// which may have had some at a snapshot, or may have open receipts.
Result<std::vector<int>> OtherDatabases(Remote& server) {
  std::vector<int> databases;
  const Client::Words requests[] = {{"SELECT", "1"}, {"SELECT", "0"}};
  const std::vector<Answer> answers = server.Pipeline(requests);
  if (const Status& selected = answers[0].status; !selected.ok()) {
    // With redis-cluster-mode, the server has only database 0.
    if (selected.error().code() == Code::kInvalidArgument &&
        selected.error().message().find("NOPERM") == std::string::npos)
      return databases;
    return selected.error().WithContext(
        "cannot list the databases (--select N exports only one): ");
  }
  RETURN_IF_ERROR(answers[1].status);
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
  ASSIGN_OR_RETURN(std::vector<int> databases, OtherDatabases(*common.remote));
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
  } else if (common.remote != nullptr) {
    RETURN_IF_ERROR(
        exporter.AddScanned(*common.remote, {options.lower, options.upper, options.prefix}, ""));
  } else {
    // The scripts and functions sort after all keys, but they belong to no range of keys.
    Records it = db.Walk(options, ScanOrder::kForward,
                         is_whole || is_reserved ? ServerRecords::kScripts : ServerRecords::kNone);
    ASSIGN_OR_RETURN(rdb_keys::OpenJobs all_jobs, rdb_keys::OpenJobs::Of(it.source()));
    rdb_keys::OpenJobs jobs = all_jobs.Take(RangeOfExport(options));
    RETURN_IF_ERROR(exporter.AddAll(it, jobs, ""));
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
  ASSIGN_OR_RETURN(const std::vector<int> others,
                   is_sharded ? OtherDatabases(*common.remote) : std::vector<int>());
  ExportOutput out(console);
  RETURN_IF_ERROR(out.OpenTemporary(arguments.file));
  RdbExportChecks checks(arguments.product, consent);
  const auto write = [&]() -> Result<std::uint64_t> {
    Progress progress(console, "exporting", "records");
    const auto sink = [&out](std::string_view bytes) {
      return out.closed() ? Error(Code::kIoError, "the pipe is closed") : out.Write(bytes);
    };
    ASSIGN_OR_RETURN(const std::uint64_t keys,
                     is_sharded ? ExportShardsAsRdb(common, others, checks, sink, progress)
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
