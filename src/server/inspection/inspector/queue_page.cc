#include "inspector/queue_page.h"

#include <algorithm>
#include <cstddef>

#include "base/try.h"
#include "inspector/key_scanner.h"
#include "protocol/words.h"
#include "service/shard.h"

namespace beachdb::inspector {
namespace {

QueueName NameOfQueue(std::string_view stored_key) {
  return {service::DatabaseOf(stored_key), std::string(service::ClientKey(stored_key))};
}

// A pattern without a wildcard gets the range of one key. The prefix "celery" would also cover
// Celery's results, of which there may be millions.
service::KeyRange RangeOfPattern(std::string_view pattern) {
  const std::string prefix = protocol::GlobPrefix(pattern);
  for (std::size_t i = 0; i < pattern.size(); i += pattern[i] == '\\' ? 2 : 1) {
    if (pattern[i] == '*' || pattern[i] == '?' || pattern[i] == '[')
      return service::KeyRange::OfPrefix(prefix);
  }
  return {prefix, prefix + '\0'};
}

}  // namespace

Status QueuePage::AddKeys(const service::JobQueues& selected, ScanBudget& budget) {
  std::vector<service::KeyRange> ranges(selected.patterns().size());
  std::ranges::transform(selected.patterns(), ranges.begin(), RangeOfPattern);
  for (const auto& [database, range] : InEachDatabase(std::move(ranges))) {
    KeyScanner keys(call_, database, range);
    for (; keys.FindOwnKey(budget) && !IsBeyond(NameOfQueue(keys.at().key())); keys.Next()) {
      budget.CountItem();
      const std::optional<types::Metadata> metadata = keys.metadata();
      if (!metadata || !IsQueueType(metadata->type) || !selected.Matches(keys.key())) continue;
      if (QueueFacts* const queue = Admit(keys.at().key())) queue->type = metadata->type;
    }
    RETURN_IF_ERROR(keys.status());
    if (keys.Valid()) {
      EndBefore(NameOfQueue(keys.at().key()));
      break;
    }
  }
  return OkStatus();
}

void QueuePage::AddWaiters(ScanBudget& budget) {
  const service::Waiters& waiters = call_.subject().shard->waiters;
  // The page may end at any key that this function examines, so it examines only readable keys.
  const std::vector<std::string> prefixes = ReadablePrefixes(call_.user());
  std::vector<service::KeyRange> readable(prefixes.size());
  std::ranges::transform(prefixes, readable.begin(), service::KeyRange::OfPrefix);
  for (const auto& [database, range] : InEachDatabase(std::move(readable))) {
    for (const service::KeyRange& stored : service::StoredRanges(database, range)) {
      for (auto awaited = waiters.FirstAwaited(stored.from); awaited && awaited->key < stored.to;
           awaited = waiters.FirstAwaited(awaited->key + '\0')) {
        const QueueName name = NameOfQueue(awaited->key);
        if (IsBeyond(name) || !budget.HasMore()) return EndBefore(name);
        budget.CountItem();
        QueueFacts* const queue = IsQueueType(awaited->type) ? Admit(awaited->key) : nullptr;
        if (queue == nullptr) continue;
        queue->type = awaited->type;
        queue->waiters = awaited->waiters;
      }
    }
  }
}

void QueuePage::AddReceipt(const types::Receipt& receipt) {
  QueueFacts* const queue = Admit(receipt.queue);
  if (queue == nullptr) return;
  queue->type = receipt.type;
  ++queue->receipts;
  queue->jobs_in_receipts += receipt.elements.size();
  queue->first_taken_at_ms = std::min(queue->first_taken_at_ms, receipt.taken_at_ms);
  queue->types_of_receipts.insert(receipt.type);
}

void QueuePage::AddReturns(const service::ReturnsByQueue::Table& table) {
  for (const auto& [stored_key, returns] : table.queues) {
    if (QueueFacts* const queue = Admit(stored_key)) queue->returns = returns;
  }
}

std::vector<std::pair<int, service::KeyRange>> QueuePage::InEachDatabase(
    std::vector<service::KeyRange> ranges) const {
  std::ranges::sort(ranges, {}, &service::KeyRange::from);
  std::vector<std::pair<int, service::KeyRange>> parts;
  for (int database = first_.first; database < service::kDatabases; ++database) {
    std::string floor = database == first_.first ? first_.second : "";
    for (const service::KeyRange& range : ranges) {
      if (!range.to.empty() && range.to <= floor) continue;
      parts.emplace_back(database, service::KeyRange{std::max(range.from, floor), range.to});
      if (range.to.empty()) break;
      floor = range.to;
    }
  }
  return parts;
}

QueueFacts* QueuePage::Admit(std::string_view stored_key) {
  const QueueName name = NameOfQueue(stored_key);
  if (name < first_ || IsBeyond(name) || !call_.Owns(stored_key) ||
      !call_.user().May(service::Right::kRead, name.second))
    return nullptr;
  QueueFacts& queue = queues_[name];
  if (queues_.size() > limit_) EndBefore(queues_.rbegin()->first);
  return IsBeyond(name) ? nullptr : &queue;
}

void QueuePage::EndBefore(QueueName name) {
  if (IsBeyond(name)) return;
  queues_.erase(queues_.lower_bound(name), queues_.end());
  next_ = std::move(name);
}

}  // namespace beachdb::inspector
