// Finds the job queues of one page, in the order of their databases and keys. An empty queue has no
// key, so the page merges four sources: the keys, the waiters, the receipts and the returns.
//
// Invariant: the page has only queues in [first, next) that the user may read, and each source has
// contributed all that it knows about them, unless the scan of the receipts is incomplete.
//
// Lifetime: the call must outlive the page. REQUIRES: the call's subject has a shard.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "inspector/call.h"
#include "inspector/scan_budget.h"
#include "service/jobs/node_jobs.h"
#include "service/keyspace.h"
#include "types/receipt.h"

namespace beachdb::inspector {

using QueueName = NameInDatabase;  // The name is the key as the user knows it.

inline bool IsQueueType(types::Type type) {
  return type == types::Type::kList || type == types::Type::kSet || type == types::Type::kSortedSet;
}

struct QueueFacts {
  std::optional<types::Type> type;  // as one of the sources has seen it
  std::uint64_t waiters = 0;
  std::uint64_t receipts = 0;
  std::uint64_t jobs_in_receipts = 0;
  std::uint64_t first_taken_at_ms = UINT64_MAX;
  std::set<types::Type> types_of_receipts;
  service::ReturnsByQueue::Returns returns;
};

class QueuePage {
 public:
  QueuePage(const Call& call, QueueName first, std::uint64_t limit)
      : call_(call), first_(std::move(first)), limit_(limit) {}

  // These two functions end the page at the key at which the budget ends.
  Status AddKeys(const service::JobQueues& selected, ScanBudget& budget);
  void AddWaiters(ScanBudget& budget);
  void AddReceipt(const types::Receipt& receipt);
  void AddReturns(const service::ReturnsByQueue::Table& table);

  const std::map<QueueName, QueueFacts>& queues() const { return queues_; }
  // Returns where the next page begins, or nullopt if this is the last one.
  const std::optional<QueueName>& next() const { return next_; }

 private:
  // Returns the parts of the ranges in each database from first_ on, in order and without overlaps.
  std::vector<std::pair<int, service::KeyRange>> InEachDatabase(
      std::vector<service::KeyRange> ranges) const;
  // Returns the facts of a queue, which it adds if necessary, or null if the page must not have it.
  QueueFacts* Admit(std::string_view stored_key);
  bool IsBeyond(const QueueName& name) const { return next_ && name >= *next_; }
  void EndBefore(QueueName name);

  const Call& call_;
  const QueueName first_;
  const std::uint64_t limit_;
  std::map<QueueName, QueueFacts> queues_;
  std::optional<QueueName> next_;
};

}  // namespace beachdb::inspector
