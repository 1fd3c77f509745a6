// The pub/sub subscriptions of all connections of this process. Thread safety: thread-safe.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "service/limits/budget.h"
#include "service/notify/wanted_names.h"

namespace beachdb::service {

struct Subscription {
  enum class Kind : std::uint8_t { kChannel, kPattern, kShardChannel };
  Kind kind = Kind::kChannel;
  std::string name = {};

  friend bool operator<(const Subscription& a, const Subscription& b) {
    return a.kind != b.kind ? a.kind < b.kind : a.name < b.name;
  }
};

// A published message. All subscribers that receive it share one object.
struct Message {
  // A message of up to this many bytes is copied into each subscriber's output buffer. A longer
  // message is sent directly from the shared Message object.
  static constexpr std::size_t kCopiedBytesMax = 4096;

  Message(Budget& budget, std::string_view channel_name, std::string_view message_text)
      : channel(channel_name), text(message_text), charge(budget) {
    charge.Set(sizeof *this + channel.size() + text.size());
  }

  const std::string channel;
  const std::string text;
  Charge charge;
};

// An immutable list of the connections that had one subscription at some point in time.
struct Audience {
  Subscription subscription;
  std::vector<std::uint64_t> connections;
};
using Audiences = std::vector<std::shared_ptr<const Audience>>;

class Channels {
 public:
  // Returns whether the observers must ask their sources for more messages.
  bool Add(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  void Remove(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  // Returns the subscribers of the channel and of all patterns that match it, and adds the cost of
  // the search to `work`. If `work` exceeds `work_max`, the search stops early and returns only the
  // subscribers found so far. Shard channels have their own names, and match no patterns.
  Audiences AudiencesOf(std::string_view channel, bool is_sharded, std::uint64_t& work,
                        std::uint64_t work_max) EXCLUDES(mu_);
  // Returns the number of connections that have exactly this subscription.
  std::size_t CountOf(const Subscription& subscription) const EXCLUDES(mu_);
  // Returns the first subscription that sorts at or after `first`, or nullopt if there is none. To
  // list all subscriptions, call it repeatedly. The lock is released between calls, so a long
  // listing does not block publishers.
  std::optional<Subscription> From(const Subscription& first) const EXCLUDES(mu_);
  // Returns the number of distinct names of this kind that have a subscriber.
  std::size_t CountDistinct(Subscription::Kind kind) const EXCLUDES(mu_);
  // Returns the filter of the shard channels, or that of the channels and patterns.
  std::shared_ptr<const WantedNames::Snapshot> Wanted(Subscription::Kind kind, std::uint64_t now)
      EXCLUDES(mu_);

 private:
  struct Subscribers {
    std::set<std::uint64_t> all;
    // A cached, immutable copy of the subscriber IDs in `all`. It is built when a message is
    // published, and dropped when `all` changes.
    std::shared_ptr<const Audience> audience;
  };

  WantedNames& WantedOf(Subscription::Kind kind) REQUIRES(mu_) {
    return kind == Subscription::Kind::kShardChannel ? wanted_shard_channels_ : wanted_channels_;
  }

  mutable Mutex mu_;
  std::map<Subscription, Subscribers> connections_ GUARDED_BY(mu_);
  // The number of entries in connections_, for each Subscription::Kind.
  std::array<std::size_t, 3> counts_ GUARDED_BY(mu_) = {};
  WantedNames wanted_channels_ GUARDED_BY(mu_);
  WantedNames wanted_shard_channels_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
