#include "daemon/server_archive.h"

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "archive/admission.h"
#include "archive/archiver.h"
#include "archive/archiver_options.h"
#include "archive/binding.h"
#include "archive/encryption/encrypted_store.h"
#include "archive/feed_source.h"
#include "archive/source_support.h"
#include "archive/timeline_file.h"
#include "base/try.h"
#include "daemon/keep_option.h"
#include "format/file_names.h"
#include "objects/open_store.h"
#include "raft_store/member_directory.h"
#include "server_base/data_directory.h"
#include "service/errors.h"
#include "service/time_units.h"

namespace beachdb::server {
namespace {

std::string ArchiveCheckpointPath(const service::Shard& shard) {
  return JoinPath(shard.directory, "archive-base.tmp");
}

Result<bool> HasStoredDatabase(const service::Shard& shard) {
  ASSIGN_OR_RETURN(const std::string engine, EnginePath(shard.db.fs(), shard.directory));
  return shard.db.fs().Exists(JoinPath(engine, kCurrentName));
}

// Returns the UUID of the database in the shard's directory, or an empty string if there is none.
Result<std::string> StoredDatabaseUuid(const service::Shard& shard) {
  ASSIGN_OR_RETURN(const bool has_database, HasStoredDatabase(shard));
  if (!has_database) return std::string();
  ASSIGN_OR_RETURN(const std::string engine, EnginePath(shard.db.fs(), shard.directory));
  return archive::ReadDatabaseUuid(shard.db.fs(), engine);
}

archive::ClusterReader ClusterReaderOf(const service::Service& service) {
  if (service.cluster == nullptr) return {};
  return [&service] { return service.cluster->status(); };
}

void AddArchiveCounts(const ArchiveStatus& one, ArchiveStatus& sum) {
  sum.segments += one.segments;
  sum.bases += one.bases;
  sum.gaps += one.gaps;
  sum.uploaded_bytes += one.uploaded_bytes;
  sum.requests += one.requests;
  sum.failures += one.failures;
}

// Adds the status of a replica to that of its node, which shows the worst lag and the oldest base.
// The range of an idle shard ends at its last write, although later times can be restored.
void AddArchiveOfShard(cluster::ShardNumber shard, const ArchiveStatus& one, ArchiveStatus& node) {
  AddArchiveCounts(one, node);
  if (node.problem.empty() && !one.problem.empty())
    node.problem = fmt::format("shard {}: {}", shard, one.problem);
  if (node.oldest_unarchived_ms == 0 ||
      (one.oldest_unarchived_ms != 0 && one.oldest_unarchived_ms < node.oldest_unarchived_ms))
    node.oldest_unarchived_ms = one.oldest_unarchived_ms;
  node.timeline = std::max(node.timeline, one.timeline);
  node.position = std::max(node.position, one.position);
  node.restorable_from_ms = std::max(node.restorable_from_ms, one.restorable_from_ms);
  node.restorable_to_ms = std::max(node.restorable_to_ms, one.restorable_to_ms);
  node.last_base_ms = std::min(node.last_base_ms, one.last_base_ms);
  node.uploads_base = node.uploads_base || one.uploads_base;
}

// Returns the latest time that a replica's log can restore, or UINT64_MAX if it lacks no write.
std::uint64_t LastRestorableMs(const ArchiveStatus& one) {
  if (one.oldest_unarchived_ms == 0) return UINT64_MAX;
  return std::max(one.restorable_to_ms, one.ends_in_gap ? 0 : one.oldest_unarchived_ms - 1);
}

}  // namespace

Result<std::unique_ptr<objects::ObjectStore>> OpenServerStore(const service::Service& service,
                                                              const std::string& address,
                                                              const StoreOpener& replacement) {
  Environment& environment = service.environment;
  ASSIGN_OR_RETURN(std::unique_ptr<objects::ObjectStore> store,
                   replacement ? replacement() : objects::OpenStore(address, environment));
  return archive::WithArchiveKeys(
      std::move(store),
      archive::KeysFromFile(environment.file_system(), service.settings.archive_key_file),
      service.clock);
}

ServerArchive::ServerArchive(service::Shard& shard, net::Network& network, StoreOpener open_store)
    : service_(shard.service),
      shard_(shard),
      network_(network),
      logger_(service_.logger),
      open_store_([&service = service_, replacement = std::move(open_store)] {
        return OpenServerStore(service, service.settings.archive, replacement);
      }),
      threads_(std::make_shared<archive::ArchiverThreads>(network, logger_,
                                                          archive::ArchiverThreads::Use::kShared)),
      binding_(std::make_shared<archive::ArchiveBinding>(
          shard.db.fs(), shard.directory, ClusterReaderOf(service_), service_.logger)),
      keep_(std::make_shared<KeepOption>(shard, network, ClusterReaderOf(service_))),
      is_root_(true) {
  idle_status_.url = service_.settings.archive;
}

ServerArchive::ServerArchive(service::Shard& shard, ServerArchive& root)
    : service_(shard.service),
      shard_(shard),
      network_(root.network_),
      logger_([&shard](LogLevel level, std::string_view line) {
        shard.service.logger.Log(level, fmt::format("shard {}: {}", shard.number, line));
      }),
      open_store_(root.open_store_),
      threads_(root.threads_),
      binding_(root.binding_),
      keep_(root.keep_),
      root_(&root) {
  idle_status_.url = service_.settings.archive;
  MutexLock lock(root.mu_);
  root.replicas_.push_back(this);
}

ServerArchive::~ServerArchive() { Stop(); }

// ---- starting -----------------------------------------------------------------------------------

Status ServerArchive::AskStore(Status (*check)(objects::ObjectStore&,
                                               const std::string& database)) const {
  constexpr std::uint64_t kTimeoutSeconds = 10;
  ASSIGN_OR_RETURN(const std::string database, StoredDatabaseUuid(shard_));
  // Only a cancellation ends a request early, and it lasts, so the check needs a client of its own.
  ASSIGN_OR_RETURN(const auto store, open_store_());
  Status verdict;
  std::atomic<bool> finished{false};
  const auto ask = [&] {
    verdict = check(*store, database);
    finished = true;
  };
  ASSIGN_OR_RETURN(auto thread, network_.Start("beachd-probe", ask));
  Clock& clock = service_.clock;
  const std::uint64_t deadline = clock.MonotonicNanos() + kTimeoutSeconds * service::kSecond;
  while (!finished && !stopping_ && clock.MonotonicNanos() < deadline)
    clock.SleepNanos(5 * service::kMillisecond);
  store->Cancel();
  thread.reset();

  if (verdict.ok() || verdict.error().code() != Code::kShutDown) return verdict;
  return Error(Code::kIoError,
               fmt::format("{} has not answered within {} s", store->url(), kTimeoutSeconds));
}

Status ServerArchive::CheckEmptyStart() const {
  const Status verdict = AskStore(&archive::MayStartEmpty);
  if (verdict.ok()) return OkStatus();
  const Error& error = verdict.error();
  if (error.code() == Code::kConflict) return service::InvalidArgument(error.message());
  return Error(error.code(),
               fmt::format("{}; this server has no data and cannot check that its archive is empty "
                           "too: correct that, or start without --archive",
                           error.message()));
}

Status ServerArchive::CheckStartWithKeys() const {
  const Status verdict = AskStore(&archive::RefuseOtherDatabase);
  if (verdict.ok()) return OkStatus();
  const Error& error = verdict.error();
  if (error.code() == Code::kConflict) return service::InvalidArgument(error.message());
  if (stopping_) return error;
  logger_.Warning("the cluster starts, and checks its archive before the first upload: " +
                  error.message());
  return OkStatus();
}

Status ServerArchive::CheckIsUnused() const {
  return AskStore([](objects::ObjectStore& store, const std::string& /*database*/) {
    return archive::MayStartEmpty(store);
  });
}

Status ServerArchive::CheckStandaloneStart(const Options& engine) const {
  FileSystem& fs = shard_.db.fs();
  const std::string& directory = shard_.directory;
  ASSIGN_OR_RETURN(const bool has_database, HasStoredDatabase(shard_));
  if (!has_database) return CheckEmptyStart().WithContext(directory + " holds no database: ");
  ASSIGN_OR_RETURN(const bool has_archived, archive::HasTimelineFile(fs, directory));
  if (has_archived) return OkStatus();
  // A start without the option, as after the installation of a package, leaves an empty database.
  ASSIGN_OR_RETURN(const bool has_keys, cluster::HoldsKeys(directory, engine));
  return has_keys ? OkStatus() : CheckEmptyStart().WithContext(directory + " holds no keys: ");
}

Status ServerArchive::StartStandalone() {
  shard_.key_counts.ExpectTimeStamps();
  feed_ = std::make_unique<archive::FeedSource>(shard_.db, shard_.directory, service_.environment,
                                                service_.logger);
  MaintainFeed();
  const auto keep_maintaining = [this] {
    for (;;) {
      feed_timer_->AwaitWake(200 * service::kMillisecond);
      if (stopping_) return;
      MaintainFeed();
    }
  };
  ASSIGN_OR_RETURN(feed_timer_, network_.NewPoller());
  ASSIGN_OR_RETURN(feed_thread_, network_.Start("beachd-feed", keep_maintaining));
  return StartWith(*feed_);
}

void ServerArchive::MaintainFeed() {
  const service::Settings& settings = service_.settings;
  // The memtables need space both in the WAL and in tables.
  const std::uint64_t reserve =
      2 * std::min<std::uint64_t>(settings.write_buffer, settings.memory / 4);
  // The engine drops whole WAL files, so a smaller buffer would leave gaps without any outage.
  const std::uint64_t buffer = std::max<std::uint64_t>(settings.archive_buffer, reserve);
  const Status outcome = feed_->Maintain(buffer, reserve);
  const std::string problem =
      outcome.ok() ? "" : "the archive cannot retain the WAL: " + outcome.error().message();
  MutexLock lock(mu_);
  if (std::exchange(feed_problem_, problem).empty() && !problem.empty())
    service_.logger.Warning(problem);
}

Status ServerArchive::StartWith(archive::LogSource& source) {
  const service::Settings& settings = service_.settings;
  archive::ArchiverOptions options;
  options.schedule = [&settings] {
    return archive::ArchiveSchedule{settings.archive_interval, settings.archive_base_interval,
                                    settings.archive_keep};
  };
  options.checkpoint_folder = ArchiveCheckpointPath(shard_);
  if (root_ != nullptr) options.threads = threads_.get();
  // Each replica keeps its own segments in memory.
  if (root_ != nullptr) options.segment_bytes /= 4;
  ASSIGN_OR_RETURN(store_, open_store_().WithContext("archive: "));
  options.is_directory = !objects::IsUrl(store_->url());
  options.binding = binding_.get();
  options.keep = &keep_->stored();
  if (is_root_) {
    // The archivers of the replicas may run already, but they wait until the binding is open.
    RETURN_IF_ERROR(keep_->Start(*store_, *binding_));
    RETURN_IF_ERROR(binding_->Open(store_->url()));
  }
  auto archiver = std::make_unique<archive::Archiver>(source, *store_, service_.environment,
                                                      network_, logger_, std::move(options));
  RETURN_IF_ERROR(archiver->Start());
  MutexLock lock(mu_);
  archiver_ = std::move(archiver);
  return OkStatus();
}

bool ServerArchive::is_archiving() const {
  MutexLock lock(mu_);
  return archiver_ != nullptr && !archiver_->is_finished();
}

// ---- stopping -----------------------------------------------------------------------------------

void ServerArchive::BeginUploadRest() {
  MutexLock lock(mu_);
  if (archiver_ != nullptr) archiver_->BeginStop();
}

void ServerArchive::UploadRest() {
  archive::Archiver* archiver = nullptr;
  {
    MutexLock lock(mu_);
    archiver = archiver_.get();
  }
  if (archiver != nullptr) archiver->Stop();
}

void ServerArchive::LeaveRoot() {
  ServerArchive* const root = std::exchange(root_, nullptr);
  if (root == nullptr) return;
  MutexLock lock(root->mu_);
  std::erase(root->replicas_, this);
  AddArchiveCounts(status(), root->stopped_counts_);
}

void ServerArchive::Stop() {
  LeaveRoot();
  std::unique_ptr<archive::Archiver> archiver;
  {
    MutexLock lock(mu_);
    if (archiver_ != nullptr) idle_status_ = archiver_->status();
    archiver = std::move(archiver_);
  }
  archiver.reset();
  if (is_root_) keep_->Stop();
  stopping_ = true;
  if (feed_thread_ != nullptr) feed_timer_->Wake();
  feed_thread_.reset();
  feed_.reset();
}

// ---- the status, and servers without an archive -------------------------------------------------

ArchiveStatus ServerArchive::status() const {
  MutexLock lock(mu_);
  ArchiveStatus current = archiver_ != nullptr ? archiver_->status() : idle_status_;
  if (current.problem.empty()) current.problem = feed_problem_;
  if (is_root_) current.keep_notice = keep_->Notice();
  AddArchiveCounts(stopped_counts_, current);
  // The root's log has ended at its seal, so the times of the replicas take the place of its own.
  if (!replicas_.empty()) {
    current.restorable_from_ms = current.restorable_to_ms = 0;
    current.last_base_ms = UINT64_MAX;
  }
  std::uint64_t last_ms = UINT64_MAX;
  for (const ServerArchive* replica : replicas_) {
    const ArchiveStatus one = replica->status();
    AddArchiveOfShard(replica->shard_.number, one, current);
    last_ms = std::min(last_ms, LastRestorableMs(one));
  }
  current.restorable_to_ms = std::min(current.restorable_to_ms, last_ms);
  if (!replicas_.empty() && (current.last_base_ms == 0 || last_ms < current.restorable_from_ms))
    current.restorable_from_ms = current.restorable_to_ms = 0;
  current.is_stopped = binding_->is_stopped() && !current.problem.empty();
  return current;
}

bool ServerArchive::RequestCompleteBase() {
  // The command demands FORCE only for a stop that the status shows.
  const bool is_stopped = status().is_stopped;
  MutexLock lock(mu_);
  if (archiver_ == nullptr || !archiver_->RequestCompleteBase()) return false;
  if (is_stopped) binding_->Override();
  return true;
}

std::vector<std::string> ServerArchive::claims() const {
  std::vector<std::string> all;
  binding_->AddClaims(all);
  keep_->stored().AddClaims(all);
  return all;
}

void ServerArchive::SetKeep(std::uint64_t nanos) { keep_->Set(nanos); }

void ServerArchive::SetKeepFlag(std::optional<std::uint64_t> nanos) { keep_->SetFlag(nanos); }

void RemoveArchiveLeftovers(service::Shard& shard) {
  const service::Settings& settings = shard.service.settings;
  Status removed;
  if (settings.archive.empty() || settings.cluster != service::kClusterOff)
    removed = archive::RetireFeedSource(shard.db, shard.directory);
  if (removed.ok() && settings.archive.empty())
    removed = RemoveTree(shard.db.fs(), ArchiveCheckpointPath(shard));
  if (!removed.ok())
    shard.service.logger.Warning("cannot remove the files of an archive: " +
                                 removed.error().message());
}

}  // namespace beachdb::server
