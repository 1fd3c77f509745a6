// Who has subscribed to what, within this process. Thread safety: all of it.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/mutex.h"
#include "service/budget.h"

namespace beachdb::service {

struct Subscription {
  bool is_pattern = false;
  std::string name;

  friend bool operator<(const Subscription& a, const Subscription& b) {
    return a.is_pattern != b.is_pattern ? b.is_pattern : a.name < b.name;
  }
};

// A published message, shared by all its subscribers.
struct Message {
  // A longer text is sent from the message itself, and not copied for each subscriber.
  static constexpr std::size_t kCopiedBytesMax = 4096;

  Message(Budget& budget, std::string_view its_channel, std::string_view its_text)
      : channel(its_channel), text(its_text), charge(budget) {
    charge.Set(sizeof *this + channel.size() + text.size());
  }

  const std::string channel;
  const std::string text;
  Charge charge;
};

// The connections that had a subscription at one moment.
struct Audience {
  Subscription subscription;
  std::vector<std::uint64_t> connections;
};
using Audiences = std::vector<std::shared_ptr<const Audience>>;

class Channels {
 public:
  void Add(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  void Remove(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  // Returns the subscribers of the channel, and adds the cost of the search to `work`. The search
  // stops, with an incomplete result, once `work` exceeds `work_max`.
  Audiences AudiencesOf(std::string_view channel, std::uint64_t& work, std::uint64_t work_max)
      EXCLUDES(mu_);
  std::size_t CountOf(const Subscription& subscription) const EXCLUDES(mu_);  // connections
  // The first that anybody has, from this one on: a walk holds up no publisher.
  std::optional<Subscription> From(const Subscription& first) const EXCLUDES(mu_);
  // Returns the number of distinct channels, or patterns, that have a subscriber.
  std::size_t CountDistinct(bool patterns) const EXCLUDES(mu_);

 private:
  struct Subscribers {
    std::set<std::uint64_t> all;
    std::shared_ptr<const Audience> audience;  // a copy of `all`, made when a message needs it
  };

  mutable Mutex mu_;
  std::map<Subscription, Subscribers> connections_ GUARDED_BY(mu_);
  std::size_t patterns_ GUARDED_BY(mu_) = 0;  // among the keys of connections_
};

}  // namespace beachdb::service
