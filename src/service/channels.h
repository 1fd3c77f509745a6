// Who has subscribed to what, within this process. Thread safety: all of it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"

namespace beachdb::service {

struct Subscription {
  bool is_pattern = false;
  std::string name;

  friend bool operator<(const Subscription& a, const Subscription& b) {
    return a.is_pattern != b.is_pattern ? b.is_pattern : a.name < b.name;
  }
};

struct Message {
  std::string channel;
  std::string text;
};

class Channels {
 public:
  using Listeners = std::vector<std::pair<std::uint64_t, Subscription>>;  // by connection

  void Add(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  void Remove(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  Listeners ListenersOf(std::string_view channel) const EXCLUDES(mu_);
  std::size_t CountOf(const Subscription& subscription) const EXCLUDES(mu_);  // connections
  // The first that anybody has, from this one on: a walk holds up no publisher.
  std::optional<Subscription> From(const Subscription& first) const EXCLUDES(mu_);
  // Returns the number of distinct channels, or patterns, that have a subscriber.
  std::size_t CountDistinct(bool patterns) const EXCLUDES(mu_);

 private:
  mutable Mutex mu_;
  std::map<Subscription, std::set<std::uint64_t>> connections_ GUARDED_BY(mu_);
  std::size_t patterns_ GUARDED_BY(mu_) = 0;  // among the keys of connections_
};

}  // namespace beachdb::service
