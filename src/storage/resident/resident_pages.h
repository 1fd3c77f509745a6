// A cache of the decoded records of large collections. A read of a page costs a fraction of a
// lookup or a scan in the engine, which must search the memtables and all sorted runs.
//
// The cache belongs to one open database. It holds only committed records, and may drop any page at
// any time.
//
// Invariants:
//   1. Each batch is applied to the pages before it becomes visible. A page is therefore right for
//      every visible state from Page::valid_from on.
//   2. A loaded page is added only if no batch was committed since the state that it has read.
//
// The second command that misses in a part of a body loads pages, so data that is used once costs
// almost nothing. While the cache is full, only a few of those misses replace a page.
//
// Thread safety: thread-safe. The lock order is hand_mu_, a stripe's mutex, and the block cache.
// Lifetime: release all PageRefs before the database is closed.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <span>
#include <string_view>

#include "base/mutex.h"
#include "beachdb/db.h"
#include "kv/commit_observer.h"
#include "resident/page.h"
#include "resident/page_list.h"

namespace beachdb {

class ResidentPages final : public CommitObserver {
 public:
  // With kAudited, which is for tests, every hit is compared with the engine, and pages are dropped
  // at random.
  enum class Mode : std::uint8_t { kNormal, kAudited };

  // Gives the database a cache. REQUIRES: it is open for writing, and no other thread uses it.
  static void AttachTo(Db& db, Mode mode);
  // Returns the cache of the database, or null if it has none.
  static ResidentPages* Of(const Db& db);

  // Return whether pages can hold the key, or all keys in [from, to).
  static bool MayHold(std::string_view key) {
    return key.size() >= kPagedPartSize && key.starts_with(kPagedPrefix) &&
           key[kPagedPartSize - 1] != '\xff';
  }
  static bool MayHold(std::string_view from, std::string_view to);

  // Returns the page at the position as `snapshot` sees it, or null if the caller must read the
  // engine. Only the thread that writes to the bodies may omit the snapshot. `loads_left` is the
  // number of pages that the caller's command may still load.
  // REQUIRES: MayHold is true for the keys of the position's part.
  PageRef Find(const PagePosition& position, const Snapshot* snapshot, int& loads_left);

  // Starts to load the records of up to PageList::kPrefetchMax keys, and replaces the contents of
  // `pages` by their pages. The rule of Find for `snapshot` applies. Without one, `pages` must not
  // be used after the next write. REQUIRES: the keys are of one part, and MayHold accepts them.
  void Prefetch(std::span<const std::string_view> keys, const Snapshot* snapshot,
                PrefetchedPages& pages);

  std::size_t memory_usage() const override { return memory_.used(); }
  void OnCommit(std::string_view batch, std::uint64_t first_seqno) override;
  void OnIngest(std::uint64_t last_seqno) override;
  void OnBudgetChange() override { Trim(); }

 private:
  using Bodies = std::map<std::uint64_t, PageList>;
  // Remembers that a command has recently missed in a part.
  struct Miss {
    std::uint32_t part_hash = 0;
    std::uint32_t pause = 0;  // the number of further misses before the next attempt to load
  };
  struct alignas(64) Stripe {
    Mutex mu;
    Bodies bodies GUARDED_BY(mu);
    std::array<Miss, 128> misses GUARDED_BY(mu);
    std::uint32_t misses_while_full GUARDED_BY(mu) = 0;
    std::uint64_t audited_hits GUARDED_BY(mu) = 0;
  };
  // The page at which eviction continues.
  struct Hand {
    std::size_t stripe = 0;
    std::uint64_t body = 0;
    std::size_t page = 0;
  };

  ResidentPages(Engine& engine, Mode mode);

  Stripe& StripeOf(std::uint64_t body) { return stripes_[body % stripes_.size()]; }
  // Notes a miss. Returns its record if a page should be loaded, and otherwise null.
  Miss* NoteMiss(Stripe& stripe, const PageList* list, const PagePosition& position,
                 int& loads_left) REQUIRES(stripe.mu);
  PageRef Load(const PagePosition& position, const PageGap& gap, Miss& miss);
  void Audit(const Page& page, const Snapshot* snapshot);
  void Apply(std::string_view batch, std::uint64_t last_seqno);
  void ApplyToBody(std::span<const BatchOp> ops, std::uint64_t last_seqno);
  void Drop(std::string_view from, std::string_view to);
  void DropAll();
  // Evicts pages until they fit into their share of the memory.
  void Trim() EXCLUDES(hand_mu_);

  Engine& engine_;
  const Mode mode_;
  PageMemory memory_;
  // The last sequence number of the latest batch. It is set before the batch is applied.
  std::atomic<std::uint64_t> committed_;
  std::array<Stripe, 32> stripes_;
  Mutex hand_mu_;
  Hand hand_ GUARDED_BY(hand_mu_);
};

}  // namespace beachdb
