// The pub/sub subscriptions of all connections of this process. Thread safety: thread-safe.
#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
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
  // kCachedPrefix is the prefix of a BCAST client in a cluster (see remote_subscribers.h).
  enum class Kind : std::uint8_t { kChannel, kPattern, kShardChannel, kCachedPrefix };
  Kind kind = Kind::kChannel;
  std::string name = {};

  static void Fields(auto& self, auto& visit) { visit(self.kind, self.name); }
  friend bool operator<(const Subscription& a, const Subscription& b) {
    return a.kind != b.kind ? a.kind < b.kind : a.name < b.name;
  }
};

// The number of one node's connections that have a subscription.
struct SubscriberCount {
  Subscription subscription;
  std::uint64_t connections = 0;

  static void Fields(auto& self, auto& visit) { visit(self.subscription, self.connections); }
};

// Returns whether the pattern matches the channel, and adds the cost to `work`. The result is false
// if that would exceed `work_max`.
bool MatchesChannel(std::string_view pattern, std::string_view channel, std::uint64_t& work,
                    std::uint64_t work_max);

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
  // The changes are numbered from 1 while they are reported to other nodes.
  struct Change {
    std::uint64_t number = 0;
    std::uint64_t connection = 0;
    SubscriberCount count;
  };
  struct Outcome {
    std::uint64_t change = 0;  // its number, or 0 if it is not reported
    bool wants_more = false;   // The observers must ask their sources for more messages.
  };

  Outcome Add(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
  Outcome Remove(const Subscription& subscription, std::uint64_t connection) EXCLUDES(mu_);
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

  // The remaining functions serve the reports (see replication/subscriber_exchange.h).
  //
  // Queues all further changes, and calls `on_change` with the lock held when the first one waits.
  // An empty function ends the reports.
  void ReportChanges(std::function<void()> on_change) EXCLUDES(mu_);
  // Both return at most `count` elements, the oldest or the first ones.
  std::vector<Change> TakeChanges(std::size_t count) EXCLUDES(mu_);
  std::vector<SubscriberCount> CountsFrom(const Subscription& first, std::size_t count) const
      EXCLUDES(mu_);

  // The other nodes know all changes up to this number.
  std::atomic<std::uint64_t> confirmed_change{0};

 private:
  struct Subscribers {
    std::set<std::uint64_t> all;
    // A cached, immutable copy of the subscriber IDs in `all`. It is built when a message is
    // published, and dropped when `all` changes.
    std::shared_ptr<const Audience> audience;
  };

  std::uint64_t NoteChange(const Subscription& subscription, std::uint64_t connection,
                           std::size_t subscribers) REQUIRES(mu_);
  WantedNames& WantedOf(Subscription::Kind kind) REQUIRES(mu_) {
    return kind == Subscription::Kind::kShardChannel ? wanted_shard_channels_ : wanted_channels_;
  }

  mutable Mutex mu_;
  std::map<Subscription, Subscribers> connections_ GUARDED_BY(mu_);
  // The number of entries in connections_, for each Subscription::Kind.
  std::array<std::size_t, 4> counts_ GUARDED_BY(mu_) = {};
  WantedNames wanted_channels_ GUARDED_BY(mu_);
  WantedNames wanted_shard_channels_ GUARDED_BY(mu_);
  std::function<void()> on_change_ GUARDED_BY(mu_);
  std::deque<Change> changes_ GUARDED_BY(mu_);
  std::uint64_t last_change_ GUARDED_BY(mu_) = 0;
};

}  // namespace beachdb::service
