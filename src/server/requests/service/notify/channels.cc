#include "service/notify/channels.h"

#include "protocol/words.h"
#include "service/limits/work.h"

namespace beachdb::service {

bool Channels::Add(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  if (!connections_.contains(subscription)) ++counts_[static_cast<std::size_t>(subscription.kind)];
  Subscribers& subscribers = connections_[subscription];
  subscribers.all.insert(connection);
  subscribers.audience.reset();
  const auto& [kind, name] = subscription;
  return kind == Subscription::Kind::kPattern ? WantedOf(kind).AddPrefix(protocol::GlobPrefix(name))
                                              : WantedOf(kind).AddName(name);
}

void Channels::Remove(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  const auto found = connections_.find(subscription);
  if (found == connections_.end()) return;  // A dropped subscriber is removed twice.
  Subscribers& subscribers = found->second;
  subscribers.all.erase(connection);
  subscribers.audience.reset();
  if (!subscribers.all.empty()) return;
  --counts_[static_cast<std::size_t>(subscription.kind)];
  connections_.erase(found);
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
  const auto end = kind == kShardChannel ? connections_.end() : sharded;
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
  for (auto pattern = connections_.lower_bound({kPattern});
       pattern != connections_.end() && pattern->first.kind == kPattern && work <= work_max;
       ++pattern) {
    std::uint64_t steps = 0;
    const std::optional<bool> matches = protocol::GlobMatcher(pattern->first.name, channel)
                                            .Advance(steps, (work_max - work) / kGlobStepWork + 1);
    work += kEntryWork + steps * kGlobStepWork;
    if (matches.value_or(false)) add(pattern->first, pattern->second);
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
