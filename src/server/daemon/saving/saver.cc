#include "daemon/saving/saver.h"

#include <algorithm>
#include <string>

#include <fmt/format.h>

#include "base/strings.h"
#include "base/try.h"
#include "daemon/saving/node_export.h"
#include "daemon/saving/save_target.h"
#include "daemon/startup/data_directory.h"
#include "predecessor/redis_files.h"
#include "service/errors.h"
#include "service/jobs/job_options.h"
#include "service/time_units.h"

namespace beachdb::server {

Status Saver::Start() {
  const service::Settings& settings = service_.settings;
  ASSIGN_OR_RETURN(std::string directory, ResolvedPath(settings.snapshot_dir()));
  saves_.NoteFile(std::move(directory), files_.saved_at());
  // After a kill, the file must catch up even if no further write arrives.
  if ((files_.saved_at() != 0 || !settings.save_points.empty()) && !files_.HasAllWrites()) {
    service_.metrics.changes.Add();
    // A user who has put the latest snapshot back expects a load.
    if (service_.cluster == nullptr && files_.saved_at() != 0 && !files_.has_lost_snapshot())
      service_.logger.Info(fmt::format(
          "the database is newer than the last snapshot that this server has saved; to go back to "
          "it, stop the server, run `{}`, and start it",
          predecessor::LoadCommand(settings)));
  }
  lacks_file_ = files_.has_lost_snapshot();
  ASSIGN_OR_RETURN(timer_, network_.NewPoller());
  saves_.SetWaker([this] { timer_->Wake(); });
  ASSIGN_OR_RETURN(thread_, network_.Start("beachd-save", [this] {
    while (!saves_.is_closed()) {
      if (const std::uint64_t nanos = Step(); nanos > 0) timer_->AwaitWake(nanos);
    }
  }));
  return OkStatus();
}

void Saver::Stop() {
  saves_.Close();
  thread_.reset();
  saves_.SetWaker(nullptr);
}

Status Saver::SaveAtStop() {
  if (!saves_.is_asked_to_save_at_stop() && files_.saved_at() != 0 && files_.HasAllWrites())
    return OkStatus();
  service_.logger.Info("saving " + files_.snapshot_path() + " before the stop");
  return Save(Cause::kStop);
}

std::uint64_t Saver::Step() {
  using service::kSecond;
  const Cause cause = saves_.requested().value_or(Cause::kPoint);
  if (cause == Cause::kPoint && !IsPointDue())
    return service_.settings.save_points.empty() ? 3600 * kSecond : kSecond;
  // Backup jobs wait until LASTSAVE changes, and it counts whole seconds.
  const std::uint64_t wall_nanos = service_.clock.WallMicros() * 1000;
  if (cause == Cause::kBackgroundSave && wall_nanos / kSecond == saves_.report().saved_at)
    return kSecond - wall_nanos % kSecond;
  static_cast<void>(Save(cause));  // It has reported its outcome.
  return 0;
}

bool Saver::IsPointDue() const {
  const std::uint64_t now = service_.clock.MonotonicNanos();
  if (now < rests_until_) return false;
  // After a kill, Redis would start empty.
  if (lacks_file_ && !service_.settings.save_points.empty()) return true;
  std::uint64_t changes = saves_.report().changes;
  // This node does not see the changes of a shard of which it has no replica.
  if (const auto view = service_.shard_view()) {
    const auto is_remote = [](const service::ShardRoute& route) { return !route.replica; };
    if (std::ranges::any_of(view->shards, is_remote)) ++changes;
  }
  return service_.settings.save_points.IsDue((now - saved_at_) / service::kSecond, changes);
}

Status Saver::Save(Cause cause) {
  constexpr std::uint64_t kRestFactor = 19, kFirstRetry = 5 * service::kSecond, kDoublingsMax = 7;
  if (!saves_.Begin(cause)) return OkStatus();
  const std::uint64_t began = service_.clock.MonotonicNanos();
  const Result<std::uint64_t> saved = WriteFile();
  const bool was_wanted = saves_.End(saved);
  const std::uint64_t now = service_.clock.MonotonicNanos();
  rests_until_ = now + std::max(kRestFactor * (now - began), service::kSecond);
  if (saved.ok()) {
    saved_at_ = now;
    lacks_file_ = false;
    return OkStatus();
  }
  if (!was_wanted) return saved.error();
  const std::uint64_t doublings = std::min(saves_.report().consecutive_failures - 1, kDoublingsMax);
  rests_until_ = std::max(rests_until_, now + (kFirstRetry << doublings));
  service_.logger.Log(
      LogLevel::kError,
      fmt::format("saving {} has failed, so it lacks the latest writes, which the database has: {}",
                  files_.snapshot_path(), saved.error().message()));
  return saved.error();
}

// The scans of a sharded cluster have their own barriers.
Status Saver::AwaitAcknowledgedWrites() const {
  if (service_.is_sharded()) return OkStatus();
  LogView& log = service_.shard().log;
  const std::uint64_t deadline =
      service::Later(service_.clock.MonotonicNanos(), service_.settings.deadline);
  for (const std::uint64_t barrier = log.RequestBarrier();
       !log.HasPassed(barrier) && !service_.is_sharded();
       service_.clock.SleepNanos(service::kMillisecond)) {
    RETURN_IF_ERROR(saves_.CheckWanted());
    RETURN_IF_ERROR(log.Available());
    if (service_.clock.MonotonicNanos() >= deadline)
      return service::TryAgain("this node has not caught up with its leader within the deadline");
  }
  return OkStatus();
}

Result<std::uint64_t> Saver::WriteFile() {
  const std::uint64_t began = service_.clock.MonotonicNanos();
  RETURN_IF_ERROR(AwaitAcknowledgedWrites());
  ASSIGN_OR_RETURN(std::unique_ptr<File> file, files_.Begin());
  SaveTarget target(service_.settings, files_.program());
  const Result<Exported> exported = Export(*file, target);
  if (!exported.ok()) {
    file.reset();
    files_.Abandon();
    return exported.error();
  }
  RETURN_IF_ERROR(files_.Publish(std::move(file), exported->seqno));
  service_.logger.Info(
      fmt::format("saved {} keys to {}: {} in {} ms", exported->keys, files_.snapshot_path(),
                  FormatBytes(exported->bytes),
                  (service_.clock.MonotonicNanos() - began) / service::kMillisecond));
  for (const auto& [kind, warning] : target.warnings()) {
    if (logged_warnings_.insert(kind).second)
      service_.logger.Warning(fmt::format("{}: {}", files_.snapshot_path(), warning));
  }
  return files_.saved_at();
}

// FreeSpaceMeter refuses new jobs from twice the mark, or without the option job-queues from the
// size of the data if that is lower. The flushes need space meanwhile.
Result<SpaceGuard::Reserve> Saver::ChooseReserve() const {
  const std::uint64_t mark = low_space_mark_();
  const bool is_standalone = service_.cluster == nullptr;
  // Only the last flush follows, and this file is the way back to Redis.
  if (is_standalone && saves_.is_saving_at_stop()) return SpaceGuard::Reserve{mark};
  if (!is_standalone || service_.shard().job_options.selects_keys())
    return SpaceGuard::Reserve{3 * mark, 3 * mark};
  ASSIGN_OR_RETURN(const RangeEstimate data, service_.shard().db.Current()->EstimateRange());
  return SpaceGuard::Reserve{3 * mark, data.bytes + data.bytes / 2};
}

Result<Saver::Exported> Saver::Export(File& file, SaveTarget& target) const {
  // One sync of the whole file at its end would delay the syncs of the log.
  constexpr std::uint64_t kWritebackBytes = 4u << 20;
  ASSIGN_OR_RETURN(const SpaceGuard::Reserve reserve, ChooseReserve());
  SpaceGuard space(service_, service_.settings.snapshot_dir(), files_.writes_base() ? 1 : 0,
                   reserve);
  Exported exported;
  std::uint64_t written_back = 0;
  const auto check_wanted = [this] { return saves_.CheckWanted(); };
  const auto append = [&](std::string_view bytes) -> Status {
    RETURN_IF_ERROR(check_wanted());
    RETURN_IF_ERROR(space.Admit(bytes.size()));
    if (bytes.empty()) return OkStatus();
    RETURN_IF_ERROR(file.WriteAt(exported.bytes, bytes));
    exported.bytes += bytes.size();
    if (exported.bytes - written_back < kWritebackBytes) return OkStatus();
    const std::uint64_t from = std::exchange(written_back, exported.bytes);
    return file.StartWriteback(from, exported.bytes - from);
  };
  // A power cut must not take writes from the database that the file has.
  const auto sync_log = [&](Db& db, const Snapshot& snapshot) {
    exported.seqno = snapshot.seqno();
    return service_.cluster == nullptr ? db.SyncWal() : OkStatus();
  };
  const auto note_index = [&](const rdb_keys::IndexDefinition& index) {
    target.NoteIndex(index);
    return OkStatus();
  };
  const NodeExport job{.login = service::ServerLogin(service_.users),
                       .product = target.product(),
                       .sink = append,
                       .check_running = check_wanted,
                       .on_snapshot = sync_log,
                       .on_index = note_index,
                       .on_collection = std::bind_front(&SaveTarget::CheckCollection, &target)};
  ASSIGN_OR_RETURN(exported.keys, ExportNode(service_, job));
  return exported;
}

}  // namespace beachdb::server
