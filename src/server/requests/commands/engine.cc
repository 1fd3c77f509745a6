// Implements the BEACH.* commands that inspect and maintain the storage engine of a running server.
// None of these commands writes a key.
#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "base/json_object.h"
#include "base/try.h"
#include "beachdb/backup.h"
#include "commands/cluster_admin.h"
#include "commands/table.h"
#include "reports/archive_report.h"
#include "routing/local_shards.h"
#include "server_base/stats_report.h"
#include "service/call.h"
#include "service/errors.h"
#include "service/scan_arguments.h"
#include "service/search/check_indexes.h"
#include "types/description.h"
#include "types/snapshot_records.h"

namespace beachdb::service {
namespace {

constexpr std::int64_t kFilePieceMax = 1 << 20;  // the most bytes that one BEACH.FILES returns

// Chooses the engines that a command such as BEACH.COMPACT works on. Like on any other server, it
// concerns only the node that receives it. A sharded node has one engine for each of its replicas,
// and the last two arguments, SHARD and a number, choose one of them.
class EngineChoice {
 public:
  static Result<EngineChoice> Of(const Call& call) {
    const std::size_t count = call.args.size();
    if (!call.service.is_sharded())
      return EngineChoice(call.service, call.args, call.shard().shared_from_this());
    if (count < 3 || !call.Is(count - 2, "shard")) return EngineChoice(call.service, call.args, {});
    ASSIGN_OR_RETURN(const std::int64_t number, call.Integer(count - 1));
    ASSIGN_OR_RETURN(std::shared_ptr<Shard> shard, LocalShard(call.service, number));
    return EngineChoice(call.service, call.args.first(count - 2), std::move(shard));
  }

  // Returns the command's arguments without the choice.
  Arguments args() const { return args_; }
  // Returns the only chosen shard, or null if the command concerns all engines of a sharded node.
  Shard* single() const { return single_.get(); }
  // Visits the chosen shards, and stops at the first error. It omits a replica that has left the
  // node in the meantime.
  Status ForEach(const std::function<Status(Shard&)>& visit) const {
    if (single_ != nullptr) return visit(*single_);
    for (const cluster::ShardNumber number : LocalShardNumbers(*service_)) {
      const Result<std::shared_ptr<Shard>> shard = LocalShard(*service_, number);
      if (shard.ok()) RETURN_IF_ERROR(visit(**shard).WithContext(LabelOf(**shard)));
    }
    return OkStatus();
  }
  // Returns the words that begin a message about `shard`. They are empty for a single shard.
  std::string LabelOf(const Shard& shard) const {
    return single_ != nullptr ? "" : fmt::format("shard {}: ", shard.number);
  }

 private:
  EngineChoice(const Service& service, Arguments args, std::shared_ptr<Shard> single)
      : service_(&service), args_(args), single_(std::move(single)) {}

  const Service* service_;
  Arguments args_;
  std::shared_ptr<Shard> single_;
};

// Checks that argument i is the last argument and a valid key, and returns the key with its
// database prefix. The server normally does this for the key positions listed in the command table,
// but some commands have their key at a position that varies.
Result<std::string> KeyAt(const Call& call, std::size_t i) {
  if (i + 1 != call.args.size()) return SyntaxError();
  RETURN_IF_ERROR(call.AsLimit(CheckKey(call.command.database, call.args[i])));
  return StoredKey(call.command.database, call.args[i]);
}

template <typename Report>
Status ReplyReport(Call& call, const Report& report) {
  return Call::Replied(call.reply.Text(call.Is(1, "json") ? report.ToJson() : report.ToString()));
}

Status ExplainKey(Call& call, std::string_view key) {
  const Snapshot state = call.db()->GetSnapshot();
  ASSIGN_OR_RETURN(GetExplanation explanation, call.db()->Explain(key, {.snapshot = &state}));
  if (!explanation.value) return ReplyReport(call, explanation);
  types::SnapshotRecords records(*call.db(), state);
  ASSIGN_OR_RETURN(const std::optional<types::Collection> stored, records.Open(key));
  if (!stored) return ReplyReport(call, explanation);
  if (!call.Is(1, "json"))
    return Call::Replied(
        call.reply.Text(explanation.ToString() + types::CollectionLine(stored->metadata)));
  explanation.value.reset();
  return Call::Replied(
      call.reply.Text(types::WithCollection(explanation.ToJson(), stored->metadata)));
}

Status Explain(Call& call) {
  const std::size_t what = call.Is(1, "json") ? 2 : 1;
  if (call.Is(what, "get")) {
    ASSIGN_OR_RETURN(const std::string key, KeyAt(call, what + 1));
    return ExplainKey(call, key);
  }
  if (!call.Is(what, "range")) return call.NoSubcommand();
  ASSIGN_OR_RETURN(const RangeQuery query, ParseRangeQuery(call.args, what + 1, call.user()));
  RETURN_IF_ERROR(call.RequireUnboundedPool());
  const std::vector<KeyRange> stored = StoredRanges(call.command.database, query.range);
  if (stored.empty()) return InvalidArgument("the range is empty: it cannot contain any key");
  const ScanOptions bounds{.lower = stored.back().from, .upper = stored.back().to};
  ASSIGN_OR_RETURN(const ScanExplanation explanation,
                   call.db()->ExplainScan(bounds, query.order, query.limit));
  return ReplyReport(call, explanation);
}

Status History(Call& call) {
  const Snapshot state = call.db()->GetSnapshot();
  ASSIGN_OR_RETURN(std::vector<KeyVersion> versions, call.db()->History(call.args[1]));
  // Hide versions that are in the memtable but not yet synced, because they may still be lost.
  std::erase_if(versions, [&](const KeyVersion& version) { return version.seqno > state.seqno(); });
  types::SnapshotRecords records(*call.db(), state);
  std::optional<types::Collection> stored;
  if (!versions.empty() && versions.front().kind == VersionKind::kPutMarked) {
    ASSIGN_OR_RETURN(stored, records.Open(call.args[1]));
  }
  call.reply.Array(versions.size());
  for (const KeyVersion& version : versions) {
    const bool is_current_metadata = stored && &version == versions.data();
    call.reply.Bytes(is_current_metadata ? types::WithCollection(version.ToJson(), stored->metadata)
                                         : version.ToJson());
  }
  return OkStatus();
}

std::string StatsOf(const Shard& shard, bool as_json) {
  const std::shared_ptr<Db> db = shard.db.Current();
  const Stats stats = db->GetStats();
  const ValueStats values = db->GetValueStats();
  return as_json ? WithArchiveJson(shard, cluster::StatsJson(stats, values))
                 : WithArchiveText(shard, cluster::StatsText(stats, values));
}

Status EngineStats(Call& call) {
  ASSIGN_OR_RETURN(const EngineChoice engines, EngineChoice::Of(call));
  const bool as_json = call.Is(1, "json");
  if (engines.args().size() > (as_json ? 2 : 1)) return SyntaxError();
  if (engines.single() != nullptr)
    return Call::Replied(call.reply.Text(StatsOf(*engines.single(), as_json)));
  std::vector<std::string> reports;
  RETURN_IF_ERROR(engines.ForEach([&](Shard& shard) {
    const std::string stats = StatsOf(shard, as_json);
    reports.push_back(as_json ? JsonObject().Add("shard", shard.number).Raw("stats", stats).Text()
                              : fmt::format("shard {} on this node\n{}", shard.number, stats));
    return OkStatus();
  }));
  return Call::Replied(call.reply.Text(
      as_json ? WithArchiveJson(call.service.shard(),
                                JsonObject().Raw("shards", JsonArray(reports)).Text())
              : fmt::format("{}", fmt::join(reports, "\n"))));
}

Status FlushMemTable(Call& call) {
  ASSIGN_OR_RETURN(const EngineChoice engines, EngineChoice::Of(call));
  call.reply.Ok();
  return engines.ForEach([](Shard& shard) { return shard.db.Current()->Flush(); });
}

// Runs BEACH.COMPACT. The bounds are keys as the engine stores them, including any database prefix.
// Without bounds, all databases are compacted.
Status Compact(Call& call) {
  ASSIGN_OR_RETURN(const EngineChoice engines, EngineChoice::Of(call));
  const Arguments args = engines.args();
  if (args.size() != 1 && args.size() != 3) return SyntaxError();
  call.reply.Ok();
  return engines.ForEach([args](Shard& shard) {
    const std::shared_ptr<Db> db = shard.db.Current();
    return args.size() == 1 ? db->CompactRange() : db->CompactRange(args[1], args[2]);
  });
}

// Returns argument 1 as a path. Relative paths are rejected, because a client does not know the
// server's working directory.
Result<std::string> AbsolutePathArgument(const Call& call) {
  const std::string_view path = call.args[1];
  if (path.starts_with('/') && path.find('\0') == std::string_view::npos) return std::string(path);
  return InvalidArgument("expected an absolute path on the server's machine");
}

Status Checkpoint(Call& call) {
  ASSIGN_OR_RETURN(const std::string directory, AbsolutePathArgument(call));
  call.reply.Ok();
  return call.db()->Checkpoint(directory);
}

// This function and the next return the description of the new backup, in JSON.
Result<std::string> BackUpDatabase(Call& call) {
  if (!call.service.settings.archive_key_file.empty()) {
    return InvalidArgument(
        "archive-key-file is set, but a repository on the server's machine cannot be encrypted: "
        "run beach backup create with --key-file, and with --download or a bucket");
  }
  ASSIGN_OR_RETURN(const std::string repository, AbsolutePathArgument(call));
  ASSIGN_OR_RETURN(const BackupInfo made, CreateBackup(*call.db(), repository,
                                                       {.environment = &call.service.environment}));
  // The root has no keys soon after its seal.
  if (call.shard().sealed)
    return TryAgain("the cluster was sharded during the backup; make another one");
  return made.ToJson();
}

Result<std::string> BackUpShards(Call& call) {
  if (!call.args[1].starts_with("s3:") && !call.args[1].starts_with("gs:") &&
      !AbsolutePathArgument(call).ok()) {
    return InvalidArgument(
        "expected s3://bucket/prefix, or the absolute path of a directory that all nodes share");
  }
  return call.service.sharding->Administer({.what = cluster::ShardingRequest::What::kBackup,
                                            .address = std::string(call.args[1]),
                                            .is_abandoned = AbandonmentOf(call)});
}

Status Backup(Call& call) {
  ASSIGN_OR_RETURN(const std::string made,
                   call.service.is_sharded() ? BackUpShards(call) : BackUpDatabase(call));
  call.service.metrics.last_backup = call.service.clock.WallMicros() / 1'000'000;
  return Call::Replied(call.reply.Text(made));
}

// Runs BEACH.ARCHIVE BASE. It is routed like a write, so that it reaches the leader of each shard.
Status RequestArchiveBase(Call& call) {
  if (!call.Is(1, "base")) return call.NoSubcommand();
  const bool is_forced = call.args.size() == 3 && call.Is(2, "force");
  if (call.args.size() > 2 && !is_forced) return InvalidArgument("expected BASE or BASE FORCE");
  ArchiveView* const archive = call.shard().archive;
  if (archive == nullptr)
    return InvalidArgument("the server has no archive: set the option archive, and restart it");
  // A scheduled request must not decide that a volume is lost, or that a copy is the original.
  if (const ArchiveStatus status = archive->status(); status.is_stopped && !is_forced)
    return InvalidArgument("the archive has stopped: " + status.problem);
  if (!archive->RequestCompleteBase()) return TryAgain("the archive is starting or stopping");
  return Call::Replied(call.reply.Ok());
}

Result<VerifyReport> VerifyShard(Shard& shard, VerifyDepth depth) {
  const std::shared_ptr<Db> db = shard.db.Current();
  ASSIGN_OR_RETURN(VerifyReport report, db->Verify({depth}));
  // The check of the collections would only repeat the errors of damaged files.
  if (report.problems.empty()) {
    ASSIGN_OR_RETURN(report.problems, CheckCollectionsAndIndexes(*db));
  } else {
    shard.health.NoteRead(Error(Code::kCorruption, report.problems.front()));
  }
  return report;
}

Status VerifyFiles(Call& call) {
  ASSIGN_OR_RETURN(const EngineChoice engines, EngineChoice::Of(call));
  if (engines.args().size() > (call.Is(1, "deep") ? 2 : 1)) return SyntaxError();
  const VerifyDepth depth = call.Is(1, "deep") ? VerifyDepth::kTree : VerifyDepth::kFiles;
  VerifyReport report;
  RETURN_IF_ERROR(engines.ForEach([&](Shard& shard) -> Status {
    ASSIGN_OR_RETURN(const VerifyReport part, VerifyShard(shard, depth));
    report.files += part.files;
    report.bytes += part.bytes;
    report.blocks += part.blocks;
    report.entries += part.entries;
    for (const std::string& problem : part.problems)
      report.problems.push_back(engines.LabelOf(shard) + problem);
    return OkStatus();
  }));
  call.reply.Map(5).Bytes("files").Integer(report.files).Bytes("bytes").Integer(report.bytes);
  call.reply.Bytes("blocks").Integer(report.blocks).Bytes("entries").Integer(report.entries);
  call.reply.Bytes("problems").Array(report.problems.size());
  for (const std::string& problem : report.problems) call.reply.Bytes(problem);
  return OkStatus();
}

// Returns whether `name` is a file that the engine creates. BEACH.FILES must not expose other files
// in the data directory, such as a TLS private key.
bool IsEngineFile(std::string_view name) {
  constexpr std::string_view kPatterns[] = {"[0-9]*.sst", "[0-9]*.wal", "MANIFEST-*",
                                            "CURRENT",    "IDENTITY",   "EVENTS.log"};
  return name.find_first_of(std::string_view("/\0", 2)) == std::string_view::npos &&
         std::any_of(std::begin(kPatterns), std::end(kPatterns), [name](std::string_view pattern) {
           return protocol::GlobMatches(pattern, name);
         });
}

Status Files(Call& call) {
  ASSIGN_OR_RETURN(const EngineChoice engines, EngineChoice::Of(call));
  if (engines.single() == nullptr)
    return InvalidArgument("each shard has files of its own: add SHARD and its number");
  const ServedDb& served = engines.single()->db;
  const Arguments args = engines.args();
  FileSystem& fs = served.fs();
  if (args.size() == 1) {
    ASSIGN_OR_RETURN(std::vector<std::string> names, fs.List(served.path()));
    std::erase_if(names, [](const std::string& name) { return !IsEngineFile(name); });
    call.reply.Array(names.size());
    for (const std::string& name : names) call.reply.Bytes(name);
    return OkStatus();
  }
  if (!IsEngineFile(args[1]))
    return InvalidArgument(
        "not the name of a database file: BEACH.FILES without arguments lists them");
  ASSIGN_OR_RETURN(const auto file,
                   fs.Open(served.path().append("/").append(args[1]), OpenMode::kRead));
  if (args.size() == 2) {
    ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
    return call.ReplyInteger(size);
  }
  ASSIGN_OR_RETURN(const std::int64_t offset, call.Integer(2));
  ASSIGN_OR_RETURN(const std::int64_t size, call.Integer(3));
  if (offset < 0 || size < 0 || args.size() > 4) return SyntaxError();
  std::string bytes(std::min(size, kFilePieceMax), '\0');
  ASSIGN_OR_RETURN(const std::size_t got, file->ReadAt(offset, bytes));
  return call.ReplyValue(Value{{bytes.data(), got}});
}

// Runs a request of the inspector that a node without a replica has relayed with its user's login.
Status InspectReplica(Call& call) {
  RETURN_IF_ERROR(call.RequireUnboundedPool());
  const UserRef& user = call.pipeline.client.login.user;
  if (!call.service.users.are_current()) return TryAgain("the users of this node may be outdated");
  if (user == nullptr)
    return InvalidArgument("NOPERM the node that holds the shard does not know this user");
  const InspectorResponse response =
      call.service.host.Inspect(call.shard(), *user, call.args.subspan(1));
  return Call::Replied(call.reply.Array(2).Integer(response.status).Bytes(response.body));
}

}  // namespace

std::span<const CommandRow> EngineCommands() {
  using enum Route;
  static constexpr CommandRow kCommands[] = {
      {{.name = "beach.explain",
        .arity = -2,
        .route = kScan,
        .run = Explain,
        .flags = kReadsAllKeys},
       {.syntax = "[JSON] GET key|RANGE from to [PREFIX prefix] [REV] [LIMIT count]",
        .summary = "Traces a read through the engine.",
        .cost = kRecordsCost,
        .flags = kDocReads}},
      {{.name = "beach.history",
        .arity = 2,
        .route = kScan,
        .keys = kOneKey,
        .run = History,
        .flags = kBlind},
       {.syntax = "key",
        .summary = "Lists the stored versions of a key.",
        .cost = "O(m) for m stored versions",
        .flags = kDocReads,
        .key_flags = kReadsValue}},
      {{.name = "beach.stats",
        .arity = -1,
        .route = kScan,
        .run = EngineStats,
        .flags = kReadsAllKeys | kThisNode},
       {.syntax = "[JSON]",
        .summary = "Returns the statistics of the engine.",
        .cost = "O(f) for f files"}},
      {{.name = "beach.files",
        .arity = -1,
        .route = kScan,
        .run = Files,
        .flags = kAdmin | kThisNode},
       {.syntax = "[name [offset size]]",
        .summary = "Lists or reads the files of the database.",
        .cost = "O(f) for f files, or O(size)"}},
      {{.name = "beach.inspect",
        .arity = -2,
        .route = kScan,
        .run = InspectReplica,
        .flags = kAdmin | kServerOnly | kThisNode | kNotInScripts},
       {.syntax = "path [name value ...]",
        .summary = "Answers a request of the inspector for a node that lacks the shard. Only the "
                   "server runs it.",
        .cost = "The cost of the route"}},
      {{.name = "beach.flush",
        .arity = 1,
        .route = kMaintenance,
        .run = FlushMemTable,
        .flags = kAdmin},
       {.summary = "Flushes the memtable to a table file.",
        .cost = "O(b) for b bytes in the memtable"}},
      {{.name = "beach.compact",
        .arity = -1,
        .route = kMaintenance,
        .run = Compact,
        .flags = kAdmin},
       {.syntax = "[from to]",
        .summary = "Compacts a range of keys, or all of them.",
        .cost = "O(b) for b bytes in the range"}},
      {{.name = "beach.checkpoint",
        .arity = 2,
        .route = kMaintenance,
        .run = Checkpoint,
        .flags = kAdmin | kCopiesData},
       {.syntax = "directory",
        .summary = "Makes a consistent copy of the database in a directory.",
        .cost = "O(f) for f files that it can link, and O(b) for b bytes that it must copy"}},
      {{.name = "beach.backup",
        .arity = 2,
        .route = kMaintenance,
        .run = Backup,
        .flags = kAdmin | kCopiesData},
       {.syntax = "repository",
        .summary = "Adds a backup to a repository.",
        .cost = "O(b) for b bytes that the repository lacks"}},
      {{.name = "beach.archive",
        .arity = -2,
        .route = kWrite,
        .run = RequestArchiveBase,
        .flags = kAdmin | kOnlyReads | kNotInScripts},
       {.syntax = "BASE [FORCE]",
        .summary = "Starts the upload of a complete base to the archive. With FORCE, an archive "
                   "that has stopped continues.",
        .cost = "O(1), and O(b) in the background for b bytes in the database"}},
      {{.name = "beach.verify",
        .arity = -1,
        .route = kMaintenance,
        .run = VerifyFiles,
        .flags = kAdmin},
       {.syntax = "[DEEP]",
        .summary = "Checks the files of the database for corruption.",
        .cost = "O(b) for b bytes in the database"}},
  };
  return kCommands;
}

}  // namespace beachdb::service
