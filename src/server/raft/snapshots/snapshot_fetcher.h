// Fetches a snapshot from another node into a subdirectory of the data directory, on its own
// thread. It resumes after a lost connection and after a restart, and verifies every file.
//
// Thread safety: thread-safe. No method other than the destructor blocks.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/logger.h"
#include "base/mutex.h"
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "peers/channel.h"
#include "raft_store/applied_state.h"
#include "snapshots/download.h"
#include "snapshots/transfer.h"

namespace beachdb::cluster {

// A complete, verified and durable database that ServedDb::Replace can open.
struct FetchedSnapshot {
  std::string folder;  // the name of a subdirectory of the data directory, starting with "engine-"
  AppliedState state;
};

// Allocates the disk space for the file ENGINE that makes `snapshot` the database of `directory`.
Status ReserveEngineFile(FileSystem& fs, const std::string& directory,
                         const FetchedSnapshot& snapshot);

class SnapshotFetcher {
 public:
  using Connect = std::function<Result<std::unique_ptr<Channel>>()>;

  struct Progress {
    bool active = false;
    std::uint64_t bytes_done = 0;
    std::uint64_t bytes = 0;
  };

  // `on_result` is called on the fetcher's thread when TakeResult has a result.
  SnapshotFetcher(Environment& environment, net::Network& network, std::string directory,
                  const Logger& logger, std::function<void()> on_result);
  ~SnapshotFetcher();

  // Starts to fetch a snapshot whose applied index is at least `index_min`. Does nothing if a fetch
  // is active or its result has not been taken.
  void Start(Connect connect, std::uint64_t index_min);

  // Ends an active fetch without a result, and removes the files of any unfinished fetch.
  void Abandon();

  // Gives up the connection of an active fetch. The fetch ends with an error, unless all files have
  // arrived.
  void Disconnect();

  Progress progress() const;

  // Returns the result of a finished fetch, once. The caller then owns the folder. After an error
  // the fetched files are kept, so that the next Start can continue with them.
  std::optional<Result<FetchedSnapshot>> TakeResult();

 private:
  struct Job {
    Connect connect;
    std::uint64_t index_min = 0;
  };

  Status WakeThread() REQUIRES(mu_);
  void Cancel() REQUIRES(mu_);
  bool cancelled() const EXCLUDES(mu_);

  // The following methods run on the fetcher's thread.
  void Run() EXCLUDES(mu_);
  Result<FetchedSnapshot> Fetch(const Job& job) EXCLUDES(mu_);
  Result<AppliedState> Verify(Channel& channel, std::uint64_t index_min);
  // Gives the verified folder its final name, durably, and returns that name.
  Result<std::string> Publish();
  void Finish(const Result<FetchedSnapshot>& result) EXCLUDES(mu_);
  void Tell(Channel& channel, TransferRequest::What what) const;
  void NoteRemoval(const Status& removed) const;

  Environment& environment_;
  net::Network& network_;
  const std::string directory_;
  const Logger logger_;
  const std::function<void()> on_result_;
  Download download_;  // Only the fetcher's thread uses it.

  mutable Mutex mu_;
  std::optional<Job> job_ GUARDED_BY(mu_);  // a fetch that the thread has not begun yet
  bool discard_ GUARDED_BY(mu_) = false;    // The thread must remove the fetched files.
  bool cancelled_ GUARDED_BY(mu_) = false;  // The running fetch must end without a result.
  bool thread_runs_ GUARDED_BY(mu_) = false;
  std::shared_ptr<Channel> channel_ GUARDED_BY(mu_);
  Progress progress_ GUARDED_BY(mu_);
  std::optional<Result<FetchedSnapshot>> result_ GUARDED_BY(mu_);
  std::unique_ptr<net::Thread> thread_ GUARDED_BY(mu_);  // ends when it has no work
};

}  // namespace beachdb::cluster
