// Reads the histories of keys from the server's archive. That can take minutes, so no request
// waits for it: a client repeats its question until the answer is there.
//
// Thread safety: thread-safe. The searches run one after the other, on a thread that starts with
// the first of them. Each has its own client of the store, so that it can be cancelled.
//
// Limits: a search uses no disk, and reserves kMemoryBytes of client-memory. It is dropped when no
// client has asked for it for kIdleNanos.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/mutex.h"
#include "beachdb/result.h"
#include "history/key_history.h"
#include "net/network.h"
#include "objects/object_store.h"
#include "service/service.h"
#include "service/time_units.h"

namespace beachdb::inspector {

class ArchiveSearch {
 public:
  static constexpr std::size_t kSearchesMax = 8;
  static constexpr std::size_t kMemoryBytes = 48u << 20;
  static constexpr std::uint64_t kIdleNanos = 10 * service::kSecond;

  using OpenStore = std::function<Result<std::unique_ptr<objects::ObjectStore>>()>;

  struct State {
    bool started = false;
    std::uint64_t bytes = 0;  // downloaded so far
    std::optional<Result<history::KeyHistory>> outcome;
  };

  // REQUIRES: the server has an archive, which outlives this object.
  ArchiveSearch(service::Service& service, net::Network& network, OpenStore open_store);
  // Cancels the running search, and waits for the thread.
  ~ArchiveSearch();

  // Returns the state of the search for `query`, which it queues if there is none. An outcome is
  // returned only once. Returns kBusy if the queue is full. It never waits for the store.
  Result<State> Poll(const history::KeyQuery& query) EXCLUDES(mu_);

 private:
  struct Search;

  void DropIdle() REQUIRES(mu_);
  void Work() EXCLUDES(mu_);
  // Waits for a search that has not started. Returns nullptr when the object is being destroyed.
  std::shared_ptr<Search> Take() EXCLUDES(mu_);
  Result<history::KeyHistory> Run(Search& search) EXCLUDES(mu_);
  // Records the progress, and returns an error if the search should end.
  Status NoteProgress(Search& search, std::uint64_t bytes) EXCLUDES(mu_);

  service::Service& service_;
  net::Network& network_;
  const OpenStore open_store_;

  Mutex mu_;
  CondVar changed_;
  std::vector<std::shared_ptr<Search>> searches_ GUARDED_BY(mu_);  // in the order of their arrival
  bool stopping_ GUARDED_BY(mu_) = false;
  std::unique_ptr<net::Thread> thread_;  // Poll sets it while it holds the mutex.
};

}  // namespace beachdb::inspector
