#include "service/notify/channels.h"

#include <utility>

#include "protocol/words.h"
#include "service/limits/work.h"

namespace beachdb::service {

bool MatchesChannel(std::string_view pattern, std::string_view channel, std::uint64_t& work,
                    std::uint64_t work_max) {
  std::uint64_t steps = 0;
  const std::optional<bool> matches =
      protocol::GlobMatcher(pattern, channel).Advance(steps, (work_max - work) / kGlobStepWork + 1);
  work += kEntryWork + steps * kGlobStepWork;
  return matches.value_or(false);
}

Channels::Outcome Channels::Add(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  if (!connections_.contains(subscription)) ++counts_[static_cast<std::size_t>(subscription.kind)];
  Subscribers& subscribers = connections_[subscription];
  subscribers.all.insert(connection);
  subscribers.audience.reset();
  const auto& [kind, name] = subscription;
  const bool wants_more =
      kind != Subscription::Kind::kCachedPrefix &&
      (kind == Subscription::Kind::kPattern ? WantedOf(kind).AddPrefix(protocol::GlobPrefix(name))
                                            : WantedOf(kind).AddName(name));
  return {NoteChange(subscription, connection, subscribers.all.size()), wants_more};
}

Channels::Outcome Channels::Remove(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  const auto found = connections_.find(subscription);
  if (found == connections_.end()) return {};  // A dropped subscriber is removed twice.
  Subscribers& subscribers = found->second;
  subscribers.all.erase(connection);
  const Outcome outcome{NoteChange(subscription, connection, subscribers.all.size())};
  subscribers.audience.reset();
  if (!subscribers.all.empty()) return outcome;
  --counts_[static_cast<std::size_t>(subscription.kind)];
  connections_.erase(found);
  return outcome;
}

std::uint64_t Channels::NoteChange(const Subscription& subscription, std::uint64_t connection,
                                   std::size_t subscribers) {
  if (!on_change_) return 0;
  changes_.push_back({++last_change_, connection, {subscription, subscribers}});
  if (changes_.size() == 1) on_change_();
  return last_change_;
}

void Channels::ReportChanges(std::function<void()> on_change) {
  MutexLock lock(mu_);
  on_change_ = std::move(on_change);
  if (!on_change_) changes_.clear();  // A later receiver would take their counts for current.
}

std::vector<Channels::Change> Channels::TakeChanges(std::size_t count) {
  MutexLock lock(mu_);
  std::vector<Change> taken;
  for (; !changes_.empty() && taken.size() < count; changes_.pop_front())
    taken.push_back(std::move(changes_.front()));
  if (!changes_.empty() && on_change_) on_change_();
  return taken;
}

std::vector<SubscriberCount> Channels::CountsFrom(const Subscription& first,
                                                  std::size_t count) const {
  MutexLock lock(mu_);
  std::vector<SubscriberCount> counts;
  for (auto at = connections_.lower_bound(first); at != connections_.end() && counts.size() < count;
       ++at)
    counts.push_back({at->first, at->second.all.size()});
  return counts;
}

std::size_t Channels::CountDistinct(Subscription::Kind kind) const {
  MutexLock lock(mu_);
  return counts_[static_cast<std::size_t>(kind)];
}

std::shared_ptr<const WantedNames::Snapshot> Channels::Wanted(Subscription::Kind kind,
                                                              std::uint64_t now) {
  using enum Subscription::Kind;
  MutexLock lock(mu_);
  const auto sharded = connections_.lower_bound({kShardChannel});
  const auto begin = kind == kShardChannel ? sharded : connections_.begin();
  const auto end = kind == kShardChannel ? connections_.lower_bound({kCachedPrefix}) : sharded;
  return WantedOf(kind).Get(now, [begin, end] {
    cluster::NameFilter filter;
    std::size_t visited = 0;
    for (auto at = begin; at != end; ++at) {
      if (++visited > cluster::NameFilter::kNamesMax) return cluster::NameFilter::Everything();
      const std::string& name = at->first.name;
      at->first.kind == kPattern ? filter.AddPrefix(protocol::GlobPrefix(name))
                                 : filter.AddName(name);
    }
    return filter;
  });
}

Audiences Channels::AudiencesOf(std::string_view channel, bool is_sharded, std::uint64_t& work,
                                std::uint64_t work_max) {
  using enum Subscription::Kind;
  Audiences audiences;
  const auto add = [&](const Subscription& subscription, Subscribers& subscribers) {
    if (subscribers.audience == nullptr) {
      subscribers.audience = std::make_shared<Audience>(
          Audience{subscription, {subscribers.all.begin(), subscribers.all.end()}});
    }
    audiences.push_back(subscribers.audience);
  };
  MutexLock lock(mu_);
  if (const auto named =
          connections_.find({is_sharded ? kShardChannel : kChannel, std::string(channel)});
      named != connections_.end())
    add(named->first, named->second);
  if (is_sharded) return audiences;
  // Matching can take long, and the Raft loop needs the lock, so it works on copies.
  constexpr std::size_t kPatternsPerCopy = 256;
  for (Subscription next{kPattern}; work <= work_max;) {
    std::vector<Subscription> patterns;
    for (auto at = connections_.lower_bound(next);
         at != connections_.end() && at->first.kind == kPattern &&
         patterns.size() < kPatternsPerCopy;
         ++at)
      patterns.push_back(at->first);
    if (patterns.empty()) break;
    next.name = patterns.back().name + '\0';
    {
      const MutexUnlock unlock(mu_);
      std::erase_if(patterns, [&](const Subscription& pattern) {
        return work > work_max || !MatchesChannel(pattern.name, channel, work, work_max);
      });
    }
    for (const Subscription& pattern : patterns) {
      if (const auto found = connections_.find(pattern); found != connections_.end())
        add(found->first, found->second);
    }
  }
  return audiences;
}

std::size_t Channels::CountOf(const Subscription& subscription) const {
  MutexLock lock(mu_);
  const auto found = connections_.find(subscription);
  return found == connections_.end() ? 0 : found->second.all.size();
}

std::optional<Subscription> Channels::From(const Subscription& first) const {
  MutexLock lock(mu_);
  const auto found = connections_.lower_bound(first);
  return found == connections_.end() ? std::nullopt : std::optional(found->first);
}

}  // namespace beachdb::service
