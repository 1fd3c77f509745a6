#include "recovery/recovery.h"

#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/failpoint.h"
#include "base/strings.h"
#include "base/try.h"
#include "format/file_names.h"
#include "format/identity.h"
#include "format/text_line.h"
#include "io/labelled_file.h"
#include "manifest/manifest_snapshot.h"
#include "manifest/manifest_state.h"
#include "manifest/newer_manifest.h"
#include "record/record_format.h"
#include "recovery/checked_logs.h"
#include "recovery/file_owner.h"
#include "recovery/remedies.h"
#include "recovery/replay.h"
#include "sstable/table.h"
#include "tree/event_label.h"
#include "wal/log_reader.h"
#include "wal/log_recovery.h"

namespace beachdb {
namespace {

constexpr std::uint64_t kIdentitySizeMax = 1024;  // bytes
constexpr std::string_view kSetAsideSuffix = ".set-aside";
// At most this many IDENTITY files are set aside, so that repeated crashes do not pile them up.
constexpr int kSetAsideIdentitiesMax = 4;

// ---- WAL files that return ---------------------------------------------------------------------

// These functions recognise WAL files whose writes the database lacks. Such a file was missing
// during a recovery, and has returned since. "A WAL file that returns" in
// docs/internals/formats/wal.md has the rules.
// The functions change no file.

Result<std::unique_ptr<LogReader>> OpenLog(const EngineContext& context, std::uint64_t number) {
  return LogReader::Open(context.fs, JoinPath(context.directory, LogName(number)),
                         {context.database, number});
}

// Returns the ID of the WAL file `number`, or nullopt if it has no valid header with that number.
Result<std::optional<LogId>> ReadLogId(const EngineContext& context, std::uint64_t number) {
  const std::string path = JoinPath(context.directory, LogName(number));
  ASSIGN_OR_RETURN(const auto file, context.fs.Open(path, OpenMode::kRead));
  std::string front(kFileHeaderSize, '\0');
  RETURN_IF_ERROR(file->ReadAt(0, front));
  const auto header = DecodeFileHeader(front, kWalMagic);
  if (!header.ok() || header->identity.number != number) return std::optional<LogId>();
  return std::optional(LogId{number, header->created_micros});
}

// Returns kCorruption if the first write in the WAL file `number` has a seqno of at most `last`.
Status RefuseReusedSeqnos(const EngineContext& context, std::uint64_t number, Seqno last) {
  ASSIGN_OR_RETURN(const auto log, OpenLog(context, number));
  LogRecord record;
  while (record.count == 0) {
    ASSIGN_OR_RETURN(const bool found, log->Next(record));
    if (!found) return OkStatus();
  }
  if (record.first_seqno > last) return OkStatus();
  return Error(Code::kCorruption,
               log->path() + " was missing when the database was opened earlier, and its seqno " +
                   std::to_string(record.first_seqno) +
                   " now belongs to another write: move the file away to open the database "
                   "without its writes");
}

// Returns the IDs of the WAL files `numbers`, which recovery is about to replay. Returns
// kCorruption if the database has assigned the seqnos of one of them to other writes.
Result<std::vector<LogId>> IdentifyLogsToReplay(const EngineContext& context,
                                                const ManifestState& state,
                                                const std::vector<std::uint64_t>& numbers) {
  std::vector<LogId> ids;
  for (const std::uint64_t number : numbers) {
    ASSIGN_OR_RETURN(const std::optional<LogId> id, ReadLogId(context, number));
    if (!id.has_value()) continue;  // The replay decides whether the file is unused or corrupt.
    ids.push_back(*id);
    // After a recovery on a full disk, a listed file may be only partly flushed.
    const FlushedLogs* flushed = state.flushed_logs.get();
    if (flushed == nullptr || std::ranges::binary_search(flushed->logs, *id)) continue;
    RETURN_IF_ERROR(RefuseReusedSeqnos(context, number, state.last_seqno));
  }
  return ids;
}

// Returns whether the obsolete WAL file `number` has records, although `state` shows that no flush
// or recovery has read it.
Result<bool> IsUnreplayed(const EngineContext& context, const ManifestState& state,
                          std::uint64_t number) {
  const FlushedLogs* flushed = state.flushed_logs.get();
  if (flushed == nullptr || number < flushed->from) return false;
  ASSIGN_OR_RETURN(const std::optional<LogId> id, ReadLogId(context, number));
  // A crash during recycling can leave the old name and records with a new or torn header.
  const bool is_listed =
      id.has_value() ? std::ranges::binary_search(flushed->logs, *id)
                     : std::ranges::binary_search(flushed->logs, number, {}, &LogId::number);
  if (is_listed) return false;
  ASSIGN_OR_RETURN(const auto log, OpenLog(context, number));
  return log->SeekValid(kLogDataStart);
}

// ---- the steps of a recovery -------------------------------------------------------------------

std::string PathOf(const EngineContext& context, std::string_view name) {
  return JoinPath(context.directory, name);
}

Result<std::vector<ParsedName>> ListOurs(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  std::vector<ParsedName> ours;
  for (const std::string& name : names) {
    if (const auto parsed = ParseFileName(name)) ours.push_back(*parsed);
  }
  return ours;
}

// Removes a file, or renames it if `new_name` is not empty.
Status DisposeOf(const EngineContext& context, const std::string& name,
                 const std::string& new_name) {
  const std::string path = PathOf(context, name);
  // FAILPOINT: recovery_remove_orphan
  return Step("recovery_remove_orphan", [&] {
    return new_name.empty() ? context.fs.RemoveFile(path)
                            : context.fs.Rename(path, PathOf(context, new_name));
  });
}

void RemoveOrphan(const EngineContext& context, const std::string& name) {
  const Status removed = DisposeOf(context, name, "");
  context.logger.Info("removed orphan " + name + (removed.ok() ? "" : ": " + removed.ToString()));
}

// Returns the size, in bytes, of the MANIFEST `number` if the creation of a database has written
// it.
std::uint64_t SizeOfNewManifest(std::uint64_t number) {
  ManifestState state;
  state.edit_count = 1;
  return kFileHeaderSize + RecordSize(EncodeSnapshot(state, number + 1).front().size());
}

// Returns whether the file `name` cannot be the leftover of an interrupted creation.
Result<bool> ShowsUsedDatabase(FileSystem& fs, const std::string& directory,
                               const std::string& name) {
  const std::optional<ParsedName> file = ParseFileName(name);
  if (!file) return false;
  const std::string path = JoinPath(directory, name);
  if (file->type == FileType::kTable || file->type == FileType::kLog) {
    return IsOfSomeDatabase(fs, directory, name, *file);
  }
  if (file->type == FileType::kManifest) {
    ASSIGN_OR_RETURN(const bool is_manifest, IsOfSomeDatabase(fs, directory, name, *file));
    if (!is_manifest) return false;
    ASSIGN_OR_RETURN(const std::uint64_t size, fs.FileSize(path));
    return size > SizeOfNewManifest(file->number);
  }
  if (file->type != FileType::kEvents) return false;
  // Without IDENTITY, the database has been removed, and only its event log was kept.
  ASSIGN_OR_RETURN(const bool has_identity, fs.Exists(JoinPath(directory, kIdentityName)));
  if (!has_identity) return false;
  ASSIGN_OR_RETURN(const auto events, ReadLabelledFile(fs, path, kEventLabel));
  return events.has_value();
}

Status WriteIdentity(const EngineContext& context, std::string_view name, std::string_view line) {
  // FAILPOINT: identity_sync
  return context.fs.WriteFileSynced(PathOf(context, name), line, "identity_sync");
}

// Returns whether the creation of the earlier database may have finished. That requires RESERVE,
// which is created after CURRENT, or one of `manifests` with at least the size of an empty
// snapshot.
Result<bool> MayHaveBeenUsed(const EngineContext& context,
                             const std::vector<std::string>& manifests) {
  for (const std::string& name : manifests) {
    const std::uint64_t number = ParseFileName(name).value_or(ParsedName{}).number;
    const std::string empty =
        Manifest::Encode(context.clock, {context.database, number}, {}, number + 1);
    ASSIGN_OR_RETURN(const std::uint64_t size, context.fs.FileSize(PathOf(context, name)));
    if (size >= empty.size()) return true;
  }
  return context.fs.Exists(PathOf(context, kReserveName));
}

// Keeps the IDENTITY and the manifests of an earlier database under other names, because its WAL
// files need them if they return. IDENTITY is copied, because the engine has locked that file.
Status SetAsideEarlierDatabase(const EngineContext& context, const std::string& identity,
                               const std::vector<std::string>& manifests) {
  const std::string name(kIdentityName);
  std::string suffix(kSetAsideSuffix);
  for (int next = 2; next <= kSetAsideIdentitiesMax; ++next) {
    const std::string path = PathOf(context, name + suffix);
    ASSIGN_OR_RETURN(const bool is_taken, context.fs.Exists(path));
    if (!is_taken) break;
    // An earlier call may have crashed after it had made the copy.
    ASSIGN_OR_RETURN(const std::string copy, context.fs.ReadFile(path, kIdentitySizeMax));
    if (copy == identity) break;
    suffix = std::string(kSetAsideSuffix) + "-" + std::to_string(next);
  }
  RETURN_IF_ERROR(WriteIdentity(context, name + suffix, identity));
  for (const std::string& manifest : manifests) {
    RETURN_IF_ERROR(DisposeOf(context, manifest, manifest + suffix));
  }
  context.logger.Warning(context.directory + " held a database whose CURRENT is missing: a new " +
                         "one is created, and the earlier IDENTITY and MANIFEST now end in " +
                         suffix);
  return OkStatus();
}

// Cleans up after an earlier attempt to create the database crashed before writing CURRENT, by
// removing the manifests of that attempt. If the earlier database may have been used, its files are
// set aside instead. Returns an error if an unrelated file is named IDENTITY, so that the file is
// not overwritten.
Status ClearEarlierTry(EngineContext& context) {
  const std::string path = PathOf(context, kIdentityName);
  ASSIGN_OR_RETURN(const NameKind kind, context.fs.KindOf(path));
  if (kind == NameKind::kNothing) return OkStatus();
  const auto contents = context.fs.ReadFile(path, kIdentitySizeMax);
  // Assume that the database wrote this file if it starts with the text that begins every IDENTITY
  // file. Also accept any file that has exactly the size of an IDENTITY file, because a power
  // failure may have garbled the contents.
  const bool ours =
      kind == NameKind::kFile && contents.ok() &&
      (MayBeginWith(*contents, kIdentityLabel) || contents->size() == EncodeIdentity({}).size());
  if (!ours) {
    return Error(Code::kInvalidArgument, path +
                                             " is not a database file, but the database needs that "
                                             "name: move it away, or name another directory");
  }
  const auto earlier = DecodeIdentity(*contents);
  if (earlier.ok()) context.database = *earlier;
  const FileOwner owner(context);
  ASSIGN_OR_RETURN(const std::vector<std::string> names, context.fs.List(context.directory));
  std::vector<std::string> leftovers;
  for (const std::string& name : names) {
    const auto file = ParseFileName(name);
    if (!earlier.ok() || !file || file->type != FileType::kManifest) continue;
    ASSIGN_OR_RETURN(const bool left, owner.IsOurs(name, *file));
    if (left) leftovers.push_back(name);
  }
  ASSIGN_OR_RETURN(const bool was_used, MayHaveBeenUsed(context, leftovers));
  // A valid IDENTITY without any MANIFEST may belong to a database whose other files will return.
  if (was_used || (earlier.ok() && leftovers.empty()))
    return SetAsideEarlierDatabase(context, *contents, leftovers);
  for (const std::string& name : leftovers) RemoveOrphan(context, name);
  return OkStatus();
}

// Returns an error if LevelDB or RocksDB has written the directory. Their CURRENT holds the name of
// a manifest without a checksum, and that manifest lacks BeachDB's header. This check only explains
// why IDENTITY is unusable, so if it cannot read a file, the caller reports its own error.
Status RefuseLevelDb(const EngineContext& context) {
  const auto current = context.fs.ReadFile(PathOf(context, kCurrentName), kTextLineSizeMax);
  if (!current.ok() || !current->ends_with('\n')) return OkStatus();
  const std::string name = current->substr(0, current->size() - 1);
  const auto file = ParseFileName(name);
  if (!file || file->type != FileType::kManifest) return OkStatus();
  const Result<bool> ours = IsOfSomeDatabase(context.fs, context.directory, name, *file);
  if (!ours.ok() || *ours) return OkStatus();
  return Error(Code::kInvalidArgument,
               "the directory holds a LevelDB or RocksDB database, whose format BeachDB does not "
               "read: copy it into a new directory with beach_import (make import FROM=" +
                   context.directory + " TO=NEW), or name another directory");
}

Result<std::unique_ptr<Manifest>> CreateDatabase(EngineContext& context) {
  RETURN_IF_ERROR(CheckCurrentNotLost(context.fs, context.directory));
  RETURN_IF_ERROR(ClearEarlierTry(context));
  context.database = MakeDatabaseId(context.environment.Seed(), context.environment.Seed());
  RETURN_IF_ERROR(WriteIdentity(context, kIdentityName, EncodeIdentity(context.database)));
  // Manifest::Create writes and syncs the MANIFEST and then CURRENT. It then syncs the directory,
  // which makes the names of both files and of IDENTITY durable.
  ASSIGN_OR_RETURN(auto manifest, Manifest::Create(context.fs, context.clock, context.directory,
                                                   context.database));
  context.events.Note({.kind = EventKind::kCreate, .detail = FormatDatabaseId(context.database)});
  context.logger.Info("created " + context.directory + ", identity " +
                      FormatDatabaseId(context.database));
  return manifest;
}

}  // namespace

Status CheckCurrentNotLost(FileSystem& fs, const std::string& directory) {
  ASSIGN_OR_RETURN(const bool restoring, IsHalfMade(fs, directory, kRestoringName));
  if (restoring) {
    // The marker does not say which kind of restore has made it.
    return Error(Code::kCorruption,
                 fmt::format("{}: a restore of a backup was begun here ({}) and did not end, so "
                             "the database is incomplete: restore again. The restore of an archive "
                             "continues in this directory; for any other backup, empty it first",
                             directory, kRestoringName));
  }
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(directory));
  for (const std::string& name : names) {
    ASSIGN_OR_RETURN(const bool is_used, ShowsUsedDatabase(fs, directory, name));
    if (!is_used) continue;
    return Error(
        Code::kCorruption,
        fmt::format("{}: CURRENT is missing, but {} is here: restore CURRENT (it names the newest "
                    "MANIFEST) and any other "
                    "missing files, copy what can be read into a new database (beach salvage), or "
                    "move the files away to start an empty one",
                    directory, name));
  }
  return OkStatus();
}

Result<std::unique_ptr<Manifest>> OpenManifest(EngineContext& context) {
  ASSIGN_OR_RETURN(const bool exists, context.fs.Exists(PathOf(context, kCurrentName)));
  if (!exists) {
    ASSIGN_OR_RETURN(auto created, CreateDatabase(context));
    return created;
  }
  const std::string identity_path = PathOf(context, kIdentityName);
  ASSIGN_OR_RETURN(const bool identified, context.fs.Exists(identity_path));
  if (!identified) {
    RETURN_IF_ERROR(RefuseLevelDb(context));
    return Error(Code::kCorruption,
                 identity_path +
                     " is missing, so the files cannot be matched to a database: "
                     "restore it from a backup, or copy what can be read into "
                     "a new database (beach salvage)");
  }
  ASSIGN_OR_RETURN(const std::string identity,
                   context.fs.ReadFile(identity_path, kIdentitySizeMax));
  auto id = DecodeIdentity(identity);
  if (!id.ok()) {
    RETURN_IF_ERROR(RefuseLevelDb(context));  // RocksDB has a file named IDENTITY too.
    return id.error().WithContext(context.directory + "/");
  }
  context.database = *id;
  return Manifest::Recover(context.fs, context.clock, context.directory, context.database,
                           context.logger);
}

namespace {

// Checks table `number`, which the manifest does not list. Returns kCorruption if the table proves
// that the manifest has lost its last edit.
//
// If the manifest's last edit is corrupt, it looks like a torn write, and recovery silently ignores
// it. This check detects when the ignored edit belonged to a completed flush. A flushed table
// records which WAL files it was made from, and the flush removes those files only after its edit
// is durable. If the manifest still needs one of those files but the file is gone, a durable edit
// must have been lost.
Status CheckUnknownTable(EngineContext& context, const FileOwner& owner, const Manifest& manifest,
                         std::uint64_t number) {
  const std::string name = TableName(number);
  ASSIGN_OR_RETURN(const bool ours, owner.IsOurs(name, {FileType::kTable, number}));
  if (!ours) return OkStatus();
  const std::string path = PathOf(context, name);
  ASSIGN_OR_RETURN(auto file, context.fs.Open(path, OpenMode::kRead));
  const auto table =
      Table::Open(std::move(file), {context.database, number}, 0, context.blocks, nullptr);
  if (!table.ok()) {
    // If the table is too damaged to open, it was never completely written. No manifest edit can
    // have added such a table, so no edit has been lost.
    if (table.error().code() == Code::kCorruption) return OkStatus();
    return table.error();
  }
  const TableJob& job = (*table)->properties().job;
  if (job.origin != TableOrigin::kFlush) return OkStatus();
  // The newest of several WAL files may have been unused, with a name that was not yet durable. A
  // power cut during the recovery can then have removed it.
  std::span<const std::uint64_t> durable_logs = job.inputs;
  if (durable_logs.size() > 1) durable_logs = durable_logs.first(durable_logs.size() - 1);
  for (const std::uint64_t log : durable_logs) {
    if (log < manifest.state().log_number) continue;
    ASSIGN_OR_RETURN(const bool there, context.fs.Exists(PathOf(context, LogName(log))));
    if (there) continue;
    return Error(Code::kCorruption,
                 PathOf(context, ManifestName(manifest.file_number())) + ": the edit that added " +
                     TableName(number) + " is lost" +
                     (manifest.torn().empty() ? "" : " (" + manifest.torn() + ")") +
                     ": that table was made from " + LogName(log) +
                     ", which is gone although the manifest still needs it; the MANIFEST is "
                     "damaged, or " +
                     MixedStatesRemedy(context.directory));
  }
  return OkStatus();
}

Status CheckUnknownTables(EngineContext& context, const Manifest& manifest) {
  std::set<std::uint64_t> live;
  for (const FileRef& file : manifest.state().version->AllFiles()) live.insert(file->number);
  const FileOwner owner(context);
  ASSIGN_OR_RETURN(const std::vector<ParsedName> ours, ListOurs(context.fs, context.directory));
  for (const ParsedName& file : ours) {
    if (file.type != FileType::kTable || live.contains(file.number)) continue;
    RETURN_IF_ERROR(CheckUnknownTable(context, owner, manifest, file.number));
  }
  return OkStatus();
}

Status CheckNoNewerManifest(EngineContext& context, const Manifest& manifest) {
  ASSIGN_OR_RETURN(const std::optional<std::uint64_t> newer,
                   FindNewerManifest(context.fs, context.directory,
                                     {context.database, manifest.file_number()}, manifest.state()));
  if (!newer.has_value()) return OkStatus();
  return Error(Code::kCorruption, PathOf(context, kCurrentName) + " names " +
                                      ManifestName(manifest.file_number()) + ", but " +
                                      ManifestName(*newer) + " is newer, so " +
                                      MixedStatesRemedy(context.directory));
}

}  // namespace

Status CheckTables(EngineContext& context, const Manifest& manifest) {
  RETURN_IF_ERROR(CheckNoNewerManifest(context, manifest));
  for (const FileRef& file : manifest.state().version->AllFiles()) {
    const std::string path = PathOf(context, TableName(file->number));
    ASSIGN_OR_RETURN(const bool exists, context.fs.Exists(path));
    if (!exists) {
      return Error(Code::kCorruption, path + ": missing, but " +
                                          ManifestName(manifest.file_number()) +
                                          " names it: restore both from one backup");
    }
    ASSIGN_OR_RETURN(const std::uint64_t size, context.fs.FileSize(path));
    if (size != file->size) {
      return Error(Code::kCorruption, path + ": size is " + std::to_string(size) +
                                          ", the manifest says " + std::to_string(file->size) +
                                          ": restore the file from a backup");
    }
  }
  return CheckUnknownTables(context, manifest);
}

namespace {

Result<RecoveryReport> ReplayInto(EngineContext& context, const ManifestState& state,
                                  const std::vector<std::uint64_t>& logs, Replay& replay) {
  ASSIGN_OR_RETURN(RecoveryReport report,
                   RecoverCheckedLogs(
                       context.fs, context.directory, context.database, state, logs, context.logger,
                       [&](Seqno first, std::uint64_t applied_index, std::string_view batch) {
                         return replay.Apply(first, applied_index, batch);
                       }));
  RETURN_IF_ERROR(replay.Finish());
  context.retained_logs.SealRecovered(report.extents);
  return report;
}

// Replays the WAL files into level 0 tables and adds those to the manifest. If this fails with
// kNoSpace, the database is unchanged.
Result<RecoveryReport> ReplayIntoTables(EngineContext& context, Executor& executor, LsmTree& tree,
                                        const std::vector<std::uint64_t>& logs,
                                        const std::vector<LogId>& ids, std::uint64_t log_number,
                                        Event& event) {
  const ManifestState state = tree.manifest_state();
  Replay replay(context, executor, tree, logs, Replay::Target::kTables);
  ASSIGN_OR_RETURN(RecoveryReport report, ReplayInto(context, state, logs, replay));
  VersionEdit edit = replay.TakeEdit();
  edit.log_number = log_number;
  edit.flushed_logs = FlushedLogs{state.log_number, ids};
  edit.last_seqno = std::max(state.last_seqno, report.last_seqno);
  edit.durable_index = std::max(state.durable_index, report.applied_index);
  event.outputs.clear();
  event.bytes_written = 0;
  for (const FileMetadata* file : AddedFiles(edit)) {
    event.outputs.push_back(file->number);
    event.bytes_written += file->size;
  }
  CrashPoint("recovery_after_replay");                    // FAILPOINT: recovery_after_replay
  RETURN_IF_ERROR(ErrorPoint("recovery_publish_error"));  // FAILPOINT: recovery_publish_error
  RETURN_IF_ERROR(tree.InstallEdit(std::move(edit)));
  CrashPoint("recovery_after_publish");  // FAILPOINT: recovery_after_publish
  return report;
}

bool IsNoSpace(const Result<RecoveryReport>& outcome) {
  return !outcome.ok() && outcome.error().code() == Code::kNoSpace;
}

}  // namespace

Result<Recovered> ReplayLogs(EngineContext& context, Executor& executor, LsmTree& tree) {
  const ManifestState state = tree.manifest_state();
  Recovered recovered{.last_seqno = state.last_seqno,
                      .applied_index = state.durable_index,
                      .log_number = state.log_number,
                      .unflushed = {}};
  ASSIGN_OR_RETURN(const std::vector<std::uint64_t> logs, ListLogs(context, state.log_number));
  if (logs.empty()) {
    RETURN_IF_ERROR(RecoverCheckedLogs(context.fs, context.directory, context.database, state, logs,
                                       context.logger, {}));
    return recovered;
  }
  ASSIGN_OR_RETURN(const std::vector<LogId> ids, IdentifyLogsToReplay(context, state, logs));
  // Allocate a file number that separates the existing WAL files, which all have lower numbers,
  // from the WAL files that will be created later.
  recovered.log_number = tree.NewFileNumber();
  Event event{.kind = EventKind::kRecovery, .output_level = 0, .inputs = logs};
  const std::uint64_t started = context.clock.MonotonicNanos();

  Result<RecoveryReport> report =
      ReplayIntoTables(context, executor, tree, logs, ids, recovered.log_number, event);
  if (IsNoSpace(report)) {
    RETURN_IF_ERROR(RemoveOrphans(context, tree));
    report = ReplayIntoTables(context, executor, tree, logs, ids, recovered.log_number, event);
  }
  if (IsNoSpace(report)) {
    context.logger.Warning(
        "not enough disk space to convert the logs into tables: the logs are kept and their data "
        "is held in memory; reads work, but writes fail until space is freed (" +
        report.error().message() + ")");
    Replay replay(context, executor, tree, logs, Replay::Target::kMemTables);
    report = ReplayInto(context, state, logs, replay);
    recovered.unflushed = replay.TakeHeld();
    for (MemTableRun& run : recovered.unflushed) run.replayed_logs = ids;
  }
  RETURN_IF_ERROR(report);
  recovered.last_seqno = std::max(state.last_seqno, report->last_seqno);
  recovered.applied_index = std::max(state.durable_index, report->applied_index);
  if (recovered.unflushed.empty()) {
    RemoveReplayedLogs(context, logs, tree.manifest_state().log_number);
  }
  event.bytes_read = report->bytes;
  event.detail = std::to_string(report->records) + " batches";
  event.micros = (context.clock.MonotonicNanos() - started) / 1000;
  context.events.Note(std::move(event));
  if (report->records > 0) {
    context.logger.Info("recovered " + std::to_string(report->records) + " batches (" +
                        FormatBytes(report->bytes) + ") from " + std::to_string(logs.size()) +
                        " logs, up to seqno " + std::to_string(report->last_seqno));
  }
  return recovered;
}

void RemoveReplayedLogs(EngineContext& context, const std::vector<std::uint64_t>& logs,
                        std::uint64_t manifest_log_number) {
  const FileOwner owner(context);
  for (const std::uint64_t number : logs) {
    if (number >= manifest_log_number || context.retained_logs.Keep(number)) continue;
    const std::string path = PathOf(context, LogName(number));
    const auto ours = owner.IsOurs(LogName(number), {FileType::kLog, number});
    if (!ours.ok() || !*ours) continue;
    // FAILPOINT: recovery_remove_log
    const Status removed = Step("recovery_remove_log", [&] { return context.fs.RemoveFile(path); });
    // A failure is harmless, because the next open removes the file as an orphan.
    if (!removed.ok()) context.logger.Warning("removing " + path + ": " + removed.ToString());
  }
}

namespace {

// Rewrites the INGESTED file so that it lists only the ingested tables that are still in `version`.
// `noted` holds the current entries of INGESTED. `listed` holds the sorted names of the files that
// were in the directory when the manifest became durable.
void NoteIngestedTables(EngineContext& context, const Version& version,
                        const IngestedTables::Notes& noted,
                        const std::vector<std::string>& listed) {
  IngestedTables::Notes live;
  for (const auto& level : version.levels) {
    for (const FileRef& file : level) {
      const FileIdentity identity = file->IdentityIn(context.database);
      if (identity.database != context.database) live.emplace(file->number, identity);
    }
  }
  if (live == noted) return;
  // Leave INGESTED unchanged if it lists a table that this recovery has just removed. The removal
  // is not durable yet, so the table file could reappear after a power failure. Recovery would then
  // need the entry in INGESTED to recognize the file. The next open removes the entry.
  for (const auto& [number, identity] : noted) {
    if (live.contains(number)) continue;
    if (std::binary_search(listed.begin(), listed.end(), TableName(number))) return;
  }
  context.ingested.Reset(live, context.logger);
}

Status SetAsideLog(const EngineContext& context, const std::string& name) {
  const std::string aside = name + std::string(kSetAsideSuffix);
  ASSIGN_OR_RETURN(const bool is_taken, context.fs.Exists(PathOf(context, aside)));
  if (is_taken) return Error(Code::kInvalidArgument, aside + " already exists");
  RETURN_IF_ERROR(DisposeOf(context, name, aside));
  context.logger.Warning(PathOf(context, name) + " was missing when the database was opened " +
                         "earlier, so the database may lack its writes: the file is now " + aside);
  return OkStatus();
}

// Returns whether the obsolete WAL file `number` must not be removed. It sets the file aside if the
// file was never replayed.
bool PreserveLog(EngineContext& context, const ManifestState& state, std::uint64_t number) {
  const Result<bool> is_unreplayed = IsUnreplayed(context, state, number);
  if (is_unreplayed.ok() && !*is_unreplayed) return context.retained_logs.Keep(number);
  const std::string name = LogName(number);
  const Status aside = is_unreplayed.ok() ? SetAsideLog(context, name) : is_unreplayed.error();
  if (!aside.ok()) context.logger.Warning(name + " is left alone: " + aside.error().message());
  return true;
}

}  // namespace

Status RemoveOrphans(EngineContext& context, LsmTree& tree) {
  if (const Status settled = tree.SettleManifest(context.logger); !settled.ok()) {
    if (settled.error().code() != Code::kNoSpace) return settled;
    context.logger.Warning(settled.error().message() +
                           "; the database was opened anyway: no files are removed, and writes "
                           "fail until space is freed");
    return OkStatus();
  }
  const ManifestState state = tree.manifest_state();
  std::set<std::uint64_t> live;
  for (const FileRef& file : state.version->AllFiles()) live.insert(file->number);
  const std::uint64_t manifest = tree.HoldManifest([](std::uint64_t number) { return number; });
  const auto names = context.fs.List(context.directory);
  if (!names.ok()) {
    context.logger.Warning("looking for orphans: " + names.error().message());
    return OkStatus();
  }
  const FileOwner owner(context);
  for (const std::string& name : *names) {
    const auto file = ParseFileName(name);
    if (!file) continue;
    const bool unnamed = (file->type == FileType::kTable && !live.contains(file->number)) ||
                         (file->type == FileType::kLog && file->number < state.log_number) ||
                         (file->type == FileType::kManifest && file->number != manifest) ||
                         file->type == FileType::kTemporary;
    if (!unnamed) continue;
    const auto ours = owner.IsOurs(name, *file);
    if (!ours.ok() || !*ours) {
      context.logger.Info(name + " does not belong to this database: left alone");
      continue;
    }
    if (file->type == FileType::kLog && PreserveLog(context, state, file->number)) continue;
    RemoveOrphan(context, name);
  }
  NoteIngestedTables(context, *state.version, owner.ingested(), *names);
  return OkStatus();
}

}  // namespace beachdb
