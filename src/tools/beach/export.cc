#include <vector>

#include <fmt/format.h>

#include "base/json_object.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "io/file_system.h"
#include "stream/export_stream.h"
#include "text/csv_text.h"
#include "text/numbers.h"
#include "text/record_text.h"
#include "tools/beach/collection_text.h"
#include "tools/beach/database.h"
#include "tools/beach/export_output.h"
#include "tools/beach/export_rdb.h"
#include "tools/beach/indexes.h"
#include "tools/cli/progress.h"
#include "tools/import/chunk_json.h"
#include "tools/import/load_input.h"
#include "tools/import/text_input.h"
#include "types/receipt.h"
#include "types/snapshot_records.h"
#include "types/transfer/chunk.h"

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

struct Exported {
  std::uint64_t records = 0;
  std::uint64_t ends_lost = 0;  // number of records whose TTL was dropped by the export format
};

// Writes the current record, which is a collection. Returns false if it has expired before any of
// it was written.
Result<bool> WriteCollection(const Records& at, ExportFormat format, ExportWriter& stream,
                             ExportOutput& out) {
  ASSIGN_OR_RETURN(const types::Collection collection, at.OpenCollection());
  if (format == ExportFormat::kTsv || format == ExportFormat::kCsv) {
    const Error refusal =
        FormatHoldsOnlyStrings(format == ExportFormat::kTsv ? "TSV" : "CSV", collection);
    return Error(refusal.code(), refusal.message() + " or batches");
  }
  bool has_begun = false;
  const Status written = types::WriteChunks(collection, [&](const types::Chunk& chunk) -> Status {
    has_begun = true;
    if (format == ExportFormat::kBatches) {
      return stream.PutChunk(at.key().empty() ? kStoredEmptyKey : at.key(), chunk.Encode(),
                             at.expires_at_ms());
    }
    ASSIGN_OR_RETURN(const std::string line, ToChunkLine(at.key(), chunk, at.expires_at_ms()));
    return out.Write(line + "\n");
  });
  if (written.ok()) return true;
  if (written.error().code() == Code::kConflict && !has_begun) return false;
  return AboutCollection(at.key(), written.error());
}

// Writes all records of the iterator in the given format, and returns their counts. The indexes
// come last, so that a load builds each in one backfill.
Result<Exported> WriteRecords(Records& it, const IndexDefinitions& indexes, ExportFormat format,
                              const DatabaseId& database, ExportOutput& out, Progress& progress) {
  ExportWriter stream(database, [&](std::string_view bytes) { return out.Write(bytes); });
  Exported exported;
  if (format == ExportFormat::kCsv) RETURN_IF_ERROR(out.Write(std::string(kCsvHeader) + "\n"));
  for (; it.Valid() && !out.closed(); it.Next()) {
    if (it.is_collection()) {
      ASSIGN_OR_RETURN(const bool written, WriteCollection(it, format, stream, out));
      if (written) progress.Show(++exported.records, 0, 0);
      continue;
    }
    const bool is_table = format == ExportFormat::kTsv || format == ExportFormat::kCsv;
    if (is_table && it.key().empty() && it.value().empty()) {
      return Error(Code::kInvalidArgument,
                   "the empty key has an empty value, which TSV and CSV cannot tell from a blank "
                   "row: use --format jsonl or batches");
    }
    switch (format) {
      case ExportFormat::kTsv: {
        const std::string line = ToTsvLine(it.key(), it.value());
        if (exported.records == 0) {
          // If the first record looks like a TSV header line, write a real header above it.
          // Otherwise `beach load` would mistake the record for the header and skip it.
          RETURN_IF_ERROR(
              out.Write(TsvHeaderColumns(line) ? "Key\tValue\n" : ByteOrderMarkFor(line)));
        }
        RETURN_IF_ERROR(out.Write(line + "\n"));
        if (it.expires_at() != 0) ++exported.ends_lost;
        break;
      }
      case ExportFormat::kCsv: {
        ASSIGN_OR_RETURN(const std::string line, ToCsvLine(it.key(), it.value()));
        RETURN_IF_ERROR(out.Write(line + "\n"));
        if (it.expires_at() != 0) ++exported.ends_lost;
        break;
      }
      case ExportFormat::kJsonl:
        RETURN_IF_ERROR(out.Write(
            ToJsonLine(it.key(), it.value(), it.expires_at(), MillisecondEnd(it.expires_at_ms())) +
            "\n"));
        break;
      case ExportFormat::kBatches:
      case ExportFormat::kRdb:  // ExportAllDatabases writes this format.
        RETURN_IF_ERROR(stream.Put(it.key().empty() ? kStoredEmptyKey : it.key(), it.value(),
                                   it.expires_at(), MillisecondEnd(it.expires_at_ms())));
        break;
    }
    constexpr std::uint64_t kOften = 256;
    if (++exported.records % kOften == 0) progress.Show(exported.records, 0, 0);
  }
  RETURN_IF_ERROR(it.status());
  for (const IndexDefinition& index : indexes) {
    const std::string key = index.RecordKey(), value = index.Encode();
    RETURN_IF_ERROR(format == ExportFormat::kBatches
                        ? stream.Put(key, value, 0, 0)
                        : out.Write(ToJsonLine(key, value, 0, 0) + "\n"));
    ++exported.records;
  }
  if (format == ExportFormat::kBatches) RETURN_IF_ERROR(stream.Finish());
  return exported;
}

// Prints a note that lists the server's other logical databases that hold keys. An export covers
// only one database, so the user might otherwise miss them.
Status NoteOtherDatabases(const Common& common) {
  constexpr int kServerDatabases = 16;
  const std::string own = std::to_string(common.client.database);
  std::vector<int> others;
  for (int database = 0; database < kServerDatabases; ++database) {
    if (database == common.client.database) continue;
    const std::string number = std::to_string(database);
    const Client::Words requests[] = {{"SELECT", number}, {"DBSIZE"}, {"SELECT", own}};
    const std::vector<Answer> answers = common.remote->client().Pipeline(requests);
    if (answers[0].status.ok()) RETURN_IF_ERROR(answers[2].status);
    if (!answers[0].status.ok() || !answers[1].status.ok()) {
      Say("beach", fmt::format("note: only database {} was exported, and the server did not say "
                               "whether others hold keys; --select N exports another",
                               own));
      return OkStatus();
    }
    if (answers[1].integer.value_or(0) > 0) others.push_back(database);
  }
  if (others.empty()) return OkStatus();
  Say("beach", fmt::format("note: only database {} was exported; export each other database that "
                           "holds keys with --select: {}",
                           own, fmt::join(others, ", ")));
  return OkStatus();
}

// Prints a note if the server has stored scripts, which a client cannot read.
Status NoteScripts(const Common& common, std::string_view remedy) {
  const Answer stored = common.remote->client().Call({"BEACH.STORED", "SCRIPTS"});
  // A server that does not know the command has no scripts.
  if (!stored.status.ok() && stored.status.error().code() != Code::kInvalidArgument)
    return stored.status;
  if (stored.integer == 1) {
    Say("beach", fmt::format("note: the server's stored scripts were not exported; {}", remedy));
  }
  return OkStatus();
}

Result<std::uint64_t> CountOpenReceipts(const Common& common, DatabaseUse& db) {
  if (common.remote != nullptr) return rdb_keys::CountRemoteReceipts(*common.remote);
  types::SnapshotRecords records(db.local());
  return types::CountReceipts(records);
}

// An export omits receipts, because it would otherwise double every running job. A failed count
// does not stop it, so that it can still rescue the readable keys of a damaged database.
void NoteReceipts(const Common& common, DatabaseUse& db) {
  const Result<std::uint64_t> count = CountOpenReceipts(common, db);
  if (!count.ok()) {
    Say("beach", "note: the open receipts, whose jobs are not exported, cannot be counted: " +
                     count.error().message());
  } else if (*count > 0) {
    Say("beach", fmt::format("note: the jobs of {} are not exported; stop the workers and wait "
                             "until BEACH.RECEIPTS LIST is empty, or use a backup",
                             Counted(*count, "open receipt")));
  }
}

Result<IndexDefinitions> IndexesOfSource(const Common& common, DatabaseUse& db) {
  if (common.remote == nullptr) {
    types::SnapshotRecords records(db.local());
    return rdb_keys::ReadIndexDefinitions(records);
  }
  // The keys of the selected database are exported without its number, and so are its indexes.
  const auto call = [&](const Client::Words& words) { return common.remote->Call(words); };
  ASSIGN_OR_RETURN(auto indexes, rdb_keys::AskForIndexDefinitions(call, 0));
  return std::move(indexes).value_or(IndexDefinitions());
}

// Returns the indexes that the export can hold, and warns of all others. As with the receipts, a
// failure does not stop the export of the keys.
IndexDefinitions IndexesToExport(const Common& common, const ExportArguments& arguments,
                                 DatabaseUse& db) {
  Result<IndexDefinitions> indexes = IndexesOfSource(common, db);
  if (!indexes.ok()) {
    Say("beach", "warning: no search indexes are exported, because they cannot be listed: " +
                     indexes.error().message());
    return {};
  }
  const bool is_table =
      arguments.format == ExportFormat::kTsv || arguments.format == ExportFormat::kCsv;
  if (!is_table && (arguments.from + arguments.to + arguments.prefix).empty())
    return *std::move(indexes);
  for (const IndexDefinition& index : *indexes) {
    Say("beach", fmt::format("warning: the index '{}' is not exported; only an export of all keys "
                             "with --format jsonl, batches or rdb holds indexes",
                             EscapeBytes(index.name)));
  }
  return {};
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

Outcome ExportAllDatabases(const Common& common, const ExportArguments& arguments,
                           Console& console) {
  if (common.client.database != 0 || !(arguments.from + arguments.to + arguments.prefix).empty()) {
    return Error(Code::kInvalidArgument,
                 "an RDB file holds all keys of all databases: remove --select, --from, --to and "
                 "--prefix");
  }
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const bool is_sharded, NoteShardedSource(common));
  ExportOutput out(console);
  RETURN_IF_ERROR(out.OpenTemporary(arguments.file));
  NoteReceipts(common, db);
  const auto write = [&]() -> Result<std::uint64_t> {
    Progress progress(console, "exporting", "records");
    const auto sink = [&out](std::string_view bytes) {
      return out.closed() ? Error(Code::kIoError, "the pipe is closed") : out.Write(bytes);
    };
    ASSIGN_OR_RETURN(const std::uint64_t keys,
                     is_sharded ? ExportShardsAsRdb(common, arguments.product, sink, progress)
                                : ExportRdb(common, db, arguments.product, sink, progress));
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
  if (is_rdb) return ExportAllDatabases(common, arguments, console);
  ASSIGN_OR_RETURN(const std::string from, ArgumentBytes(common, arguments.from));
  ASSIGN_OR_RETURN(const std::string to, ArgumentBytes(common, arguments.to));
  ASSIGN_OR_RETURN(const std::string prefix, ArgumentBytes(common, arguments.prefix));
  ASSIGN_OR_RETURN(DatabaseUse db, OpenToRead(common));
  ASSIGN_OR_RETURN(const bool is_sharded, NoteShardedSource(common));
  if (is_sharded) RETURN_IF_ERROR(common.remote->ChooseShard(cluster::kRootShard));
  ASSIGN_OR_RETURN(const DatabaseId database,
                   arguments.format == ExportFormat::kBatches ? IdentityOf(common) : DatabaseId());
  ExportOutput out(console);
  RETURN_IF_ERROR(out.Open(arguments.file));
  NoteReceipts(common, db);
  IteratorOptions options;
  options.fill_cache = false;
  options.lower = from;
  options.upper = to;
  options.prefix = prefix;
  // The scripts and functions sort after all keys, but they belong to no range of keys.
  const ServerRecords included = (from + to + prefix).empty() || from.starts_with(kServerPrefix) ||
                                         prefix.starts_with(kServerPrefix)
                                     ? ServerRecords::kScripts
                                     : ServerRecords::kNone;
  const IndexDefinitions indexes = IndexesToExport(common, arguments, db);
  Exported exported;
  {
    Progress progress(console, "exporting", "records");
    Records it = db.Walk(options, ScanOrder::kForward, included);
    const auto written = WriteRecords(it, indexes, arguments.format, database, out, progress);
    if (!written.ok()) {
      const Code code = written.error().code();
      if (code == Code::kInvalidArgument || code == Code::kConflict) RETURN_IF_ERROR(out.Discard());
      return written.error();
    }
    exported = *written;
  }
  RETURN_IF_ERROR(out.Finish());
  RETURN_IF_ERROR(db.Close());
  if (common.remote != nullptr) {
    RETURN_IF_ERROR(NoteOtherDatabases(common));
    RETURN_IF_ERROR(NoteScripts(
        common, is_sharded ? "a backup includes them"
                           : "an export of its directory or of a checkpoint includes them"));
  }
  if (exported.ends_lost > 0) {
    Say("beach", fmt::format("note: the TTL of {} was not exported, because {} cannot store it; "
                             "--format jsonl and batches keep TTLs",
                             Counted(exported.ends_lost, "record"),
                             arguments.format == ExportFormat::kTsv ? "TSV" : "CSV"));
  }
  PrintExported(common, arguments.file, exported.records, out, console);
  return kExitDone;
}

}  // namespace beachdb::tools
