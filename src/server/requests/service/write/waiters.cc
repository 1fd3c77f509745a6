#include "service/write/waiters.h"

#include <algorithm>

#include "types/stream/stream.h"

namespace beachdb::service {
namespace {

template <typename Visit>
void ForEachAwaitedKey(const Pipeline& pipeline, const Visit& visit) {
  const Command& command = pipeline.commands()[pipeline.wait.command];
  const Arguments args = pipeline.ArgsOf(command);
  // A command without keys waits only for its time. It needs a place that no write concerns.
  if (command.spec->timeout == Timeout::kUnlimited) return visit("\xff\xffkw");
  const KeyIndexes keys = command.spec->KeysOf(args);
  for (std::size_t i = keys.Front(); i != 0; i = keys.After(i)) {
    visit(args[i]);
    if (pipeline.wait.wanted.only_first_key) return;
  }
}

}  // namespace

void Waiters::Interrupt(const PipelineRef& pipeline, WaitEnd why) {
  WaitEnd none = WaitEnd::kNone;
  if (!pipeline->wait.end.compare_exchange_strong(none, why)) return;
  MutexLock lock(mu_);
  interrupted_.push_back(pipeline);
  has_interrupted_ = true;
}

std::vector<PipelineRef> Waiters::TakeInterrupted() {
  if (!has_interrupted_) return {};
  MutexLock lock(mu_);
  has_interrupted_ = false;
  // A pipeline may have been answered and submitted again in the meantime.
  std::erase_if(interrupted_,
                [](const PipelineRef& pipeline) { return pipeline->wait.end == WaitEnd::kNone; });
  return std::exchange(interrupted_, {});
}

std::optional<Waiters::Awaited> Waiters::FirstAwaited(std::string_view from) const {
  MutexLock lock(queues_mu_);
  auto next = queues_.lower_bound({from, {}, 0});
  if (next == queues_.end()) return std::nullopt;
  const auto [key, type, order] = next->first;
  Awaited awaited{std::string(key), type};
  for (; next != queues_.end() && std::get<0>(next->first) == key; ++next) ++awaited.waiters;
  return awaited;
}

bool Waiters::IsAwaited(std::string_view key) const {
  const auto first = queues_.lower_bound({key, {}, 0});
  return first != queues_.end() && std::get<0>(first->first) == key;
}

bool Waiters::IsRemovalAwaited(std::string_view key) const {
  const auto first = removal_places_.lower_bound({key, 0});
  return first != removal_places_.end() && first->first == key;
}

void Waiters::Park(const PipelineRef& pipeline) {
  Wait& wait = pipeline->wait;
  if (wait.order == 0) wait.order = ++last_order_;
  parked_.emplace(pipeline.get(), changes_);
  AddRetry(*pipeline, wait.wanted.retry_at_ms);
  ForEachAwaitedKey(*pipeline, [&](std::string_view key) {
    MutexLock lock(queues_mu_);
    if (!IsAwaited(key)) awaited_keys_.Add();
    queues_.emplace(Place{key, wait.wanted.type, wait.order}, pipeline);
    if (!wait.wanted.or_removal) return;
    if (!IsRemovalAwaited(key)) keys_awaiting_removal_.Add();
    removal_places_.emplace(key, wait.order);
  });
  charge_.Set(queues_.size() * kBytesPerKey);
  if (!pipeline->is_forwarded()) blocked_clients_.Add();
}

bool Waiters::Remove(const Pipeline& pipeline) {
  if (parked_.erase(&pipeline) == 0) return false;
  retries_.erase({pipeline.wait.wanted.retry_at_ms, pipeline.wait.order});
  ForEachAwaitedKey(pipeline, [&](std::string_view key) {
    MutexLock lock(queues_mu_);
    if (queues_.erase({key, pipeline.wait.wanted.type, pipeline.wait.order}) > 0 && !IsAwaited(key))
      awaited_keys_.Subtract();
    if (removal_places_.erase({key, pipeline.wait.order}) > 0 && !IsRemovalAwaited(key))
      keys_awaiting_removal_.Subtract();
    if (!signatures_.empty() && !AwaitsStream(key)) ForgetSignature(key);
  });
  charge_.Set(queues_.size() * kBytesPerKey);
  if (!pipeline.is_forwarded()) blocked_clients_.Subtract();
  return true;
}

std::vector<PipelineRef> Waiters::RemoveIf(const std::function<bool(const Pipeline&)>& selects) {
  std::map<std::uint64_t, PipelineRef> by_order;
  for (const auto& [place, pipeline] : queues_) {
    if (selects(*pipeline)) by_order.emplace(pipeline->wait.order, pipeline);
  }
  std::vector<PipelineRef> removed;
  for (auto& [order, pipeline] : by_order) {
    Remove(*pipeline);
    removed.push_back(std::move(pipeline));
  }
  return removed;
}

// Marks the queues of the keys in [from, to), or those of the key `from` if there is no `to`.
void Waiters::MarkReady(std::string_view from, std::optional<std::string_view> to) {
  for (auto next = queues_.lower_bound({from, {}, 0}); next != queues_.end();) {
    const auto [key, type, order] = next->first;
    if (to ? !to->empty() && key >= *to : key != from) return;
    ++changes_;
    ForgetSignature(key);
    if (untouched_.emplace(key, type).second) ready_.push_back({std::string(key), type});
    next = queues_.upper_bound({key, type, UINT64_MAX});
  }
}

bool Waiters::AwaitsStream(std::string_view key) const {
  const auto first = queues_.lower_bound({key, types::Type::kStream, 0});
  if (first == queues_.end()) return false;
  const auto& [awaited, type, order] = first->first;
  return type == types::Type::kStream && awaited == key;
}

void Waiters::ForgetSignature(std::string_view key) {
  if (const auto found = signatures_.find(key); found != signatures_.end())
    signatures_.erase(found);
}

void Waiters::NoteWrite(const Change& change) {
  if (change.what == Change::What::kDeleteRange) return MarkReady(change.key, change.value);
  if (change.what > Change::What::kDelete) return;
  const bool may_be_stream =
      change.is_metadata && types::TypeOfMetadata(change.value) == types::Type::kStream;
  if (!may_be_stream || !AwaitsStream(change.key)) return MarkReady(change.key, std::nullopt);
  std::string signature = types::StreamSignature(change.value);
  const auto seen = signatures_.find(change.key);
  if (seen != signatures_.end() && seen->second == signature) return;
  MarkReady(change.key, std::nullopt);
  if (!signature.empty()) signatures_.emplace(change.key, std::move(signature));
}

void Waiters::NoteAllChanged() { MarkReady("", ""); }

void Waiters::AddRetry(const Pipeline& pipeline, std::uint64_t at_ms) {
  if (at_ms != kForever) retries_.emplace(std::pair(at_ms, pipeline.wait.order), &pipeline);
}

bool Waiters::NoteRetry(const Pipeline& pipeline, std::uint64_t at_ms) {
  if (parked_.contains(&pipeline)) {
    retries_.erase({pipeline.wait.wanted.retry_at_ms, pipeline.wait.order});
    AddRetry(pipeline, at_ms);
  }
  if (at_ms >= next_retry_ms_) return false;
  next_retry_ms_ = at_ms;
  return true;
}

void Waiters::NoteTime(std::uint64_t now_ms) {
  auto next = retries_.begin();
  for (; next != retries_.end() && next->first.first <= now_ms; ++next) {
    ForEachAwaitedKey(*next->second,
                      [this](std::string_view key) { MarkReady(key, std::nullopt); });
  }
  next_retry_ms_ = next != retries_.end() ? next->first.first : kForever;
}

PipelineRef Waiters::NextReady(WriteSet& writes) {
  for (; !ready_.empty(); ready_.pop_front()) {
    Ready& ready = ready_.front();
    if (ready.next_order == 0) untouched_.erase({ready.key, ready.type});
    // If the key has no uncommitted write, its type is not known, and the waiters find out.
    const Change* const change = writes.Find(ready.key);
    const bool may_have_type =
        change == nullptr ||
        (change->is_metadata && types::TypeOfMetadata(change->value) == ready.type);
    // Only readers of streams wait for a removal.
    if (!may_have_type && ready.type != types::Type::kStream) continue;
    for (auto next = queues_.lower_bound({ready.key, ready.type, ready.next_order});
         next != queues_.end(); ++next) {
      const auto& [key, type, order] = next->first;
      if (key != ready.key || type != ready.type) break;
      ready.next_order = order + 1;
      const PipelineRef& waiter = next->second;
      if ((may_have_type || waiter->wait.wanted.or_removal) &&
          std::exchange(parked_[waiter.get()], changes_) != changes_)
        return waiter;
    }
  }
  return nullptr;
}

}  // namespace beachdb::service
