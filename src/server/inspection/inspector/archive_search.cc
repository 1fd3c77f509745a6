#include "inspector/archive_search.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "base/try.h"
#include "server_base/archive_view.h"
#include "service/errors.h"
#include "service/limits/budget.h"

namespace beachdb::inspector {

// The mutex of ArchiveSearch guards all fields except `query`, which never changes.
struct ArchiveSearch::Search {
  bool Answers(const history::KeyQuery& asked) const {
    return query.database == asked.database && query.key == asked.key && query.from == asked.from &&
           query.to == asked.to && query.writes_max == asked.writes_max;
  }
  void Cancel() {
    cancelled = true;
    if (store != nullptr) store->Cancel();
  }

  history::KeyQuery query;
  std::uint64_t polled_at = 0;
  bool cancelled = false;
  std::unique_ptr<objects::ObjectStore> store;  // only while the search runs
  State state;
};

ArchiveSearch::ArchiveSearch(service::Service& service, net::Network& network, OpenStore open_store)
    : service_(service), network_(network), open_store_(std::move(open_store)) {}

ArchiveSearch::~ArchiveSearch() {
  {
    MutexLock lock(mu_);
    stopping_ = true;
    for (const auto& search : searches_) search->Cancel();
  }
  if (thread_ == nullptr) return;
  changed_.NotifyAll();
  thread_.reset();
}

Result<ArchiveSearch::State> ArchiveSearch::Poll(const history::KeyQuery& query) {
  MutexLock lock(mu_);
  if (thread_ == nullptr) {
    ASSIGN_OR_RETURN(thread_, network_.Start("beachd-history", [this] { Work(); }));
  }
  DropIdle();
  auto found = std::find_if(searches_.begin(), searches_.end(),
                            [&](const auto& search) { return search->Answers(query); });
  if (found == searches_.end()) {
    if (searches_.size() == kSearchesMax) {
      return service::TryAgain(fmt::format(
          "{} other searches of the archive are open; retry, or use beach backup history",
          kSearchesMax));
    }
    found = searches_.insert(searches_.end(), std::make_shared<Search>());
    (*found)->query = query;
    changed_.NotifyAll();
  }
  (*found)->polled_at = service_.clock.MonotonicNanos();
  State state = (*found)->state;
  if (state.outcome) searches_.erase(found);
  return state;
}

void ArchiveSearch::DropIdle() {
  const std::uint64_t now = service_.clock.MonotonicNanos();
  for (const auto& search : searches_) {
    if (now > search->polled_at + kIdleNanos) search->Cancel();
  }
  std::erase_if(searches_, [](const auto& search) { return search->cancelled; });
}

// ---- the thread ---------------------------------------------------------------------------------

void ArchiveSearch::Work() {
  while (const std::shared_ptr<Search> search = Take()) {
    Result<history::KeyHistory> outcome = Run(*search);
    std::unique_ptr<objects::ObjectStore> store;  // Its connections close without the lock.
    MutexLock lock(mu_);
    store.swap(search->store);
    search->state.outcome = std::move(outcome);
  }
}

std::shared_ptr<ArchiveSearch::Search> ArchiveSearch::Take() {
  MutexLock lock(mu_);
  while (!stopping_) {
    for (const auto& search : searches_) {
      if (!std::exchange(search->state.started, true)) return search;
    }
    network_.Wait(mu_, changed_);
  }
  return nullptr;
}

Result<history::KeyHistory> ArchiveSearch::Run(Search& search) {
  // Like a connection, a search may take at most half of the free memory.
  service::Charge charge(service_.memory, std::make_shared<service::ConnectionMemory>());
  if (!charge.TrySet(kMemoryBytes)) {
    return Error(Code::kBusy,
                 fmt::format("a search of the archive needs {} MiB of free client-memory; raise "
                             "that option, or use beach backup history",
                             2 * kMemoryBytes >> 20));
  }
  ASSIGN_OR_RETURN(auto store, open_store_());
  history::Source source{.store = store.get(),
                         .network = &network_,
                         .environment = &service_.environment,
                         .now_ms = service_.clock.WallMicros() / 1000};
  source.read_ahead_bytes = kMemoryBytes / 6;  // The rest is for decoded segments and the base.
  source.progress = [&](const history::Progress& done) { return NoteProgress(search, done.bytes); };
  // Another timeline may be that of a restored copy, or of another database.
  source.timeline = service_.shard().archive->status().timeline;
  if (source.timeline == 0u)
    return Error(Code::kBusy, "this server has no timeline in the archive yet; try again later");
  {
    MutexLock lock(mu_);
    search.store = std::move(store);
  }
  RETURN_IF_ERROR(NoteProgress(search, 0));
  return history::ReadKeyHistory(source, search.query);
}

Status ArchiveSearch::NoteProgress(Search& search, std::uint64_t bytes) {
  MutexLock lock(mu_);
  search.state.bytes = bytes;
  DropIdle();
  if (search.cancelled) return Error(Code::kShutDown, "the search was cancelled");
  if (service_.stopping) return Error(Code::kShutDown, "the server is stopping");
  return OkStatus();
}

}  // namespace beachdb::inspector
