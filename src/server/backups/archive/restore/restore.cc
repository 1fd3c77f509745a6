#include "archive/restore/restore.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/base_record.h"
#include "archive/catalog.h"
#include "archive/restore/base_reader.h"
#include "archive/restore/expiry_clock.h"
#include "archive/restore/restore_target.h"
#include "archive/restore/segment_chain.h"
#include "archive/shard_logs.h"
#include "base/failpoint.h"
#include "base/try.h"
#include "base/utc_time.h"
#include "beachdb/db.h"
#include "format/file_names.h"
#include "io/environment.h"
#include "io/file_system.h"
#include "raft_store/applied_state.h"
#include "server_base/data_directory.h"
#include "server_base/own_write_key.h"

namespace beachdb::archive {
namespace {

// Archived batches are combined into writes of about this size.
constexpr std::size_t kReplayWriteBytes = 1u << 20;

Result<bool> SyncIfMatching(FileSystem& fs, const std::string& path, const BaseFile& wanted,
                            const std::function<Status(File&)>& sync) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, fs.Open(path, OpenMode::kReadWrite));
  ASSIGN_OR_RETURN(const std::uint64_t size, file->Size());
  if (size != wanted.size) return false;
  FileHasher hasher;
  std::string buffer(std::min<std::uint64_t>(size, 1u << 20), '\0');
  for (std::uint64_t offset = 0; offset < size; offset += buffer.size()) {
    ASSIGN_OR_RETURN(const std::size_t read, file->ReadAt(offset, buffer));
    hasher.Add({buffer.data(), read});
  }
  if (hasher.hash() != wanted.hash) return false;
  RETURN_IF_ERROR(sync(*file));
  return true;
}

// Finds the files of a base that an interrupted restore has already downloaded. Only their contents
// count, so it does not matter which state that restore wanted, or how it ended.
//
// Calls `sync` for the files in `folder` that match the record, and removes everything else there.
// Returns the files of the record that are still missing.
Result<std::vector<BaseFile>> KeepMatchingFiles(FileSystem& fs, const std::string& folder,
                                                const BaseRecord& record,
                                                const std::function<Status(File&)>& sync) {
  ASSIGN_OR_RETURN(const std::vector<std::string> names, fs.List(folder));
  std::set<std::string> kept;
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    const BaseFile* const wanted = record.Find(name);
    ASSIGN_OR_RETURN(const bool matches, wanted != nullptr ? SyncIfMatching(fs, path, *wanted, sync)
                                                           : Result<bool>(false));
    if (matches) {
      kept.insert(name);
    } else {
      RETURN_IF_ERROR(RemoveTree(fs, path));
    }
  }
  std::vector<BaseFile> missing = record.files;
  std::erase_if(missing, [&](const BaseFile& file) { return kept.contains(file.name); });
  return missing;
}

Status RemoveClusterState(Db& db) {
  // A database that only the library has used may have its own keys under the prefix.
  ASSIGN_OR_RETURN(const cluster::AppliedState state, cluster::ReadAppliedState(db));
  if (state.cluster == 0) return OkStatus();
  std::string state_end(cluster::kStatePrefix);
  ++state_end.back();
  return db.DeleteRange(cluster::kStatePrefix, state_end);
}

// Syncs a downloaded file. If that fails, it removes the file, because the next restore could read
// bytes from the page cache that never reach the disk.
Status SyncOrRemove(FileSystem& fs, File& file) {
  // FAILPOINT: archive_restore_file_sync
  Status synced = SyncStep("archive_restore_file_sync", [&] { return file.Sync(); });
  if (!synced.ok())
    RETURN_IF_ERROR(RemoveTree(fs, file.path()).WithContext(synced.error().message() + "; "));
  return synced;
}

class Restorer {
 public:
  Restorer(objects::ObjectStore& store, const RestorePlan& plan, const RestoreOptions& options)
      : catalog_(store, plan.survey.description.id),
        plan_(plan),
        parent_(plan.parent ? std::make_unique<Restorer>(store, *plan.parent, options) : nullptr),
        options_(options),
        fs_(options.database.environment->file_system()) {
    report_.time_ms = plan.base.time_ms;
    report_.position = plan.base.position;
  }

  Result<RestoreReport> Run(const std::string& directory) {
    ASSIGN_OR_RETURN(const BaseRecord record, ReadRecord());
    RestoreTarget target(fs_, directory);
    RETURN_IF_ERROR(target.Begin());
    if (const Status built = Build(record, target); !built.ok()) return target.Fail(built.error());
    RETURN_IF_ERROR(target.Publish());
    if (plan_.replays && plan_.until_ms) report_.time_ms = *plan_.until_ms;
    return report_;
  }

 private:
  void Show(const RestoreProgress& progress) const {
    if (options_.progress) options_.progress(progress);
  }

  // ReadRecord and Download concern the base of the oldest ancestor, which has the files.
  Result<BaseRecord> ReadRecord() const {
    if (parent_ != nullptr) return parent_->ReadRecord();
    const std::string name = BaseName(catalog_.log(), plan_.base.number);
    ASSIGN_OR_RETURN(std::optional<BaseRecord> record, catalog_.ReadBase(plan_.base.number));
    if (!record) return Error(Code::kCorruption, name + ": it is missing");
    for (const BaseFile& file : record->files) {
      if (IsEngineFile(file.name)) continue;
      return Error(Code::kCorruption,
                   fmt::format("{}: it lists {}, which is no file of a database", name, file.name));
    }
    if (record->Find(kCurrentName) == nullptr)
      return Error(Code::kCorruption, name + ": it lists no file CURRENT");
    return *std::move(record);
  }

  Status Build(const BaseRecord& record, const RestoreTarget& target) {
    RETURN_IF_ERROR(Download(record, target));
    return Complete(target.work());
  }

  Status Download(const BaseRecord& record, const RestoreTarget& target) {
    if (parent_ != nullptr) return parent_->Download(record, target);
    const std::string folder = target.work();
    const auto sync = [this](File& file) { return SyncOrRemove(fs_, file); };
    ASSIGN_OR_RETURN(const std::vector<BaseFile> missing,
                     KeepMatchingFiles(fs_, folder, record, sync));
    std::uint64_t missing_bytes = 0;
    for (const BaseFile& file : missing) missing_bytes += file.size;
    RETURN_IF_ERROR(target.CheckSpace(missing_bytes + kRestoreSpareBytes));
    BaseReader reader(catalog_, *options_.network, missing);
    for (const BaseFile& file : missing) {
      ASSIGN_OR_RETURN(const std::unique_ptr<File> out,
                       fs_.Open(JoinPath(folder, file.name), OpenMode::kCreate));
      const auto write = [&](std::uint64_t offset, std::string_view bytes) -> Status {
        RETURN_IF_ERROR(out->WriteAt(offset, bytes));
        report_.bytes += bytes.size();
        Show({RestoreProgress::Stage::kReadBase, report_.bytes, report_.bytes, missing_bytes});
        return out->StartWriteback(offset, bytes.size());
      };
      ASSIGN_OR_RETURN(const std::vector<ObjectProblem> problems, reader.ReadNextFile(write));
      if (!problems.empty()) return BrokenBase(problems.front());
      RETURN_IF_ERROR(sync(*out));
    }
    return OkStatus();
  }

  // Opens the downloaded base without a WAL, brings it to the planned state, and closes it.
  Status Complete(const std::string& folder) {
    Options options = options_.database;
    options.create_if_missing = false;
    options.log_owner = LogOwner::kCaller;
    ASSIGN_OR_RETURN(Db db, Db::Open(folder, options));
    const Status changed = Change(db);
    const Status closed = db.Close();
    return changed.ok() ? closed : changed;
  }

  Status Change(Db& db) {
    // Nothing expires at the time 0, so no compaction drops a key. The clock of the program that
    // opens the database decides that later.
    RETURN_IF_ERROR(db.SetClockMs([] { return std::uint64_t{0}; }));
    ASSIGN_OR_RETURN(const cluster::AppliedState state, cluster::ReadAppliedState(db));
    if (!IsLogOfChild(catalog_.log()) &&
        (state.shard || state.life() == cluster::ShardLife::kRetired)) {
      return Error(
          Code::kInvalidArgument,
          fmt::format(
              "this backup holds only shard {} of a cluster: restore a backup of the whole cluster",
              state.shard_number()));
    }
    if (plan_.replays) RETURN_IF_ERROR(Replay(db));
    ASSIGN_OR_RETURN(const auto warnings, AdoptSystemClock(db, plan_.survey, report_.position,
                                                           options_.restart_indexes));
    report_.warnings.insert(report_.warnings.end(), warnings.begin(), warnings.end());
    RETURN_IF_ERROR(RemoveClusterState(db));
    RETURN_IF_ERROR(ForgetOwnWrites(db));
    return db.Flush();
  }

  Status Replay(Db& db) {
    if (parent_ != nullptr) RETURN_IF_ERROR(ReplayParent(db));
    SegmentChain chain(catalog_, *options_.network, plan_.survey, plan_.base);
    const std::uint64_t end =
        std::min(plan_.until_position.value_or(UINT64_MAX), plan_.range.gap.value_or(UINT64_MAX));
    for (std::uint64_t reached = plan_.base.position; reached < end;) {
      ASSIGN_OR_RETURN(std::optional<ChainLink> link, chain.Next());
      if (!link) break;
      if (link->problem) return BrokenChain(*link);
      if (link->gap) {
        RETURN_IF_ERROR(StopAtUnlistedGap(*link->gap));
        break;
      }
      RETURN_IF_ERROR(Apply(*link->segment, link->after, db));
      reached = link->last;
      ShowReplay(chain.bytes());
      if (!plan_.Includes(reached, link->segment->header().last_time_ms)) break;
    }
    if (plan_.range.gap && !plan_.until_ms && !plan_.until_position && report_.warnings.empty())
      RETURN_IF_ERROR(EndAtGap(plan_.survey.EndOf(plan_.range)));
    report_.bytes += chain.bytes();
    return WritePending(db);
  }

  void ShowReplay(std::uint64_t bytes) const {
    const bool by_time = plan_.until_ms && plan_.survey.steps.empty();
    const std::uint64_t start = by_time ? plan_.base.time_ms : plan_.base.position;
    const std::uint64_t end =
        by_time ? std::min(*plan_.until_ms, plan_.range.to_ms)
                : plan_.until_position.value_or(plan_.survey.LastPositionOf(plan_.range));
    Show({RestoreProgress::Stage::kReadSegments, bytes,
          (by_time ? report_.time_ms : report_.position) - start, end - start});
  }

  Status ReplayParent(Db& db) {
    RETURN_IF_ERROR(parent_->Replay(db));
    const RestoreReport& inherited = parent_->report_;
    // The only warning is that of a gap. The plan did not know it, so its event is missing.
    if (!inherited.warnings.empty()) {
      return Error(Code::kCorruption,
                   fmt::format("the log {} has a gap before its seal: restore a time up to {}, or "
                               "that of a later base",
                               LogText(parent_->catalog_.log()), TimeText(inherited.time_ms)));
    }
    report_.bytes += inherited.bytes;
    report_.batches += inherited.batches;
    return OkStatus();
  }

  // Applies the batches of a segment that come after the position `after` and are not too late.
  Status Apply(SegmentDecoder& segment, std::uint64_t after, Db& db) {
    for (BatchView batch; segment.Next(batch);) {
      if (batch.position <= after) continue;
      if (!plan_.Includes(batch.position, batch.time_ms)) break;
      ASSIGN_OR_RETURN(WriteBatch writes, DecodeArchivedBatch(segment.header(), batch));
      const bool has_writes = !writes.empty();  // A seal has none.
      if (pending_.bytes().size() + batch.bytes.size() > kReplayWriteBytes)
        RETURN_IF_ERROR(WritePending(db));
      if (pending_.empty()) {
        pending_ = std::move(writes);
      } else {
        RETURN_IF_ERROR(pending_.Append(writes));
      }
      report_.batches += has_writes ? 1 : 0;
      report_.position = batch.position;
      report_.time_ms =
          plan_.survey.steps.empty() ? std::max(report_.time_ms, batch.time_ms) : batch.time_ms;
    }
    return OkStatus();
  }

  Status WritePending(Db& db) {
    if (pending_.empty()) return OkStatus();
    RETURN_IF_ERROR(db.Write(pending_));
    pending_.Clear();
    return OkStatus();
  }

  Status EndAtGap(std::uint64_t begin_ms) {
    if (!options_.may_end_at_gap) {
      return Error(Code::kInvalidArgument,
                   fmt::format("the archive lacks the writes after {}, because of a gap; {}",
                               TimeText(begin_ms), kRemedyForMissingWrites));
    }
    report_.time_ms = std::min(report_.time_ms, begin_ms);
    report_.warnings.push_back(fmt::format(
        "the writes after {} are lost, because the archive has a gap there and no later base",
        TimeText(begin_ms)));
    return OkStatus();
  }

  // The plan knows every gap, unless its event is missing.
  Status StopAtUnlistedGap(const SegmentHeader& gap) {
    // A shard's log has no time before its first write.
    const std::uint64_t begin_ms = std::max(gap.previous_time_ms, parent_ ? plan_.base.time_ms : 0);
    if (!plan_.until_ms && !plan_.until_position) return EndAtGap(begin_ms);
    if (plan_.Includes(gap.after.position + 1, begin_ms + 1)) {
      return Error(Code::kInvalidArgument,
                   fmt::format("this moment is inside the gap that begins after {}: restore that "
                               "time, or the time of a later base",
                               TimeText(begin_ms)));
    }
    return OkStatus();
  }

  Error BrokenChain(const ChainLink& link) const {
    Moment before = ArchivePosition{catalog_.log().timeline, {{cluster::kRootShard, link.after}}};
    if (IsLogOfChild(catalog_.log())) {
      // The positions of the other shards are unknown here. The unreadable batches may have the
      // same time as the last readable one.
      const std::uint64_t time_ms = std::max(link.previous_time_ms, report_.time_ms) - 1;
      if (time_ms < plan_.range.from_ms && parent_ == nullptr)
        return Damaged(link.problem->message, "");
      before = time_ms;
    }
    return Damaged(link.problem->message,
                   "restore the state before it with --at " + MomentText(before));
  }

  Error BrokenBase(const ObjectProblem& problem) const {
    std::string remedy;
    for (const BaseSummary& base : plan_.survey.bases) {
      if (base.number < plan_.range.first_base || base.number >= plan_.base.number) continue;
      remedy = fmt::format(
          "start from an earlier base with --id {}{}", base.number,
          plan_.until_ms || plan_.until_position ? "" : " and --at (now for the latest state)");
    }
    return Damaged(fmt::format("{}; base {} needs it", problem.message, plan_.base.number),
                   plan_.replays ? remedy : "choose another one with --id");
  }

  static Error Damaged(std::string_view damage, std::string_view remedy) {
    return {Code::kCorruption, fmt::format("{}; {}{}run beach backup verify to find all damage",
                                           damage, remedy, remedy.empty() ? "" : ", and ")};
  }

  const LogCatalog catalog_;
  const RestorePlan& plan_;
  const std::unique_ptr<Restorer> parent_;  // is set if the base is inherited
  const RestoreOptions& options_;
  FileSystem& fs_;
  WriteBatch pending_;
  RestoreReport report_;
};

}  // namespace

Result<RestoreReport> RestoreFromArchive(objects::ObjectStore& store, const RestorePlan& plan,
                                         const std::string& directory,
                                         const RestoreOptions& options) {
  Result<RestoreReport> report = Restorer(store, plan, options).Run(directory);
  if (report.ok() || report.error().code() != Code::kCorruption) return report;
  const auto record = store.Read(BaseName(plan.survey.description.id, plan.base.number), 1);
  if (!record.ok() || record->has_value()) return report;
  return Error(Code::kInvalidArgument,
               fmt::format("base {} was pruned while it was being restored: restore a later time",
                           plan.base.number));
}

}  // namespace beachdb::archive
