#include "service/channels.h"

#include "protocol/words.h"

namespace beachdb::service {

void Channels::Add(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  if (subscription.is_pattern && !connections_.contains(subscription)) ++patterns_;
  connections_[subscription].insert(connection);
}

void Channels::Remove(const Subscription& subscription, std::uint64_t connection) {
  MutexLock lock(mu_);
  std::set<std::uint64_t>& connections = connections_[subscription];
  connections.erase(connection);
  if (!connections.empty()) return;
  if (subscription.is_pattern) --patterns_;
  connections_.erase(subscription);
}

std::size_t Channels::CountDistinct(bool patterns) const {
  MutexLock lock(mu_);
  return patterns ? patterns_ : connections_.size() - patterns_;
}

Channels::Listeners Channels::ListenersOf(std::string_view channel) const {
  Listeners listeners;
  const auto add = [&](const auto& entry) {
    for (const std::uint64_t connection : entry.second)
      listeners.emplace_back(connection, entry.first);
  };
  MutexLock lock(mu_);
  if (const auto named = connections_.find({false, std::string(channel)});
      named != connections_.end())
    add(*named);
  for (auto pattern = connections_.lower_bound({true}); pattern != connections_.end(); ++pattern) {
    if (protocol::GlobMatches(pattern->first.name, channel)) add(*pattern);
  }
  return listeners;
}

std::size_t Channels::CountOf(const Subscription& subscription) const {
  MutexLock lock(mu_);
  const auto found = connections_.find(subscription);
  return found == connections_.end() ? 0 : found->second.size();
}

std::optional<Subscription> Channels::From(const Subscription& first) const {
  MutexLock lock(mu_);
  const auto found = connections_.lower_bound(first);
  return found == connections_.end() ? std::nullopt : std::optional(found->first);
}

}  // namespace beachdb::service
