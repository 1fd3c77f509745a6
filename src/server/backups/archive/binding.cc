#include "archive/binding.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "archive/node_file.h"
#include "base/hash.h"
#include "base/try.h"
#include "server_base/archive_view.h"
#include "server_base/data_directory.h"

namespace beachdb::archive {
namespace {

constexpr NodeFile kBindingFile{kBindingFileName, "beachdb-archive-use "};
constexpr std::string_view kWriterClaim = "archive-writer";
constexpr std::string_view kOwnHeadClaim = "archive-own-head";
constexpr std::string_view kCopyClaim = "archive-copy";

// Returns whether the archive has one of the two timelines. Other objects than a description or a
// base prove nothing, because an upload may have been running while the volume was unmounted.
Result<bool> HasEitherTimeline(const LogCatalog& own, std::uint64_t earlier) {
  ASSIGN_OR_RETURN(const std::vector<LogId> logs, ListLogs(own.store()));
  if (std::ranges::any_of(logs, [&](LogId log) {
        return log.timeline == own.log().timeline || log.timeline == earlier;
      }))
    return true;
  ASSIGN_OR_RETURN(const BaseNumbers bases, own.ListBases());
  return !bases.usable.empty();
}

}  // namespace

std::string EncodeBindingRecord(const BindingRecord& record) {
  return kBindingFile.Encode(
      {record.place, record.timeline, record.inode, record.is_fork ? 1u : 0u});
}

std::optional<BindingRecord> DecodeBindingRecord(std::string_view line) {
  const auto numbers = kBindingFile.Decode(line, 4);
  if (!numbers) return std::nullopt;
  return BindingRecord{(*numbers)[0], (*numbers)[1], (*numbers)[2], (*numbers)[3] != 0};
}

ArchiveBinding::ArchiveBinding(FileSystem& fs, std::string directory, ClusterReader cluster,
                               const Logger& logger)
    : fs_(fs), directory_(std::move(directory)), cluster_(std::move(cluster)), logger_(logger) {}

Status ArchiveBinding::Open(std::string_view url) {
  State opened{.is_open = true, .place = Hash64(url)};
  ASSIGN_OR_RETURN(view_, fs_.Enter(directory_));
  ASSIGN_OR_RETURN(const std::optional<std::string> line, kBindingFile.Read(*view_, directory_));
  if (line) opened.record = DecodeBindingRecord(*line);
  if (line && !opened.record) logger_.Warning(kBindingFile.DamageText(directory_));
  if (opened.record) {
    ASSIGN_OR_RETURN(const std::uint64_t inode, view_->InodeOf(kBindingFile.PathIn(directory_)));
    opened.is_moved = inode != opened.record->inode;
  }
  MutexLock lock(mu_);
  state_ = opened;
  return OkStatus();
}

ArchiveBinding::State ArchiveBinding::state() const {
  MutexLock lock(mu_);
  return state_;
}

bool ArchiveBinding::is_ready() const {
  const State now = state();
  if (!now.is_open) return false;
  if ((now.record && !now.is_copy()) || now.admitted != 0 || !cluster_) return true;
  const std::shared_ptr<const cluster::ClusterStatus> status = cluster_();
  return std::ranges::any_of(status->members, [&](const cluster::MemberStatus& one) {
    return one.member.id == status->leader && one.report;
  });
}

ArchiveBinding::Peers ArchiveBinding::AskPeers(std::uint64_t place, std::uint64_t timeline) const {
  Peers peers;
  if (!cluster_) return peers;
  const std::shared_ptr<const cluster::ClusterStatus> status = cluster_();
  for (const cluster::MemberStatus& one : status->members) {
    if (!one.live || one.member.id == status->self) continue;
    peers.one_writes = peers.one_writes || ClaimOf(one, kWriterClaim) == place;
    peers.one_has_own_head = peers.one_has_own_head || ClaimOf(one, kOwnHeadClaim) == place;
    peers.one_is_copy = peers.one_is_copy || ClaimOf(one, kCopyClaim) == timeline;
  }
  return peers;
}

Status ArchiveBinding::Check(const LogCatalog& catalog, bool is_directory) {
  State now = state();
  const std::uint64_t own = catalog.log().timeline;
  const Peers peers = AskPeers(now.place, own);
  if (!now.has_timeline(own) && peers.one_is_copy && !peers.one_writes) {
    // The node remembers this, because it may outlast the copied members.
    Store({.timeline = own, .is_fork = true});
    now = state();
  }
  // A copy of a standalone server, or one that has formed a new cluster, has its own timeline.
  const bool is_copy = cluster_ && now.has_timeline(own) && now.is_copy() && !peers.one_writes;
  const bool must_exist = is_directory && (now.is_same_place() || peers.one_writes);
  if (now.is_overridden || (!is_copy && !must_exist)) return OkStatus();

  const std::uint64_t timeline = now.record ? now.record->timeline : own;
  const Result<bool> exists = HasEitherTimeline(catalog, timeline);
  if (exists.ok() && (*exists ? !is_copy : !must_exist)) return OkStatus();
  // A bucket that does not answer shows nothing, but a directory has then lost its volume.
  if (!exists.ok() && !is_directory) return exists.error();
  if (MutexLock lock(mu_); !state_.is_overridden) state_.is_refused = true;
  RETURN_IF_ERROR(exists);
  if (*exists) {
    return Error(
        Code::kBusy,
        fmt::format("{} is a copy, or belongs to a copied cluster, and {} is the archive of the "
                    "original: give a test copy another prefix or no archive; if this cluster "
                    "replaces the original, run `beach --connect ADDRESS backup base --force` to "
                    "continue that archive",
                    directory_, catalog.store().url()));
  }
  return Error(Code::kIoError,
               fmt::format("{} lacks the timeline {}, which was archived there: mount the volume "
                           "of the archive; if its files are lost, run `beach --connect ADDRESS "
                           "backup base --force` to "
                           "start a new archive in that directory",
                           catalog.store().url(), TimelineText(timeline)));
}

Status ArchiveBinding::Admit(const LogCatalog& catalog, bool is_directory) {
  RETURN_IF_ERROR(Check(catalog, is_directory));
  MutexLock lock(mu_);
  state_.is_refused = false;
  state_.admitted = catalog.log().timeline;
  return OkStatus();
}

void ArchiveBinding::Confirm(std::uint64_t timeline) {
  const State now = state();
  // A directory that continues its archive has only been moved, and is the original from now on.
  Store({.place = now.place,
         .timeline = timeline,
         .is_fork = now.has_timeline(timeline) &&
                    (now.record->is_fork || (now.is_moved && !now.is_same_place()))});
  MutexLock lock(mu_);
  state_.is_confirmed = true;
  state_.is_overridden = false;
}

void ArchiveBinding::NoteHead(LogId log, Head head) {
  MutexLock lock(mu_);
  if (head == Head::kOwn) state_.has_own_head = true;
  if (head == Head::kForeign) {
    state_.foreign_logs.insert(log);
  } else {
    state_.foreign_logs.erase(log);
  }
}

void ArchiveBinding::Override() {
  MutexLock lock(mu_);
  if (state_.is_refused) state_.is_overridden = true;
}

void ArchiveBinding::Store(BindingRecord record) {
  {
    MutexLock lock(mu_);
    if (state_.record) record.inode = state_.record->inode;
    if (state_.record != record || state_.is_moved) state_.is_unsaved = true;
    state_.record = record;
    state_.is_moved = false;
  }
  Save();
}

void ArchiveBinding::Save() {
  MutexLock file_lock(file_mu_);
  const State now = state();
  if (!now.is_unsaved) return;
  const Status written = WriteFile(*now.record);
  if (!std::exchange(save_fails_, !written.ok()) && !written.ok())
    logger_.Warning("recording the archive has failed, and is retried: " +
                    written.error().message());
  MutexLock lock(mu_);
  if (written.ok() && state_.record == now.record) state_.is_unsaved = false;
}

Status ArchiveBinding::WriteFile(BindingRecord record) const {
  // The temporary file keeps its inode when it is renamed.
  RETURN_IF_ERROR(ReserveReplacement(*view_, directory_, kBindingFileName, 1));
  ASSIGN_OR_RETURN(record.inode, view_->InodeOf(kBindingFile.PathIn(directory_) + ".new"));
  return kBindingFile.Write(*view_, directory_, EncodeBindingRecord(record));
}

bool ArchiveBinding::is_stopped() const { return state().is_stopped(); }

std::uint64_t ArchiveBinding::WritableTimeline() const {
  const State now = state();
  if (now.is_stopped() || now.is_overridden) return 0;
  // A sharded node without replicas examines no head.
  return now.has_own_head || AskPeers(now.place, now.admitted).one_has_own_head ? now.admitted : 0;
}

void ArchiveBinding::AddClaims(std::vector<std::string>& claims) const {
  const State now = state();
  if (now.is_copy()) claims.push_back(Claim(kCopyClaim, now.record->timeline));
  if (now.is_stopped()) {
    claims.emplace_back(kArchiveStoppedClaim);
    return;
  }
  if (now.is_confirmed) claims.push_back(Claim(kWriterClaim, now.place));
  if (now.has_own_head) claims.push_back(Claim(kOwnHeadClaim, now.place));
}

}  // namespace beachdb::archive
