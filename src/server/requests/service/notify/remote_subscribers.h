// The subscriptions of the other nodes' clients, as those nodes have reported them. PUBLISH and
// PUBSUB add them to this node's own (see channels.h).
//
// The reports also have the prefixes of BCAST clients. Such a client may cache a key that its
// application reads through this node, so its node must learn when that key expires.
//
// Thread safety: thread-safe. Memory: the tables are charged to client-memory.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/mutex.h"
#include "server_base/ids.h"
#include "service/limits/budget.h"
#include "service/notify/channels.h"

namespace beachdb::service {

// The keys with a TTL that this node has read under the prefixes of another node.
struct ReadExpiries {
  struct Item {
    std::string stored_key;
    std::uint64_t expires_at_ms = 0;

    static void Fields(auto& self, auto& visit) { visit(self.stored_key, self.expires_at_ms); }
  };

  std::vector<Item> keys = {};
  bool is_incomplete = false;

  static void Fields(auto& self, auto& visit) { visit(self.keys, self.is_incomplete); }
};

class RemoteSubscribers {
 public:
  explicit RemoteSubscribers(Budget& budget) : charge_(budget) {}

  // Replaces these counts of the node.
  void Update(cluster::NodeId node, std::span<const SubscriberCount> counts) EXCLUDES(mu_);
  void Forget(cluster::NodeId node) EXCLUDES(mu_);

  // Returns the number of deliveries of a message. The arguments are those of
  // Channels::AudiencesOf.
  std::uint64_t CountReceivers(std::string_view channel, bool is_sharded, std::uint64_t& work,
                               std::uint64_t work_max) const EXCLUDES(mu_);
  // These two functions work like those of Channels.
  std::uint64_t CountOf(const Subscription& subscription) const EXCLUDES(mu_);
  std::optional<Subscription> From(const Subscription& first) const EXCLUDES(mu_);

  bool has_prefixes() const { return has_prefixes_.load(std::memory_order_relaxed); }
  // Notes a key that a command has read, for each node that has a prefix of it.
  void NoteExpiry(std::string_view stored_key, std::uint64_t expires_at_ms) EXCLUDES(mu_);
  ReadExpiries TakeExpiries(cluster::NodeId node) EXCLUDES(mu_);

 private:
  struct Table {
    std::map<Subscription, std::uint64_t> counts;
    std::size_t bytes = 0;
    std::map<std::string, std::uint64_t, std::less<>> expiries;
    std::size_t expiry_bytes = 0;  // It also counts the keys that have not fitted.
  };

  void UpdateHasPrefixes() REQUIRES(mu_);

  std::atomic<bool> has_prefixes_{false};
  mutable Mutex mu_;
  std::map<cluster::NodeId, Table> tables_ GUARDED_BY(mu_);
  Charge charge_ GUARDED_BY(mu_);
};

}  // namespace beachdb::service
