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
#include "beachdb/result.h"
#include "io/environment.h"
#include "net/network.h"
#include "peers/channel.h"
#include "raft_store/applied_state.h"

namespace beachdb::cluster {

// A complete, verified and durable database that ServedDb::Replace can open.
struct FetchedSnapshot {
  std::string folder;  // the name of a subdirectory of the data directory, starting with "engine-"
  AppliedState state;
};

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

  Progress progress() const;

  // Returns the result of a finished fetch, once. The caller then owns the folder. After an error
  // the fetched files are kept, so that the next Start can continue with them.
  std::optional<Result<FetchedSnapshot>> TakeResult();
};

}  // namespace beachdb::cluster
