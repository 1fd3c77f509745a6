// The continuous backup of one shard. It opens the store, gives the archiver its source and its
// options, and keeps the unarchived WAL files of a standalone server within their limit.
//
// In a sharded cluster, each replica has such an object. The root's holds their threads, and its
// status then describes the whole node.
//
// One thread calls the functions in the order of their declarations. Any thread may call status and
// the checks at any time.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "archive/log_source.h"
#include "base/logger.h"
#include "base/mutex.h"
#include "net/network.h"
#include "objects/object_store.h"
#include "server_base/archive_view.h"
#include "service/service.h"

namespace beachdb::archive {
class ArchiveBinding;
class Archiver;
struct ArchiverThreads;
class FeedSource;
}  // namespace beachdb::archive

namespace beachdb::server {

class KeepOption;

// Returns a new client of the archive's store. It must be thread-safe.
using StoreOpener = std::function<Result<std::unique_ptr<objects::ObjectStore>>()>;

// Opens the store of the archive or of a backup, and applies the option archive-key-file to it.
// `replacement` supplies the store instead, unless it is empty.
Result<std::unique_ptr<objects::ObjectStore>> OpenServerStore(const service::Service& service,
                                                              const std::string& address,
                                                              const StoreOpener& replacement);

class ServerArchive final : public ArchiveView {
 public:
  // If `open_store` is empty, the store is the one that the option `archive` names.
  ServerArchive(service::Shard& shard, net::Network& network, StoreOpener open_store);
  // Creates the archive of a replica. `root` must outlive the first call of Stop.
  ServerArchive(service::Shard& shard, ServerArchive& root);
  ~ServerArchive() override;

  // Checks a directory without keys. Returns kInvalidArgument, with the restore command, if the
  // archive holds data of another database. Returns the errors of the store, and kIoError if it has
  // not answered within ten seconds.
  Status CheckEmptyStart() const;
  // Checks a directory whose keys a new cluster would serve. Returns kInvalidArgument if the
  // archive is that of another database. Data never depends on the store, so its errors are only
  // logged.
  Status CheckStartWithKeys() const;
  // Returns kConflict if the archive holds any data, and otherwise the errors of the store.
  Status CheckIsUnused() const;
  // Calls CheckEmptyStart, unless the database has keys or has run with an archive.
  Status CheckStandaloneStart(const Options& engine) const;

  // These functions do not wait for the store. REQUIRES: the database is open.
  Status StartStandalone();
  Status StartWith(archive::LogSource& source) EXCLUDES(mu_);

  // Returns whether the archiver runs, and has not archived the shard's seal.
  bool is_archiving() const EXCLUDES(mu_);

  // Starts the time of UploadRest without waiting, so that many archives can stop together.
  void BeginUploadRest() EXCLUDES(mu_);
  // Tries for a few seconds to archive the remaining writes, and ends the archiver's threads.
  void UploadRest() EXCLUDES(mu_);
  // Ends all threads without another upload, and releases the database. It may be called again.
  void Stop() EXCLUDES(mu_);

  ArchiveStatus status() const override EXCLUDES(mu_);
  bool RequestCompleteBase() override EXCLUDES(mu_);
  std::vector<std::string> claims() const override;
  void SetKeep(std::uint64_t nanos) override;
  void SetKeepFlag(std::optional<std::uint64_t> nanos) override;
  const StoreOpener& store_opener() const { return open_store_; }

 private:
  // Runs a check of archive/admission.h for the directory's database, with a timeout.
  Status AskStore(Status (*check)(objects::ObjectStore&, const std::string& database)) const;
  void MaintainFeed() EXCLUDES(mu_);
  void LeaveRoot();

  service::Service& service_;
  service::Shard& shard_;
  net::Network& network_;
  const Logger logger_;  // In a replica, it names the shard in each line.
  StoreOpener open_store_;
  std::unique_ptr<objects::ObjectStore> store_;
  const std::shared_ptr<archive::ArchiverThreads> threads_;  // of all replicas
  const std::shared_ptr<archive::ArchiveBinding> binding_;   // of the node
  const std::shared_ptr<KeepOption> keep_;                   // of the node
  const bool is_root_ = false;
  ServerArchive* root_ = nullptr;  // Only a replica's archive has one, until it stops.

  // Only a standalone server has these parts. They have their own thread, because the disk fills
  // up just while the archiver waits for the store.
  std::unique_ptr<archive::FeedSource> feed_;
  std::unique_ptr<net::Poller> feed_timer_;
  std::unique_ptr<net::Thread> feed_thread_;
  std::atomic<bool> stopping_{false};

  mutable Mutex mu_;
  std::unique_ptr<archive::Archiver> archiver_ GUARDED_BY(mu_);
  ArchiveStatus idle_status_ GUARDED_BY(mu_);  // is the status while there is no archiver
  std::string feed_problem_ GUARDED_BY(mu_);
  // The root's mutex is locked before that of a replica.
  std::vector<const ServerArchive*> replicas_ GUARDED_BY(mu_);
  ArchiveStatus stopped_counts_ GUARDED_BY(mu_);  // has the counters of the stopped replicas
};

// Frees the disk space that an earlier process has used for an archive and that this one does not
// need. A failure is only logged. REQUIRES: the database is open.
void RemoveArchiveLeftovers(service::Shard& shard);

}  // namespace beachdb::server
