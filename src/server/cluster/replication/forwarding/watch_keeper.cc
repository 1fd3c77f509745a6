#include "replication/forwarding/watch_keeper.h"

#include <algorithm>
#include <iterator>

#include "protocol/batch_steps.h"
#include "service/keyspace.h"

namespace beachdb::cluster {
namespace {

// Calls `visit` for each key that the pipeline's remaining commands add to `watch`.
void VisitWatchedKeys(const service::Pipeline& pipeline, const service::Watch& watch,
                      const std::function<void(std::string_view)>& visit) {
  for (const service::Command& command : std::span(pipeline.commands()).subspan(pipeline.next)) {
    if (command.watch.get() != &watch || !command.spec->is(service::Special::kWatch)) continue;
    for (const std::string_view key : pipeline.ArgsOf(command).subspan(1)) visit(key);
  }
}

}  // namespace

// ---- commands -----------------------------------------------------------------------------------

WatchKeeper::Kept& WatchKeeper::Keep(const std::shared_ptr<service::Watch>& watch) {
  watch->process = context_.process;
  watch->number = ++last_number_;
  Kept& kept = kept_.try_emplace(last_number_, context_.service.memory).first->second;
  kept.watch = watch;
  kept.epoch = epoch_;
  return kept;
}

WatchKeeper::Kept& WatchKeeper::KeptFor(const std::shared_ptr<service::Watch>& watch) {
  const bool has_begun = watch->number != 0;
  if (has_begun && watch->process == context_.process) return kept_.at(watch->number);
  Kept& kept = Keep(watch);
  if (has_begun) {  // The watch has begun in an ancestor, which has not passed it on.
    kept.verdict = watch->broken ? KeyVerdict::kChanged : KeyVerdict::kUnknown;
    Rebind(kept, *watch);
    ApplyVerdict(kept, *watch);
  }
  return kept;
}

bool WatchKeeper::Admit(const service::PipelineRef& pipeline) {
  for (const service::Command& command : std::span(pipeline->commands()).subspan(pipeline->next)) {
    if (command.watch == nullptr) continue;
    Kept& kept = KeptFor(command.watch);
    if (pipeline == kept.renewal) {
      Rebind(kept, *command.watch);
      return true;
    }
    if (kept.renewal == nullptr && kept.epoch != epoch_) Renew(kept, command.watch, *pipeline);
    if (kept.renewal != nullptr) {
      kept.held.push_back(pipeline);
      return false;
    }
    if (!command.spec->is(service::Special::kWatch)) continue;
    for (const std::string_view key : pipeline->ArgsOf(command).subspan(1)) AddKey(kept, key);
  }
  return true;
}

void WatchKeeper::NoteUnreported(const service::Pipeline& pipeline) {
  for (const service::Command& command : std::span(pipeline.commands()).subspan(pipeline.next)) {
    if (command.watch != nullptr && command.spec->is(service::Special::kWatch))
      Settle(kept_.at(command.watch->number), KeyVerdict::kUnknown);
  }
}

void WatchKeeper::AddKey(Kept& kept, std::string_view key) {
  constexpr std::size_t kKeyOverheadBytes = 224;
  if (kept.verdict != KeyVerdict::kUnchanged || kept.keys.contains(key)) return;
  if (!kept.charge.TrySet(kept.charge.bytes() + key.size() + kKeyOverheadBytes))
    return Settle(kept, KeyVerdict::kUnknown);
  watchers_.emplace(kept.keys.emplace(key, KeyHistory()).first->first, &kept);
}

void WatchKeeper::Settle(Kept& kept, KeyVerdict verdict) {
  kept.verdict = std::max(kept.verdict, verdict);
  for (const auto& [key, history] : kept.keys) watchers_.erase({key, &kept});
  kept.keys.clear();
  kept.charge.Set(0);
}

// ---- the log ------------------------------------------------------------------------------------

void WatchKeeper::OnWatched(TurnPosition turn, std::span<const WatchedKey> keys) {
  for (const WatchedKey& watched : keys) {
    const auto kept = kept_.find(watched.watch);
    if (watched.process != context_.process || kept == kept_.end()) continue;
    const auto key = kept->second.keys.find(watched.key);
    if (key == kept->second.keys.end() || key->second.watched) continue;
    key->second.watched = turn;
    key->second.was_present = watched.state == WatchedKey::State::kPresent;
    if (watched.first_expiry_ms != 0)
      kept->second.first_expiry_ms =
          std::min(kept->second.first_expiry_ms, watched.first_expiry_ms);
    if (watched.state == WatchedKey::State::kWritten || key->second.HasChanged())
      Settle(kept->second, KeyVerdict::kChanged);
  }
}

void WatchKeeper::OnApplied(std::uint64_t term, const Entry& content) {
  using What = protocol::BatchStep::What;
  if (watchers_.empty()) return;
  const TurnPosition turn{term, content.number};
  OnWatched(turn, content.watched);
  if (content.batch.empty()) return;
  protocol::VisitWrites(content.batch, [&](const protocol::BatchStep& step) {
    const bool is_range = step.what == What::kDeleteRange;
    if (!is_range && std::ranges::binary_search(content.cleaned, step.key)) return;
    std::vector<Kept*> changed;
    for (auto watcher = watchers_.lower_bound({step.key, nullptr});
         watcher != watchers_.end() &&
         (is_range ? watcher->first < step.value : watcher->first == step.key);
         ++watcher) {
      KeyHistory& history = watcher->second->keys.find(watcher->first)->second;
      (is_range ? history.range_deleted : history.written) = turn;
      if (history.HasChanged()) changed.push_back(watcher->second);
    }
    // Later writes of a key spend no time on the watches that it has already decided.
    for (Kept* kept : changed) Settle(*kept, KeyVerdict::kChanged);
  });
}

void WatchKeeper::OnSnapshot() {
  for (auto& [number, kept] : kept_) Settle(kept, KeyVerdict::kUnknown);
}

// ---- splits -------------------------------------------------------------------------------------

std::vector<OpenWatch> WatchKeeper::OnSeal() {
  std::vector<OpenWatch> open;
  renewing_.clear();
  watchers_.clear();
  for (auto& [number, kept] : std::exchange(kept_, {})) {
    if (kept.renewal != nullptr) kept.renewal->Abandon();
    for (service::PipelineRef& pipeline : kept.held) output_.waiting->Push(std::move(pipeline));
    const std::shared_ptr<service::Watch> watch = kept.watch.lock();
    if (watch == nullptr) continue;
    if (kept.verdict == KeyVerdict::kChanged) watch->broken = true;
    if (kept.verdict == KeyVerdict::kUnchanged && !kept.keys.empty())
      open.push_back({watch, std::move(kept.keys), kept.first_expiry_ms});
  }
  return open;
}

void WatchKeeper::Inherit(std::span<const OpenWatch> watches) {
  constexpr TurnPosition kBeforeFirstTurn{.term = 0, .number = 1};
  const auto is_owned = [this](const auto& key) { return context_.shard.Owns(key.first); };
  for (const OpenWatch& open : watches) {
    const std::shared_ptr<service::Watch> watch = open.watch.lock();
    if (watch == nullptr || !std::ranges::all_of(open.keys, is_owned)) continue;
    Kept& kept = Keep(watch);
    kept.first_expiry_ms = open.first_expiry_ms;
    for (const auto& [key, earlier] : open.keys) AddKey(kept, key);
    for (auto& [key, history] : kept.keys) {
      const KeyHistory& earlier = open.keys.at(key);
      if (earlier.watched) history.watched = kBeforeFirstTurn;
      history.was_present = earlier.was_present;
    }
  }
  NoteLeaderHasForgotten();
}

// ---- renewing -----------------------------------------------------------------------------------

void WatchKeeper::Rebind(Kept& kept, service::Watch& watch) const {
  kept.epoch = epoch_;
  watch.is_known_to_leader = false;
  watch.first_expiry_ms = service::kForever;  // It may stem from a turn that has failed.
}

void WatchKeeper::Renew(Kept& kept, const std::shared_ptr<service::Watch>& watch,
                        const service::Pipeline& next) {
  std::set<std::string_view> upcoming;
  VisitWatchedKeys(next, *watch, [&](std::string_view key) { upcoming.insert(key); });
  std::vector<std::string_view> args = {"watch"};
  bool is_complete = true;
  for (const auto& [key, history] : kept.keys) {
    if (history.watched) args.push_back(key);
    // The key's WATCH has failed, or is still under way in another pipeline.
    is_complete = is_complete && (history.watched || upcoming.contains(key));
  }
  if (!is_complete) Settle(kept, KeyVerdict::kUnknown);
  if (kept.verdict != KeyVerdict::kUnchanged || args.size() == 1) {
    Rebind(kept, *watch);
    return ApplyVerdict(kept, *watch);
  }

  service::Service& service = context_.service;
  kept.renewal = std::make_shared<service::Pipeline>(0, service.memory);
  service::Pipeline& renewal = *kept.renewal;
  renewal.shard = &context_.shard;
  renewal.route = service::Route::kWrite;
  renewal.client.login = next.client.login;
  // In a sharded cluster, the database decides the slot of the keys.
  const auto database = static_cast<std::uint8_t>(service::DatabaseOf(args[1]));
  renewal.AddStored({.spec = service.commands.Find(args[0]), .database = database, .watch = watch},
                    args);
  renewal.Account();
  renewal.Send();
  renewing_.insert(watch->number);
  output_.waiting->Push(kept.renewal);
}

void WatchKeeper::Advance() {
  if (renewing_.empty()) return;
  std::erase_if(*output_.answered, [this](const service::PipelineRef& pipeline) {
    const std::shared_ptr<service::Watch>& watch = pipeline->commands().front().watch;
    if (pipeline->connection != 0 || watch == nullptr) return false;
    context_.shared.sequencer.awaits_barrier = true;
    kept_.at(watch->number).barrier = context_.shard.log.RequestBarrier();
    return true;
  });
  std::erase_if(renewing_, [this](std::uint64_t number) {
    Kept& kept = kept_.at(number);
    const bool is_done = kept.barrier != 0 && context_.shared.barriers.HasPassed(kept.barrier);
    if (is_done) FinishRenewal(kept);
    return is_done;
  });
}

void WatchKeeper::FinishRenewal(Kept& kept) {
  const service::PipelineRef renewal = std::exchange(kept.renewal, nullptr);
  kept.barrier = 0;
  KeyVerdict verdict = kept.verdict;
  if (!renewal->replies.starts_with('+')) verdict = std::max(verdict, KeyVerdict::kUnknown);
  // The renewal has logged its time if it has found a key expired.
  if (kept.first_expiry_ms <= context_.shared.sequencer.applied_time_ms)
    verdict = KeyVerdict::kChanged;
  if (verdict != KeyVerdict::kUnchanged) Settle(kept, verdict);
  ApplyVerdict(kept, *renewal->commands().front().watch);
  for (service::PipelineRef& pipeline : std::exchange(kept.held, {}))
    output_.waiting->Push(std::move(pipeline));
}

void WatchKeeper::ApplyVerdict(const Kept& kept, service::Watch& watch) {
  if (kept.verdict == KeyVerdict::kChanged) watch.broken = true;
  watch.lost = kept.verdict == KeyVerdict::kUnknown;
}

void WatchKeeper::Sweep(NodeId leader) {
  EndWatches ended;
  for (auto entry = kept_.begin(); entry != kept_.end();) {
    Kept& kept = entry->second;
    std::erase_if(kept.held,
                  [](const service::PipelineRef& pipeline) { return pipeline->abandoned(); });
    if (!kept.watch.expired()) {
      ++entry;
      continue;
    }
    Settle(kept, KeyVerdict::kUnknown);
    ended.watches.push_back(entry->first);
    entry = kept_.erase(entry);
  }
  if (!ended.watches.empty() && leader != 0)
    output_.to_loop.messages.push_back({leader, EncodeMessage(std::move(ended))});
}

}  // namespace beachdb::cluster
